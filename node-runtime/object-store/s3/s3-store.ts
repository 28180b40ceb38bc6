/** An object store in an S3 bucket. */
import {
  AbortMultipartUploadCommand,
  type CompletedPart,
  CompleteMultipartUploadCommand,
  CreateMultipartUploadCommand,
  ListMultipartUploadsCommand,
  type ListMultipartUploadsCommandOutput,
  PutObjectCommand,
  UploadPartCommand,
} from "@aws-sdk/client-s3";
import type { ObjectVersion, ObjectStore, StoredObject, StoreOwner } from "../object-store.ts";
import { bodyWithMd5, BucketClient, type BucketStorage, concurrentTransfers, type ObjectAddress } from "./client.ts";
import { createConditionally, createWithLock, supportsConditionalWrites } from "./create.ts";
import { download } from "./download.ts";
import { describeError } from "./errors.ts";
import { S3SnapshotStore, listVersions, storedObject } from "./versions.ts";

/** S3 allows 10,000 parts; segmented-store.ts splits larger objects. At most two parts are in memory. */
export const partBytes = 8 * 1024 * 1024;
/** The timeout for aborting a failed upload. If it expires, the abort is retried later. */
const abortMilliseconds = 10_000;

interface BucketOptions {
  /** For readers only: a writer with the wrong region should fail, not store data in an unintended region. */
  readonly followRedirect?: boolean;
  /** Opens a read-only view of the bucket as of this time. */
  readonly versionsAt?: Date | undefined;
}

export function openS3Store(
  owner: StoreOwner,
  storage: BucketStorage,
  prefix: string,
  options: BucketOptions = {},
): ObjectStore {
  const { followRedirect = false, versionsAt } = options;
  const client = new BucketClient(owner, storage, prefix);
  return versionsAt === undefined ? new S3ObjectStore(client, followRedirect) : new S3SnapshotStore(client, versionsAt);
}

interface MultipartUpload extends ObjectAddress {
  readonly UploadId: string | undefined;
}

export class S3ObjectStore implements ObjectStore {
  readonly owner: StoreOwner;
  readonly description: string;
  readonly concurrency = concurrentTransfers;
  readonly client: BucketClient;
  readonly #followRedirect: boolean;
  /** Failed uploads that could not be aborted yet. */
  readonly #pendingAborts = new Set<MultipartUpload>();
  #conditionalWrites: boolean | undefined;

  constructor(client: BucketClient, followRedirect: boolean) {
    this.owner = client.owner;
    this.description = client.description;
    this.client = client;
    this.#followRedirect = followRedirect;
  }

  prepare(): Promise<boolean> {
    // Some services omit KeyCount, so only an actual object counts.
    const hasObjects = async (): Promise<boolean> => (await this.client.objects("", 1).next()).done !== true;
    return this.client.run("opening it", () =>
      this.#followRedirect ? this.client.followingRedirect(hasObjects) : hasObjects(),
    );
  }

  async put(name: string, content: AsyncIterable<Uint8Array>): Promise<void> {
    const parts = inParts(content, partBytes);
    const first = await this.client.run(`writing ${name}`, () => parts.next());
    const body = first.done === true ? Buffer.alloc(0) : first.value;
    if (body.length < partBytes) {
      await this.client.run(`writing ${name}`, async () => {
        await this.client.s3.send(new PutObjectCommand({ ...this.client.address(name), ...bodyWithMd5(body) }));
      });
    } else {
      await this.putMultipart(name, body, parts);
    }
  }

  async putIfAbsent(name: string, content: Uint8Array): Promise<boolean> {
    const create = (await this.supportsConditionalWrites(name)) ? createConditionally : createWithLock;
    return this.client.run(`writing ${name}`, () => create(this.client, name, content));
  }

  /** The first call tests this with a temporary object next to `name`. */
  async supportsConditionalWrites(name: string): Promise<boolean> {
    this.#conditionalWrites ??= await this.client.run(`writing ${name}`, () =>
      supportsConditionalWrites(this.client, name),
    );
    return this.#conditionalWrites;
  }

  get(name: string): Promise<AsyncIterable<Uint8Array> | undefined> {
    return download(this.client, { name });
  }

  list(folder: string, onProgress?: () => void): Promise<readonly StoredObject[]> {
    return this.client.run(`listing ${folder}`, async () => {
      const objects: StoredObject[] = [];
      for await (const object of this.client.objects(`${folder}/`)) {
        onProgress?.();
        if (object.Key === undefined || object.Key.endsWith("/")) continue;
        objects.push(storedObject(object.Key.slice(this.client.prefix.length), object));
      }
      return objects;
    });
  }

  listVersions(start: string, onProgress?: () => void): Promise<readonly ObjectVersion[]> {
    return listVersions(this.client, start, onProgress);
  }

  remove(name: string): Promise<void> {
    return this.client.run(`removing ${name}`, () => this.client.delete(name));
  }

  async abortUploads(folder: string, namePrefix: string): Promise<void> {
    await this.client.run(`aborting uploads to ${folder}`, async () => {
      const where = { Bucket: this.client.bucket, Prefix: `${this.client.prefix}${folder}/${namePrefix}` };
      let page: ListMultipartUploadsCommandOutput | undefined;
      do {
        const { NextKeyMarker: KeyMarker, NextUploadIdMarker: UploadIdMarker } = page ?? {};
        page = await this.client.s3.send(new ListMultipartUploadsCommand({ ...where, KeyMarker, UploadIdMarker }));
        for (const { Key = "", UploadId } of page.Uploads ?? []) {
          await this.#abort({ Bucket: this.client.bucket, Key, UploadId });
        }
      } while (page.IsTruncated === true);
    });
  }

  close(): Promise<void> {
    this.client.close();
    return Promise.resolve();
  }

  async putMultipart(
    name: string,
    first: Uint8Array,
    rest: AsyncIterable<Uint8Array> | readonly Uint8Array[] = [],
  ): Promise<void> {
    for (const upload of this.#pendingAborts) await this.#tryAbort(upload);
    const upload = await this.client.run(`writing ${name}`, async () => {
      // S3 requires the checksum algorithm of the parts in advance.
      const checksums = (await this.client.sendsChecksums()) ? { ChecksumAlgorithm: "CRC32" as const } : {};
      const { UploadId } = await this.client.s3.send(
        new CreateMultipartUploadCommand({ ...this.client.address(name), ...checksums }),
      );
      return { ...this.client.address(name), UploadId };
    });
    try {
      await this.client.run(`writing ${name}`, async () => {
        const parts: CompletedPart[] = [];
        const send = async (body: Uint8Array): Promise<void> => {
          const PartNumber = parts.length + 1;
          const part = new UploadPartCommand({ ...upload, PartNumber, ...bodyWithMd5(body) });
          const { ETag, ChecksumCRC32 } = await this.client.s3.send(part);
          parts.push({ PartNumber, ETag, ChecksumCRC32 });
        };
        await send(first);
        for await (const part of rest) await send(part);
        await this.client.s3.send(new CompleteMultipartUploadCommand({ ...upload, MultipartUpload: { Parts: parts } }));
      });
    } catch (error) {
      // The parts of an open upload are billed. The original error is the one to report.
      await this.#tryAbort(upload);
      throw error;
    }
  }

  /** If the abort fails, the next upload retries it. */
  async #tryAbort(upload: MultipartUpload): Promise<void> {
    this.#pendingAborts.add(upload);
    await this.#abort(upload).then(
      () => this.#pendingAborts.delete(upload),
      () => undefined,
    );
  }

  async #abort(upload: MultipartUpload): Promise<void> {
    const abortSignal = AbortSignal.timeout(abortMilliseconds);
    try {
      await this.client.s3.send(new AbortMultipartUploadCommand(upload), { abortSignal });
    } catch (error) {
      if (describeError(error).name !== "NoSuchUpload") throw error;
    }
  }
}

/** Splits content into parts of a fixed size. The last part may be smaller. */
async function* inParts(blocks: AsyncIterable<Uint8Array>, size: number): AsyncGenerator<Buffer> {
  let part = Buffer.allocUnsafe(size);
  let used = 0;
  for await (const block of blocks) {
    for (let start = 0; start < block.length;) {
      const end = Math.min(block.length, start + size - used);
      part.set(block.subarray(start, end), used);
      used += end - start;
      start = end;
      if (used < size) continue;
      yield part;
      part = Buffer.allocUnsafe(size);
      used = 0;
    }
  }
  if (used > 0) yield part.subarray(0, used);
}
