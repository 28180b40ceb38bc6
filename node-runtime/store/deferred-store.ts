/**
 * A store proxy for the API and the workload. It exists before the store opens, because probes are served earlier, and it
 * times writes.
 */
import { StoreClosedError, StoreUnavailableError } from "./errors.ts";
import { storeLimits } from "./validate.ts";
import type {
  Checksum,
  Entry,
  Lease,
  LeaseId,
  RangeOptions,
  RangeResult,
  ReadOptions,
  Store,
  StoreLimits,
  StoreStatus,
  TxnRequest,
  TxnResult,
  WatchBatch,
  WatchOptions,
} from "./store.ts";

export class DeferredStore implements Store {
  #store: Store | undefined;
  #closed = false;
  readonly #onWrite: (milliseconds: number) => void;

  /** @param onWrite called with the time that each transaction took to become durable */
  constructor(onWrite: (milliseconds: number) => void = () => undefined) {
    this.#onWrite = onWrite;
  }

  /** Forwards all further calls to `store`. */
  open(store: Store): void {
    this.#store = store;
  }

  /** The underlying store; undefined until it is open. */
  get opened(): Store | undefined {
    return this.#store;
  }

  get limits(): StoreLimits {
    return this.#store?.limits ?? storeLimits;
  }

  get(key: string, options?: ReadOptions): Promise<Entry | null> {
    return this.#requireStore().get(key, options);
  }

  range(options: RangeOptions): Promise<RangeResult> {
    return this.#requireStore().range(options);
  }

  async txn(request: TxnRequest): Promise<TxnResult> {
    const begin = performance.now();
    const result = await this.#requireStore().txn(request);
    this.#onWrite(performance.now() - begin);
    return result;
  }

  watch(options: WatchOptions): AsyncIterable<WatchBatch> {
    return this.#requireStore().watch(options);
  }

  grantLease(ttlMilliseconds: number): Promise<Lease> {
    return this.#requireStore().grantLease(ttlMilliseconds);
  }

  keepAliveLease(id: LeaseId): Promise<Lease> {
    return this.#requireStore().keepAliveLease(id);
  }

  revokeLease(id: LeaseId): Promise<{ readonly revision: number }> {
    return this.#requireStore().revokeLease(id);
  }

  compact(revision: number): Promise<void> {
    return this.#requireStore().compact(revision);
  }

  async checksum(): Promise<Checksum> {
    return this.#requireStore().checksum();
  }

  async status(): Promise<StoreStatus> {
    return this.#requireStore().status();
  }

  async close(): Promise<void> {
    this.#closed = true;
    await this.#store?.close();
  }

  #requireStore(): Store {
    if (this.#closed) throw new StoreClosedError();
    if (this.#store === undefined) throw new StoreUnavailableError("the store is not open yet", "not-applied");
    return this.#store;
  }
}
