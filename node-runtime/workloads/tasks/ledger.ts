/**
 * A node's ledger: the effect of its own transactions on the counts. Only sums over all nodes are meaningful, since one node
 * submits and another claims. In normal operation no node writes another's ledger, so nodes that share a store do not
 * contend for counters. Pure.
 */
import type { Entry } from "../../store/store.ts";
import type { TaskContext } from "./context.ts";
import { ledgerPrefix, logPrefix } from "./layout.ts";
import { type Action, actions, type TaskStatus, taskStatuses } from "./task.ts";

export interface Ledger {
  /** Tasks that this node moved into each status, minus those that it moved out. */
  readonly counts: Readonly<Record<TaskStatus, number>>;
  /** How often this node has ever performed each action. */
  readonly totals: Readonly<Record<Action, number>>;
  readonly log: LogPosition;
}

/** The position of one node's operations log. */
interface LogPosition {
  /** Total records written, which is also the next index. */
  readonly written: number;
  /** Index of the first retained record. */
  readonly firstKept: number;
  /** The latest revision whose records have been trimmed, or 0. */
  readonly trimmedThrough: number;
}

/** One record of the operations log: the actor, the action, the task and its status change. */
export interface LogRecord {
  readonly at: number;
  /** A worker, a client, or `coordinator` for time-triggered actions. */
  readonly actor: string;
  readonly action: Action;
  /** Null for an action on the workload as a whole. */
  readonly taskId: string | null;
  readonly type: string | null;
  readonly from: TaskStatus | null;
  readonly to: TaskStatus | null;
  readonly reason?: string;
}

export const emptyLedger: Ledger = {
  counts: zeros(taskStatuses),
  totals: zeros(actions),
  log: { written: 0, firstKept: 0, trimmedThrough: 0 },
};

export function toStoredLedger(entry: Entry | null): StoredLedger {
  if (entry === null) return { ledger: emptyLedger, revision: 0 };
  const stored = JSON.parse(entry.value) as Ledger;
  return { ledger: { ...stored, totals: { ...emptyLedger.totals, ...stored.totals } }, revision: entry.modRevision };
}

export function withRecords(ledger: Ledger, records: readonly LogRecord[]): Ledger {
  const counts = { ...ledger.counts };
  const totals = { ...ledger.totals };
  for (const record of records) {
    totals[record.action] += 1;
    if (record.from !== null) counts[record.from] -= 1;
    if (record.to !== null) counts[record.to] += 1;
  }
  return { counts, totals, log: { ...ledger.log, written: ledger.log.written + records.length } };
}

/** Sums counts, totals and log positions over the cluster. `trimmedThrough` is the maximum. */
function sumLedgers(ledgers: Iterable<Ledger>): Ledger {
  const counts = { ...emptyLedger.counts };
  const totals = { ...emptyLedger.totals };
  const log = { ...emptyLedger.log };
  for (const ledger of ledgers) {
    for (const status of taskStatuses) counts[status] += ledger.counts[status];
    for (const action of actions) totals[action] += ledger.totals[action];
    log.written += ledger.log.written;
    log.firstKept += ledger.log.firstKept;
    log.trimmedThrough = Math.max(log.trimmedThrough, ledger.log.trimmedThrough);
  }
  return { counts, totals, log };
}

export function keptRecords(log: LogPosition): number {
  return log.written - log.firstKept;
}

function zeros<Name extends string>(names: readonly Name[]): Record<Name, number> {
  return Object.fromEntries(names.map((name) => [name, 0])) as Record<Name, number>;
}

// Reads the ledgers of all nodes. Other nodes' values may be a second old, but this node's own are exact.

/** Maximum age of other nodes' counts if exact values are not needed. */
const maxCacheAgeMilliseconds = 1_000;

type LedgerReaderDeps = Pick<TaskContext, "store" | "committer" | "nodeId" | "now">;

export class LedgerReader {
  readonly #deps: LedgerReaderDeps;
  #others: Ledger = sumLedgers([]);
  #readAt = Number.NEGATIVE_INFINITY;

  constructor(deps: LedgerReaderDeps) {
    this.#deps = deps;
  }

  /** Reads every node's current ledger, their sum, and the revision of the read. */
  async all(): Promise<{ ledgers: ReadonlyMap<string, StoredLedger>; sum: Ledger; revision: number }> {
    const { store, committer, nodeId, now } = this.#deps;
    const { entries, revision } = await store.range({ prefix: ledgerPrefix });
    const ledgers = new Map(entries.map((entry) => [entry.key.slice(ledgerPrefix.length), toStoredLedger(entry)]));
    this.#others = sumLedgers([...ledgers].filter(([owner]) => owner !== nodeId).map(([, { ledger }]) => ledger));
    this.#readAt = now();
    const own = ledgers.get(nodeId);
    if (own !== undefined) committer.catchUp(own);
    return { ledgers, sum: sumLedgers([this.#others, own?.ledger ?? emptyLedger]), revision };
  }

  /** Returns the current sum over all nodes. */
  async sum(): Promise<Ledger> {
    return (await this.all()).sum;
  }

  /** Rereads the other nodes' ledgers if they are too old for {@link queuedCount}. */
  async refresh(): Promise<void> {
    if (Math.abs(this.#deps.now() - this.#readAt) > maxCacheAgeMilliseconds) await this.all();
  }

  /** Returns the number of queued tasks, including those that this node is about to add. */
  queuedCount(): number {
    const { pending, scheduled } = this.#others.counts;
    const { committer } = this.#deps;
    return pending + scheduled + committer.projectedCount("pending") + committer.projectedCount("scheduled");
  }
}

export interface StoredLedger {
  readonly ledger: Ledger;
  readonly revision: number;
}

// Storage layout of the operations log: one key (chunk) per transaction that has records. A node's chunks form a chain:
// `<base>` in a chunk's key is the revision of that node's previous chunk. So a node's chunks sort by time, the first chunk
// after any revision can be found, and the streams of all nodes merge by revision. `<index>` is the number of the node's
// records before the chunk. Pure.

const digits = 16;

export interface LogChunk {
  readonly nodeId: string;
  readonly key: string;
  readonly revision: number;
  /** Number of the node's records before this chunk. */
  readonly index: number;
}

export function chunkKey(nodeId: string, base: number, index: number): string {
  return `${logPrefix(nodeId)}${pad(base)}-${pad(index)}`;
}

/** Returns the lowest possible key of a chunk based on `base` or later. */
export function chunkBound(nodeId: string, base: number): string {
  return logPrefix(nodeId) + pad(base);
}

export function readChunk(nodeId: string, entry: Entry): LogChunk {
  return { nodeId, key: entry.key, revision: entry.modRevision, index: Number(entry.key.slice(-digits)) };
}

export function encodeRecords(records: readonly LogRecord[]): string {
  return JSON.stringify(records);
}

export function decodeRecords(value: string): readonly LogRecord[] {
  return JSON.parse(value) as readonly LogRecord[];
}

function pad(value: number): string {
  return String(value).padStart(digits, "0");
}
