/** A repository in an S3 bucket. */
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
import { bodyOf, BucketClient, type BucketStorage } from "./client.ts";
import { createConditionally, createWithLock, supportsConditionalWrites } from "./create.ts";
import { download } from "./download.ts";
import { factsOf } from "./errors.ts";
import { BucketSnapshot, listVersions, storedObject } from "./versions.ts";
import { inParts } from "../../backup/repository/content.ts";
import type { ObjectVersion, Place, StoredObject } from "../object-store.ts";

/** S3 takes 10,000 parts of at least 5 MiB: objects of up to 80 GB. Two of them are in memory at most. */
export const partBytes = 8 * 1024 * 1024;
/** For ending an upload that failed: a service that doesn't answer is asked again later. */
const endMilliseconds = 10_000;

interface BucketOptions {
  /** For readers only: a writer with the wrong region should fail, not store data in an unintended region. */
  readonly followRedirect?: boolean;
  /** Opens a read-only view of the bucket as of this time. */
  readonly versionsAt?: Date | undefined;
}

export function openBucket(storage: BucketStorage, prefix: string, options: BucketOptions = {}): Place {
  const { followRedirect = false, versionsAt } = options;
  const client = new BucketClient(storage, prefix);
  return versionsAt === undefined ? new BucketPlace(client, followRedirect) : new BucketSnapshot(client, versionsAt);
}

/** One in parts. */
interface Upload {
  readonly Bucket: string;
  readonly Key: string;
  readonly UploadId: string | undefined;
}

export class BucketPlace implements Place {
  readonly description: string;
  readonly client: BucketClient;
  readonly #followRedirect: boolean;
  /** Uploads that failed and could not be ended then. */
  readonly #left = new Set<Upload>();
  #conditionalWrites: boolean | undefined;

  constructor(client: BucketClient, followRedirect: boolean) {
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
        await this.client.s3.send(new PutObjectCommand({ ...this.client.address(name), ...bodyOf(body) }));
      });
    } else {
      await this.putMultipart(name, body, parts);
    }
  }

  async putNew(name: string, content: Uint8Array): Promise<boolean> {
    const create = (await this.supportsConditionalWrites(name)) ? createConditionally : createWithLock;
    return this.client.run(`writing ${name}`, () => create(this.client, name, content));
  }

  /** The first call tests this with a temporary object beside `name`. */
  async supportsConditionalWrites(name: string): Promise<boolean> {
    this.#conditionalWrites ??= await this.client.run(`writing ${name}`, () =>
      supportsConditionalWrites(this.client, name),
    );
    return this.#conditionalWrites;
  }

  get(name: string): Promise<AsyncIterable<Uint8Array> | undefined> {
    return download(this.client, { name });
  }

  list(folder: string): Promise<readonly StoredObject[]> {
    return this.client.run(`listing ${folder}`, async () => {
      const objects: StoredObject[] = [];
      for await (const object of this.client.objects(`${folder}/`)) {
        if (object.Key === undefined || object.Key.endsWith("/")) continue;
        objects.push(storedObject(object.Key.slice(this.client.prefix.length), object));
      }
      return objects;
    });
  }

  listVersions(start: string): Promise<readonly ObjectVersion[]> {
    return listVersions(this.client, start);
  }

  remove(name: string): Promise<void> {
    return this.client.run(`removing ${name}`, () => this.client.delete(name));
  }

  async endUnfinished(folder: string): Promise<void> {
    await this.client.run(`ending uploads to ${folder}`, async () => {
      // The names that backups have: other clusters and programs may use the bucket, too.
      const where = { Bucket: this.client.bucket, Prefix: `${this.client.prefix}${folder}/${folder}-` };
      let page: ListMultipartUploadsCommandOutput | undefined;
      do {
        const { NextKeyMarker: KeyMarker, NextUploadIdMarker: UploadIdMarker } = page ?? {};
        page = await this.client.s3.send(new ListMultipartUploadsCommand({ ...where, KeyMarker, UploadIdMarker }));
        for (const { Key = "", UploadId } of page.Uploads ?? []) {
          await this.#end({ Bucket: this.client.bucket, Key, UploadId });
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
    for (const upload of this.#left) await this.#endLater(upload);
    const upload = await this.client.run(`writing ${name}`, async () => {
      // S3 wants to know beforehand of checksums that come with the parts.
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
          const part = new UploadPartCommand({ ...upload, PartNumber, ...bodyOf(body) });
          const { ETag, ChecksumCRC32 } = await this.client.s3.send(part);
          parts.push({ PartNumber, ETag, ChecksumCRC32 });
        };
        await send(first);
        for await (const part of rest) await send(part);
        await this.client.s3.send(new CompleteMultipartUploadCommand({ ...upload, MultipartUpload: { Parts: parts } }));
      });
    } catch (error) {
      // Parts of an upload that isn't ended cost money; the first error is the one to tell.
      await this.#endLater(upload);
      throw error;
    }
  }

  /** Now, if the service answers, or else with the next upload. */
  async #endLater(upload: Upload): Promise<void> {
    this.#left.add(upload);
    await this.#end(upload).then(
      () => this.#left.delete(upload),
      () => undefined,
    );
  }

  async #end(upload: Upload): Promise<void> {
    const abortSignal = AbortSignal.timeout(endMilliseconds);
    try {
      await this.client.s3.send(new AbortMultipartUploadCommand(upload), { abortSignal });
    } catch (error) {
      if (factsOf(error).name !== "NoSuchUpload") throw error;
    }
  }
}
