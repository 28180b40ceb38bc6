/** Keeps garbage collection from deleting the blocks of a download that outlasts the grace period. */
import type { ArtifactContext } from "../context.ts";
import { keys, put, remove, scan, unchanged } from "../layout.ts";

/** The lease of a node that has crashed ends after this time. It also has to outlast a loss of quorum. */
const leaseMilliseconds = 600_000;
const renewalMilliseconds = 60_000;
const pollMilliseconds = 1_000;

export class DownloadLeases {
  readonly #deps: ArtifactContext;
  /** `ids` is undefined after a failed write, which may have been applied. */
  #written: { ids: string | undefined; at: number } = { ids: "", at: 0 };

  constructor(deps: ArtifactContext) {
    this.#deps = deps;
  }

  /**
   * Records this node's downloads before half of the grace period is over. Most downloads end long before that.
   * @returns the delay until the next call
   * @throws StoreError
   */
  async renew(): Promise<number> {
    const { rawStore, nodeId, content, settings, now } = this.#deps;
    const at = performance.now();
    const quarter = settings().collection.gracePeriod / 4;
    const slow = [...content.active].filter(({ startedAt }) => at - startedAt > Math.min(quarter, renewalMilliseconds));
    const ids = [...new Set(slow.map(({ id }) => id))].sort();
    if (ids.join() !== this.#written.ids || (ids.length > 0 && at - this.#written.at > renewalMilliseconds)) {
      const key = keys.downloads(nodeId);
      this.#written.ids = undefined;
      await rawStore.txn({
        then: [ids.length === 0 ? remove(key) : put(key, { ids, until: now() + leaseMilliseconds })],
      });
      this.#written = { ids: ids.join(), at };
    }
    return Math.min(pollMilliseconds, quarter);
  }

  /**
   * Returns the IDs of the blobs that any node is sending, and deletes expired leases.
   * @throws StoreError
   */
  async list(): Promise<Set<string>> {
    const { rawStore, now } = this.#deps;
    const ids = new Set<string>();
    for await (const lease of scan(rawStore, keys.downloads())) {
      const { key, value } = lease;
      if (value.until > now()) for (const id of value.ids) ids.add(id);
      else await rawStore.txn({ compare: [unchanged(key, lease)], then: [remove(key)] });
    }
    return ids;
  }
}
