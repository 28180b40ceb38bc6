/** The S3 client of one bucket and prefix: its credentials, region, timeouts and error translation. */
import { createHash } from "node:crypto";
import { DeleteObjectCommand, paginateListObjectsV2, S3Client, type _Object } from "@aws-sdk/client-s3";
import { traceCall } from "../../common/spans.ts";
import { createAgents } from "./agents.ts";
import { bucketError, findBucketRegion, isMissing } from "./errors.ts";
import type { StoreOwner } from "../object-store.ts";

export interface BucketStorage {
  readonly bucket: string;
  readonly region?: string | undefined;
  readonly endpoint?: string | undefined;
  /** Whether the bucket name is in the path. Default: only with an endpoint. */
  readonly pathStyle?: boolean | undefined;
  /** Whether to send CRC32 checksums. Default: only to AWS. */
  readonly checksums?: boolean | undefined;
  /** False if the caller verifies what it reads, which saves the SDK's checksum of each response. */
  readonly verifiesReads?: false;
  readonly accessKeyId?: string | undefined;
  readonly secretAccessKey?: string | undefined;
  readonly sessionToken?: string | undefined;
}

export interface ObjectAddress {
  readonly Bucket: string;
  readonly Key: string;
}

/** Bulk transfers to or from a bucket. Each holds up to two parts in memory. */
export const concurrentTransfers = 8;

const attempts = 4;
const connectMilliseconds = 5_000;
const idleMilliseconds = 30_000;
const responseMilliseconds = 120_000;

export class BucketClient {
  readonly owner: StoreOwner;
  /** For example `s3://bucket/orders`. */
  readonly description: string;
  readonly bucket: string;
  /** Empty, or ends with a slash. */
  readonly prefix: string;
  readonly #storage: BucketStorage;
  #s3: S3Client;

  constructor(owner: StoreOwner, storage: BucketStorage, prefix: string) {
    this.owner = owner;
    this.description = `s3://${storage.bucket}${prefix === "" ? "" : `/${prefix}`}`;
    this.bucket = storage.bucket;
    this.prefix = prefix === "" ? "" : `${prefix}/`;
    this.#storage = storage;
    this.#s3 = createS3Client(storage);
  }

  get s3(): S3Client {
    return this.#s3;
  }

  address(name: string): ObjectAddress {
    return { Bucket: this.bucket, Key: this.prefix + name };
  }

  /** The current objects whose names start with `start`. A page may be empty even if more objects follow. */
  async *objects(start: string, pageSize = 1_000): AsyncGenerator<_Object> {
    const request = { Bucket: this.bucket, Prefix: this.prefix + start };
    for await (const page of paginateListObjectsV2({ client: this.#s3, pageSize }, request)) yield* page.Contents ?? [];
  }

  /** Idempotent. S3 responds with 204 to a missing key, but Google Cloud Storage responds with 404. */
  async delete(name: string): Promise<void> {
    try {
      await this.#s3.send(new DeleteObjectCommand(this.address(name)));
    } catch (error) {
      if (!isMissing(error)) throw error;
    }
  }

  /**
   * Runs a request. If the service reports that the bucket is in a different region, switches to that region permanently and
   * retries. The SDK's `followRegionRedirects` repeats the redirect for every request and temporarily swaps the shared
   * client's region, which is not safe with concurrent requests.
   */
  async followingRedirect<Result>(request: () => Promise<Result>): Promise<Result> {
    try {
      return await request();
    } catch (error) {
      const region = findBucketRegion(error);
      if (region === undefined) throw error;
      this.#s3.destroy();
      this.#s3 = createS3Client({ ...this.#storage, region });
      return request();
    }
  }

  async sendsChecksums(): Promise<boolean> {
    return (await this.#s3.config.requestChecksumCalculation()) === "WHEN_SUPPORTED";
  }

  /** @param action for the error message, for example `writing full/x.data` */
  async run<Result>(action: string, work: () => Promise<Result>): Promise<Result> {
    try {
      return await work();
    } catch (error) {
      throw bucketError(this, action, error, await this.sendsChecksums());
    }
  }

  close(): void {
    this.#s3.destroy();
  }
}

function createS3Client(storage: BucketStorage): S3Client {
  const { region, endpoint, checksums, pathStyle } = storage;
  const mode = checksums === true ? "WHEN_SUPPORTED" : "WHEN_REQUIRED";
  const credentials = staticCredentials(storage, process.env);
  const client = new S3Client({
    ...(region !== undefined || endpoint !== undefined ? { region: region ?? "us-east-1" } : {}),
    // S3-compatible services often support neither virtual-hosted buckets nor the newer checksums.
    ...(endpoint === undefined
      ? {}
      : { endpoint, forcePathStyle: true, requestChecksumCalculation: "WHEN_REQUIRED" as const }),
    ...(pathStyle === undefined ? {} : { forcePathStyle: pathStyle }),
    ...(checksums === undefined ? {} : { requestChecksumCalculation: mode, responseChecksumValidation: mode }),
    ...(storage.verifiesReads === false ? { responseChecksumValidation: "WHEN_REQUIRED" as const } : {}),
    ...(credentials === undefined ? {} : { credentials }),
    maxAttempts: attempts,
    // The SDK would send each body of 2 MiB or more with `Expect: 100-continue`, on a connection that it does not reuse.
    expectContinueHeader: false,
    requestHandler: {
      ...createAgents(),
      connectionTimeout: connectMilliseconds,
      socketTimeout: idleMilliseconds,
      requestTimeout: responseMilliseconds,
      throwOnRequestTimeout: true,
    },
  });
  client.middlewareStack.add(
    (next, { commandName = "" }) =>
      (args) =>
        traceS3Call(storage.bucket, commandName.replace(/Command$/, ""), () => next(args)),
  );
  return client;
}

export function traceS3Call<Result>(bucket: string, operation: string, call: () => Promise<Result>): Promise<Result> {
  const name = `S3/${operation}`;
  const attributes = { "rpc.system.name": "aws-api", "rpc.method": name, "aws.s3.bucket": bucket };
  return traceCall(() => ({ name, attributes }), call);
}

/**
 * Undefined selects the SDK's default credential chain. A session token is valid only with its own access key, so it comes
 * from the same source as the key: AWS_ACCESS_KEY_ID overrides the config file, and then AWS_SESSION_TOKEN applies.
 */
function staticCredentials(
  { accessKeyId, secretAccessKey, sessionToken }: BucketStorage,
  environment: NodeJS.ProcessEnv,
): { accessKeyId: string; secretAccessKey: string; sessionToken?: string } | undefined {
  if (accessKeyId === undefined || secretAccessKey === undefined) return undefined;
  const token = accessKeyId === environment["AWS_ACCESS_KEY_ID"] ? environment["AWS_SESSION_TOKEN"] : sessionToken;
  return { accessKeyId, secretAccessKey, ...(token === undefined || token === "" ? {} : { sessionToken: token }) };
}

/** Every service verifies Content-MD5, which detects corruption in transit. */
export function bodyWithMd5(bytes: Uint8Array): { Body: Uint8Array; ContentLength: number; ContentMD5: string } {
  return { Body: bytes, ContentLength: bytes.length, ContentMD5: createHash("md5").update(bytes).digest("base64") };
}
