/** A store's data as a plain data structure, without leases. The contract checks it against both engines. */
import { compareKeys, toKeyInterval } from "../keys.ts";
import type {
  Compare,
  Entry,
  KeySelection,
  Operation,
  OperationResult,
  RangeResult,
  RangeShape,
  TxnRequest,
  TxnResult,
  WatchBatch,
  WatchEvent,
} from "../store.ts";

export class KeySpace {
  revision: number;
  /** What a watch on all keys delivers. */
  readonly batches: WatchBatch[] = [];
  /** Sorted by key. */
  readonly #entries: Entry[] = [];

  constructor(revision = 1) {
    this.revision = revision;
  }

  get(key: string): Entry | null {
    const entry = this.#entries[this.#findPosition(key)];
    return entry?.key === key ? entry : null;
  }

  range(options: KeySelection & RangeShape): RangeResult {
    const { start, end } = toKeyInterval(options);
    const all = this.#entries.slice(this.#findPosition(start), end === null ? undefined : this.#findPosition(end));
    if (options.order === "descending") all.reverse();
    const page = all.slice(0, options.limit);
    const entries = options.keysOnly === true ? page.map((entry) => ({ ...entry, value: "" })) : page;
    return { entries, more: page.length < all.length, revision: this.revision };
  }

  txn(request: TxnRequest): TxnResult {
    const succeeded = (request.compare ?? []).every((compare) => evaluate(compare, this.get(compare.key)));
    const events: WatchEvent[] = [];
    const results = ((succeeded ? request.then : request.else) ?? []).map((operation) => this.#run(operation, events));
    if (events.length > 0) {
      this.revision += 1;
      this.batches.push({ revision: this.revision, events });
    }
    return { succeeded, revision: this.revision, results };
  }

  /** Applies the changes that this replica lacks. Both must have started at the same revision. */
  catchUp(source: KeySpace, revision = source.revision): void {
    for (const batch of source.batches.slice(this.batches.length)) {
      if (batch.revision > revision) return;
      for (const event of batch.events) this.#apply(event);
      this.batches.push(batch);
      this.revision = batch.revision;
    }
  }

  #run(operation: Operation, events: WatchEvent[]): OperationResult {
    const modRevision = this.revision + 1;
    const remove = (entries: readonly Entry[]): void => {
      for (const previous of entries)
        events.push(this.#apply({ type: "delete", key: previous.key, modRevision, previous }));
    };
    switch (operation.operation) {
      case "get":
        return { operation: "get", entry: this.get(operation.key) };
      case "range": {
        const { entries, more } = this.range(operation);
        return { operation: "range", entries, more };
      }
      case "put": {
        const { key, value } = operation;
        const previous = this.get(key);
        const createRevision = previous?.createRevision ?? modRevision;
        const entry = { key, value, createRevision, modRevision, version: (previous?.version ?? 0) + 1, lease: null };
        events.push(this.#apply({ type: "put", entry, previous }));
        return { operation: "put", previous: operation.previous === true ? previous : null };
      }
      case "delete": {
        const previous = this.get(operation.key);
        remove(previous === null ? [] : [previous]);
        const deleted = previous === null ? 0 : 1;
        return { operation: "delete", deleted, previous: operation.previous === true ? previous : null };
      }
      case "deleteRange": {
        const { entries } = this.range(operation);
        remove(entries);
        return {
          operation: "deleteRange",
          deleted: entries.length,
          previous: operation.previous === true ? entries : [],
        };
      }
    }
  }

  #apply(event: WatchEvent): WatchEvent {
    if (event.type === "delete") this.#entries.splice(this.#findPosition(event.key), 1);
    else this.#entries.splice(this.#findPosition(event.entry.key), event.previous === null ? 0 : 1, event.entry);
    return event;
  }

  /** Returns the position of the first entry that is not before the key. */
  #findPosition(key: string): number {
    let low = 0;
    let high = this.#entries.length;
    while (low < high) {
      const middle = (low + high) >>> 1;
      if (compareKeys(this.#entries[middle]?.key ?? "", key) < 0) low = middle + 1;
      else high = middle;
    }
    return low;
  }
}

function evaluate(compare: Compare, entry: Entry | null): boolean {
  if (compare.target === "lease") throw new Error("a key space has no leases");
  if (compare.target === "value" && entry === null) return false;
  const difference =
    compare.target === "value"
      ? compareKeys(entry?.value ?? "", compare.value)
      : (entry?.[compare.target] ?? 0) - compare.value;
  return { "=": difference === 0, "!=": difference !== 0, "<": difference < 0, ">": difference > 0 }[compare.operator];
}
