/**
 * A store proxy for the API and the workload. It exists before the store opens, because probes are served earlier, and it
 * times writes.
 */
import { StoreClosedError, StoreUnavailableError } from "./errors.ts";
import { storeLimits } from "./validate.ts";
import type { Store, StoreLimits, TxnRequest, TxnResult } from "./store.ts";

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

  get: Store["get"] = (key, options) => this.#requireStore().get(key, options);
  range: Store["range"] = (options) => this.#requireStore().range(options);
  watch: Store["watch"] = (options) => this.#requireStore().watch(options);
  grantLease: Store["grantLease"] = (milliseconds) => this.#requireStore().grantLease(milliseconds);
  keepAliveLease: Store["keepAliveLease"] = (id) => this.#requireStore().keepAliveLease(id);
  revokeLease: Store["revokeLease"] = (id) => this.#requireStore().revokeLease(id);
  compact: Store["compact"] = (revision) => this.#requireStore().compact(revision);
  checksum: Store["checksum"] = async () => this.#requireStore().checksum();
  status: Store["status"] = async () => this.#requireStore().status();

  async txn(request: TxnRequest): Promise<TxnResult> {
    const begin = performance.now();
    const result = await this.#requireStore().txn(request);
    this.#onWrite(performance.now() - begin);
    return result;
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
