/** Keeps a node's keys up to date in the store, under a lease that expires when the node goes down. */
import type { Logger } from "pino";
import { logFirstFailure, Loop } from "../common/loop.ts";
import { LeaseNotFoundError } from "../store/errors.ts";
import type { LeaseId, Store } from "../store/store.ts";

export interface LeasePublisherOptions {
  store: Pick<Store, "grantLease" | "keepAliveLease" | "revokeLease" | "txn">;
  log: Pick<Logger, "warn" | "info">;
  messages: { expired: string; publishFailed: string; revokeFailed: string };
  /** How long other nodes consider this one up after its last renewal. */
  ttlMilliseconds: number;
  /**
   * Returns the values by key. A key that is no longer returned is deleted.
   * @param leaving true for the last write of a graceful shutdown
   */
  getValues: (leaving: boolean) => ReadonlyMap<string, string>;
  /** Returns whether the write of a changed value can wait. By default, every change is written. */
  canDefer?: (value: string, published: string, ageMilliseconds: number) => boolean;
  /** Returns the maximum time until the next renewal, which is otherwise a third of the TTL. */
  getMaxInterval?: () => number;
  now?: () => number;
}

export class LeasePublisher {
  readonly #options: LeasePublisherOptions;
  readonly #published = new Map<string, { value: string; at: number }>();
  #lease: LeaseId | undefined;
  #loop: Loop | undefined;
  #flushed: PromiseWithResolvers<undefined> | undefined;

  constructor(options: LeasePublisherOptions) {
    this.#options = options;
  }

  start(): void {
    const { log, messages } = this.#options;
    this.#loop ??= new Loop({
      round: () => this.#publish(),
      onError: logFirstFailure(log, messages.publishFailed),
    });
  }

  /** Publishes changes now instead of at the next renewal. */
  refresh(): void {
    this.#loop?.wake();
  }

  /** Like {@link refresh}, and resolves after the write. It stays pending if the write fails. */
  flush(): Promise<void> {
    this.#flushed ??= Promise.withResolvers();
    this.refresh();
    return this.#flushed.promise;
  }

  /** Marks the shutdown as graceful, then deletes the keys. `start` publishes them again. */
  async withdraw(): Promise<void> {
    const { store, getValues, log, messages } = this.#options;
    await this.#loop?.close();
    this.#loop = undefined;
    const lease = this.#lease;
    this.#lease = undefined;
    if (lease === undefined) return;
    try {
      for (const [key, value] of getValues(true)) await store.txn({ then: [{ operation: "put", key, value, lease }] });
      await store.revokeLease(lease);
    } catch (error) {
      if (!(error instanceof LeaseNotFoundError)) log.info({ err: error }, messages.revokeFailed);
    }
  }

  /** Uses one transaction per key, because together they may exceed the size limit. */
  async #publish(): Promise<number> {
    const { store, ttlMilliseconds, getValues, canDefer, getMaxInterval, now = Date.now } = this.#options;
    const lease = await this.#renewLease();
    const flushed = this.#flushed;
    this.#flushed = undefined;
    const at = now();
    const values = getValues(false);
    for (const [key, value] of values) {
      const old = this.#published.get(key);
      if (old !== undefined && (value === old.value || canDefer?.(value, old.value, at - old.at) === true)) continue;
      await store.txn({ then: [{ operation: "put", key, value, lease }] });
      this.#published.set(key, { value, at });
    }
    for (const key of this.#published.keys()) {
      if (values.has(key)) continue;
      await store.txn({ then: [{ operation: "delete", key }] });
      this.#published.delete(key);
    }
    flushed?.resolve(undefined);
    return Math.min(ttlMilliseconds / 3, getMaxInterval?.() ?? Infinity);
  }

  /** Grants a new lease if there is none, or if it has expired together with its keys. */
  async #renewLease(): Promise<LeaseId> {
    const { store, ttlMilliseconds, log, messages } = this.#options;
    if (this.#lease !== undefined) {
      try {
        await store.keepAliveLease(this.#lease);
        return this.#lease;
      } catch (error) {
        if (!(error instanceof LeaseNotFoundError)) throw error;
        log.warn(messages.expired);
        this.#lease = undefined;
      }
    }
    this.#published.clear();
    this.#lease = (await store.grantLease(ttlMilliseconds)).id;
    return this.#lease;
  }
}
