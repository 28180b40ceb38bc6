/**
 * Keeps garbage collection from removing what a push needs, however long its request takes. No grace period in its
 * repository ends while the push has a lease. The push itself renews the links whose grace period has ended before.
 */
import { randomUUID } from "node:crypto";
import type { ArtifactContext } from "../context.ts";
import { keys, put, remove, scan, unchanged } from "../layout.ts";

/** The lease of a node that does not return ends after this time. It also has to outlast a loss of quorum. */
const leaseMilliseconds = 600_000;
const renewalMilliseconds = 60_000;

export class PushLeases {
  readonly #deps: ArtifactContext;
  /** The keys of this node's running pushes. */
  readonly #running = new Set<string>();

  constructor(deps: ArtifactContext) {
    this.#deps = deps;
  }

  /** @throws StoreError, and whatever `push` throws */
  async hold<Result>(name: string, push: () => Promise<Result>): Promise<Result> {
    const { rawStore, nodeId, now } = this.#deps;
    const key = keys.push(name, randomUUID());
    this.#running.add(key);
    try {
      await rawStore.txn({ then: [put(key, { nodeId, since: now(), until: now() + leaseMilliseconds })] });
      return await push();
    } finally {
      this.#running.delete(key);
      // If this fails, `renew` deletes the lease.
      await rawStore.txn({ then: [remove(key)] }).catch(() => undefined);
    }
  }

  /**
   * Returns the time against which a repository's grace periods are measured: now, or the start of its oldest push.
   * @throws StoreError
   */
  async getCollectionTime(name: string): Promise<number> {
    const { rawStore, now } = this.#deps;
    // Taken first, so that a push whose lease the scan misses has begun later.
    let time = now();
    for await (const { value } of scan(rawStore, keys.push(name))) time = Math.min(time, value.since);
    return time;
  }

  /**
   * Extends this node's leases, and deletes those that it has left behind and those that have expired.
   * @returns the delay until the next call
   * @throws StoreError
   */
  async renew(): Promise<number> {
    const { rawStore, nodeId, now } = this.#deps;
    for await (const lease of scan(rawStore, keys.pushes)) {
      const { key, value } = lease;
      if (value.nodeId !== nodeId && value.until > now()) continue;
      const change = this.#running.has(key) ? put(key, { ...value, until: now() + leaseMilliseconds }) : remove(key);
      await rawStore.txn({ compare: [unchanged(key, lease)], then: [change] });
    }
    return renewalMilliseconds;
  }
}
