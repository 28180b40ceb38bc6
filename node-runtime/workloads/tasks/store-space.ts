/** The store's free space, as the owner has last measured it. */
import type { Store } from "../../store/store.ts";
import type { Usage } from "./types/usage.ts";

export class StoreSpace {
  readonly #store: Store;
  /** Infinity if it is unknown. */
  capacityBytes = Infinity;
  #freeBytes = Infinity;
  /** The size of the tasks when it was first used after the measurement. */
  #taskBytes: number | undefined;

  constructor(store: Store) {
    this.#store = store;
  }

  async measure(): Promise<void> {
    const { capacityBytes = Infinity, capacityShare = 0 } = await this.#store.status();
    this.capacityBytes = capacityBytes;
    this.#freeBytes = capacityBytes * (1 - capacityShare);
    this.#taskBytes = undefined;
  }

  /** @param usage accounts for the tasks that were added since the measurement */
  getFreeBytes(usage: Usage | undefined): number {
    const added = usage === undefined ? 0 : usage.bytes - (this.#taskBytes ??= usage.bytes);
    return Math.max(0, this.#freeBytes - Math.max(0, added));
  }
}
