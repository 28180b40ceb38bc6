/**
 * Commits this node's changes. Only one transaction is in flight at a time, because each one builds on the node's ledger and
 * log. The store therefore cannot batch them, so queued changes share a transaction here; without that, 64 clients would get
 * a quarter of the throughput. Each change succeeds or fails on its own guards, which alone ensure its correctness.
 */
import { activeSpan, runInSharedSpan, type Span, type SpanStart, traceCall } from "../../common/spans.ts";
import { ApiProblem } from "../../http/problem.ts";
import { StoreFullError } from "../../store/errors.ts";
import type { Compare, Entry, Operation, Store, StoreLimits, TxnRequest } from "../../store/store.ts";
import { type KeyChange, ledgerKey } from "./layout.ts";
import {
  chunkKey,
  emptyLedger,
  encodeRecords,
  type Ledger,
  type LogRecord,
  type StoredLedger,
  toStoredLedger,
  withRecords,
} from "./ledger.ts";
import type { TaskStatus } from "./task.ts";

/** The change applies only while the key is at this revision. 0 means that the key does not exist. */
export interface Guard {
  readonly key: string;
  readonly target: "modRevision" | "createRevision";
  readonly revision: number;
}

export type ChangeOperation = KeyChange | Extract<Operation, { operation: "deleteRange" }>;

/** A key that several changes write together. Its value depends on how many of them share the transaction. */
export interface SharedWrite {
  readonly key: string;
  readonly encode: (changes: number) => string;
}

/** A set of writes that must be applied atomically. */
export interface Change {
  readonly guards: readonly Guard[];
  readonly operations: readonly ChangeOperation[];
  readonly records: readonly LogRecord[];
  /** The change must guard this key. */
  readonly shared?: SharedWrite | undefined;
  /** An additional change to this node's ledger. Must be idempotent. */
  readonly updateLedger?: (ledger: Ledger) => Ledger;
}

/** `stale` lists the guarded keys that had changed. */
export type CommitOutcome =
  | { readonly committed: true; readonly revision: number }
  | { readonly committed: false; readonly stale: ReadonlySet<string> };

/** Maximum transactions that a change may go through while another writer keeps modifying this node's ledger. */
const maximumRounds = 8;

const commitSpan = (): SpanStart => ({ name: "tasks commit", kind: "internal" });

interface PendingChange {
  readonly change: Change;
  readonly span: Span | undefined;
  readonly resolve: (outcome: CommitOutcome) => void;
  readonly reject: (error: unknown) => void;
  /** Its transactions that failed for a reason other than the guards of a change. */
  rounds: number;
  /** Its guards passed in a transaction that failed on those of other changes. */
  isVerified: boolean;
}

export class Committer {
  readonly #store: Store;
  readonly #nodeId: string;
  readonly #ledgerKey: string;
  #cached: StoredLedger | null = null;
  #queue: PendingChange[] = [];
  /** The effect that the queued changes will have on the counts. */
  readonly #waitingCounts: Record<TaskStatus, number> = { ...emptyLedger.counts };
  #running: Promise<void> | null = null;
  #inFlight: Promise<void> | null = null;

  constructor(store: Store, nodeId: string) {
    this.#store = store;
    this.#nodeId = nodeId;
    this.#ledgerKey = ledgerKey(nodeId);
  }

  /** Number of unresolved changes. */
  get waiting(): number {
    return this.#queue.length;
  }

  /** Resolves when the in-flight transaction ends, whatever its outcome. */
  get inFlight(): Promise<void> {
    return this.#inFlight?.catch(() => undefined) ?? Promise.resolve();
  }

  /** This node's ledger, as of its latest transaction. */
  get ledger(): Ledger {
    return this.#cached?.ledger ?? emptyLedger;
  }

  /** Returns this node's count for a status as it will be once all queued changes are committed. */
  projectedCount(status: TaskStatus): number {
    return this.ledger.counts[status] + this.#waitingCounts[status];
  }

  async open(): Promise<void> {
    this.#cached = await this.#readLedger();
  }

  /** Adopts a newer stored ledger. In a standby, the primary's node with the same id writes it. */
  catchUp(stored: StoredLedger): void {
    if (this.#running === null && stored.revision > (this.#cached?.revision ?? 0)) this.#cached = stored;
  }

  /** Commits a change, batched with others. Rejects with the store's errors. */
  commit(change: Change): Promise<CommitOutcome> {
    return traceCall(commitSpan, () => this.#enqueue(change));
  }

  #enqueue(change: Change): Promise<CommitOutcome> {
    return new Promise((resolve, reject) => {
      this.#queue.push({ change, span: activeSpan(), resolve, reject, rounds: 0, isVerified: false });
      this.#addCounts(change.records, 1);
      this.#running ??= this.#run();
    });
  }

  /** Resolves when the queue is empty. */
  async drained(): Promise<void> {
    while (this.#running !== null) await this.#running;
  }

  async #run(): Promise<void> {
    // Callers from the same event loop iteration join the first batch.
    await new Promise((resolve) => setImmediate(resolve));
    while (this.#queue.length > 0) {
      // New changes could fail the transaction again and again, so verified ones go alone.
      const verified = this.#queue.filter(({ isVerified }) => isVerified);
      const batch = selectBatch(verified.length > 0 ? verified : this.#queue, this.#store.limits);
      try {
        this.#inFlight = runInSharedSpan(batch, () => this.#commitBatch(batch));
        await this.#inFlight;
      } catch (error) {
        // The transaction may or may not have been applied, so the ledger must be read again.
        this.#cached = null;
        // A full store rejects new tasks, and eventually results. The other changes go into the next transaction.
        const causes = error instanceof StoreFullError ? [submitsTask, storesResult] : [];
        const rejected = causes
          .map((cause) => batch.filter(({ change }) => cause(change)))
          .find(({ length }) => length > 0);
        for (const item of this.#dequeue(rejected ?? batch)) item.reject(error);
      }
    }
    this.#running = null;
  }

  async #commitBatch(batch: readonly PendingChange[]): Promise<void> {
    const cached = (this.#cached ??= await this.#readLedger());
    const changes = batch.map((item) => item.change);
    const next = nextLedger(cached.ledger, changes);
    const ledgerOperations = next === cached.ledger ? [] : this.#createLedgerOperations(cached, next, changes);
    const guards: Guard[] = ledgerOperations.length === 0 ? [] : [this.#ledgerGuard(cached)];
    const result = await this.#store.txn(batchTransaction(changes, guards, ledgerOperations));
    if (result.succeeded) {
      if (ledgerOperations.length > 0) this.#cached = { ledger: next, revision: result.revision };
      for (const item of this.#dequeue(batch)) item.resolve({ committed: true, revision: result.revision });
      return;
    }
    const entries = new Map<string, Entry>();
    for (const read of result.results) {
      if (read.operation === "get" && read.entry !== null) entries.set(read.entry.key, read.entry);
    }
    const isLedgerStale = failedGuards(guards, entries).size > 0;
    if (isLedgerStale) this.#cached = toStoredLedger(entries.get(this.#ledgerKey) ?? null);
    const hasStaleChange = changes.some((change) => failedGuards(change.guards, entries).size > 0);
    if (isLedgerStale || !hasStaleChange) for (const item of batch) item.rounds += 1;
    this.#resolveFailedBatch(batch, entries);
  }

  /** Resolves the changes whose guards failed. The others stay queued for the next transaction. */
  #resolveFailedBatch(batch: readonly PendingChange[], entries: ReadonlyMap<string, Entry>): void {
    for (const item of batch) {
      const stale = failedGuards(item.change.guards, entries);
      item.isVerified = true;
      if (stale.size > 0) {
        this.#dequeue([item]);
        item.resolve({ committed: false, stale });
      } else if (item.rounds === maximumRounds) {
        this.#dequeue([item]);
        item.reject(
          new ApiProblem(
            "overloaded",
            `the write conflicted with other writers ${maximumRounds} times; is another node named ${this.#nodeId}?`,
            {
              headers: { "retry-after": "1" },
            },
          ),
        );
      }
    }
  }

  #createLedgerOperations(cached: StoredLedger, next: Ledger, changes: readonly Change[]): Operation[] {
    const records = changes.flatMap((change) => change.records);
    const put: Operation = { operation: "put", key: this.#ledgerKey, value: JSON.stringify(next) };
    if (records.length === 0) return [put];
    const key = chunkKey(this.#nodeId, cached.revision, cached.ledger.log.written);
    return [put, { operation: "put", key, value: encodeRecords(records) }];
  }

  #ledgerGuard(cached: StoredLedger): Guard {
    return { key: this.#ledgerKey, target: "modRevision", revision: cached.revision };
  }

  #dequeue(items: readonly PendingChange[]): readonly PendingChange[] {
    const taken = new Set(items);
    this.#queue = this.#queue.filter((item) => !taken.has(item));
    for (const item of items) this.#addCounts(item.change.records, -1);
    return items;
  }

  #addCounts(records: readonly LogRecord[], sign: 1 | -1): void {
    for (const { from, to } of records) {
      if (from !== null) this.#waitingCounts[from] -= sign;
      if (to !== null) this.#waitingCounts[to] += sign;
    }
  }

  async #readLedger(): Promise<StoredLedger> {
    return toStoredLedger(await this.#store.get(this.#ledgerKey));
  }
}

function nextLedger(ledger: Ledger, changes: readonly Change[]): Ledger {
  const records = changes.flatMap((change) => change.records);
  const counted = records.length === 0 ? ledger : withRecords(ledger, records);
  return changes.reduce((current, change) => change.updateLedger?.(current) ?? current, counted);
}

/** Capacity that the ledger and the log need in a transaction: one compare, two operations, and their bytes. */
const ledgerOperationCount = 2;
const recordBytes = 512;

/**
 * Selects the largest batch that fits, in queue order. A change that touches a key modified by another change in the batch
 * is deferred to the next transaction. The first change is always included, so that the store can report what is wrong with
 * it.
 */
export function selectBatch<Item extends { readonly change: Change }>(
  queue: readonly Item[],
  limits: StoreLimits,
): Item[] {
  const batch: Item[] = [];
  const changed = new Set<string>();
  const guards = new Set<string>();
  const shared = new Set<string>();
  const capacity = limits.maximumOperations - ledgerOperationCount;
  let operations = 0;
  let bytes = 0;
  for (const item of queue) {
    const { change } = item;
    const added = change.guards.filter((guard) => !guards.has(guardName(guard))).length;
    const size = estimateSize(change);
    const writes = change.operations.length + (change.shared === undefined || shared.has(change.shared.key) ? 0 : 1);
    const fits =
      operations + writes <= capacity &&
      guards.size + added <= capacity &&
      bytes + size <= limits.maximumTransactionBytes / 2;
    if (batch.length > 0 && !fits) break;
    if (
      change.guards.some((guard) => changed.has(guard.key)) ||
      writesAny(change, changed) ||
      writesAny(change, shared)
    )
      continue;
    batch.push(item);
    operations += writes;
    if (change.shared !== undefined) shared.add(change.shared.key);
    bytes += size;
    for (const guard of change.guards) guards.add(guardName(guard));
    for (const operation of change.operations) if ("key" in operation) changed.add(operation.key);
  }
  return batch;
}

function submitsTask({ records }: Change): boolean {
  return records.some(({ from, to }) => from === null && to !== null);
}

function storesResult({ records }: Change): boolean {
  return records.some(({ action }) => action === "complete" || action === "fail");
}

/** Builds a batch's transaction. If a compare fails, `else` reads every compared key. */
function batchTransaction(
  changes: readonly Change[],
  extra: readonly Guard[],
  ledgerOperations: readonly Operation[],
): TxnRequest {
  const guards = new Map<string, Guard>();
  for (const guard of [...extra, ...changes.flatMap((change) => change.guards)]) guards.set(guardName(guard), guard);
  const keys = new Set([...guards.values()].map((guard) => guard.key));
  return {
    compare: [...guards.values()].map(({ key, target, revision }): Compare => ({
      key,
      target,
      operator: "=",
      value: revision,
    })),
    then: [...changes.flatMap((change) => change.operations), ...encodeSharedWrites(changes), ...ledgerOperations],
    else: [...keys].map((key) => ({ operation: "get", key })),
  };
}

function failedGuards(guards: readonly Guard[], entries: ReadonlyMap<string, Entry>): Set<string> {
  return new Set(
    guards
      .filter(({ key, target, revision }) => (entries.get(key)?.[target] ?? 0) !== revision)
      .map((guard) => guard.key),
  );
}

function writesAny(change: Change, keys: ReadonlySet<string>): boolean {
  return keys.size > 0 && change.operations.some((operation) => "key" in operation && keys.has(operation.key));
}

function encodeSharedWrites(changes: readonly Change[]): Operation[] {
  const writes = changes.flatMap(({ shared }) => shared ?? []);
  return [...Map.groupBy(writes, (write) => write)].map(([{ key, encode }, { length }]) => {
    return { operation: "put", key, value: encode(length) };
  });
}

function guardName(guard: Guard): string {
  return `${guard.target} ${guard.key} ${guard.revision}`;
}

/** Returns an upper bound in bytes. A UTF-16 unit is at most three bytes of UTF-8. */
function estimateSize(change: Change): number {
  return change.operations.reduce(
    (bytes, operation) => bytes + 128 + (operation.operation === "put" ? 3 * operation.value.length : 0),
    change.records.length * recordBytes,
  );
}
