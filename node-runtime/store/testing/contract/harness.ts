import assert from "node:assert/strict";
import { after, before, it } from "node:test";
import { StoreClosedError, StoreError } from "../../errors.ts";
import type { Entry, Operation, OperationResult, Store, TxnResult, WatchBatch, WatchOptions } from "../../store.ts";

export interface StoreUnderTest {
  readonly store: Store;
  /** Closes the store and reopens it on the same data. */
  reopen(): Promise<Store>;
  /** Closes the store and removes its data. */
  dispose(): Promise<void>;
}

export type OpenStore = () => Promise<StoreUnderTest>;

/** Reuses one store across tests and empties it for each, because starting an engine takes longer than most tests. */
export function shareStore(openEmpty: OpenStore): OpenStore {
  let shared: StoreUnderTest;
  let current: Store;
  before(async () => {
    shared = await openEmpty();
    current = shared.store;
  });
  after(() => shared.dispose());
  const reopen = async (): Promise<Store> => {
    current = await shared.reopen();
    return current;
  };
  return async () => {
    // A previous test may have closed the store.
    const closed = await current.status().then(
      () => false,
      (error: unknown) => error instanceof StoreClosedError,
    );
    if (closed) await reopen();
    await run(current, { operation: "deleteRange", prefix: "" });
    return { store: current, reopen, dispose: () => Promise.resolve() };
  };
}

/** Defines a test with exclusive use of an empty store. */
export function withStore(
  open: OpenStore,
  title: string,
  body: (store: Store, underTest: StoreUnderTest) => Promise<void>,
): void {
  it(title, { timeout: 300_000 }, async () => {
    const underTest = await open();
    try {
      await body(underTest.store, underTest);
    } finally {
      await underTest.dispose();
    }
  });
}

export function put(store: Store, key: string, value: string, lease?: string): Promise<TxnResult> {
  return store.txn({ then: [{ operation: "put", key, value, ...(lease === undefined ? {} : { lease }) }] });
}

export function remove(store: Store, key: string): Promise<TxnResult> {
  return store.txn({ then: [{ operation: "delete", key }] });
}

/** Runs operations in an unconditional transaction. */
export async function run(store: Store, ...operations: Operation[]): Promise<readonly OperationResult[]> {
  return (await store.txn({ then: operations })).results;
}

export async function currentRevision(store: Store): Promise<number> {
  return (await store.range({ prefix: "", limit: 1 })).revision;
}

export function entry(key: string, value: string, createRevision: number, modRevision: number, version: number): Entry {
  return { key, value, createRevision, modRevision, version, lease: null };
}

export async function rejectsWith(code: string, work: Promise<unknown>): Promise<StoreError> {
  const error = await work.then(
    () => null,
    (reason: unknown) => reason,
  );
  assert.ok(error instanceof StoreError, `wanted a store error ${code}, got ${String(error)}`);
  assert.equal(error.code, code);
  return error;
}

/** Reads a watch one batch at a time. */
export class WatchReader {
  readonly #abort = new AbortController();
  readonly #iterator: AsyncIterator<WatchBatch>;

  constructor(store: Store, options: WatchOptions) {
    this.#iterator = store.watch({ ...options, signal: this.#abort.signal })[Symbol.asyncIterator]();
  }

  /** Returns the next batch of any kind, or null at the end. */
  async next(): Promise<WatchBatch | null> {
    const result = await this.#iterator.next();
    return result.done === true ? null : result.value;
  }

  /** Returns the next batch that has events. */
  async nextEvents(): Promise<WatchBatch> {
    for (;;) {
      const batch = await this.next();
      assert.ok(batch !== null, "the watch ended early");
      if (batch.events.length > 0) return batch;
    }
  }

  /** Reads until a batch reaches `revision`, and returns the batches that have events. */
  async readThrough(revision: number): Promise<WatchBatch[]> {
    const batches: WatchBatch[] = [];
    for (;;) {
      const batch = await this.next();
      assert.ok(batch !== null, "the watch ended early");
      if (batch.events.length > 0) batches.push(batch);
      if (batch.revision >= revision) return batches;
    }
  }

  async close(): Promise<void> {
    this.#abort.abort();
    await this.#iterator.return?.();
  }
}

/** Starts a watch and waits for its first progress notification. */
export async function startWatch(store: Store, options: WatchOptions): Promise<WatchReader> {
  const reader = new WatchReader(store, options);
  const first = await reader.next();
  assert.deepEqual(first?.events, [], "the first batch is progress");
  return reader;
}
