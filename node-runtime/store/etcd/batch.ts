/** Combines several client transactions into one etcd transaction and splits its response. */
import { compareKeys, intervalContains, type KeyInterval, toKeyInterval } from "../keys.ts";
import type { Operation, TxnRequest, TxnResult } from "../store.ts";
import { bulkLimits } from "../validate.ts";
import { isEmptyInterval, toCompare, toRequestOp, toResult } from "./convert.ts";
import type { TxnRequest as WireRequest, TxnResponse as WireResponse } from "./generated/messages.ts";

/**
 * etcd's limit of operations per transaction. A nested transaction's operations are added to the length of the enclosing
 * list.
 */
const maximumBatchOperations = 128;
/** Limit for the keys and values in a batch. etcd accepts 1.5 MiB including the overhead. */
const maximumBatchBytes = 1280 * 1024;

interface BatchItem {
  readonly request: TxnRequest;
  /** Bytes of its keys and values. */
  readonly bytes: number;
}

/** A conditional transaction must be nested if it shares an etcd transaction. */
export function isConditional({ compare = [] }: TxnRequest): boolean {
  return compare.length > 0;
}

/** Tracks whether items still fit into one etcd transaction as they are added. */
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

  /**
   * Adds the item if it fits. The first item always fits.
   * @returns whether it was added
   */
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

/** Such a transaction never shares a batch. */
function needsNesting(operations: readonly Operation[]): boolean {
  return operations.length > maximumBatchOperations;
}

function toWire({ compare = [], then = [], else: otherwise = [] }: TxnRequest): WireRequest {
  const operations = then.map(toRequestOp);
  const size = maximumBatchOperations - bulkLimits.conditions;
  const nest = (_: unknown, index: number) => ({
    request_txn: { success: operations.slice(index * size, (index + 1) * size) },
  });
  return {
    compare: compare.map(toCompare),
    success: needsNesting(then) ? Array.from({ length: Math.ceil(then.length / size) }, nest) : operations,
    failure: compare.length === 0 ? [] : otherwise.map(toRequestOp),
  };
}

/**
 * Returns one transaction that does what all of these do, if they differ only in `then`. Plain writes do, because a layer of
 * the store adds the same condition to each. etcd then checks it once, and nests nothing.
 */
function merge(requests: readonly TxnRequest[]): TxnRequest | undefined {
  const [first] = requests;
  if (first === undefined || requests.length === 1) return first;
  const isSame = (left: readonly object[] = [], right: readonly object[] = []): boolean =>
    left.length === right.length && left.every((item, index) => item === right[index]);
  if (!requests.every((each) => isSame(each.compare, first.compare) && isSame(each.else, first.else))) return undefined;
  const then = requests.flatMap((each) => each.then ?? []);
  return needsNesting(then) ? undefined : { ...first, then };
}

/** If the requests cannot be merged, the unconditional ones are flattened and the conditional ones are nested. */
export function encodeBatch(requests: readonly TxnRequest[]): WireRequest {
  const merged = merge(requests);
  if (merged !== undefined) return toWire(merged);
  return {
    success: requests.flatMap((request) =>
      isConditional(request) ? { request_txn: toWire(request) } : (request.then ?? []).map(toRequestOp),
    ),
  };
}

function toTxnResult(request: TxnRequest, response: WireResponse, revision: number): TxnResult {
  const operations = (response.succeeded ? request.then : request.else) ?? [];
  const responses = needsNesting(operations)
    ? response.responses.flatMap((nested) => nested.response_txn?.responses ?? [])
    : response.responses;
  const results = operations.map((operation, index) => toResult(operation, responses[index]));
  return { succeeded: response.succeeded, revision, results };
}

export function decodeBatch(requests: readonly TxnRequest[], response: WireResponse): TxnResult[] {
  const revision = Number(response.header.revision);
  const merged = merge(requests);
  let position = 0;
  if (merged !== undefined) {
    const { succeeded, results } = toTxnResult(merged, response, revision);
    return requests.map(({ then = [] }) => {
      return { succeeded, revision, results: succeeded ? results.slice(position, (position += then.length)) : results };
    });
  }
  return requests.map((request) => {
    if (isConditional(request)) {
      const nested = response.responses[position]?.response_txn;
      position += 1;
      if (nested === undefined) throw new TypeError("etcd's response has no result for a nested transaction");
      return toTxnResult(request, nested, revision);
    }
    const operations = request.then ?? [];
    const results = operations.map((operation, index) => toResult(operation, response.responses[position + index]));
    position += operations.length;
    return { succeeded: true, revision, results };
  });
}

// Transactions may share an etcd transaction if none of them writes a key that another reads or writes.

/** All keys that a transaction can touch, whichever branch it takes. */
export interface Footprint {
  readonly reads: string[];
  readonly writes: string[];
  readonly readIntervals: KeyInterval[];
  readonly writtenIntervals: KeyInterval[];
}

export function computeFootprint(request: TxnRequest): Footprint {
  const reads = (request.compare ?? []).map(({ key }) => key);
  const footprint = { reads, writes: [], readIntervals: [], writtenIntervals: [] };
  for (const operation of request.then ?? []) addOperation(footprint, operation);
  // Without a condition, `else` never runs.
  if (reads.length > 0) for (const operation of request.else ?? []) addOperation(footprint, operation);
  return footprint;
}

function addOperation(footprint: Footprint, operation: Operation): void {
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
      const interval = toKeyInterval(operation);
      if (isEmptyInterval(interval)) return;
      if (operation.operation === "range") footprint.readIntervals.push(interval);
      else footprint.writtenIntervals.push(interval);
    }
  }
}

function overlap(left: KeyInterval, right: KeyInterval): boolean {
  const startsBefore = (candidate: KeyInterval, other: KeyInterval): boolean =>
    other.end === null || compareKeys(candidate.start, other.end) < 0;
  return startsBefore(left, right) && startsBefore(right, left);
}

function some<Item>(items: Iterable<Item>, predicate: (item: Item) => boolean): boolean {
  for (const item of items) if (predicate(item)) return true;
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
    // Once a Map is in the old generation, its later tables are allocated there too; see InFlightList.
    if (this.#counts.size === 0) this.#counts = new Map();
  }

  has(key: string): boolean {
    return this.#counts.has(key);
  }

  anyIn(interval: KeyInterval): boolean {
    return some(this.#counts.keys(), (key) => intervalContains(interval, key));
  }
}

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

  /** Removes a footprint. It must be the same object that was added. */
  remove({ reads, writes, readIntervals, writtenIntervals }: Footprint): void {
    for (const key of reads) this.#reads.remove(key);
    for (const key of writes) this.#writes.remove(key);
    for (const interval of readIntervals) this.#readIntervals.delete(interval);
    for (const interval of writtenIntervals) this.#writtenIntervals.delete(interval);
  }

  conflicts({ reads, writes, readIntervals, writtenIntervals }: Footprint): boolean {
    return (
      writes.some(
        (key) => this.#writes.has(key) || this.#reads.has(key) || this.#containsKey(this.#readIntervals, key),
      ) ||
      reads.some((key) => this.#writes.has(key)) ||
      [reads, writes].some((keys) => keys.some((key) => this.#containsKey(this.#writtenIntervals, key))) ||
      readIntervals.some(
        (candidate) => this.#writes.anyIn(candidate) || this.#overlaps(this.#writtenIntervals, candidate),
      ) ||
      writtenIntervals.some(
        (candidate) =>
          this.#writes.anyIn(candidate) ||
          this.#reads.anyIn(candidate) ||
          this.#overlaps(this.#readIntervals, candidate) ||
          this.#overlaps(this.#writtenIntervals, candidate),
      )
    );
  }

  #containsKey(intervals: ReadonlySet<KeyInterval>, key: string): boolean {
    return intervals.size > 0 && some(intervals, (interval) => intervalContains(interval, key));
  }

  #overlaps(intervals: ReadonlySet<KeyInterval>, candidate: KeyInterval): boolean {
    return some(intervals, (other) => overlap(candidate, other));
  }
}
