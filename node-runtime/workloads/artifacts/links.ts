/** Links make a blob readable in a repository. A blob counts its links, and becomes garbage with the last one. */
import type { Compare, Operation } from "../../store/store.ts";
import type { ArtifactContext } from "./context.ts";
import type { BlobRef } from "./content.ts";
import { type DataClass, keys, type LinkRecord, put, read, remove, type Stored, unchanged } from "./layout.ts";
import { type Commit, transact } from "./transactions.ts";

/** A link is renewed only after this share of the grace period, so that pulls rarely write. It is kept that much longer. */
const renewalShare = 0.25;

export class Links {
  readonly #deps: ArtifactContext;

  constructor(deps: ArtifactContext) {
    this.#deps = deps;
  }

  /** Whether a client may still rely on having been told that the blob exists. */
  isProtected({ touchedAt }: LinkRecord): boolean {
    const { settings, now } = this.#deps;
    return now() - touchedAt < (1 + renewalShare) * settings().collection.gracePeriod;
  }

  /**
   * Protects the blob for the grace period.
   * @returns false if it has just been removed
   */
  async renew(link: Stored<LinkRecord>): Promise<boolean> {
    const { store, settings, now } = this.#deps;
    if (now() - link.value.touchedAt < renewalShare * settings().collection.gracePeriod) return true;
    const { succeeded } = await store.txn({
      compare: [unchanged(link.key, link)],
      then: [put(link.key, { ...link.value, touchedAt: now() })],
    });
    return succeeded || (await store.get(link.key)) !== null;
  }

  /** Links an existing blob of this class. The caller must have proven that it may read the content. */
  mount(name: string, digest: string, dataClass: DataClass): Promise<BlobRef | undefined> {
    const { store, now } = this.#deps;
    return transact(store, async (commit) => {
      const linkKey = keys.link(name, digest);
      const link = await read(store, linkKey);
      const blob = await read(store, keys.blob(digest, link?.value.class ?? dataClass));
      if (blob === undefined) return undefined;
      const linked = { size: blob.value.size, class: link?.value.class ?? dataClass };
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
