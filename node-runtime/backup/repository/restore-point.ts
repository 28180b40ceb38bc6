/** Which backups together give a wanted state. Pure. */
import { BackupError } from "../errors.ts";
import type { BackupListing, BackupRecord, RestoreRequest, StateOwner, StoredCoverage } from "../types.ts";
import { parseRecordId } from "./record.ts";

/** A full backup and the backups of changes to read after it, in this order. */
export interface Chain {
  readonly full: BackupRecord;
  readonly deltas: readonly BackupRecord[];
}

/** Clocks of nodes differ by this much at most. */
const clockToleranceMilliseconds = 5 * 60_000;

/**
 * Segments of changes may overlap: each is taken that goes on where the ones before end.
 * @param coverage how long nothing has changed; needed for times after the last change only
 * @throws BackupError backup-not-found, backup-gap, backup-damaged, backup-from-future, backup-config
 */
export function chooseChain(
  listing: BackupListing,
  request: RestoreRequest,
  now: Date,
  coverage?: StoredCoverage,
): Chain {
  const { at, backupId, copied } = request;
  if (at !== undefined && Number.isNaN(at.getTime())) {
    throw new BackupError("backup-config", "the time to restore is none: write it like 2026-11-21T02:00:00Z");
  }
  const full = backupId === "latest" ? fullFor(listing, at) : fullWithId(listing, backupId);
  if (at === undefined && backupId !== "latest") return checked({ full, deltas: [] }, now);
  if (at !== undefined && full.toTime > at) {
    throw new BackupError(
      "backup-not-found",
      `backup ${full.id} is of ${full.toTime.toISOString()}, after ${at.toISOString()}: name an earlier backup`,
    );
  }
  const { deltas, rest } = follow(full, listing.backups);
  const wanted = at === undefined ? deltas : until(full, deltas, at);
  const chain = checked({ full, deltas: wanted }, now);
  if (at === undefined && copied === true) return chain;
  if (at === undefined) refuseGap(chain, rest, listing);
  else if (coveredUntil(chain, listing.backups, coverage) < at) refuseShort(chain, rest, listing, at, coverage);
  return chain;
}

/** A sentence for each backup that goes further than a chain, and is of no use yet. */
export function passedOver(chain: Chain, { backups, problems }: BackupListing): string[] {
  const reached = reachedBy(chain);
  return [
    ...problems.filter(({ id }) => (parseRecordId(id)?.toRevision ?? 0) > reached).map(({ reason }) => reason),
    ...follow(chain.full, backups).rest.map(({ id }) => `backup ${id} is whole, but changes before it are missing`),
  ].map((reason) => `passed over: ${reason}`);
}

/** The newest full backup, of those up to a time. */
function fullFor({ backups, problems }: BackupListing, at: Date | undefined): BackupRecord {
  const fulls = fullOnes(backups);
  const full = fulls.findLast(({ toTime }) => at === undefined || toTime <= at);
  if (full !== undefined) return full;
  const broken = problems.find(({ id }) => parseRecordId(id)?.kind === "full");
  if (broken !== undefined) throw new BackupError(broken.code, broken.reason);
  const earliest = fulls[0]?.toTime;
  if (at === undefined || earliest === undefined) {
    throw new BackupError(
      "backup-not-found",
      "there is no full backup here: check where backups are stored, or make one",
    );
  }
  throw new BackupError(
    "backup-not-found",
    `no backup reaches back to ${at.toISOString()}: the earliest time that can be restored is ${earliest.toISOString()}`,
  );
}

function fullWithId({ backups, problems }: BackupListing, id: string): BackupRecord {
  const record = backups.find((backup) => backup.id === id);
  if (record?.kind === "full") return record;
  if (record !== undefined) {
    throw new BackupError(
      "backup-config",
      `${id} holds changes only: name a full backup, or latest with the time ${record.toTime.toISOString()}`,
    );
  }
  const problem = problems.find((one) => one.id === id);
  if (problem !== undefined) throw new BackupError(problem.code, problem.reason);
  const ids = backups.filter(({ kind }) => kind === "full").map((backup) => backup.id);
  throw new BackupError(
    "backup-not-found",
    ids.length === 0
      ? `there is no backup ${id}, nor any other full backup`
      : `there is no backup ${id}: the newest ones are ${ids.slice(-3).join(", ")}`,
  );
}

/** The backups of changes that go on from a full one without a gap, and those of later revisions that don't. */
function follow(
  full: BackupRecord,
  backups: readonly BackupRecord[],
): { readonly deltas: readonly BackupRecord[]; readonly rest: readonly BackupRecord[] } {
  // Of a former life of the cluster, before a restore, there may be higher revisions: they are older.
  const earliest = Number(full.toTime) - clockToleranceMilliseconds;
  let rest = backups
    .filter((backup) => backup.kind === "delta" && sameOwner(backup, full))
    .filter(({ toRevision, toTime }) => toRevision > full.toRevision && Number(toTime) >= earliest)
    .sort((one, other) => one.fromRevision - other.fromRevision || one.toRevision - other.toRevision);
  const deltas: BackupRecord[] = [];
  let reached = full.toRevision;
  for (;;) {
    const next = furthest(rest, reached);
    if (next === undefined) return { deltas, rest };
    deltas.push(next);
    reached = next.toRevision;
    rest = rest.filter(({ toRevision }) => toRevision > reached);
  }
}

/** Of the ordered segments that begin in time, the one that goes furthest. */
function furthest(segments: readonly BackupRecord[], reached: number): BackupRecord | undefined {
  let best: BackupRecord | undefined;
  for (const segment of segments) {
    if (segment.fromRevision > reached + 1) break;
    if (best === undefined || segment.toRevision > best.toRevision) best = segment;
  }
  return best;
}

/** Those that are needed for a time: up to the first one that reaches it. */
function until(full: BackupRecord, deltas: readonly BackupRecord[], at: Date): readonly BackupRecord[] {
  if (full.toTime >= at) return [];
  const last = deltas.findIndex(({ toTime }) => toTime >= at);
  return last < 0 ? deltas : deltas.slice(0, last + 1);
}

function sameOwner(one: StateOwner, other: StateOwner): boolean {
  return one.cluster === other.cluster && one.system === other.system;
}

/** The time up to which everything is known. */
function coveredUntil(chain: Chain, backups: readonly BackupRecord[] = [], coverage?: StoredCoverage): Date {
  const { full, deltas } = chain;
  const last = deltas.at(-1)?.toTime ?? full.toTime;
  const reached = reachedBy(chain);
  const goesOn =
    coverage !== undefined &&
    sameOwner(coverage, full) &&
    coverage.storedRevision <= reached &&
    reached <= coverage.revision;
  // A full backup may have been made between the last change and the backup of changes which says how long it was the last.
  const ends = backups.filter((one) => one.kind === "delta" && sameOwner(one, full) && one.toRevision === reached);
  // Of a former life of the cluster, whose revisions may be the same, all is older.
  const times = [last, ...ends.map(({ toTime }) => toTime), ...(goesOn ? [coverage.at] : [])];
  return new Date(Math.max(...times.map(Number)));
}

function reachedBy({ full, deltas }: Chain): number {
  return deltas.at(-1)?.toRevision ?? full.toRevision;
}

/** Later changes that can't be reached must not get lost without a word. */
function refuseGap(chain: Chain, rest: readonly BackupRecord[], listing: BackupListing): void {
  refuseUnreadable(chain, listing, undefined);
  const [next] = rest;
  if (next !== undefined) throw gap(chain, next);
}

function refuseShort(
  chain: Chain,
  rest: readonly BackupRecord[],
  listing: BackupListing,
  at: Date,
  coverage: StoredCoverage | undefined,
): never {
  refuseUnreadable(chain, listing, at);
  const later = [...rest, ...listing.backups.filter((backup) => backup.kind === "full" && backup.toTime >= at)];
  const [next] = later.filter((backup) => sameOwner(backup, chain.full));
  if (next !== undefined) throw gap(chain, next);
  throw new BackupError(
    "backup-not-found",
    `no backup reaches ${at.toISOString()}: everything up to ${coveredUntil(chain, listing.backups, coverage).toISOString()} can be restored; take that time, or latest`,
  );
}

/** A backup that can't be read, and that goes further than what can be. */
function refuseUnreadable(chain: Chain, { problems }: BackupListing, at: Date | undefined): void {
  for (const { id, code, reason } of problems) {
    const about = parseRecordId(id);
    // Nobody was told that what a node left half-made is stored.
    if (code === "backup-unfinished" || about === undefined || about.toRevision <= reachedBy(chain)) continue;
    if (at !== undefined && about.kind === "full" && about.toTime > at) continue;
    throw new BackupError(
      code,
      `${reason}; without it the state of ${coveredUntil(chain).toISOString()} can be restored: ask for that time`,
    );
  }
}

function gap(chain: Chain, next: BackupRecord): BackupError {
  const covered = coveredUntil(chain).toISOString();
  return new BackupError(
    "backup-gap",
    `the changes of revisions ${reachedBy(chain) + 1} to ${next.fromRevision - 1} are missing (${covered} to ${next.fromTime.toISOString()}, before ${next.id}): what can be restored is the state of ${covered}, or a full backup by its id`,
  );
}

function checked(chain: Chain, now: Date): Chain {
  for (const record of [chain.full, ...chain.deltas]) {
    if (Number(record.toTime) <= Number(now) + clockToleranceMilliseconds) continue;
    throw new BackupError(
      "backup-from-future",
      `backup ${record.id} is of ${record.toTime.toISOString()}, which has not come yet: set this machine's clock, or name an older backup`,
    );
  }
  return chain;
}

/**
 * Where the changes in the storage end that go on from the newest full backup.
 * @returns undefined without a full backup
 */
export function chainEnd(backups: readonly BackupRecord[]): { revision: number; at: Date } | undefined {
  const full = newestFull(backups);
  if (full === undefined) return undefined;
  const last = follow(full, backups).deltas.at(-1) ?? full;
  return { revision: last.toRevision, at: last.toTime };
}

export function newestFull(backups: readonly BackupRecord[]): BackupRecord | undefined {
  return fullOnes(backups).at(-1);
}

export function oldestFull(backups: readonly BackupRecord[]): BackupRecord | undefined {
  return fullOnes(backups)[0];
}

/** Oldest first. */
function fullOnes(backups: readonly BackupRecord[]): BackupRecord[] {
  return backups
    .filter(({ kind }) => kind === "full")
    .sort((one, other) => Number(one.toTime) - Number(other.toTime) || one.toRevision - other.toRevision);
}
