/**
 * Reads the operations log: the records of all nodes in revision order. A page is a gapless slice of one fixed order.
 * Records committed during the read are left for the next page.
 */
import { ApiProblem } from "../../http/problem.ts";
import type { Store } from "../../store/store.ts";
import type { PageQuery } from "./route-common.ts";
import type { TaskContext } from "./context.ts";
import { followUpRead, readKeysByRange } from "./follow-up-reads.ts";
import { logPrefix } from "./layout.ts";
import {
  chunkBound,
  decodeRecords,
  keptRecords,
  type Ledger,
  type LogChunk,
  type LogRecord,
  readChunk,
  readLedgers,
  type StoredLedger,
} from "./ledger.ts";

/** A record with its position in the log. */
export interface Operation extends LogRecord {
  readonly nodeId: string;
  readonly revision: number;
  /** Zero-based index among the records of the same revision. */
  readonly position: number;
}

interface OperationsPage {
  readonly operations: readonly Operation[];
  /**
   * Cursor of the next page. Always set when ascending, since more records may arrive. Null at the oldest record when
   * descending.
   */
  readonly nextCursor: string | null;
}

/** Ascending: the first position to include. Descending: the first position to exclude. */
interface LogCursor {
  readonly revision: number;
  readonly position: number;
}

/** Maximum number of chunks read at once. */
const chunksPerStep = 64;

export class OperationsLog {
  readonly #store: Store;

  constructor(store: Store) {
    this.#store = store;
  }

  /** @throws ApiProblem `revision-compacted` if records after the cursor have been trimmed */
  async read(query: PageQuery): Promise<OperationsPage> {
    const { byNode: ledgers, sum, revision } = await readLedgers(this.#store);
    const cursor = query.cursor === undefined ? undefined : parseCursor(query.cursor);
    const { trimmedThrough } = sum.log;
    if (query.order === "ascending" && cursor !== undefined && cursor.revision <= trimmedThrough) {
      throw new ApiProblem(
        "revision-compacted",
        `cursor ${formatCursor(cursor)} is older than the oldest retained operation; continue from ${trimmedThrough + 1}.0`,
        { members: { oldest_cursor: `${trimmedThrough + 1}.0` } },
      );
    }
    const ascending = query.order === "ascending";
    const chunks = await this.#chunks([...ledgers.keys()], cursor, query);
    const wanted = chunks
      .filter((chunk) => chunk.revision <= revision)
      .sort((a, b) => (ascending ? a.revision - b.revision : b.revision - a.revision));
    const operations: Operation[] = [];
    // Read one extra record to detect whether there are more.
    while (wanted.length > 0 && operations.length <= query.limit) {
      const step = wanted.splice(0, countChunksFor(wanted, query.limit + 1 - operations.length));
      const values = await this.#values(step);
      for (const chunk of step) {
        const value = values.get(chunk.key);
        if (value !== undefined) operations.push(...selectRecords(chunk, value, cursor, ascending));
      }
    }
    return toPage(operations, query, revision);
  }

  /** Lists the chunks that may contain the page, and possibly more. Each chunk has at least one record. */
  async #chunks(nodeIds: readonly string[], cursor: LogCursor | undefined, query: PageQuery): Promise<LogChunk[]> {
    const limit = query.limit + 1;
    const found = await Promise.all(
      nodeIds.map(async (nodeId) => {
        const prefix = { prefix: logPrefix(nodeId), keysOnly: true } as const;
        if (cursor === undefined) return this.#range(nodeId, { ...prefix, limit, order: query.order });
        const bound = chunkBound(nodeId, cursor.revision);
        const before = { start: logPrefix(nodeId), end: bound, keysOnly: true, order: "descending" } as const;
        if (query.order === "descending") {
          const chunks = await this.#range(nodeId, { ...before, limit: limit + 1 });
          return chunks.filter((chunk) => chunk.revision <= cursor.revision);
        }
        const end = logPrefix(nodeId).replace(/\/$/, "0");
        const [last, later] = await Promise.all([
          this.#range(nodeId, { ...before, limit: 1 }),
          this.#range(nodeId, { start: bound, end, keysOnly: true, limit }),
        ]);
        return [...last, ...later].filter((chunk) => chunk.revision >= cursor.revision);
      }),
    );
    return found.flat();
  }

  async #range(nodeId: string, options: Parameters<Store["range"]>[0]): Promise<LogChunk[]> {
    const { entries } = await this.#store.range({ ...options, ...followUpRead });
    return entries.map((entry) => readChunk(nodeId, entry));
  }

  /** Returns chunk values by key, skipping any that were trimmed in the meantime. A node's chunks are adjacent in the store. */
  async #values(chunks: readonly LogChunk[]): Promise<Map<string, string>> {
    const byNode = [...Map.groupBy(chunks, ({ nodeId }) => nodeId).values()];
    const keys = byNode.map((nodeItems) => nodeItems.map(({ key }) => key));
    const entries = await Promise.all(keys.map((nodeItems) => readKeysByRange(this.#store, nodeItems)));
    return new Map(entries.flat().flatMap((entry) => (entry === null ? [] : [[entry.key, entry.value]])));
  }
}

/** Returns how many leading chunks hold about `records` records, estimated from the differences between a node's indexes. */
function countChunksFor(chunks: readonly LogChunk[], records: number): number {
  const indexes = new Map<string, number>();
  let recordCount = 0;
  for (const [position, { nodeId, index }] of chunks.slice(0, chunksPerStep).entries()) {
    recordCount += Math.max(1, Math.abs(index - (indexes.get(nodeId) ?? index)));
    if (recordCount >= records) return position + 1;
    indexes.set(nodeId, index);
  }
  return chunksPerStep;
}

/** Returns the chunk's records that are in the cursor's range. */
function selectRecords(chunk: LogChunk, value: string, cursor: LogCursor | undefined, ascending: boolean): Operation[] {
  const operations = decodeRecords(value).map((record, position): Operation => {
    return { ...record, nodeId: chunk.nodeId, revision: chunk.revision, position };
  });
  const wanted = operations.filter((operation) => {
    if (cursor === undefined || operation.revision !== cursor.revision) return true;
    return ascending ? operation.position >= cursor.position : operation.position < cursor.position;
  });
  return ascending ? wanted : wanted.reverse();
}

function toPage(found: readonly Operation[], query: PageQuery, revision: number): OperationsPage {
  const operations = found.slice(0, query.limit);
  const last = operations.at(-1);
  if (query.order === "descending") {
    return { operations, nextCursor: found.length > query.limit && last !== undefined ? formatCursor(last) : null };
  }
  if (last === undefined) return { operations, nextCursor: query.cursor ?? `${revision + 1}.0` };
  const next = found[query.limit];
  const inside = next !== undefined && next.revision === last.revision;
  return { operations, nextCursor: inside ? formatCursor(next) : `${last.revision + 1}.0` };
}

function formatCursor({ revision, position }: LogCursor): string {
  return `${revision}.${position}`;
}

function parseCursor(text: string): LogCursor {
  const match = /^(\d{1,15})\.(\d{1,9})$/.exec(text);
  if (match === null) {
    throw new ApiProblem(
      "invalid-request",
      `cursor must be the next_cursor of a previous page, for example 1234.0, got ${JSON.stringify(text.slice(0, 80))}`,
    );
  }
  return { revision: Number(match[1]), position: Number(match[2]) };
}

// Keeps the operations log within its limit by deleting the oldest chunks of all nodes, including removed ones.

/** Maximum chunks deleted per node in one run. */
const chunksPerRun = 1_000;

/** Where to trim one node's log: all chunks before the first retained one are deleted. */
interface TrimPoint {
  readonly nodeId: string;
  readonly firstKept: number;
  readonly trimmedThrough: number;
}

export function excessRecords({ log }: Ledger, maximum: number): number {
  return keptRecords(log) - maximum;
}

export class LogTrimmer {
  readonly #deps: TaskContext;

  constructor(deps: TaskContext) {
    this.#deps = deps;
  }

  /**
   * Trims until at most `maximum` records remain.
   * @returns whether more can be trimmed immediately
   */
  async trim(maximum: number): Promise<boolean> {
    const { store, engine } = this.#deps;
    const { byNode, sum } = await readLedgers(store);
    const excess = excessRecords(sum, maximum);
    const trimPoints = excess <= 0 ? [] : await this.#plan(byNode, excess);
    if (trimPoints.length === 0) return false;
    // Trimming is idempotent, so the plan need not be current.
    await engine.run((queue) => {
      for (const point of trimPoints) {
        const { nodeId, trimmedThrough } = point;
        queue.stage({
          // A chunk's base is the previous chunk's revision, so all chunks up to `trimmedThrough` have a lower base.
          operations: [{ operation: "deleteRange", start: logPrefix(nodeId), end: chunkBound(nodeId, trimmedThrough) }],
          ledgerUpdate: { nodeId, apply: (ledger) => ({ ...ledger, log: trimLog(ledger, point) }) },
        });
      }
    });
    return (
      excess > trimPoints.reduce((total, point) => total + point.firstKept - getFirstKept(byNode, point.nodeId), 0)
    );
  }

  async #plan(ledgers: ReadonlyMap<string, StoredLedger>, excess: number): Promise<TrimPoint[]> {
    const limit = Math.min(excess, chunksPerRun) + 1;
    const chunks: (LogChunk & { next: number })[] = [];
    let horizon = Number.POSITIVE_INFINITY;
    for (const [nodeId, { ledger }] of ledgers) {
      const { entries, more } = await this.#deps.store.range({
        prefix: logPrefix(nodeId),
        keysOnly: true,
        limit,
        ...followUpRead,
      });
      const found = entries.map((entry) => readChunk(nodeId, entry));
      for (const [position, chunk] of found.entries()) {
        const next = found[position + 1]?.index ?? (more ? null : ledger.log.written);
        // A chunk's record count comes from the next chunk, so trimming stops at the last chunk that was read.
        if (next === null) horizon = Math.min(horizon, chunk.revision);
        else if (next > chunk.index) chunks.push({ ...chunk, next });
      }
    }
    chunks.sort((a, b) => a.revision - b.revision);
    const trimPoints = new Map<string, TrimPoint>();
    let remaining = excess;
    for (const chunk of chunks) {
      if (remaining <= 0 || chunk.revision >= horizon) break;
      remaining -= chunk.next - chunk.index;
      trimPoints.set(chunk.nodeId, { nodeId: chunk.nodeId, firstKept: chunk.next, trimmedThrough: chunk.revision });
    }
    return [...trimPoints.values()];
  }
}

function trimLog(ledger: Ledger, trimPoint: TrimPoint): Ledger["log"] {
  return {
    written: ledger.log.written,
    firstKept: Math.max(ledger.log.firstKept, trimPoint.firstKept),
    trimmedThrough: Math.max(ledger.log.trimmedThrough, trimPoint.trimmedThrough),
  };
}

function getFirstKept(ledgers: ReadonlyMap<string, StoredLedger>, nodeId: string): number {
  return ledgers.get(nodeId)?.ledger.log.firstKept ?? 0;
}
