/** Blocks as the objects of an S3 bucket. */
import { dirname } from "node:path/posix";
import { GetObjectCommand, HeadObjectCommand, PutObjectCommand } from "@aws-sdk/client-s3";
import { ApiProblem } from "../../../http/problem.ts";
import type { StoreOwner } from "../../../object-store/object-store.ts";
import { bodyWithMd5, BucketClient, traceS3Call } from "../../../object-store/s3/client.ts";
import { isMissing } from "../../../object-store/s3/errors.ts";
import { ReadSigner } from "../../../object-store/s3/read-signer.ts";
import type { ArtifactMetrics } from "../metrics.ts";
import { artifactProblem, contentLost, hasCode, storageUnavailable } from "../problems.ts";
import type { ArtifactSettings } from "../settings.ts";
import { type BlockLookup, type BlockRef, type BlockStorage, folderOf, markerName, pathOf } from "./block.ts";
import { collect } from "./peers.ts";
import { recycle } from "./pool.ts";
import { minOffloadedBytes } from "./threads.ts";
import { downloadBlock, verifyBlock } from "./verify.ts";

const owner: StoreOwner = {
  name: "artifact",
  options: "artifacts.storage.s3",
  freeSpaceAdvice: "delete artifacts",
  createError: (kind, message, options) => {
    const cause = new Error(message, options);
    return kind === "storage-full"
      ? artifactProblem("insufficient-storage", "the bucket is full", { cause })
      : storageUnavailable("the bucket cannot be used; the node's log has the cause", cause);
  },
  failureKind: (error) => (error instanceof ApiProblem ? error.code : undefined),
};

/** The SDK does not retry once the body is streaming. */
const readAttempts = 3;
const ownerObject = "owner";

export class Bucket implements BlockStorage {
  readonly #client: BucketClient;
  readonly #signer: ReadSigner;
  readonly #metrics: Pick<ArtifactMetrics, "blockReads" | "corrupted"> | undefined;

  constructor(options: ArtifactSettings["storage"]["s3"], metrics?: ArtifactMetrics) {
    const { bucket = "", prefix } = options;
    this.#client = new BucketClient(owner, { ...options, bucket, verifiesReads: false }, `${prefix}blocks`);
    this.#signer = new ReadSigner(this.#client);
    this.#metrics = metrics;
  }

  read(block: BlockRef): Promise<Buffer> {
    const path = pathOf(block);
    return this.#client.run(`reading ${path}`, async () => {
      const bytes = (await this.#readDirectly(block)) ?? (await this.#readWithSdk(block));
      this.#metrics?.blockReads.bucket.inc();
      return bytes;
    });
  }

  /** Undefined unless a large block arrives intact at once. The SDK then retries, and classifies the error. */
  async #readDirectly(block: BlockRef): Promise<Buffer | undefined> {
    const request = block.size < minOffloadedBytes ? undefined : await this.#signer.sign(pathOf(block));
    if (request === undefined) return undefined;
    return traceS3Call(this.#client.bucket, "GetObject", () => downloadBlock(block, request)).catch(() => undefined);
  }

  async #readWithSdk(block: BlockRef): Promise<Buffer> {
    const path = pathOf(block);
    const location = `${this.#client.description}/${path}`;
    for (let attempt = 1; attempt <= readAttempts; attempt += 1) {
      const { Body } = await this.#client.s3
        .send(new GetObjectCommand(this.#client.address(path)))
        .catch((error: unknown) => {
          throw isMissing(error) ? contentLost(`${location} is missing`) : error;
        });
      const received = await collect(Body as AsyncIterable<Buffer>, block.size).catch((error: unknown) => {
        if (attempt === readAttempts) throw error;
      });
      const bytes = received && (await verifyBlock(block, received));
      if (bytes !== undefined) return bytes;
    }
    this.#metrics?.corrupted.inc();
    throw contentLost(`${location} is corrupted`);
  }

  async write(block: BlockRef, bytes: Buffer): Promise<void> {
    const path = pathOf(block);
    const command = new PutObjectCommand({ ...this.#client.address(path), Body: bytes, ContentLength: bytes.length });
    // The service verifies the signed SHA-256, so it cannot store a partial body. The SDK would compute it again.
    command.middlewareStack.add(
      (next) => (args) => {
        (args.request as { headers: Record<string, string> }).headers["x-amz-content-sha256"] = block.hash;
        return next(args);
      },
      { step: "build" },
    );
    await this.#client.run(`writing ${path}`, () => this.#client.s3.send(command));
    recycle(bytes);
  }

  has(block: BlockRef, verify: boolean): Promise<boolean> {
    const path = pathOf(block);
    return this.#client.run(`reading ${path}`, async () => {
      try {
        if (verify)
          return await this.read(block)
            .then(recycle)
            .then(() => true);
        const { ContentLength } = await this.#client.s3.send(new HeadObjectCommand(this.#client.address(path)));
        return ContentLength === block.size;
      } catch (error) {
        if (isMissing(error) || hasCode(error, "content-lost")) return false;
        throw error;
      }
    });
  }

  remove(id: string, onDeleted: (bytes: number) => void): Promise<void> {
    return this.#client.run(`removing ${folderOf(id)}`, async () => {
      const errors: unknown[] = [];
      for await (const { Key = "", Size = 0 } of this.#client.objects(`${folderOf(id)}/`)) {
        try {
          await this.#client.delete(Key.slice(this.#client.prefix.length));
          onDeleted(Size);
        } catch (error) {
          errors.push(error);
        }
      }
      if (errors.length > 0) throw errors[0];
    });
  }

  /** It lists the blobs whose IDs start alike together, which needs far fewer requests than {@link has}. */
  createLookup(): BlockLookup {
    let listed = { folder: "", sizes: new Map<string, number>() };
    return async (block) => {
      const folder = `${dirname(folderOf(block.id))}/`;
      if (listed.folder !== folder) listed = { folder, sizes: await this.#listSizes(folder) };
      return listed.sizes.get(pathOf(block)) === block.size;
    };
  }

  /** Returns the identity of the last cluster that took ownership, if any has. */
  readOwner(): Promise<string | undefined> {
    return this.#readText(ownerObject);
  }

  writeOwner(identity: string): Promise<void> {
    return this.#writeText(ownerObject, identity);
  }

  readMarker(): Promise<string | undefined> {
    return this.#readText(markerName);
  }

  writeMarker(text: string): Promise<void> {
    return this.#writeText(markerName, text);
  }

  /** @throws ApiProblem if the bucket cannot be listed */
  async check(): Promise<void> {
    await this.#client.run("opening it", () => this.#client.objects("", 1).next());
  }

  close(): void {
    this.#client.close();
  }

  #listSizes(folder: string): Promise<Map<string, number>> {
    return this.#client.run(`listing ${folder}`, async () => {
      const sizes = new Map<string, number>();
      for await (const { Key = "", Size = 0 } of this.#client.objects(folder)) {
        sizes.set(Key.slice(this.#client.prefix.length), Size);
      }
      return sizes;
    });
  }

  #readText(name: string): Promise<string | undefined> {
    return this.#client.run(`reading ${name}`, async () => {
      try {
        const { Body } = await this.#client.s3.send(new GetObjectCommand(this.#client.address(name)));
        return (await Body?.transformToString()) ?? "";
      } catch (error) {
        if (isMissing(error)) return undefined;
        throw error;
      }
    });
  }

  async #writeText(name: string, text: string): Promise<void> {
    const command = new PutObjectCommand({ ...this.#client.address(name), ...bodyWithMd5(Buffer.from(text)) });
    await this.#client.run(`writing ${name}`, () => this.#client.s3.send(command));
  }
}
