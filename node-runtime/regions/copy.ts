/**
 * Writes to a standby's store so that it always holds a consistent state of the primary, even if interrupted. Changes that
 * do not fit into one transaction are staged first, and are committed when the region's state records them.
 */
import type { Operation, Store } from "../store/store.ts";
import { pagesOf } from "./copied.ts";
import type { Change } from "./forms.ts";
import { type HeldState, type State, writeFenced, writeState } from "./state.ts";

/** `regions/staged/<number>`: chunks of one string that has a list of changes on each line. */
const stagedPrefix = "regions/staged/";
const dropStaged: Operation = { operation: "deleteRange", prefix: stagedPrefix };
/** A character takes at most three bytes. */
const pieceCharacters = 300_000;
/** Reserved in each transaction for the state update. */
const reserve = { operations: 2, bytes: 16 * 1024 };
const transactionsAtOnce = 8;

/** Every method throws StateChangedError once another node has acquired the replica. */
export class Copy {
  readonly #store: Store;
  #state: HeldState;
  #pieces = 0;

  private constructor(store: Store, state: HeldState) {
    this.#store = store;
    this.#state = state;
  }

  /** Fences the previous writer, applies what it had committed, and drops the rest. */
  static async take(store: Store, state: HeldState): Promise<Copy> {
    const copy = new Copy(store, state);
    await copy.change({}, state.staged ? [] : [dropStaged]);
    if (state.staged) await copy.#finish();
    return copy;
  }

  get state(): HeldState {
    return this.#state;
  }

  async change(change: Partial<State>, along: readonly Operation[] = []): Promise<void> {
    this.#state = await writeState(this.#store, this.#state, change, along);
  }

  /** Stages changes for the next commit without modifying the keys. */
  async stage(changes: readonly Change[]): Promise<void> {
    if (changes.length === 0) return;
    const text = `${JSON.stringify(changes)}\n`;
    for (let start = 0; start < text.length; this.#pieces += 1) {
      const whole = text.slice(start, start + pieceCharacters);
      const value = whole.isWellFormed() ? whole : whole.slice(0, -1);
      const key = stagedPrefix + String(this.#pieces).padStart(10, "0");
      await writeFenced(this.#store, this.#state.revision, [{ operation: "put", key, value }]);
      start += value.length;
    }
  }

  /** Atomically commits the staged changes, these changes and the new state. */
  async commit(changes: readonly Change[], change: Partial<State>): Promise<void> {
    const [first = [], ...further] = this.#transactions(changes);
    if (this.#pieces === 0 && further.length === 0) return this.change(change, first);
    await this.stage(changes);
    await this.change({ ...change, staged: true });
    await this.#finish();
  }

  /** Writes immediately and not atomically. Only for keys that are not part of a consistent replica. */
  async write(changes: readonly Change[]): Promise<void> {
    const all = this.#transactions(changes);
    for (let start = 0; start < all.length; start += transactionsAtOnce) {
      const some = all.slice(start, start + transactionsAtOnce);
      await Promise.all(some.map((operations) => writeFenced(this.#store, this.#state.revision, operations)));
    }
  }

  /** Idempotent. */
  async #finish(): Promise<void> {
    let rest = "";
    for await (const { entries } of pagesOf(this.#store, stagedPrefix)) {
      const lines = (rest + entries.map(({ value }) => value).join("")).split("\n");
      rest = lines.pop() ?? "";
      await this.write(lines.flatMap((line) => JSON.parse(line) as Change[]));
    }
    await this.change({ staged: false }, [dropStaged]);
    this.#pieces = 0;
  }

  /** Splits the last value of each key into transactions within the store's limits. */
  #transactions(changes: readonly Change[]): Operation[][] {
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
