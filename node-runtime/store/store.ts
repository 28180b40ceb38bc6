/**
 * The node's store interface: an ordered key-value space with revisions, modelled on etcd 3.6. `embedded/` implements it on
 * node:sqlite for a single host, and etcd backs it on several hosts.
 * Keys and values are well-formed strings (no lone surrogates), stored as UTF-8. Keys are ordered by their UTF-8 bytes,
 * which is code point order (not JavaScript's UTF-16 order).
 * The revision is a store-wide positive integer that increases by one with each commit that changes something. Concurrent
 * transactions may share a commit, and thus a revision, but never change the same key in it. An acknowledged transaction is
 * durable.
 * Errors are the classes in `errors.ts`, each with a stable `code`. Every method can also fail with StoreClosedError or
 * StoreUnavailableError.
 */

/** Opaque lease ID: a positive decimal integer of at most 63 bits. */
export type LeaseId = string;

/**
 * `linearizable`: sees every transaction that was acknowledged anywhere in the cluster before the read began.
 * `stale`: reads this node's local data without a quorum. It may lag, but is monotonic within one store object.
 */
export type Consistency = "linearizable" | "stale";

/** One live key. */
export interface Entry {
  readonly key: string;
  /** Empty if the range used `keysOnly`. */
  readonly value: string;
  /** Revision of the put that created the key (after its last deletion). */
  readonly createRevision: number;
  /** Revision of the latest put. */
  readonly modRevision: number;
  /** Starts at 1 and increases with each put. A deletion resets it. */
  readonly version: number;
  /** The attached lease, or null. The key is deleted when the lease expires or is revoked. */
  readonly lease: LeaseId | null;
}

/** All keys that start with `prefix`; the empty prefix is every key. */
interface PrefixSelection {
  readonly prefix: string;
}

/** Keys from `start` (inclusive) to `end` (exclusive; unbounded if omitted). An empty `start` begins at the first key. */
interface IntervalSelection {
  readonly start: string;
  readonly end?: string;
}

export type KeySelection = PrefixSelection | IntervalSelection;

export interface ReadOptions {
  /** Default `linearizable`. */
  readonly consistency?: Consistency;
}

export interface RangeShape {
  /** Maximum number of entries, a positive integer. Default: unlimited. */
  readonly limit?: number;
  /** Returns "" instead of the values. Default false. */
  readonly keysOnly?: boolean;
  /** Key order; default `ascending`. With a limit, `descending` returns the last keys. */
  readonly order?: "ascending" | "descending";
}

export type RangeOptions = KeySelection & RangeShape & ReadOptions;

export interface RangeResult {
  readonly entries: readonly Entry[];
  /** Whether the limit truncated the result. */
  readonly more: boolean;
  /** The store revision of these entries. A watch from `revision + 1` misses nothing. */
  readonly revision: number;
}

export type CompareOperator = "=" | "!=" | "<" | ">";

/**
 * A condition on one key. For a missing key, version and revisions are 0, the lease is null (numerically 0), and every value
 * comparison is false, including `!=`. Values are ordered by UTF-8 bytes.
 */
export type Compare = { readonly key: string; readonly operator: CompareOperator } & (
  | { readonly target: "value"; readonly value: string }
  | { readonly target: "version" | "createRevision" | "modRevision"; readonly value: number }
  | { readonly target: "lease"; readonly value: LeaseId | null }
);

export interface PutOperation {
  readonly operation: "put";
  readonly key: string;
  readonly value: string;
  /** Attaches the key to this lease. A put without a lease detaches the key from its current one. */
  readonly lease?: LeaseId;
  /** Returns the previous entry. Default false. */
  readonly previous?: boolean;
}

interface DeleteOperation {
  readonly operation: "delete";
  readonly key: string;
  readonly previous?: boolean;
}

type DeleteRangeOperation = KeySelection & {
  readonly operation: "deleteRange";
  readonly previous?: boolean;
};

interface GetOperation {
  readonly operation: "get";
  readonly key: string;
}

type RangeOperation = KeySelection & RangeShape & { readonly operation: "range" };

/** Reads inside a transaction see the writes of the operations before them. */
export type Operation = PutOperation | DeleteOperation | DeleteRangeOperation | GetOperation | RangeOperation;

/**
 * Runs `then` if all of `compare` are true (or there are none), otherwise `else`, atomically and in order. Each list has at
 * most `limits.maximumOperations` items. A list may put a key only once, and may not both put and delete it.
 */
export interface TxnRequest {
  readonly compare?: readonly Compare[];
  readonly then?: readonly Operation[];
  readonly else?: readonly Operation[];
  /** For replication: a full standby must apply the writes that precede the primary's deletions. */
  readonly ignoresSizeLimit?: true;
  /** Applies `bulkLimits` instead of `limits.maximumOperations`. */
  readonly isBulk?: true;
}

/** One result per executed operation, in order. `previous` is null or empty unless it was requested. */
export type OperationResult =
  | { readonly operation: "put"; readonly previous: Entry | null }
  | { readonly operation: "delete"; readonly deleted: number; readonly previous: Entry | null }
  | { readonly operation: "deleteRange"; readonly deleted: number; readonly previous: readonly Entry[] }
  | { readonly operation: "get"; readonly entry: Entry | null }
  | { readonly operation: "range"; readonly entries: readonly Entry[]; readonly more: boolean };

export interface TxnResult {
  /** Whether all comparisons were true, that is, whether `then` ran. */
  readonly succeeded: boolean;
  /** The store revision after this transaction. If the transaction changed something, this is its own revision. */
  readonly revision: number;
  readonly results: readonly OperationResult[];
}

export type WatchOptions = ({ readonly key: string } | KeySelection) & {
  /** First revision to deliver, a positive integer that may be in the future. Default: the current revision + 1. */
  readonly fromRevision?: number;
  /** Includes the replaced or deleted entry in each event. Default false. */
  readonly previousValue?: boolean;
  /** Merges the pending events of several revisions into one batch, for high-volume consumers. Default false. */
  readonly joined?: boolean;
  /** Ends the iteration (without an error). */
  readonly signal?: AbortSignal;
};

export type WatchEvent =
  | { readonly type: "put"; readonly entry: Entry; readonly previous: Entry | null }
  | { readonly type: "delete"; readonly key: string; readonly modRevision: number; readonly previous: Entry | null };

/**
 * All matching events of one revision, in transaction order (with `joined`: of several revisions, ending at `revision`). A
 * batch without events is a progress notification: everything up to `revision` has been delivered, so a later watch may
 * start from `revision + 1`.
 */
export interface WatchBatch<Event = WatchEvent> {
  readonly revision: number;
  readonly events: readonly Event[];
}

export interface Lease {
  readonly id: LeaseId;
  /** The granted TTL. It may exceed the requested TTL if the engine has a coarser resolution. */
  readonly ttlMilliseconds: number;
}

export interface Checksum {
  readonly revision: number;
  /** Hex. Equal for equal live keys, values, revisions, versions and leases; comparable within one kind of engine only. */
  readonly checksum: string;
}

/** Commit latency (write and fsync) since the store was opened. Percentiles cover the latest 1024 commits. */
export interface CommitLatency {
  readonly count: number;
  readonly meanMilliseconds: number;
  readonly p50Milliseconds: number;
  readonly p99Milliseconds: number;
  readonly maximumMilliseconds: number;
}

export interface StoreStatus {
  readonly engine: "embedded" | "etcd";
  readonly revision: number;
  /** The earliest revision from which a watch can start; 0 before the first compaction. */
  readonly compactRevision: number;
  /** Number of live keys. */
  readonly keys: number;
  /** Size of the database file; null if the engine does not report it. */
  readonly sizeBytes: number | null;
  /** Size of the write-ahead log; null if the engine does not report it. */
  readonly walBytes: number | null;
  /** Fraction of the size limit used by live data. Only the embedded store can distinguish live data from history. */
  readonly usedShare?: number;
  /** The store rejects new data if this reaches 1. On etcd, it includes history. Undefined if the limit is unknown. */
  readonly capacityShare?: number | undefined;
  /** The size at which `capacityShare` is 1. */
  readonly capacityBytes?: number | undefined;
  /** Whether writes are accepted. */
  readonly healthy: boolean;
  /** The latest failure of the store itself, kept after recovery; null if there was none. */
  readonly lastError: { readonly code: string; readonly message: string; readonly at: Date } | null;
  readonly commitLatency: CommitLatency;
}

export type StoreFailure = NonNullable<StoreStatus["lastError"]>;

/** Limits for one request. A request that exceeds a limit changes nothing and fails with an error that names the limit. */
export interface StoreLimits {
  /** UTF-8 bytes of a key. */
  readonly maximumKeyBytes: number;
  /** UTF-8 bytes of a value. */
  readonly maximumValueBytes: number;
  /** Operations in each of `compare`, `then` and `else`. */
  readonly maximumOperations: number;
  /** UTF-8 bytes of all keys and values of a transaction together. */
  readonly maximumTransactionBytes: number;
}

export interface Store {
  readonly limits: StoreLimits;

  get(key: string, options?: ReadOptions): Promise<Entry | null>;

  /** Returns the entries of a prefix or interval, all at one revision. */
  range(options: RangeOptions): Promise<RangeResult>;

  /**
   * Runs one transaction. Once acknowledged, it is durable and visible to every linearizable read. The `outcome` of a
   * StoreUnavailableError indicates whether it may have been applied.
   * @throws InvalidRequestError, DuplicateKeyError, TooManyOperationsError, KeyTooLargeError, ValueTooLargeError,
   *   TransactionTooLargeError, LeaseNotFoundError; in these cases nothing is changed
   */
  txn(request: TxnRequest): Promise<TxnResult>;

  /**
   * Streams all changes of the selected keys from `fromRevision` on, in order, without gaps or duplicates, as one batch per
   * revision that touches them. The first batch is always a progress notification with the starting point (`fromRevision -
   * 1`, or the current revision). Further ones follow periodically if other keys have changed. The watch starts between this
   * call and the first batch, and ends when the loop exits. It can be iterated only once.
   * @throws (from the iterator) RevisionCompactedError if undelivered revisions have been compacted, in which case
   *   start over with a range; StoreClosedError if the store is closed
   */
  watch(options: WatchOptions): AsyncIterable<WatchBatch>;

  /**
   * Grants a lease. Unless it is kept alive, it expires after its TTL and its keys are deleted in one revision. Expiry uses
   * monotonic time, and a restart of the store resets every lease to its full TTL.
   * @param ttlMilliseconds a positive integer, at most ten years
   */
  grantLease(ttlMilliseconds: number): Promise<Lease>;

  /**
   * Renews a lease to its full TTL.
   * @throws LeaseNotFoundError if it has expired or was revoked
   */
  keepAliveLease(id: LeaseId): Promise<Lease>;

  /**
   * Revokes a lease and deletes its keys.
   * @throws LeaseNotFoundError
   */
  revokeLease(id: LeaseId): Promise<{ readonly revision: number }>;

  /**
   * Discards the history before `revision`. Live keys remain, and watches can start from `revision` on.
   * @throws RevisionCompactedError at or below the compacted revision; RevisionInFutureError above the current one
   */
  compact(revision: number): Promise<void>;

  /** Computes a digest of all live keys at one revision. Reads in chunks, to bound memory and avoid blocking other work. */
  checksum(): Promise<Checksum>;

  status(): Promise<StoreStatus>;

  /** Rejects new work, finishes accepted work, ends watches and releases all resources. Idempotent. */
  close(): Promise<void>;
}
