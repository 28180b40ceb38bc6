/** The cluster's backup status: a single record in the store, written by the nodes that create and verify backups. */
import { drillResult } from "@quorumkit/schema/internal/node-api/backups.ts";
import type { Logger } from "pino";
import * as z from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import type { ClusterEvent } from "../cluster/events/event.ts";
import type { Entry, Store } from "../store/store.ts";
import type { Coverage } from "./writer/delta-recorder.ts";
import { isInFuture } from "./repository/timelines.ts";
import type { BackupKind, BackupRecord } from "./types.ts";

export type DrillResult = z.output<typeof drillResult>;

/** User keys are stored under `kv/`, so clients cannot access this key. */
export const backupStatusKey = "backups/latest";

const time = z.iso.datetime().nullable();
const byKind = z.object({ full: z.number().nullable(), delta: z.number().nullable() });

const copyStatusSchema = z.object({
  /** Display name of the location. */
  place: z.string(),
  /** The copy has all changes up to this time; null before its first backup. */
  covered_until: time,
  oldest_revision: z.int().nullable(),
  /** Why the latest attempt to update the copy failed; null if it succeeded. */
  failure: z.string().nullable(),
});

export type CopyStatus = z.output<typeof copyStatusSchema>;

/** A full backup that the cluster has written to its location, and the node that did not find it there. */
const missingBackupSchema = z.object({ backup: z.string(), node: z.string() });

export type MissingBackup = z.output<typeof missingBackupSchema>;

/** Unreadable fields are treated as absent, because a different release may have written them. */
const backupStatusSchema = z.object({
  /** Start time of the latest completed full backup; null before the first. */
  last_success: time,
  /** Id of that backup. */
  last_full: z.string().nullable().catch(null),
  /** Time of the last test restore; null before the first. */
  last_verified: time,
  /** Id of the backup that was verified. */
  verified: z.string().nullable().catch(null),
  /** All changes up to this time are backed up; null before the first backup. */
  covered_until: time.catch(null),
  /** The store revision at `covered_until`. */
  covered_revision: z.int().nullable().catch(null),
  /** Last revision in the backups. The state has not changed between it and `covered_revision`. */
  stored_revision: z.int().nullable().catch(null),
  /** Revision of the oldest retained backup; null if unknown. */
  oldest_revision: z.int().nullable().catch(null),
  /** Why the cluster must not write to its backup location; null if it may. */
  conflict: z.string().nullable().catch(null),
  /** Display name of the backup location. */
  place: z.string().nullable().catch(null),
  /** Its `endpoint` option, which the name lacks; empty if unset, null if unknown. */
  endpoint: z.string().nullable().catch(null),
  /** Set while the location lacks earlier backups (writer/missing-backups.ts). */
  missing: missingBackupSchema.nullable().catch(null),
  /** Size of the latest backup of each kind. */
  size_bytes: byKind.catch({ full: null, delta: null }),
  took_ms: byKind.catch({ full: null, delta: null }),
  /** Number of stored backups: the last listing, adjusted for changes since. */
  stored: byKind.catch({ full: null, delta: null }),
  drill: drillResult.nullable().catch(null),
  /** The ID of the password that each location is known to have. */
  password_ids: z
    .object({ storage: z.string().nullable(), copies: z.record(z.string(), z.string()) })
    .catch({ storage: null, copies: {} }),
  /** It may include copies that have since been removed from the config. */
  copies: z.array(copyStatusSchema.extend({ name: z.string() })).catch([]),
});

export type BackupStatus = z.output<typeof backupStatusSchema>;

export const emptyBackupStatus: BackupStatus = backupStatusSchema.parse({ last_success: null, last_verified: null });

/**
 * Reads this node's local copy, which needs no quorum. An unreadable record counts as absent.
 * @throws StoreError
 */
export async function readBackupStatus(store: Pick<Store, "get">): Promise<BackupStatus> {
  return parseStatus(await store.get(backupStatusKey, { consistency: "stale" })) ?? emptyBackupStatus;
}

/**
 * Returns the up-to-date record (null if there is none) and the store's revision.
 * @throws StoreError
 */
export async function readCurrentStatus(
  store: Pick<Store, "range">,
): Promise<{ record: BackupStatus | null; revision: number }> {
  const { entries, revision } = await store.range({ prefix: backupStatusKey, limit: 1 });
  return { record: parseStatus(entries[0] ?? null) ?? null, revision };
}

/**
 * Updates the record with compare-and-swap, and retries after a concurrent update.
 * @throws StoreError
 */
export async function updateBackupStatus(
  store: Pick<Store, "get" | "txn">,
  change: (before: BackupStatus) => BackupStatus,
): Promise<BackupStatus> {
  for (;;) {
    const entry = await store.get(backupStatusKey);
    const after = change(parseStatus(entry) ?? emptyBackupStatus);
    const { succeeded } = await store.txn({
      compare: [{ key: backupStatusKey, target: "modRevision", operator: "=", value: entry?.modRevision ?? 0 }],
      then: [{ operation: "put", key: backupStatusKey, value: JSON.stringify(after) }],
    });
    if (succeeded) return after;
  }
}

function parseStatus(entry: Pick<Entry, "value"> | null): BackupStatus | undefined {
  if (entry === null) return undefined;
  // Fill in the fields that an older release did not write.
  const found = z.record(z.string(), z.unknown()).safeParse(parseJson(entry.value)).data;
  return found && backupStatusSchema.safeParse({ ...emptyBackupStatus, ...found }).data;
}

/**
 * Records or clears a conflict at the backup location, so that every node reports it.
 * @throws StoreError
 */
export async function recordConflict(store: Pick<Store, "get" | "txn">, conflict: string | null): Promise<void> {
  if ((await readBackupStatus(store)).conflict === conflict) return;
  await updateBackupStatus(store, (before) => ({ ...before, conflict }));
}

/**
 * Records that a copy, or else `backup.storage`, has the password with this ID.
 * @throws StoreError
 */
export async function recordPasswordId(store: Pick<Store, "get" | "txn">, id: string, copy?: string): Promise<void> {
  await updateBackupStatus(store, ({ password_ids: ids, ...rest }) => ({
    ...rest,
    password_ids: copy === undefined ? { ...ids, storage: id } : { ...ids, copies: { ...ids.copies, [copy]: id } },
  }));
}

/** Returns the status of each configured copy. */
export function getCopyStatuses(
  status: BackupStatus,
  copies: readonly { name: string }[] = [],
): (Omit<CopyStatus, "place"> & { name: string; place: string | null })[] {
  const unknown = { place: null, covered_until: null, oldest_revision: null, failure: null };
  return copies.map(({ name }) => status.copies.find((copy) => copy.name === name) ?? { name, ...unknown });
}

/**
 * Fields that `update` lacks stay unchanged, unless the copy has moved.
 * @throws StoreError
 */
export async function recordCopyStatus(
  store: Pick<Store, "get" | "txn">,
  name: string,
  update: Pick<CopyStatus, "place" | "failure"> & Partial<CopyStatus>,
): Promise<void> {
  await updateBackupStatus(store, (before) => {
    const known = before.copies.find((copy) => copy.name === name && copy.place === update.place);
    const others = before.copies.filter((copy) => copy.name !== name);
    return {
      ...before,
      copies: [...others, { name, covered_until: null, oldest_revision: null, ...known, ...update }],
    };
  });
}

/** Changes to the status. Undefined fields stay unchanged. */
interface StatusUpdate {
  readonly latest: Partial<Record<BackupKind, BackupRecord>>;
  readonly coverage?: Coverage;
  readonly stored?: Readonly<Record<BackupKind, number>>;
  /** Last revision in the stored backups. */
  readonly storedRevision?: number;
  readonly oldestRevision?: number | undefined;
  readonly missing?: MissingBackup;
}

interface LocationName {
  location: string;
  endpoint: string;
}

/** Whether the status is about this location. */
export function isRecordedLocation(status: BackupStatus, { location, endpoint }: LocationName): boolean {
  return status.place === location && (status.endpoint ?? endpoint) === endpoint;
}

interface StatusWriterOptions extends LocationName {
  store: Pick<Store, "get" | "txn">;
  log: Pick<Logger, "debug">;
}

/** Keeps the status record up to date. An update that cannot be written is merged into the next one. */
export class StatusWriter {
  readonly #options: StatusWriterOptions;
  #pending: StatusUpdate = { latest: {} };

  constructor(options: StatusWriterOptions) {
    this.#options = options;
  }

  /** Merges `update` into the pending updates and writes them all. Never throws. */
  async update(update: Partial<StatusUpdate>): Promise<void> {
    const merged: StatusUpdate = { ...this.#pending, ...update, latest: { ...this.#pending.latest, ...update.latest } };
    this.#pending = merged;
    const { store, log } = this.#options;
    try {
      await updateBackupStatus(store, (before) => applyUpdate(before, this.#options, merged));
      if (this.#pending === merged) this.#pending = { latest: {} };
    } catch (error) {
      log.debug({ err: error }, "cannot save the backup status");
    }
  }
}

const nothingCovered = { covered_until: null, covered_revision: null, stored_revision: null, oldest_revision: null };

/**
 * Pure. The covered revision never decreases, because two nodes may briefly write at once. The covered time may decrease if
 * a fast clock is corrected. Coverage of a different location is discarded.
 */
function applyUpdate(
  before: BackupStatus,
  name: LocationName,
  { latest, coverage, stored, storedRevision, oldestRevision, missing }: StatusUpdate,
): BackupStatus {
  const { full, delta } = latest;
  const known = isRecordedLocation(before, name) ? before : { ...before, ...nothingCovered, missing: null };
  const ahead = coverage !== undefined && coverage.revision >= (known.covered_revision ?? 0);
  return {
    ...known,
    place: name.location,
    endpoint: name.endpoint,
    // The first finding names the original set of backups.
    missing: known.missing ?? missing ?? null,
    ...(full === undefined ? {} : { last_success: full.toTime.toISOString(), last_full: full.id }),
    ...(ahead ? { covered_until: coverage.at.toISOString(), covered_revision: coverage.revision } : {}),
    ...(storedRevision === undefined ? {} : { stored_revision: storedRevision }),
    ...(oldestRevision === undefined ? {} : { oldest_revision: oldestRevision }),
    size_bytes: mergeByKind(known.size_bytes, full?.sizeBytes, delta?.sizeBytes),
    took_ms: mergeByKind(known.took_ms, full?.tookMilliseconds, delta?.tookMilliseconds),
    stored: mergeByKind(known.stored, stored?.full, stored?.delta),
  };
}

function mergeByKind(before: BackupStatus["stored"], full: number | undefined, delta: number | undefined) {
  return { full: full ?? before.full, delta: delta ?? before.delta };
}

interface DrillRecordOptions {
  store: Pick<Store, "get" | "txn">;
  nodeId: string;
  enqueueEvent: (event: ClusterEvent) => void;
  now?: () => number;
}

/**
 * Records the result of a restore drill. Idempotent across callers.
 * @throws StoreError
 */
export async function recordDrill(
  { store, nodeId, enqueueEvent, now = Date.now }: DrillRecordOptions,
  result: DrillResult,
): Promise<BackupStatus> {
  const latest = await updateBackupStatus(store, (before) => applyDrill(before, result, now()));
  enqueueEvent(drillEvent(result, nodeId));
  return latest;
}

/** Pure. Ignores a drill that is older than the recorded one, unless the recorded one is dated in the future. */
function applyDrill(before: BackupStatus, drill: DrillResult, now: number): BackupStatus {
  const known = before.drill === null ? 0 : Date.parse(before.drill.at);
  if (known > Date.parse(drill.at) && !isInFuture(known, now)) return before;
  return { ...before, drill, ...(drill.succeeded ? { last_verified: drill.at, verified: drill.backup } : {}) };
}

function drillEvent(
  { at, succeeded, backup, rpo_seconds: rpo, rto_seconds: rto, reason }: DrillResult,
  nodeId: string,
): ClusterEvent {
  const measurements = [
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
      ? `the restored state matches the backup; ${measurements.join(", ")}`
      : (reason ?? "unknown reason"),
  };
}
