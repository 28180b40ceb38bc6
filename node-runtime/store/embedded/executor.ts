/** Runs each batch of requests in one SQLite transaction. This is the only writer of the file. */
import type { DatabaseSync, StatementSync } from "node:sqlite";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import type { WriteOutcome } from "../errors.ts";
import { addsData, type GrowthRestrictions } from "../growth.ts";
import { compareKeys, toKeyInterval } from "../keys.ts";
import type { Compare, CompareOperator, Entry, LeaseId, Operation, OperationResult, TxnRequest } from "../store.ts";
import { createDeleteEvent, encodeEvents, createPutEvent, type StoredEvent } from "./history.ts";
import { Queries } from "./queries.ts";
import { readPragmas } from "./schema.ts";
import type { SpaceManager } from "./space.ts";
import type {
  CommitChanges,
  CommittedState,
  OpenedState,
  StoreState,
  WriteResponse,
  WriteRequest,
} from "./write-thread.ts";

function matchesOperator(order: number, operator: CompareOperator): boolean {
  switch (operator) {
    case "=":
      return order === 0;
    case "!=":
      return order !== 0;
    case "<":
      return order < 0;
    case ">":
      return order > 0;
  }
}

function evaluateCompare(compare: Compare, entry: Entry | null): boolean {
  switch (compare.target) {
    case "value":
      return entry !== null && matchesOperator(compareKeys(entry.value, compare.value), compare.operator);
    case "lease": {
      const difference = BigInt(entry?.lease ?? 0) - BigInt(compare.value ?? 0);
      return matchesOperator(Number(difference), compare.operator);
    }
    default:
      return matchesOperator((entry?.[compare.target] ?? 0) - compare.value, compare.operator);
  }
}

/** A whole batch failed. The state is unchanged. */
export class BatchFailure extends Error {
  readonly outcome: WriteOutcome;

  constructor(outcome: WriteOutcome, cause: unknown) {
    super(getErrorMessage(cause), { cause });
    this.outcome = outcome;
  }
}

interface BatchResult {
  readonly responses: readonly WriteResponse[];
  readonly commitMilliseconds: number | null;
  readonly changes: CommitChanges;
}

/** Larger events are not sent with the responses, because often no watch needs them. */
const maxInlineEventCharacters = 100_000;

/** The changes of the running batch so far. */
class Batch {
  written = false;
  readonly #roots = new Set<string>();
  readonly #texts: string[] = [];
  #characters = 0;

  /** @param text the events as encoded in the history */
  add(events: readonly StoredEvent[], text: string): void {
    this.written = true;
    for (const [, key] of events) this.#roots.add(key.slice(0, key.indexOf("/") + 1));
    this.#characters += text.length;
    if (this.#characters <= maxInlineEventCharacters) this.#texts.push(text);
  }

  get changes(): CommitChanges {
    const events = this.#characters <= maxInlineEventCharacters ? this.#texts.join("\n") : null;
    return { roots: [...this.#roots], events };
  }
}

export class Executor {
  readonly #database: DatabaseSync;
  readonly #queries: Queries;
  readonly #space: SpaceManager;
  readonly #additions: GrowthRestrictions;
  readonly #put: StatementSync;
  readonly #delete: StatementSync;
  readonly #insertHistory: StatementSync;
  readonly #saveState: StatementSync;
  #state: StoreState;
  #leases: Map<LeaseId, number>;
  /** Events of the running transaction. */
  #events: StoredEvent[] = [];
  /** The running batch. `written` is set once it changes anything, so that its commit is written to disk. */
  #batch = new Batch();

  constructor(database: DatabaseSync, space: SpaceManager, additions: GrowthRestrictions) {
    this.#space = space;
    this.#additions = additions;
    this.#database = database;
    this.#queries = new Queries(database);
    this.#put = database.prepare(
      `INSERT INTO live VALUES (?, ?, ?, ?, ?, ?) ON CONFLICT (key) DO UPDATE SET
         value = excluded.value, mod_revision = excluded.mod_revision, version = excluded.version, lease = excluded.lease`,
    );
    this.#delete = database.prepare("DELETE FROM live WHERE key = ?");
    this.#insertHistory = database.prepare("INSERT INTO history VALUES (?, ?)");
    this.#saveState = database.prepare("UPDATE meta SET revision = ?, compact_revision = ?, keys = ?");
    this.#state = this.#queries.state();
    this.#leases = this.#loadLeases();
  }

  get state(): CommittedState {
    return { ...this.#state, ...this.#space.state(this.#state) };
  }

  get opened(): OpenedState {
    const leases = Array.from(this.#leases, ([lease, ttlMilliseconds]) => ({ lease, ttlMilliseconds }));
    return { ...this.state, leases, pragmas: readPragmas(this.#database) };
  }

  /** @throws BatchFailure if the batch as a whole could not be committed */
  run(requests: readonly WriteRequest[]): BatchResult {
    const stateBefore = this.#state;
    this.#batch = new Batch();
    let outcome: WriteOutcome = "not-applied";
    try {
      this.#database.exec("BEGIN IMMEDIATE");
      // Trim first: watches have received every revision of earlier batches, but none of this batch.
      this.#trim();
      const responses = requests.map((request) => this.#execute(request));
      if (this.#batch.written) {
        this.#saveState.run(this.#state.revision, this.#state.compactRevision, this.#state.keys);
        this.#space.measure();
      }
      const started = performance.now();
      // Once COMMIT has begun, only a restart or a read can determine whether it reached the disk.
      if (this.#batch.written) outcome = "unknown";
      this.#database.exec("COMMIT");
      const commitMilliseconds = this.#batch.written ? performance.now() - started : null;
      return { responses, commitMilliseconds, changes: this.#batch.changes };
    } catch (error) {
      this.#state = stateBefore;
      this.#events = [];
      throw new BatchFailure(outcome, error);
    }
  }

  /**
   * Rolls back a failed batch's open transaction and attempts a commit the size of a small batch.
   * @throws if it fails
   */
  probe(): void {
    if (this.#database.isTransaction) this.#database.exec("ROLLBACK");
    this.#database.exec(
      "INSERT INTO probe VALUES (1, zeroblob(65536)) ON CONFLICT DO UPDATE SET padding = zeroblob(65536)",
    );
    this.#state = this.#queries.state();
    this.#leases = this.#loadLeases();
    this.#space.load();
  }

  #loadLeases(): Map<LeaseId, number> {
    const rows = this.#database.prepare("SELECT id, ttl_milliseconds FROM lease").all();
    return new Map(rows.map((row) => [String(row["id"]), Number(row["ttl_milliseconds"])]));
  }

  #execute(request: WriteRequest): WriteResponse {
    switch (request.kind) {
      case "txn":
        return this.#transaction(request.request);
      case "grant":
        return this.#grant(request.ttlMilliseconds);
      case "revoke":
        return this.#revoke(request.lease);
      case "compact":
        return this.#compact(request.revision);
      case "cleanup":
        if (this.#space.shrink()) this.#batch.written = true;
        return { kind: "cleanup" };
    }
  }

  #transaction(request: TxnRequest): WriteResponse {
    const succeeded = (request.compare ?? []).every((each) => evaluateCompare(each, this.#queries.get(each.key)));
    const operations = (succeeded ? request.then : request.else) ?? [];
    for (const operation of operations) {
      // Check before the first change, so that a rejected transaction needs no rollback.
      if (operation.operation !== "put" || operation.lease === undefined) continue;
      if (!this.#leases.has(operation.lease)) return { kind: "lease-not-found", lease: operation.lease };
    }
    if (
      this.#space.full &&
      request.ignoresSizeLimit !== true &&
      operations.some((operation) => this.#addsData(operation))
    ) {
      return { kind: "full", maximumBytes: this.#space.maximumBytes };
    }
    const results = operations.map((operation) => this.#executeOperation(operation));
    this.#closeRevision();
    return { kind: "txn", result: { succeeded, revision: this.#state.revision, results } };
  }

  #addsData(operation: Operation): boolean {
    return operation.operation === "put" && addsData(this.#additions, operation, this.#queries.get(operation.key));
  }

  #executeOperation(operation: Operation): OperationResult {
    switch (operation.operation) {
      case "get":
        return { operation: "get", entry: this.#queries.get(operation.key) };
      case "range":
        return { operation: "range", ...this.#queries.range(toKeyInterval(operation), operation) };
      case "put": {
        const previous = this.#queries.get(operation.key);
        this.#putEntry(operation.key, operation.value, operation.lease ?? null, previous);
        return { operation: "put", previous: operation.previous === true ? previous : null };
      }
      case "delete": {
        const previous = this.#queries.get(operation.key);
        if (previous !== null) this.#deleteEntry(previous);
        const deleted = previous === null ? 0 : 1;
        return { operation: "delete", deleted, previous: operation.previous === true ? previous : null };
      }
      case "deleteRange": {
        const { entries } = this.#queries.range(toKeyInterval(operation), {});
        for (const entry of entries) this.#deleteEntry(entry);
        const previous = operation.previous === true ? entries : [];
        return { operation: "deleteRange", deleted: entries.length, previous };
      }
    }
  }

  #putEntry(key: string, value: string, lease: LeaseId | null, previous: Entry | null): void {
    const modRevision = this.#state.revision + 1;
    const createRevision = previous?.createRevision ?? modRevision;
    const version = (previous?.version ?? 0) + 1;
    this.#put.run(key, value, createRevision, modRevision, version, lease === null ? null : Number(lease));
    this.#events.push(createPutEvent({ key, value, createRevision, modRevision, version, lease }, previous));
    if (previous === null) this.#state = { ...this.#state, keys: this.#state.keys + 1 };
  }

  #deleteEntry(entry: Entry): void {
    this.#delete.run(entry.key);
    this.#events.push(createDeleteEvent(entry));
    this.#state = { ...this.#state, keys: this.#state.keys - 1 };
  }

  /** Assigns the next revision to the running transaction's events. No events means no new revision. */
  #closeRevision(): void {
    if (this.#events.length === 0) return;
    const revision = this.#state.revision + 1;
    const events = encodeEvents(this.#events);
    this.#insertHistory.run(revision, events);
    this.#space.recordHistoryRow(events);
    this.#batch.add(this.#events, events);
    this.#events = [];
    this.#state = { ...this.#state, revision };
  }

  #grant(ttlMilliseconds: number): WriteResponse {
    const insert = this.#database.prepare("INSERT INTO lease (ttl_milliseconds) VALUES (?)");
    const lease = String(insert.run(ttlMilliseconds).lastInsertRowid);
    // If the batch fails, `probe` reloads this map before any other request runs.
    this.#leases.set(lease, ttlMilliseconds);
    this.#batch.written = true;
    return { kind: "grant", lease };
  }

  #revoke(lease: LeaseId): WriteResponse {
    if (!this.#leases.delete(lease)) return { kind: "lease-not-found", lease };
    for (const entry of this.#queries.getByLease(Number(lease))) this.#deleteEntry(entry);
    this.#closeRevision();
    this.#database.prepare("DELETE FROM lease WHERE id = ?").run(Number(lease));
    this.#batch.written = true;
    return { kind: "revoke", revision: this.#state.revision };
  }

  #compact(revision: number): WriteResponse {
    const { revision: currentRevision, compactRevision } = this.#state;
    if (revision <= compactRevision) return { kind: "compacted", revision, compactRevision };
    if (revision > currentRevision) return { kind: "in-future", revision, currentRevision };
    this.#state = { ...this.#state, compactRevision: revision };
    this.#batch.written = true;
    return { kind: "compact" };
  }

  #trim(): void {
    const compactRevision = this.#space.trim(this.#state);
    if (compactRevision === undefined) return;
    this.#state = { ...this.#state, compactRevision };
    this.#batch.written = true;
  }
}
