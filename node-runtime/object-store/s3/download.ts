/** Downloads an object, and resumes if the connection drops. The SDK stops retrying once the body is streaming. */
import { setTimeout as delay } from "node:timers/promises";
import { GetObjectCommand, type GetObjectCommandOutput } from "@aws-sdk/client-s3";
import type { BucketClient } from "./client.ts";
import { bucketError, isMissing, isPreconditionFailed } from "./errors.ts";

/** Consecutive retries that receive no new bytes. Progress resets the count, so that large objects can finish. */
const maxRetries = 4;
const firstDelayMilliseconds = 200;

export interface DownloadSource {
  readonly name: string;
  /** Default: the current version. */
  readonly versionId?: string | undefined;
}

/** Undefined if the object does not exist. Reading the content can throw too. */
export function download(client: BucketClient, source: DownloadSource): Promise<AsyncIterable<Uint8Array> | undefined> {
  return client.run(describeAction(source), async () => {
    try {
      const request = { ...client.address(source.name), VersionId: source.versionId };
      return resumable(client, source, await client.s3.send(new GetObjectCommand(request)));
    } catch (error) {
      if (isMissing(error)) return undefined;
      throw error;
    }
  });
}

/**
 * Yields the content from `offset` on, if the object still has this ETag.
 * @throws the owner's errors and the SDK's
 */
export async function* readFrom(
  client: BucketClient,
  { name, versionId }: DownloadSource,
  etag: string,
  offset: number,
): AsyncGenerator<Uint8Array> {
  const failure = (what: string): Error =>
    client.owner.createError("storage-unavailable", `the download of ${name} from ${client.description} ${what}`);
  const changed = "cannot be resumed, because the object was replaced or deleted meanwhile: try again";
  const request = { ...client.address(name), VersionId: versionId, Range: `bytes=${offset}-`, IfMatch: etag };
  const response = await client.s3.send(new GetObjectCommand(request)).catch((error: unknown) => {
    throw isPreconditionFailed(error) || isMissing(error) ? failure(changed) : error;
  });
  // A service may ignore If-Match or Range, so the response decides which object and which bytes these are.
  const partial = response.$metadata.httpStatusCode === 206;
  let position = partial ? Number(/^bytes (\d+)-/.exec(response.ContentRange ?? "")?.[1]) : 0;
  for await (const block of getBody(response)) {
    if (response.ETag !== etag) throw failure(changed);
    if (!(position <= offset)) throw failure("cannot be resumed, because the service returned the wrong byte range");
    const skip = Math.max(0, offset - position);
    if (skip < block.length) yield block.subarray(skip);
    position += Math.min(skip, block.length);
  }
}

async function* resumable(
  client: BucketClient,
  source: DownloadSource,
  first: GetObjectCommandOutput,
): AsyncGenerator<Uint8Array> {
  const { ETag: etag, ContentLength: size } = first;
  let content = getBody(first);
  let offset = 0;
  for (let retries = 0; ; retries += 1) {
    try {
      for await (const block of content) {
        offset += block.length;
        retries = 0;
        yield block;
      }
      if (size === undefined || offset >= size) return;
      throw new Error(`the response ended after ${offset} of ${size} bytes`);
    } catch (error) {
      const failure = bucketError(client, describeAction(source), error);
      const transient = failure !== error && client.owner.failureKind(failure) === "storage-unavailable";
      // Without an ETag, nothing proves that the rest belongs to the same object.
      if (!transient || etag === undefined || offset === size || retries === maxRetries) throw failure;
      await delay(firstDelayMilliseconds * 2 ** retries);
      content = readFrom(client, source, etag, offset);
    }
  }
}

function getBody({ Body }: GetObjectCommandOutput): AsyncIterable<Uint8Array> {
  return Body as AsyncIterable<Uint8Array>;
}

function describeAction({ name, versionId }: DownloadSource): string {
  return versionId === undefined ? `reading ${name}` : `reading a version of ${name}`;
}
