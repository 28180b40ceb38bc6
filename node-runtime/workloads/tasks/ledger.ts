/**
 * The ledger of one node: what its own transactions have done to the counts. Only sums over all nodes mean something
 * (one node submits, another claims), and no node writes another one's ledger in its day's work, so nodes that share a
 * store do not contend for counters. Pure.
 */
import type { Entry, Store } from "../../store/store.ts";
import type { Committer } from "./committer.ts";
import { ledgerKey, ledgerPrefix, logPrefix } from "./layout.ts";
import { type Action, actions, type TaskStatus, taskStatuses } from "./task.ts";

export interface Ledger {
  /** Tasks that came to a status less those that left it, by this node. */
  readonly counts: Readonly<Record<TaskStatus, number>>;
  /** How often each action was done by this node, ever. */
  readonly totals: Readonly<Record<Action, number>>;
  readonly log: LogPosition;
}

/** Where the operations log of one node stands. */
interface LogPosition {
  /** Records ever written: the index of the next one. */
  readonly written: number;
  /** Index of the first record that is kept. */
  readonly firstKept: number;
  /** The latest revision of which records have been dropped; 0 for none. */
  readonly trimmedThrough: number;
}

/** One record of the operations log: who did what to which task, and what became of it. */
export interface LogRecord {
  readonly at: number;
  /** A worker, a client, or `coordinator` for what time brings about. */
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

export function readLedger(value: string): Ledger {
  const stored = JSON.parse(value) as Ledger;
  return { ...stored, totals: { ...emptyLedger.totals, ...stored.totals } };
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

/** Counts, totals and log of the whole cluster. `trimmedThrough` is the latest of all. */
export function sumLedgers(ledgers: Iterable<Ledger>): Ledger {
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

/** Records that a log keeps. */
export function keptRecords(log: LogPosition): number {
  return log.written - log.firstKept;
}

function zeros<Name extends string>(names: readonly Name[]): Record<Name, number> {
  return Object.fromEntries(names.map((name) => [name, 0])) as Record<Name, number>;
}

// The ledgers of all nodes. What this node knows of the others may be a second old; its own ledger is exact.

/** How old the figures of other nodes may be where they need not be exact. */
const maximumAge = 1_000;

export class LedgerReader {
  readonly #store: Store;
  readonly #committer: Committer;
  readonly #ownKey: string;
  readonly #now: () => number;
  #others: Ledger = sumLedgers([]);
  #readAt = Number.NEGATIVE_INFINITY;

  constructor(parts: { store: Store; committer: Committer; nodeId: string; now: () => number }) {
    this.#store = parts.store;
    this.#committer = parts.committer;
    this.#ownKey = ledgerKey(parts.nodeId);
    this.#now = parts.now;
  }

  /** Every ledger, by node, as of now, and the revision that they belong to. */
  async all(): Promise<{ readonly ledgers: ReadonlyMap<string, StoredLedger>; readonly revision: number }> {
    const { entries, revision } = await this.#store.range({ prefix: ledgerPrefix });
    const ledgers = new Map<string, StoredLedger>();
    for (const entry of entries) {
      ledgers.set(entry.key.slice(ledgerPrefix.length), {
        ledger: readLedger(entry.value),
        revision: entry.modRevision,
      });
    }
    this.#remember(ledgers);
    return { ledgers, revision };
  }

  /** The sum over all nodes, as of now. */
  async sum(): Promise<Ledger> {
    const { ledgers } = await this.all();
    return sumLedgers([...ledgers.values()].map((stored) => stored.ledger));
  }

  /** Makes sure that what is known of the other nodes is not too old for {@link waiting}. */
  async refresh(): Promise<void> {
    if (Math.abs(this.#now() - this.#readAt) > maximumAge) await this.all();
  }

  /** Tasks that wait, with those that this node is about to add. */
  waiting(): number {
    const { pending, scheduled } = this.#others.counts;
    return (
      pending + scheduled + this.#committer.projectedCount("pending") + this.#committer.projectedCount("scheduled")
    );
  }

  #remember(ledgers: ReadonlyMap<string, StoredLedger>): void {
    const others = [...ledgers].filter(([nodeId]) => ledgerKey(nodeId) !== this.#ownKey);
    this.#others = sumLedgers(others.map(([, stored]) => stored.ledger));
    this.#readAt = this.#now();
    for (const [nodeId, stored] of ledgers) if (ledgerKey(nodeId) === this.#ownKey) this.#committer.catchUp(stored);
  }
}

export interface StoredLedger {
  readonly ledger: Ledger;
  readonly revision: number;
}

// How the operations log lies in the store: one key for each transaction that did something, holding its records. The
// chunks of a node form a chain: `<base>` in a chunk's key is the revision of the node's chunk before it, so chunks of a
// node sort by time, the first chunk after any revision can be found, and the streams of all nodes merge by revision.
// `<index>` counts the node's records before the chunk. Pure.

const digits = 16;

export interface LogChunk {
  readonly nodeId: string;
  readonly key: string;
  readonly revision: number;
  /** The node's records before this chunk. */
  readonly index: number;
}

export function chunkKey(nodeId: string, base: number, index: number): string {
  return `${logPrefix(nodeId)}${pad(base)}-${pad(index)}`;
}

/** The first key that a chunk based on `base` or later can have. */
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
