/** Several client transactions as one of etcd's, and its answer as theirs. */
import { compareKeys, intervalContains, type KeyInterval, selectionInterval } from "../keys.ts";
import type { Operation, TxnRequest, TxnResult } from "../store.ts";
import { isEmptyInterval, toCompare, toRequestOp, toResult } from "./convert.ts";
import type { TxnRequest as WireRequest, TxnResponse as WireResponse } from "./generated/messages.ts";

/** etcd's limit of operations in a transaction; those of a nested one count from the length of the list around it. */
const maximumBatchOperations = 128;
/** Keys and values in a batch: etcd takes 1.5 MiB, with what surrounds them. */
const maximumBatchBytes = 1280 * 1024;

/** What a batch has to know of a transaction. */
interface BatchItem {
  readonly request: TxnRequest;
  /** Bytes of its keys and values. */
  readonly bytes: number;
}

/** Whether it has to be nested where it shares a transaction. */
export function isConditional({ compare = [] }: TxnRequest): boolean {
  return compare.length > 0;
}

/** Whether items still fit into one etcd transaction, as they are added one by one. */
export class BatchSize {
  readonly #maximumItems: number;
  #items = 0;
  #bytes = 0;
  #outerOperations = 0;
  #nestedOperations = 0;

  constructor(maximumItems: number) {
    this.#maximumItems = maximumItems;
  }

  get full(): boolean {
    return this.#items >= this.#maximumItems;
  }

  /** @returns whether it fits; nothing is added where it doesn't. The first always fits. */
  add({ request, bytes }: BatchItem): boolean {
    const { compare = [], then = [], else: otherwise = [] } = request;
    const nested = isConditional(request);
    const outerOperations = this.#outerOperations + (nested ? 1 : then.length);
    const nestedOperations = nested
      ? Math.max(this.#nestedOperations, compare.length, then.length, otherwise.length)
      : this.#nestedOperations;
    const fits =
      this.#items < this.#maximumItems &&
      this.#bytes + bytes <= maximumBatchBytes &&
      outerOperations + nestedOperations <= maximumBatchOperations;
    if (this.#items > 0 && !fits) return false;
    this.#items += 1;
    this.#bytes += bytes;
    this.#outerOperations = outerOperations;
    this.#nestedOperations = nestedOperations;
    return true;
  }
}

function toWire({ compare = [], then = [], else: otherwise = [] }: TxnRequest): WireRequest {
  return {
    compare: compare.map(toCompare),
    success: then.map(toRequestOp),
    failure: compare.length === 0 ? [] : otherwise.map(toRequestOp),
  };
}

/** Alone as it is; together unconditional ones as a row of operations, conditional ones each as a nested transaction. */
export function encodeBatch(requests: readonly TxnRequest[]): WireRequest {
  const [first] = requests;
  if (requests.length === 1 && first !== undefined) return toWire(first);
  return {
    success: requests.flatMap((request) =>
      isConditional(request) ? { request_txn: toWire(request) } : (request.then ?? []).map(toRequestOp),
    ),
  };
}

function toTxnResult(request: TxnRequest, response: WireResponse, revision: number): TxnResult {
  const operations = (response.succeeded ? request.then : request.else) ?? [];
  const results = operations.map((operation, index) => toResult(operation, response.responses[index]));
  return { succeeded: response.succeeded, revision, results };
}

export function decodeBatch(requests: readonly TxnRequest[], response: WireResponse): TxnResult[] {
  const revision = Number(response.header.revision);
  const [first] = requests;
  if (requests.length === 1 && first !== undefined) return [toTxnResult(first, response, revision)];
  let position = 0;
  return requests.map((request) => {
    if (isConditional(request)) {
      const nested = response.responses[position]?.response_txn;
      position += 1;
      if (nested === undefined) throw new TypeError("etcd's answer has no part for a nested transaction");
      return toTxnResult(request, nested, revision);
    }
    const operations = request.then ?? [];
    const results = operations.map((operation, index) => toResult(operation, response.responses[position + index]));
    position += operations.length;
    return { succeeded: true, revision, results };
  });
}

// Transactions may share an etcd transaction where none writes what another reads or writes.

/** All keys that a transaction can touch, whichever branch it takes. */
export interface Footprint {
  readonly reads: readonly string[];
  readonly writes: readonly string[];
  readonly readIntervals: readonly KeyInterval[];
  readonly writtenIntervals: readonly KeyInterval[];
}

export function footprintOf(request: TxnRequest): Footprint {
  const reads = (request.compare ?? []).map(({ key }) => key);
  const footprint = { reads, writes: [], readIntervals: [], writtenIntervals: [] };
  for (const operation of request.then ?? []) addOperation(footprint, operation);
  // Without a condition, `else` is never done.
  if (reads.length > 0) for (const operation of request.else ?? []) addOperation(footprint, operation);
  return footprint;
}

interface GrowingFootprint {
  reads: string[];
  writes: string[];
  readIntervals: KeyInterval[];
  writtenIntervals: KeyInterval[];
}

function addOperation(footprint: GrowingFootprint, operation: Operation): void {
  switch (operation.operation) {
    case "get":
      footprint.reads.push(operation.key);
      break;
    case "put":
    case "delete":
      footprint.writes.push(operation.key);
      break;
    case "range":
    case "deleteRange": {
      const interval = selectionInterval(operation);
      if (isEmptyInterval(interval)) return;
      if (operation.operation === "range") footprint.readIntervals.push(interval);
      else footprint.writtenIntervals.push(interval);
    }
  }
}

function overlap(left: KeyInterval, right: KeyInterval): boolean {
  const startsBefore = (one: KeyInterval, other: KeyInterval): boolean =>
    other.end === null || compareKeys(one.start, other.end) < 0;
  return startsBefore(left, right) && startsBefore(right, left);
}

function some<Item>(items: Iterable<Item>, holds: (item: Item) => boolean): boolean {
  for (const item of items) if (holds(item)) return true;
  return false;
}

/** A multiset of keys. */
class KeyCounts {
  #counts = new Map<string, number>();

  add(key: string): void {
    this.#counts.set(key, (this.#counts.get(key) ?? 0) + 1);
  }

  remove(key: string): void {
    const count = this.#counts.get(key) ?? 0;
    if (count > 1) this.#counts.set(key, count - 1);
    else this.#counts.delete(key);
    // A Map that has grown old makes each of its next tables among the old objects; see InFlight.
    if (this.#counts.size === 0) this.#counts = new Map();
  }

  has(key: string): boolean {
    return this.#counts.has(key);
  }

  anyIn(interval: KeyInterval): boolean {
    return some(this.#counts.keys(), (key) => intervalContains(interval, key));
  }
}

/** The footprints of many transactions together. */
export class FootprintIndex {
  readonly #reads = new KeyCounts();
  readonly #writes = new KeyCounts();
  readonly #readIntervals = new Set<KeyInterval>();
  readonly #writtenIntervals = new Set<KeyInterval>();

  add({ reads, writes, readIntervals, writtenIntervals }: Footprint): void {
    for (const key of reads) this.#reads.add(key);
    for (const key of writes) this.#writes.add(key);
    for (const interval of readIntervals) this.#readIntervals.add(interval);
    for (const interval of writtenIntervals) this.#writtenIntervals.add(interval);
  }

  /** Takes out what was added before: the same object. */
  remove({ reads, writes, readIntervals, writtenIntervals }: Footprint): void {
    for (const key of reads) this.#reads.remove(key);
    for (const key of writes) this.#writes.remove(key);
    for (const interval of readIntervals) this.#readIntervals.delete(interval);
    for (const interval of writtenIntervals) this.#writtenIntervals.delete(interval);
  }

  conflicts({ reads, writes, readIntervals, writtenIntervals }: Footprint): boolean {
    return (
      writes.some((key) => this.#writes.has(key) || this.#reads.has(key) || this.#isIn(this.#readIntervals, key)) ||
      reads.some((key) => this.#writes.has(key)) ||
      [reads, writes].some((keys) => keys.some((key) => this.#isIn(this.#writtenIntervals, key))) ||
      readIntervals.some((one) => this.#writes.anyIn(one) || this.#overlaps(this.#writtenIntervals, one)) ||
      writtenIntervals.some(
        (one) =>
          this.#writes.anyIn(one) ||
          this.#reads.anyIn(one) ||
          this.#overlaps(this.#readIntervals, one) ||
          this.#overlaps(this.#writtenIntervals, one),
      )
    );
  }

  #isIn(intervals: ReadonlySet<KeyInterval>, key: string): boolean {
    return intervals.size > 0 && some(intervals, (interval) => intervalContains(interval, key));
  }

  #overlaps(intervals: ReadonlySet<KeyInterval>, one: KeyInterval): boolean {
    return some(intervals, (other) => overlap(one, other));
  }
}
