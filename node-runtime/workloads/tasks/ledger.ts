/**
 * A node's ledger: the effect on the counts of the transactions that it has committed as the owner. Only sums over all nodes
 * are meaningful. Pure.
 */
import type { Entry, Store } from "../../store/store.ts";
import { formatVersion, ledgerPrefix, logPrefix } from "./layout.ts";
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

function toStoredLedger(entry: Entry): StoredLedger {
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

export interface Ledgers {
  readonly byNode: Map<string, StoredLedger>;
  readonly sum: Ledger;
  /** Of the read. */
  readonly revision: number;
}

export async function readLedgers(store: Store): Promise<Ledgers> {
  const { entries, revision } = await store.range({ prefix: ledgerPrefix });
  const byNode = new Map(entries.map((entry) => [entry.key.slice(ledgerPrefix.length), toStoredLedger(entry)]));
  return { byNode, sum: sumLedgers([...byNode.values()].map(({ ledger }) => ledger)), revision };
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

type StoredRecord = [
  number,
  string,
  Action,
  string | null,
  string | null,
  TaskStatus | null,
  TaskStatus | null,
  string?,
];

/** The prefix makes a node of an earlier release fail instead of misreading the chunk. */
export function encodeRecords(records: readonly LogRecord[]): string {
  const rows = records.map(({ at, actor, action, taskId, type, from, to, reason }): StoredRecord => {
    const row: StoredRecord = [at, actor, action, taskId, type, from, to];
    if (reason !== undefined) row.push(reason);
    return row;
  });
  return `${formatVersion}${JSON.stringify(rows)}`;
}

export function decodeRecords(value: string): readonly LogRecord[] {
  if (value.startsWith("[")) return JSON.parse(value) as readonly LogRecord[];
  return (JSON.parse(value.slice(1)) as StoredRecord[]).map(([at, actor, action, taskId, type, from, to, reason]) => {
    return { at, actor, action, taskId, type, from, to, ...(reason !== undefined && { reason }) };
  });
}

function pad(value: number): string {
  return String(value).padStart(digits, "0");
}
