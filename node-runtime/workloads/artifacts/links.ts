/** Links make a blob readable in a repository. A blob counts its links, and becomes garbage with the last one. */
import { LRUCache } from "lru-cache";
import { StoreError } from "../../store/errors.ts";
import type { Compare, Operation } from "../../store/store.ts";
import { ApiProblem } from "../../http/problem.ts";
import type { ArtifactContext } from "./context.ts";
import type { BlobRef } from "./content.ts";
import { type DataClass, keys, type LinkRecord, put, read, remove, type Stored, unchanged } from "./layout.ts";
import type { StorageQuotas } from "./storage-quotas.ts";
import { type Commit, transact } from "./transactions.ts";

type LinkDeps = ArtifactContext & { readonly storageQuotas: StorageQuotas };

/** A link is renewed only after this share of the grace period, so that pulls rarely write. It is kept that much longer. */
const renewalShare = 0.25;

export class Links {
  readonly #deps: LinkDeps;
  /** The `touchedAt` of recently pulled manifests, by the key of their link. It saves a read for most pulls. */
  readonly #pulledAt = new LRUCache<string, number>({ max: 10_000 });
  /** The pulls that were served while the store took no writes. */
  readonly #unrecorded = new LRUCache<string, [name: string, digest: string]>({ max: 10_000 });

  constructor(deps: LinkDeps) {
    this.#deps = deps;
  }

  /** Whether a client may still rely on having been told that the blob exists. */
  isProtected(link: LinkRecord, at: number): boolean {
    return at - this.getLatestUse(link) < this.#deps.settings().collection.gracePeriod;
  }

  /** Whether the link needs no renewal yet. Concurrent pushes of a shared blob would conflict if each rewrote it. */
  isFresh(link: LinkRecord): boolean {
    return this.#deps.now() < this.getLatestUse(link);
  }

  /** Returns the latest time at which a client can have used the link. */
  getLatestUse({ touchedAt }: Pick<LinkRecord, "touchedAt">): number {
    return touchedAt + renewalShare * this.#deps.settings().collection.gracePeriod;
  }

  /**
   * Protects a manifest's content for the grace period. If the store takes no writes, the pull is recorded later.
   * @returns false if the manifest has just been deleted
   */
  async recordPull(view: { readonly isStale: boolean }, name: string, digest: string): Promise<boolean> {
    const key = keys.link(name, digest);
    if (this.#deps.now() < this.getLatestUse({ touchedAt: this.#pulledAt.get(key) ?? -Infinity })) return true;
    try {
      if (!view.isStale && !this.#unrecorded.has(key) && !this.#deps.outOfStep()) {
        return await this.#writePull(name, digest);
      }
    } catch (error) {
      if (!(error instanceof StoreError || error instanceof ApiProblem)) throw error;
    }
    this.#unrecorded.set(key, [name, digest]);
    return true;
  }

  /** @throws ApiProblem, StoreError */
  async recordDelayedPulls(): Promise<void> {
    if (this.#deps.outOfStep()) return;
    for (const [key, pull] of Array.from(this.#unrecorded.entries())) {
      await this.#writePull(...pull);
      this.#unrecorded.delete(key);
    }
  }

  #writePull(name: string, digest: string): Promise<boolean> {
    const { store, now } = this.#deps;
    return transact(store, async (commit) => {
      const link = await read(store, keys.link(name, digest));
      if (link === undefined) return false;
      let { touchedAt } = link.value;
      if (!this.isFresh(link.value)) {
        const manifest = await read(store, keys.manifest(name, digest));
        if (manifest === undefined) return false;
        touchedAt = now();
        const compare = [unchanged(link.key, link), unchanged(manifest.key, manifest)];
        await commit([put(link.key, { ...link.value, touchedAt })], compare);
      }
      this.#pulledAt.set(link.key, touchedAt);
      return true;
    });
  }

  /**
   * Protects the blob for the grace period.
   * @returns false if it has just been removed
   */
  async renew(link: Stored<LinkRecord>): Promise<boolean> {
    const { store, now } = this.#deps;
    if (this.isFresh(link.value)) return true;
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
      await using quota = await storageQuotas.reserve(name, { digest });
      quota.grow(blob.value.size);
      const counted = link === undefined ? [put(blob.key, { ...blob.value, links: blob.value.links + 1 })] : [];
      await commit(
        [put(linkKey, { ...linked, touchedAt: now() }), ...counted],
        [unchanged(linkKey, link), unchanged(blob.key, blob)],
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
