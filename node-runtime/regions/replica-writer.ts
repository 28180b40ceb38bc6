/**
 * Writes to a standby's store so that it always holds a consistent state of the primary, even if interrupted. Changes that
 * do not fit into one transaction are staged first, and are committed when the region's state records them.
 */
import type { Operation, Store } from "../store/store.ts";
import { pagesWithPrefix } from "../store/pages.ts";
import type { Change } from "./schemas.ts";
import { type VersionedState, type RegionState, writeFenced, writeState } from "./state.ts";

/** `regions/staged/<number>`: chunks of one string that has a list of changes on each line. */
const stagedPrefix = "regions/staged/";
const dropStaged: Operation = { operation: "deleteRange", prefix: stagedPrefix };
/** A character takes at most three bytes. */
const pieceCharacters = 300_000;
/** Reserved in each transaction for the state update. */
const reserve = { operations: 2, bytes: 16 * 1024 };
const transactionConcurrency = 8;

/** Every method throws StateChangedError once another node has acquired the replica. */
export class ReplicaWriter {
  readonly #store: Store;
  #state: VersionedState;
  #pieces = 0;

  private constructor(store: Store, state: VersionedState) {
    this.#store = store;
    this.#state = state;
  }

  /** Fences the previous writer, applies what it had committed, and drops the rest. */
  static async acquire(store: Store, state: VersionedState): Promise<ReplicaWriter> {
    const replica = new ReplicaWriter(store, state);
    await replica.updateState({}, state.staged ? [] : [dropStaged]);
    if (state.staged) await replica.#applyStaged();
    return replica;
  }

  get state(): VersionedState {
    return this.#state;
  }

  async updateState(change: Partial<RegionState>, extraOperations: readonly Operation[] = []): Promise<void> {
    this.#state = await writeState(this.#store, this.#state, change, extraOperations);
  }

  /** Stages changes for the next commit without modifying the keys. */
  async stage(changes: readonly Change[]): Promise<void> {
    if (changes.length === 0) return;
    const text = `${JSON.stringify(changes)}\n`;
    for (let start = 0; start < text.length; this.#pieces += 1) {
      const slice = text.slice(start, start + pieceCharacters);
      const value = slice.isWellFormed() ? slice : slice.slice(0, -1);
      const key = stagedPrefix + String(this.#pieces).padStart(10, "0");
      await writeFenced(this.#store, this.#state.revision, [{ operation: "put", key, value }]);
      start += value.length;
    }
  }

  /** Atomically commits the staged changes, these changes and the new state. */
  async commit(changes: readonly Change[], change: Partial<RegionState>): Promise<void> {
    const [first = [], ...further] = this.#toTransactions(changes);
    if (this.#pieces === 0 && further.length === 0) return this.updateState(change, first);
    await this.stage(changes);
    await this.updateState({ ...change, staged: true });
    await this.#applyStaged();
  }

  /** Writes immediately and not atomically. Only for keys that are not part of a consistent replica. */
  async write(changes: readonly Change[]): Promise<void> {
    const all = this.#toTransactions(changes);
    for (let start = 0; start < all.length; start += transactionConcurrency) {
      const batch = all.slice(start, start + transactionConcurrency);
      await Promise.all(batch.map((operations) => writeFenced(this.#store, this.#state.revision, operations)));
    }
  }

  /** Idempotent. */
  async #applyStaged(): Promise<void> {
    let rest = "";
    for await (const { entries } of pagesWithPrefix(this.#store, stagedPrefix)) {
      const lines = (rest + entries.map(({ value }) => value).join("")).split("\n");
      rest = lines.pop() ?? "";
      await this.write(lines.flatMap((line) => JSON.parse(line) as Change[]));
    }
    await this.updateState({ staged: false }, [dropStaged]);
    this.#pieces = 0;
  }

  /** Splits the last value of each key into transactions within the store's limits. */
  #toTransactions(changes: readonly Change[]): Operation[][] {
    const { maximumOperations, maximumTransactionBytes } = this.#store.limits;
    const all: Operation[][] = [];
    let bytes = 0;
    for (const [key, value] of new Map(changes)) {
      const size = Buffer.byteLength(key) + Buffer.byteLength(value ?? "");
      const operation: Operation = value === null ? { operation: "delete", key } : { operation: "put", key, value };
      const last = all.at(-1);
      bytes += size;
      const full = (last?.length ?? 0) + reserve.operations >= maximumOperations;
      if (last === undefined || full || bytes + reserve.bytes > maximumTransactionBytes) {
        all.push([operation]);
        bytes = size;
      } else last.push(operation);
    }
    return all;
  }
}
