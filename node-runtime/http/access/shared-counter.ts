/** A record in the store that all nodes update with compare-and-swap. Quotas and usage totals are counted this way. */
import type { z } from "zod";
import type { Entry, Operation, Store } from "../../store/store.ts";

interface SharedCounterOptions<Value> {
  store: Pick<Store, "txn">;
  key: string;
  schema: z.ZodType<Value>;
  /** The value while the key does not exist. */
  initial: Value;
  /** Deletes expired counters. It runs in the transaction that creates this one. */
  prune: Operation;
}

export class SharedCounter<Value> {
  /** The last value that this node read or wrote. */
  value: Value;
  readonly #options: SharedCounterOptions<Value>;
  /** The revision of that value. 0 if the key did not exist. */
  #revision = 0;

  constructor(options: SharedCounterOptions<Value>) {
    this.#options = options;
    this.value = options.initial;
  }

  /**
   * Calls `change` again each time another node has written first. Updates must not overlap.
   * @param change returns the new value, or undefined to write nothing
   * @returns whether it wrote
   * @throws store errors
   */
  async update(change: (value: Value) => Value | undefined): Promise<boolean> {
    const { store, key, prune } = this.#options;
    for (let value = change(this.value); value !== undefined; value = change(this.value)) {
      const { succeeded, revision, results } = await store.txn({
        compare: [{ key, target: "modRevision", operator: "=", value: this.#revision }],
        then: [{ operation: "put", key, value: JSON.stringify(value) }, ...(this.#revision === 0 ? [prune] : [])],
        else: [{ operation: "get", key }],
      });
      if (succeeded) {
        this.value = value;
        this.#revision = revision;
        return true;
      }
      const entry = results[0]?.operation === "get" ? results[0].entry : null;
      this.value = this.#parse(entry);
      this.#revision = entry?.modRevision ?? 0;
    }
    return false;
  }

  /**
   * Returns the current value in the store.
   * @throws store errors
   */
  async read(): Promise<Value> {
    const { store, key } = this.#options;
    const { results } = await store.txn({ then: [{ operation: "get", key }] });
    return this.#parse(results[0]?.operation === "get" ? results[0].entry : null);
  }

  #parse(entry: Entry | null): Value {
    return entry === null ? this.#options.initial : this.#options.schema.parse(JSON.parse(entry.value));
  }
}

export const dayMilliseconds = 86_400_000;

/** Returns the date as `YYYY-MM-DD`, which sorts chronologically in a key. */
export function toUtcDay(milliseconds: number): string {
  return new Date(milliseconds).toISOString().slice(0, 10);
}
