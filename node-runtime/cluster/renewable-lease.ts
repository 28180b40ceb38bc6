/** A lease that is renewed on every heartbeat and granted again if it has expired. */
import { LeaseNotFoundError } from "../store/errors.ts";
import type { LeaseId, Store } from "../store/store.ts";

interface RenewableLeaseOptions {
  store: Pick<Store, "grantLease" | "keepAliveLease" | "revokeLease">;
  ttlMilliseconds: number;
  /** Called if the lease expired because the node was partitioned or stalled for longer than the TTL. */
  onLost: () => void;
}

export class RenewableLease {
  readonly #options: RenewableLeaseOptions;
  #id: LeaseId | undefined;

  constructor(options: RenewableLeaseOptions) {
    this.#options = options;
  }

  /**
   * @returns the lease, and whether it is new (no keys are attached to it yet)
   * @throws StoreError
   */
  async renew(): Promise<{ id: LeaseId; isNew: boolean }> {
    const { store, ttlMilliseconds, onLost } = this.#options;
    if (this.#id !== undefined) {
      try {
        await store.keepAliveLease(this.#id);
        return { id: this.#id, isNew: false };
      } catch (error) {
        if (!(error instanceof LeaseNotFoundError)) throw error;
        onLost();
        this.#id = undefined;
      }
    }
    this.#id = (await store.grantLease(ttlMilliseconds)).id;
    return { id: this.#id, isNew: true };
  }

  /**
   * Runs `beforeRevoke`, then revokes the lease. An already expired lease is not an error.
   * @throws StoreError; the lease then expires a little later
   */
  async release(beforeRevoke: (id: LeaseId) => Promise<void>): Promise<void> {
    const id = this.#id;
    this.#id = undefined;
    if (id === undefined) return;
    try {
      await beforeRevoke(id);
      await this.#options.store.revokeLease(id);
    } catch (error) {
      if (!(error instanceof LeaseNotFoundError)) throw error;
    }
  }
}
