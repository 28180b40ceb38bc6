/** How full the store is, from the owner's latest measurement and its changes since then. */
import type { Store } from "../../store/store.ts";

/** Shares of the store's capacity. The gaps leave room for etcd's history, and for results, which are never rejected. */
export const spaceLimits = {
  /** Above it, the largest types lose their oldest finished tasks. */
  history: 0.7,
  /** Above it, only a type with little unfinished work can submit more. */
  work: 0.8,
  littleWork: 0.01,
  /** Above it, smaller types lose finished tasks too, down to their equal parts of `keptHistory`. */
  emergency: 0.92,
  keptHistory: 0.02,
};

/** Growth after which the store is measured again without delay. */
const remeasureShare = 0.02;

export class StoreSpace {
  readonly #store: Store;
  /** Infinity if it is unknown. */
  capacityBytes = Infinity;
  #measuredBytes = 0;
  #addedBytes = 0;
  /** etcd counts deleted data until it compacts. */
  #uncompactedBytes = 0;

  constructor(store: Store) {
    this.#store = store;
  }

  get liveBytes(): number {
    return this.#measuredBytes + this.#addedBytes - this.#uncompactedBytes;
  }

  get isOutdated(): boolean {
    return this.#addedBytes > remeasureShare * this.capacityBytes;
  }

  async measure(): Promise<void> {
    const { capacityBytes, capacityShare = 0, engine } = await this.#store.status();
    const measuredBytes = (capacityBytes ?? 0) * capacityShare;
    if (engine === "embedded" || measuredBytes < this.#measuredBytes) this.#uncompactedBytes = 0;
    this.capacityBytes = capacityBytes ?? Infinity;
    this.#measuredBytes = measuredBytes;
    this.#addedBytes = 0;
  }

  /** @param bytes negative if data is removed */
  resize(bytes: number): void {
    if (bytes > 0) this.#addedBytes += bytes;
    else this.#uncompactedBytes -= bytes;
  }
}
