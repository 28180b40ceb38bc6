/** Links make a blob readable in a repository. A blob counts its links, and becomes garbage with the last one. */
import { LRUCache } from "lru-cache";
import { StoreError } from "../../store/errors.ts";
import type { Compare, Operation } from "../../store/store.ts";
import { ApiProblem } from "../../http/problem.ts";
import type { ArtifactContext } from "./context.ts";
import type { BlobRef } from "./content.ts";
import { type DataClass, keys, type LinkRecord, put, read, remove, type Stored, unchanged } from "./layout.ts";
import { getLatestUse } from "./retention/expiry.ts";
import type { StorageQuotas } from "./storage-quotas.ts";
import { type Commit, maxBatchOperations, transact } from "./transactions.ts";

type LinkDeps = ArtifactContext & { readonly storageQuotas: StorageQuotas };

/** Inverts `isDeleted`, unless a request has renewed one of the links meanwhile. */
export async function toggleDeleted(commit: Commit, links: readonly Stored<LinkRecord>[]): Promise<void> {
  for (let start = 0; start < links.length; start += maxBatchOperations) {
    const batch = links.slice(start, start + maxBatchOperations);
    await commit(
      batch.map(({ key, value }) => put(key, { ...value, isDeleted: value.isDeleted ? undefined : true })),
      batch.map((link) => unchanged(link.key, link)),
    );
  }
}

interface Pull {
  readonly name: string;
  readonly digest: string;
  /** If it is set, the link was fresh at this time, and only `pulledAt` is missing. */
  readonly at?: number;
}

export class Links {
  readonly #deps: LinkDeps;
  /** The time from which the pulls of a manifest are recorded, by the key of its link. It saves a read for most pulls. */
  readonly #recordedAt = new LRUCache<string, number>({ max: 10_000 });
  /** The pulls that were served while the store took no writes, by the key of their link. */
  readonly #unrecorded = new LRUCache<string, Pull>({ max: 10_000 });
  /** The first pulls after a push. The link protects their content already, so they do not wait for a write. */
  readonly #deferred = new LRUCache<string, Pull>({ max: 10_000 });

  constructor(deps: LinkDeps) {
    this.#deps = deps;
  }

  /** Whether the link needs no write yet. Concurrent pushes of a shared blob would conflict if each rewrote it. */
  isFresh({ touchedAt, isDeleted }: LinkRecord): boolean {
    return this.#isRecent(touchedAt) && isDeleted !== true;
  }

  #isRecent(recordedAt = -Infinity): boolean {
    return this.#deps.now() < getLatestUse(recordedAt, this.#deps.settings());
  }

  /**
   * Protects a manifest's content for the grace period. If the store takes no writes, the pull is recorded later.
   * @returns false if the manifest has just been deleted
   */
  async recordPull(view: { readonly isStale: boolean }, name: string, digest: string): Promise<boolean> {
    const key = keys.link(name, digest);
    if (this.#isRecent(this.#recordedAt.get(key))) return true;
    try {
      if (!view.isStale && !this.#unrecorded.has(key) && !this.#deps.outOfStep()) {
        return await this.#writePull({ name, digest });
      }
    } catch (error) {
      if (!(error instanceof StoreError || error instanceof ApiProblem)) throw error;
    }
    this.#unrecorded.set(key, { name, digest });
    return true;
  }

  /** @throws ApiProblem, StoreError */
  async recordDelayedPulls(): Promise<void> {
    if (this.#deps.outOfStep()) return;
    for (const queue of [this.#unrecorded, this.#deferred]) {
      for (const [key, pull] of Array.from(queue.entries())) {
        await this.#writePull(pull);
        queue.delete(key);
      }
    }
  }

  #writePull({ name, digest, at }: Pull): Promise<boolean> {
    const { store, now } = this.#deps;
    return transact(store, async (commit) => {
      const link = await read(store, keys.link(name, digest));
      if (link === undefined) return false;
      const { touchedAt, pulledAt = -Infinity } = link.value;
      if (at === undefined && this.#isRecent(touchedAt)) {
        const isRecorded = this.#isRecent(pulledAt);
        if (!isRecorded) this.#deferred.set(link.key, { name, digest, at: now() });
        this.#recordedAt.set(link.key, Math.min(touchedAt, isRecorded ? pulledAt : now()));
        return true;
      }
      const manifest = await read(store, keys.manifest(name, digest));
      if (manifest === undefined) return false;
      const times = at === undefined ? { touchedAt: now(), pulledAt: now() } : { pulledAt: Math.max(at, pulledAt) };
      const compare = [unchanged(link.key, link), unchanged(manifest.key, manifest)];
      await commit([put(link.key, { ...link.value, ...times })], compare);
      if (at === undefined) this.#recordedAt.set(link.key, times.pulledAt);
      return true;
    });
  }

  /**
   * Counts those of the links towards the quotas again that only deleted images had.
   * @param links by digest
   * @throws ApiProblem if they do not fit, StoreError
   */
  async revive(commit: Commit, name: string, links: Iterable<readonly [string, Stored<LinkRecord>]>): Promise<void> {
    const deleted = [...links].filter(([, link]) => link.value.isDeleted);
    if (deleted.length === 0) return;
    const blobs = deleted.map(([digest, link]) => ({ digest, size: link.value.size }));
    await this.#deps.storageQuotas.admit(name, blobs, () =>
      toggleDeleted(
        commit,
        deleted.map(([, link]) => link),
      ),
    );
  }

  /**
   * Protects the blob for the grace period.
   * @returns false if it has just been removed
   */
  async renew(link: Stored<LinkRecord>): Promise<boolean> {
    const { store, now } = this.#deps;
    if (this.#isRecent(link.value.touchedAt)) return true;
    const { succeeded } = await store.txn({
      compare: [unchanged(link.key, link)],
      then: [put(link.key, { ...link.value, touchedAt: now() })],
    });
    return succeeded || (await store.get(link.key)) !== null;
  }

  /** Links an existing blob of this class. The caller must have proven that it may read the content. */
  mount(name: string, digest: string, dataClass: DataClass): Promise<BlobRef | undefined> {
    const { store, storageQuotas, now } = this.#deps;
    return transact(store, async (commit) => {
      const linkKey = keys.link(name, digest);
      const link = await read(store, linkKey);
      const blob = await read(store, keys.blob(digest, link?.value.class ?? dataClass));
      if (blob === undefined) return undefined;
      const linked = { size: blob.value.size, class: link?.value.class ?? dataClass };
      if (link !== undefined && this.isFresh(link.value)) return { digest, ...linked };
      const counted = link === undefined ? [put(blob.key, { ...blob.value, links: blob.value.links + 1 })] : [];
      const renewed = put(linkKey, { ...link?.value, ...linked, touchedAt: now(), isDeleted: undefined });
      await storageQuotas.admit(name, [{ digest, size: linked.size }], () =>
        commit([renewed, ...counted], [unchanged(linkKey, link), unchanged(blob.key, blob)]),
      );
      return { digest, ...linked };
    });
  }

  /** @param commit of the repository's lock, under which the caller has checked that no manifest refers to the blob */
  async unlink(commit: Commit, digest: string, link: Stored<LinkRecord>): Promise<void> {
    const { store, now } = this.#deps;
    const blob = await read(store, keys.blob(digest, link.value.class));
    const operations: Operation[] = [remove(link.key)];
    const compare: Compare[] = [unchanged(link.key, link)];
    if (blob !== undefined) {
      const { id, size, links } = blob.value;
      compare.push(unchanged(blob.key, blob));
      if (links > 1) operations.push(put(blob.key, { id, size, links: links - 1 }));
      else operations.push(remove(blob.key), put(keys.garbage(id), { size, deletedAt: now() }));
    }
    await commit(operations, compare);
  }
}
