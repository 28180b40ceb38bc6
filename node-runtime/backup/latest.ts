/** What the cluster knows of its backups: one record, written by whoever makes and checks them. */
import type { Logger } from "pino";
import { z } from "zod";
import type { ClusterEvent } from "../cluster/events/event.ts";
import { parseJson } from "../common/calls.ts";
import type { Entry, Store } from "../store/store.ts";
import type { Coverage } from "./making/recorder.ts";
import { isInFuture } from "./repository/timelines.ts";
import type { BackupKind, BackupRecord } from "./types.ts";

/** What a restore drill found out. In JSON as it is here: printed by the command, kept in the store, sent to the API. */
export const drillResult = z.object({
  at: z.iso.datetime().describe("When it began"),
  succeeded: z.boolean().describe("Whether the restored state was that of the backup"),
  backup: z.string().nullable().describe("Id of the full backup; null where none was found"),
  rpo_seconds: z.number().min(0).nullable().describe("How old the restored state was when the drill began"),
  rto_seconds: z.number().min(0).nullable().describe("From its start until the restored node was ready"),
  reason: z.string().nullable().describe("Why it failed; null where it did not"),
});

export type DrillResult = z.output<typeof drillResult>;

/** Where the record is. Keys of users lie under `kv/`; they can't reach it. */
export const latestBackupKey = "backups/latest";

const time = z.iso.datetime().nullable();
const byKind = z.object({ full: z.number().nullable(), delta: z.number().nullable() });

/** Parts that can't be read count as not there: another release may have written them. */
const latestBackupRecord = z.object({
  /** When the latest full backup that was finished began; null before the first. */
  last_success: time,
  /** Its id. */
  last_full: z.string().nullable().catch(null),
  /** When a backup was last restored to check it; null before the first. */
  last_verified: time,
  /** The backup that was. */
  verified: z.string().nullable().catch(null),
  /** All changes up to this time are in the storage; null before the first. */
  covered_until: time.catch(null),
  /** The same as a revision of the store. */
  covered_revision: z.int().nullable().catch(null),
  /** Revision that the backups end with; nothing of the state has changed from there to `covered_revision`. */
  stored_revision: z.int().nullable().catch(null),
  /** Why the cluster must not write to its backup location; null if it may. */
  conflict: z.string().nullable().catch(null),
  /** The storage that this is about, for people. */
  place: z.string().nullable().catch(null),
  /** Of the latest backup of each kind. */
  size_bytes: byKind.catch({ full: null, delta: null }),
  took_ms: byKind.catch({ full: null, delta: null }),
  /** Backups in the storage when they were last listed, or since counted. */
  stored: byKind.catch({ full: null, delta: null }),
  /** The latest restore drill. */
  drill: drillResult.nullable().catch(null),
});

export type LatestBackup = z.output<typeof latestBackupRecord>;

export const noBackup: LatestBackup = {
  last_success: null,
  last_full: null,
  last_verified: null,
  verified: null,
  covered_until: null,
  covered_revision: null,
  stored_revision: null,
  conflict: null,
  place: null,
  size_bytes: { full: null, delta: null },
  took_ms: { full: null, delta: null },
  stored: { full: null, delta: null },
  drill: null,
};

/**
 * The record as this node has it at hand, also without a quorum; one that can't be read counts as none.
 * @throws StoreError
 */
export async function readLatestBackup(store: Pick<Store, "get">): Promise<LatestBackup> {
  return read(await store.get(latestBackupKey, { consistency: "stale" })) ?? noBackup;
}

/** The record as of now, and the store's revision; null where there is none. @throws StoreError */
export async function currentLatestBackup(
  store: Pick<Store, "range">,
): Promise<{ record: LatestBackup | null; revision: number }> {
  const { entries, revision } = await store.range({ prefix: latestBackupKey, limit: 1 });
  return { record: read(entries[0] ?? null) ?? null, revision };
}

/**
 * Changes the record; where another does at the same time, they take turns.
 * @throws StoreError
 */
export async function updateLatestBackup(
  store: Pick<Store, "get" | "txn">,
  change: (before: LatestBackup) => LatestBackup,
): Promise<LatestBackup> {
  for (;;) {
    const entry = await store.get(latestBackupKey);
    const after = change(read(entry) ?? noBackup);
    const { succeeded } = await store.txn({
      compare: [{ key: latestBackupKey, target: "modRevision", operator: "=", value: entry?.modRevision ?? 0 }],
      then: [{ operation: "put", key: latestBackupKey, value: JSON.stringify(after) }],
    });
    if (succeeded) return after;
  }
}

function read(entry: Pick<Entry, "value"> | null): LatestBackup | undefined {
  if (entry === null) return undefined;
  // Optional parts of a record of an older release.
  const found = z.record(z.string(), z.unknown()).safeParse(parseJson(entry.value)).data;
  return found && latestBackupRecord.safeParse({ ...noBackup, ...found }).data;
}

/** Records a conflict at the backup location, or its end, so that every node reports it. @throws StoreError */
export async function recordConflict(store: Pick<Store, "get" | "txn">, conflict: string | null): Promise<void> {
  if ((await readLatestBackup(store)).conflict === conflict) return;
  await updateLatestBackup(store, (before) => ({ ...before, conflict }));
}

/** What is new; `undefined` where nothing is. */
interface News {
  readonly latest: Partial<Record<BackupKind, BackupRecord>>;
  readonly coverage?: Coverage;
  readonly stored?: Readonly<Record<BackupKind, number>>;
  /** Where the changes in the storage end. */
  readonly storedRevision?: number;
}

interface LatestKeeperOptions {
  store: Pick<Store, "get" | "txn">;
  place: string;
  log: Pick<Logger, "debug">;
}

/** Keeps the record up to date. What can't be written now is written with what comes next. */
export class LatestKeeper {
  readonly #options: LatestKeeperOptions;
  #news: News = { latest: {} };

  constructor(options: LatestKeeperOptions) {
    this.#options = options;
  }

  /** Takes news and writes all there are. Never fails. */
  async tell(news: Partial<News>): Promise<void> {
    const told: News = { ...this.#news, ...news, latest: { ...this.#news.latest, ...news.latest } };
    this.#news = told;
    const { store, place, log } = this.#options;
    try {
      await updateLatestBackup(store, (before) => withNews(before, place, told));
      if (this.#news === told) this.#news = { latest: {} };
    } catch (error) {
      log.debug({ err: error }, "what is known of backups can't be written down now");
    }
  }
}

const nothingCovered = { covered_until: null, covered_revision: null, stored_revision: null };

/**
 * Pure. Coverage never goes back to a lower revision, since two nodes may write for a moment. Its time may, because a clock
 * that was ahead gets corrected. Of another storage nothing is kept.
 */
function withNews(
  before: LatestBackup,
  place: string,
  { latest, coverage, stored, storedRevision }: News,
): LatestBackup {
  const { full, delta } = latest;
  const known = before.place === place ? before : { ...before, ...nothingCovered };
  const ahead = coverage !== undefined && coverage.revision >= (known.covered_revision ?? 0);
  return {
    ...known,
    place,
    ...(full === undefined ? {} : { last_success: full.toTime.toISOString(), last_full: full.id }),
    ...(ahead ? { covered_until: coverage.at.toISOString(), covered_revision: coverage.revision } : {}),
    ...(storedRevision === undefined ? {} : { stored_revision: storedRevision }),
    size_bytes: figures(known.size_bytes, full?.sizeBytes, delta?.sizeBytes),
    took_ms: figures(known.took_ms, full?.tookMilliseconds, delta?.tookMilliseconds),
    stored: figures(known.stored, stored?.full, stored?.delta),
  };
}

function figures(before: LatestBackup["stored"], full: number | undefined, delta: number | undefined) {
  return { full: full ?? before.full, delta: delta ?? before.delta };
}

interface DrillRecordOptions {
  store: Pick<Store, "get" | "txn">;
  nodeId: string;
  note: (event: ClusterEvent) => void;
  now?: () => number;
}

/** Writes down what a restore drill found out: once, whoever tells it and however often. @throws StoreError */
export async function recordDrill(
  { store, nodeId, note, now = Date.now }: DrillRecordOptions,
  result: DrillResult,
): Promise<LatestBackup> {
  const latest = await updateLatestBackup(store, (before) => withDrill(before, result, now()));
  note(drillEvent(result, nodeId));
  return latest;
}

/** Pure. An older drill than the one that is known changes nothing, unless that one is dated in the future. */
function withDrill(before: LatestBackup, drill: DrillResult, now: number): LatestBackup {
  const known = before.drill === null ? 0 : Date.parse(before.drill.at);
  if (known > Date.parse(drill.at) && !isInFuture(known, now)) return before;
  return { ...before, drill, ...(drill.succeeded ? { last_verified: drill.at, verified: drill.backup } : {}) };
}

function drillEvent(
  { at, succeeded, backup, rpo_seconds: rpo, rto_seconds: rto, reason }: DrillResult,
  nodeId: string,
): ClusterEvent {
  const figures = [
    rpo === null ? [] : [`RPO ${rpo.toFixed(1)} s`],
    rto === null ? [] : [`RTO ${rto.toFixed(1)} s`],
  ].flat();
  return {
    type: succeeded ? "drill-passed" : "drill-failed",
    id: `drill/${at}`,
    at,
    written_by: nodeId,
    backup,
    detail: succeeded
      ? `the restored state is that of the backup; ${figures.join(", ")}`
      : (reason ?? "no reason was given"),
  };
}
