/** Request validation shared by all engines. */
import {
  DuplicateKeyError,
  InvalidRequestError,
  KeyTooLargeError,
  TooManyOperationsError,
  TransactionTooLargeError,
  ValueTooLargeError,
} from "./errors.ts";
import { intervalContains, type KeyInterval, toKeyInterval } from "./keys.ts";
import type { Compare, KeySelection, Operation, RangeShape, StoreLimits, TxnRequest, WatchOptions } from "./store.ts";

/** Ten years. A longer TTL indicates a unit mistake, and etcd limits TTLs to 63 bits of seconds anyway. */
export const maximumLeaseMilliseconds = 10 * 365 * 24 * 3600 * 1000;

const operators: ReadonlySet<unknown> = new Set(["=", "!=", "<", ">"]);

function formatValue(value: unknown): string {
  const text = typeof value === "bigint" ? String(value) : (JSON.stringify(value) as string | undefined);
  const shown = text ?? typeof value;
  return shown.length > 80 ? `${shown.slice(0, 80)}…` : shown;
}

function createInvalidRequestError(field: string, value: unknown, expected: string): InvalidRequestError {
  return new InvalidRequestError(`${field} must be ${expected}, got ${formatValue(value)}`);
}

function checkString(field: string, text: unknown): number {
  if (typeof text !== "string") throw createInvalidRequestError(field, text, "a string");
  if (!text.isWellFormed()) throw createInvalidRequestError(field, text, "well-formed Unicode (no lone surrogates)");
  return Buffer.byteLength(text);
}

function checkBound(field: string, key: unknown): number {
  const bytes = checkString(field, key);
  if (bytes > storeLimits.maximumKeyBytes) throw new KeyTooLargeError(bytes, storeLimits.maximumKeyBytes);
  return bytes;
}

/** @returns the key's size in bytes */
export function checkKey(field: string, key: unknown): number {
  if (key === "") throw createInvalidRequestError(field, key, "at least one character long");
  return checkBound(field, key);
}

export function checkPositiveInteger(field: string, value: unknown, maximum = Number.MAX_SAFE_INTEGER): void {
  if (!Number.isSafeInteger(value) || (value as number) < 1 || (value as number) > maximum) {
    const range = maximum === Number.MAX_SAFE_INTEGER ? "" : ` up to ${maximum}`;
    throw createInvalidRequestError(field, value, `a positive integer${range}`);
  }
}

export function checkLeaseId(field: string, value: unknown): void {
  const wellFormed = typeof value === "string" && /^[1-9][0-9]{0,18}$/.test(value) && BigInt(value) < 2n ** 63n;
  if (!wellFormed) throw createInvalidRequestError(field, value, "a lease ID (a positive decimal integer in a string)");
}

export function checkSelection(field: string, selection: KeySelection): number {
  const given: Partial<Record<string, unknown>> = { ...selection };
  if (given["prefix"] !== undefined) {
    if (given["start"] !== undefined || given["end"] !== undefined) {
      throw createInvalidRequestError(
        field,
        { start: given["start"], end: given["end"] },
        "either a prefix or start and end, not both",
      );
    }
    return checkBound(`${field}prefix`, given["prefix"]);
  }
  const startBytes = checkBound(`${field}start`, given["start"]);
  return startBytes + (given["end"] === undefined ? 0 : checkBound(`${field}end`, given["end"]));
}

export function checkRangeShape(field: string, shape: RangeShape): void {
  if (shape.limit !== undefined) checkPositiveInteger(`${field}limit`, shape.limit);
  const order: unknown = shape.order;
  if (order !== undefined && order !== "ascending" && order !== "descending") {
    throw createInvalidRequestError(`${field}order`, order, '"ascending" or "descending"');
  }
}

export function checkWatchOptions(options: WatchOptions): void {
  if ("key" in options) checkKey("key", options.key);
  else checkSelection("", options);
  if (options.fromRevision !== undefined) checkPositiveInteger("fromRevision", options.fromRevision);
}

function checkCompare(field: string, compare: Compare): number {
  const bytes = checkKey(`${field}.key`, compare.key);
  if (!operators.has(compare.operator))
    throw createInvalidRequestError(`${field}.operator`, compare.operator, "one of = != < >");
  switch (compare.target) {
    case "value":
      return bytes + checkString(`${field}.value`, compare.value);
    case "version":
    case "createRevision":
    case "modRevision":
      if (!Number.isSafeInteger(compare.value) || compare.value < 0) {
        throw createInvalidRequestError(`${field}.value`, compare.value, "a non-negative integer");
      }
      return bytes;
    case "lease":
      if (compare.value !== null) checkLeaseId(`${field}.value`, compare.value);
      return bytes;
    default:
      throw createInvalidRequestError(
        field,
        compare,
        "a comparison of value, version, createRevision, modRevision or lease",
      );
  }
}

function checkOperation(field: string, operation: Operation): number {
  switch (operation.operation) {
    case "put": {
      const keyBytes = checkKey(`${field}.key`, operation.key);
      const valueBytes = checkString(`${field}.value`, operation.value);
      if (valueBytes > storeLimits.maximumValueBytes) {
        throw new ValueTooLargeError(operation.key, valueBytes, storeLimits.maximumValueBytes);
      }
      if (operation.lease !== undefined) checkLeaseId(`${field}.lease`, operation.lease);
      return keyBytes + valueBytes;
    }
    case "delete":
    case "get":
      return checkKey(`${field}.key`, operation.key);
    case "deleteRange":
      return checkSelection(`${field}.`, operation);
    case "range":
      checkRangeShape(`${field}.`, operation);
      return checkSelection(`${field}.`, operation);
    default:
      throw createInvalidRequestError(field, operation, "a put, delete, deleteRange, get or range");
  }
}

/** As in etcd, a list may put a key only once and may not both put and delete it. Deletions may overlap. */
function checkDuplicates(list: string, operations: readonly Operation[]): void {
  if (operations.length < 2) return;
  const puts = new Set<string>();
  const deletes = new Set<string>();
  const deletedIntervals: KeyInterval[] = [];
  for (const operation of operations) {
    if (operation.operation === "delete") deletes.add(operation.key);
    else if (operation.operation === "deleteRange") deletedIntervals.push(toKeyInterval(operation));
    else if (operation.operation === "put") {
      if (puts.has(operation.key)) throw new DuplicateKeyError(list, operation.key);
      puts.add(operation.key);
    }
  }
  for (const key of puts) {
    if (deletes.has(key) || deletedIntervals.some((interval) => intervalContains(interval, key))) {
      throw new DuplicateKeyError(list, key);
    }
  }
}

function checkList<Item>(
  list: string,
  items: readonly Item[] | undefined,
  maximum: number,
  check: (field: string, item: Item) => number,
): number {
  if (items === undefined) return 0;
  const isList: boolean = Array.isArray(items);
  if (!isList) throw createInvalidRequestError(list, items, "a list");
  if (items.length > maximum) throw new TooManyOperationsError(list, items.length, maximum);
  return items.reduce((bytes: number, item: Item, index) => bytes + check(`${list}[${index}]`, item), 0);
}

/**
 * Validates a transaction.
 * @returns the total bytes of its keys and values
 * @throws an error for the first problem found
 */
export function checkTransaction(request: TxnRequest): number {
  const { maximumOperations } = storeLimits;
  const { conditions = maximumOperations, operations = maximumOperations } = request.isBulk ? bulkLimits : {};
  const bytes =
    checkList("compare", request.compare, conditions, checkCompare) +
    checkList("then", request.then, operations, checkOperation) +
    checkList("else", request.else, conditions, checkOperation);
  if (bytes > storeLimits.maximumTransactionBytes) {
    throw new TransactionTooLargeError(bytes, storeLimits.maximumTransactionBytes);
  }
  checkDuplicates("then", request.then ?? []);
  checkDuplicates("else", request.else ?? []);
  return bytes;
}

/** Limits of all engines, chosen to fit etcd's defaults of 1.5 MiB and 128 operations per request. */
export const storeLimits: StoreLimits = {
  maximumKeyBytes: 4096,
  maximumValueBytes: 1024 * 1024,
  maximumOperations: 128,
  maximumTransactionBytes: 1280 * 1024,
};

/**
 * A bulk transaction trades items of `compare` and `else` for those of `then`. etcd limits the sum of the longest lists on each
 * level of nesting, so `then` fits in nested transactions.
 */
export const bulkLimits = { conditions: 64, operations: 1_024 };
