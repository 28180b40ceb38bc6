/**
 * Uploads. Their blocks and offset are durable and shared, so any node can continue one. A request claims the upload by
 * rewriting its record, which makes all later commits of an earlier request fail. If two requests race for the claim, the
 * one that arrived later wins, because the other one's client has usually given up.
 */
import { createHash } from "node:crypto";
import { LRUCache } from "lru-cache";
import { ApiProblem } from "../../http/problem.ts";
import { getPrefixEnd } from "../../store/keys.ts";
import type { Operation } from "../../store/store.ts";
import type { ArtifactContext } from "./context.ts";
import type { Admission } from "./admission.ts";
import { type BlockRef, classOf, encodeBlockList, idPattern, listBlocks } from "./blocks/block.ts";
import { RunningDigest } from "./blocks/hashing.ts";
import { BlockWriter } from "./blocks/writer.ts";
import { type BlobRef, readBlockList } from "./content.ts";
import { type Algorithm, algorithmOf } from "./input/names.ts";
import {
  type BlobRecord,
  discardBlocks,
  keys,
  put,
  read,
  remove,
  type Stored,
  unchanged,
  type UploadRecord,
} from "./layout.ts";
import type { Links } from "./links.ts";
import { acceptsClass, classOfRepository, placementDenied } from "./placement.ts";
import { artifactProblem, hasCode } from "./problems.ts";
import type { StorageQuotas } from "./storage-quotas.ts";
import { ensureRandom, transact } from "./transactions.ts";

interface UploadDeps extends ArtifactContext {
  readonly admission: Admission;
  readonly links: Links;
  readonly storageQuotas: StorageQuotas;
}

/** An upload as one request knows it. */
export interface Upload {
  readonly id: string;
  readonly repository: string;
  readonly epoch: string;
  /** When this request arrived. */
  readonly requestedAt: number;
  size: number;
  revision: number;
  first?: UploadRecord["first"];
  /** Whether this request has written the record. */
  isClaimed: boolean;
}

export interface Body {
  /** Throws `upload-interrupted` if the client disconnects. */
  readonly chunks: AsyncIterable<Buffer> | Iterable<Buffer>;
  /** Undefined if the client has not declared it. */
  readonly length: number | undefined;
  /** Receives blocks in order, once they are stored. It is not called for the last few. */
  readonly onStored?: (block: BlockRef) => void;
}

/** A hash cannot be serialized. A node that lacks the running one reads the upload again when it is completed. */
interface RunningHash {
  readonly revision: number;
  readonly digest: RunningDigest;
}

const checkpointMilliseconds = 5_000;
const maxBlocksPerList = 1_024;

/** To keep an existing copy, an upload must read it while the client waits. A larger one is replaced by the new copy. */
const maxVerifiedBytes = 32 * 1024 * 1024;

export class Uploads {
  readonly #deps: UploadDeps;
  readonly #hashes = new LRUCache<string, RunningHash>({ max: 10_000 });
  /** By blob ID. A client that retries its push waits for the running copy. */
  readonly #copies = new Map<string, Promise<unknown>>();

  constructor(deps: UploadDeps) {
    this.#deps = deps;
  }

  /**
   * @param length the size of the content, if it is known
   * @throws ApiProblem
   */
  async create(repository: string, length = 0): Promise<Upload> {
    const { store, config, admission, storageQuotas, ownership, metrics, now } = this.#deps;
    const dataClass = classOfRepository(config(), repository);
    if (!acceptsClass(this.#deps, dataClass)) {
      metrics.rejected.placement.inc();
      throw placementDenied(dataClass);
    }
    admission.checkSize(length);
    (await this.#countIfFull(admission.reserve(length)))[Symbol.dispose]();
    await using quota = await storageQuotas.reserve(repository);
    quota.grow(length);
    const id = await ownership.createId(dataClass);
    const epoch = await ensureRandom(store, keys.epoch);
    const record = { repository, epoch, size: 0, touchedAt: now(), requestedAt: now() };
    const { revision } = await store.txn({ then: [put(keys.upload(id), record)] });
    return { ...record, id, revision, isClaimed: true };
  }

  /** @throws ApiProblem */
  async find(repository: string, id: string): Promise<Upload> {
    const { store, now } = this.#deps;
    const requestedAt = now();
    const [record, epoch] = idPattern.test(id)
      ? await Promise.all([read(store, keys.upload(id)), read(store, keys.epoch)])
      : [];
    if (record?.value.repository !== repository || record.value.epoch !== epoch?.value) {
      throw artifactProblem(
        "upload-not-found",
        "the upload does not exist: it was completed, discarded or has expired",
      );
    }
    return { ...record.value, id, requestedAt, revision: record.revision, isClaimed: false };
  }

  /**
   * Uploads a whole blob. A failure leaves nothing behind.
   * @param digest the expected one, if it is known
   */
  async upload(repository: string, body: Body, digest: string | undefined): Promise<BlobRef> {
    const upload = await this.create(repository, body.length);
    try {
      await this.append(upload, body, { keepsPartial: false, algorithm: algorithmOf(digest) });
      return await this.complete(upload, digest);
    } catch (error) {
      // If this fails too, the upload expires.
      await this.discard(upload).catch(() => undefined);
      throw error;
    }
  }

  /**
   * Like {@link upload}, but stores nothing if the cluster has an intact copy.
   * @param digest that of the bytes
   */
  async uploadSmall(repository: string, bytes: Buffer, digest: string): Promise<BlobRef> {
    const { store, config, links } = this.#deps;
    const dataClass = classOfRepository(config(), repository);
    const existing = acceptsClass(this.#deps, dataClass) ? await read(store, keys.blob(digest, dataClass)) : undefined;
    const mounted =
      existing && (await this.#isIntact(existing.value)) ? await links.mount(repository, digest, dataClass) : undefined;
    return mounted ?? this.upload(repository, { chunks: [bytes], length: bytes.length }, digest);
  }

  /**
   * Copies the blobs that another cluster may delete, including those that manifests among them refer to. Clients do not
   * upload a blob that the repository already has.
   */
  async copyInherited(repository: string, digests: readonly string[]): Promise<void> {
    const { store, content, ownership } = this.#deps;
    if (await ownership.isOwner()) return;
    const pending = new Set(digests);
    for (const digest of pending) {
      const [link, manifest] = await Promise.all([
        read(store, keys.link(repository, digest)),
        read(store, keys.manifest(repository, digest)),
      ]);
      for (const child of manifest?.value.references ?? []) pending.add(child);
      const blob = link && (await read(store, keys.blob(digest, link.value.class)));
      if (blob === undefined || (await ownership.owns(blob.value.id))) continue;
      const { id, size } = blob.value;
      if (!this.#copies.has(id)) {
        const copy = this.upload(repository, { chunks: content.readStored(store, id, size), length: size }, digest);
        this.#copies.set(
          id,
          copy.finally(() => this.#copies.delete(id)),
        );
      }
      await this.#copies.get(id);
    }
  }

  /**
   * Appends a body at `upload.size`. An upload that becomes too large is discarded.
   * @param keepsPartial whether the received part of an interrupted body stays
   * @throws ApiProblem, StoreError
   */
  async append(upload: Upload, body: Body, options: { keepsPartial: boolean; algorithm: Algorithm }): Promise<void> {
    if (body.length === 0) return;
    try {
      await this.#countIfFull(this.#append(upload, body, options));
    } catch (error) {
      // The blocks of a request that was rolled back would stay outside the quota.
      const isOnlyBody = !options.keepsPartial && upload.size === 0 && body.length === undefined;
      if (hasCode(error, "body-too-large") || (isOnlyBody && hasCode(error, "storage-quota-exceeded"))) {
        await this.discard(upload);
      }
      throw error;
    }
  }

  /**
   * Whether a body repeats the end of the upload, which starts at `offset`. It may consume the body.
   * @throws ApiProblem, StoreError
   */
  async endsWith({ id, size }: Upload, offset: number, body: Body): Promise<boolean> {
    if (!(offset >= 0 && offset < size) || offset + (body.length ?? size - offset) !== size) return false;
    const { store, content } = this.#deps;
    const digest = await digestOf(body.chunks, "sha256");
    return digest === (await digestOf(content.readStored(store, id, size, offset), "sha256"));
  }

  /**
   * Verifies the content and links it. An upload with the wrong digest is discarded.
   * @param keepsReceipt whether to record what the upload has become
   * @throws ApiProblem, StoreError
   */
  async complete(upload: Upload, expected: string | undefined, keepsReceipt = false): Promise<BlobRef> {
    const { store, metrics, now } = this.#deps;
    const { first } = upload;
    const found = { ...upload };
    const isFirstBody = first !== undefined && first.digest === expected && upload.size % first.size === 0;
    if (isFirstBody) upload.size = first.size;
    const digest = isFirstBody ? first.digest : await this.#computeDigest(upload, algorithmOf(expected));
    if (expected !== undefined && digest !== expected) {
      metrics.rejected.digest.inc();
      await this.discard(upload);
      throw artifactProblem("invalid-digest", `the ${upload.size} bytes have the digest ${digest}, not ${expected}`);
    }
    const { id, repository, size } = upload;
    const intact = new Map<string, boolean>();
    return transact(store, async (commit) => {
      const linkKey = keys.link(repository, digest);
      const [link, current] = await Promise.all([read(store, linkKey), read(store, keys.upload(id))]);
      if (current?.revision !== upload.revision && !supersedes(found, current)) throw preempted();
      const dataClass = link?.value.class ?? classOf(id);
      const blobKey = keys.blob(digest, dataClass);
      const blob = await read(store, blobKey);
      const existing = blob?.value;
      const mayReuse = size <= maxVerifiedBytes || dataClass !== classOf(id);
      if (existing && mayReuse && !intact.has(existing.id)) intact.set(existing.id, await this.#isIntact(existing));
      const links = (existing?.links ?? 0) + (link === undefined ? 1 : 0);
      const operations = [remove(keys.upload(id))];
      if (link === undefined || !this.#deps.links.isFresh(link.value)) {
        operations.push(
          put(linkKey, { ...link?.value, size, class: dataClass, touchedAt: now(), isDeleted: undefined }),
        );
      }
      if (keepsReceipt) operations.push(put(keys.receipt(id), { repository, digest, touchedAt: now() }));
      if (existing && intact.get(existing.id) === true) {
        if (link === undefined) operations.push(put(blobKey, { ...existing, links }));
        operations.push(...discardBlocks(id));
      } else if (dataClass !== classOf(id)) {
        const detail = `${repository} has ${digest} in the class ${dataClass}, without an intact copy here; delete it first`;
        throw new ApiProblem("conflict", detail);
      } else {
        // Uploading the content again repairs a blob that has lost blocks.
        operations.push(put(blobKey, { id, size, links }), removeListsFrom(upload));
        if (existing) operations.push(put(keys.garbage(existing.id), { size, deletedAt: now() }));
      }
      await commit(operations, [
        unchanged(keys.upload(id), current),
        unchanged(linkKey, link),
        unchanged(blobKey, blob),
      ]);
      this.#hashes.delete(id);
      return { digest, size, class: dataClass };
    });
  }

  /** @returns false if another request has changed the upload since */
  async discard(upload: Pick<Upload, "id" | "revision">): Promise<boolean> {
    const key = keys.upload(upload.id);
    const then = [remove(key), ...discardBlocks(upload.id)];
    this.#hashes.delete(upload.id);
    return (await this.#deps.store.txn({ compare: [unchanged(key, upload)], then })).succeeded;
  }

  async #append(upload: Upload, body: Body, options: { keepsPartial: boolean; algorithm: Algorithm }): Promise<void> {
    const { admission, storageQuotas, blocks, settings, metrics } = this.#deps;
    const { keepsPartial } = options;
    admission.checkSize(upload.size + (body.length ?? 0));
    using reservation = await admission.reserve(body.length ?? 0);
    await using quota = await storageQuotas.reserve(upload.repository, upload.id);
    quota.grow(upload.size + (body.length ?? 0));
    const running = this.#takeHash(upload, options.algorithm);
    if (!upload.isClaimed) await this.#update(upload, upload.size, [removeListsFrom(upload)]);
    const writer = new BlockWriter(upload.id, blocks, settings().blockSize, running);
    const interval = Math.min(checkpointMilliseconds, settings().collection.uploadTtl / 4);
    const start = upload.size;
    let received = start;
    let listed = start;
    let checkpointAt = performance.now();
    const checkpoint = async (advances: boolean): Promise<void> => {
      const stored = writer.stored.splice(0);
      const list: Operation = {
        operation: "put",
        key: keys.blockList(upload.id, listed),
        value: encodeBlockList(stored),
      };
      listed += stored.reduce((sum, { size }) => sum + size, 0);
      await this.#update(upload, advances ? listed : upload.size, stored.length === 0 ? [] : [list]);
      checkpointAt = performance.now();
    };
    let interruption: ApiProblem | undefined;
    try {
      try {
        for await (const chunk of body.chunks) {
          const isDue = performance.now() - checkpointAt > interval || writer.stored.length >= maxBlocksPerList;
          if (isDue) await checkpoint(keepsPartial);
          admission.checkSize((received += chunk.length));
          if (body.length === undefined) quota.grow(received);
          metrics.transferred.upload.inc(chunk.length);
          const reported = writer.stored.length;
          await writer.write(chunk);
          for (const block of writer.stored.slice(reported)) body.onStored?.(block);
          reservation.bytes -= chunk.length;
        }
      } catch (error) {
        if (!keepsPartial || !hasCode(error, "upload-interrupted")) throw error;
        interruption = error;
      }
      if (interruption === undefined && received - start !== (body.length ?? received - start)) {
        throw artifactProblem(
          "invalid-size",
          `the body has ${received - start} bytes, not the ${body.length} declared`,
        );
      }
      await writer.flush();
      const firstDigest = start === 0 && received > 0 && !keepsPartial ? await running?.read() : undefined;
      if (firstDigest !== undefined) upload.first = { size: received, digest: firstDigest };
      await checkpoint(true);
    } finally {
      await writer.close();
    }
    if (running !== undefined) this.#hashes.set(upload.id, { digest: running, revision: upload.revision });
    if (interruption !== undefined) throw interruption;
  }

  async #update(upload: Upload, size: number, operations: readonly Operation[]): Promise<void> {
    const { store, now } = this.#deps;
    const key = keys.upload(upload.id);
    const record: UploadRecord = {
      repository: upload.repository,
      epoch: upload.epoch,
      size,
      touchedAt: now(),
      requestedAt: upload.requestedAt,
      first: upload.first,
    };
    const then = [put(key, record), ...operations];
    for (;;) {
      const { succeeded, revision } = await store.txn({ compare: [unchanged(key, upload)], then });
      if (succeeded) {
        Object.assign(upload, { size, revision, isClaimed: true });
        return;
      }
      const current = await read(store, key);
      if (!supersedes(upload, current)) throw preempted();
      upload.revision = current.revision;
    }
  }

  /** Returns a private hash of the upload's bytes so far, if this node has one. */
  #takeHash({ id, size, revision }: Upload, algorithm: Algorithm): RunningDigest | undefined {
    if (size === 0) return new RunningDigest(algorithm);
    const running = this.#hashes.get(id);
    return running?.revision === revision ? running.digest.copy() : undefined;
  }

  async #computeDigest(upload: Upload, algorithm: Algorithm): Promise<string> {
    const running = this.#takeHash(upload, algorithm);
    const known = running?.algorithm === algorithm ? await running.read() : undefined;
    const { store, content } = this.#deps;
    return known ?? digestOf(content.readStored(store, upload.id, upload.size), algorithm);
  }

  /** Whether an existing blob is as durable as a new upload would be. It is not if another cluster may delete it. */
  async #isIntact({ id, size }: BlobRecord): Promise<boolean> {
    const { store, blocks, ownership } = this.#deps;
    if (!(await ownership.owns(id))) return false;
    for (const block of listBlocks(id, await readBlockList(store, id, size))) {
      if (!(await blocks.storage.has(block, true))) return false;
    }
    return true;
  }

  #countIfFull<Result>(work: Promise<Result>): Promise<Result> {
    return work.catch((error: unknown) => {
      if (hasCode(error, "insufficient-storage")) this.#deps.metrics.rejected.disk.inc();
      throw error;
    });
  }
}

export async function digestOf(chunks: Body["chunks"], algorithm: Algorithm): Promise<string> {
  const hash = createHash(algorithm);
  for await (const bytes of chunks) hash.update(bytes);
  return `${algorithm}:${hash.digest("hex")}`;
}

/** Whether only an earlier request has written the record since this one read it, without adding any bytes. */
function supersedes(upload: Upload, current: Stored<UploadRecord> | undefined): current is Stored<UploadRecord> {
  if (upload.isClaimed || current?.value.size !== upload.size) return false;
  return (current.value.requestedAt ?? 0) < upload.requestedAt;
}

function preempted(): ApiProblem {
  return artifactProblem(
    "upload-conflict",
    "another request has changed the upload; get its offset and continue there",
  );
}

/** Forgets the blocks of a request that was rolled back. */
function removeListsFrom({ id, size }: Upload): Operation {
  return { operation: "deleteRange", start: keys.blockList(id, size), end: getPrefixEnd(keys.blockList(id)) ?? "" };
}
