/**
 * Finds the revision for a point in time. The store keeps no commit times, so backups record two bounds for each write: it
 * was committed by one time, and not acknowledged before another. A time between those bounds is uncertain.
 */
import { eventIdsPrefix, isEventKey } from "../../cluster/keys.ts";
import { BackupError } from "../errors.ts";
import type { BackupRecord, RestorePoint, StateChange, StoredCoverage } from "../types.ts";
import { type Chain, chainUpTo, lastBackup, requireNoGap, type TimelineListing } from "./chain.ts";
import { isFull, isInFuture } from "./timelines.ts";

/**
 * Under constant load every time falls between the bounds of some write. Such writes are included if they were recorded
 * within this interval after the target, and the last certain write was recorded within it before the target.
 */
export const resolutionMilliseconds = 250;

/** Clock skew between members below this limit does not count as a clock error. */
const skewMilliseconds = 1_000;

export interface TimeSources {
  readonly now: Date;
  readonly coverage: StoredCoverage | undefined;
  readonly readChanges: (delta: BackupRecord) => AsyncIterable<StateChange>;
}

export type Cut = Pick<RestorePoint, "revision" | "at" | "warnings">;

/** No write acknowledged before `at` changed the state after `revision`. At that time the store's revision was at most `upTo`. */
interface Barrier {
  readonly at: number;
  readonly revision: number;
  readonly upTo: number;
}

interface Write {
  readonly revision: number;
  readonly at: number;
  readonly earliest: number;
  /** False for entries of the cluster's event log, which no client waits for. */
  readonly byClient: boolean;
}

/**
 * @param roundDown omits the writes whose time is uncertain, instead of including or rejecting them
 * @throws BackupError backup-uncertain-time, backup-not-found, backup-gap, and errors from reading a delta
 */
export async function revisionAt(
  chain: Chain,
  listing: TimelineListing,
  at: Date,
  sources: TimeSources,
  roundDown = false,
): Promise<Cut> {
  const { now, coverage } = sources;
  const target = at.getTime();
  const isLater = (time: number): boolean => time >= target && !isInFuture(time, now);
  const later = listing.backups.filter(({ toRevision }) => toRevision > chain.full.toRevision);
  const spanning = later.filter(
    (backup) =>
      !isFull(backup) &&
      backup.recordedAt > at &&
      !isLater(Number(backup.fromTime)) &&
      !(isInFuture(backup.fromTime, now) && isInFuture(backup.toTime, now)),
  );
  const writes: Write[] = [];
  for (const delta of spanning) for (const write of await readWrites(delta, listing, sources)) writes.push(write);

  const committed = [
    ...later.map(({ toRevision, recordedAt }) => ({ revision: toRevision, at: Number(recordedAt) })),
    ...writes,
  ]
    .filter((write) => write.at <= target)
    .reduce((one, other) => (other.revision > one.revision ? other : one), {
      revision: chain.full.toRevision,
      at: Math.min(target, Number(chain.full.recordedAt)),
    });
  const barriers = [
    ...listing.backups.flatMap(getBarriers),
    ...writes.map(({ revision, earliest }) => ({ at: earliest, revision: revision - 1, upTo: revision - 1 })),
    ...(coverage ? [{ at: Number(coverage.at), revision: coverage.storedRevision, upTo: coverage.revision }] : []),
  ];
  const limit = findRevisionLimit(
    barriers.filter((barrier) => isLater(barrier.at)),
    committed.revision,
    at,
  );
  if (limit === undefined || limit > lastBackup(chain).toRevision) requireNoGap(chain, listing);
  if (limit === undefined || limit > lastBackup(chain).toRevision) throw notReachedError(at, barriers, chain);

  const isOpen = ({ toRevision }: BackupRecord): boolean =>
    limit > committed.revision && toRevision > committed.revision;
  const misdated = chainUpTo(chain, limit).deltas.find((delta) => isOpen(delta) && !spanning.includes(delta));
  const inFlight = writes.filter(
    ({ revision, byClient }) => byClient && revision > committed.revision && revision <= limit,
  );
  const certain = { revision: committed.revision, at: new Date(committed.at) };
  if (misdated === undefined && inFlight.length === 0) return { ...certain, warnings: [] };
  if (roundDown) {
    const warning = `${iso(at)} is rounded down to ${iso(certain.at)} (revision ${certain.revision}); revisions up to ${limit} may have been acknowledged in between, and are not restored`;
    return { ...certain, warnings: [warning] };
  }
  if (misdated === undefined) return roundUp(inFlight, committed, at);
  const { code, message } = wrongClockError(at, `${misdated.id} is dated in the future`, committed.revision, limit);
  throw new BackupError(code, `${message}. ${roundDownAdvice(committed.at)}`);
}

function roundDownAdvice(certainAt: number): string {
  return `For the last certain state before that time (${iso(certainAt)}), set restore.round_down or pass --round-down`;
}

function getBarriers(backup: BackupRecord): Barrier[] {
  const { fromRevision, toRevision, fromTime, toTime } = backup;
  const end = { at: Number(toTime), revision: toRevision, upTo: toRevision };
  return isFull(backup) ? [end] : [{ at: Number(fromTime), revision: fromRevision - 1, upTo: toRevision }, end];
}

/** Returns the highest revision that can have been acknowledged before the target, or undefined if no backup reaches it. */
function findRevisionLimit(barriers: readonly Barrier[], committed: number, at: Date): number | undefined {
  const contradiction = barriers.find((barrier) => barrier.upTo < committed && barrier.at > +at + skewMilliseconds);
  if (contradiction !== undefined) {
    const { upTo, at: dated } = contradiction;
    const cause = `revision ${upTo} is dated ${iso(dated)}, later than revision ${committed}`;
    throw wrongClockError(at, cause, upTo, committed);
  }
  if (barriers.length === 0) return undefined;
  return Math.max(
    committed,
    barriers.reduce((lowest, { revision }) => Math.min(lowest, revision), Infinity),
  );
}

/** Includes the writes that were in flight at the target, or throws if their times are too imprecise. */
function roundUp(inFlight: readonly Write[], committed: Pick<Write, "revision" | "at">, at: Date): Cut {
  // Two leaders may have recorded the same revision. The tighter bounds apply.
  const bounds = [...Map.groupBy(inFlight, ({ revision }) => revision)].map(([revision, copies]) => ({
    revision,
    from: Math.max(...copies.map(({ earliest }) => earliest)),
    to: Math.min(...copies.map((copy) => copy.at)),
  }));
  const { revision, from, to } = bounds.reduce((one, other) => ({
    revision: Math.max(one.revision, other.revision),
    from: Math.min(one.from, other.from),
    to: Math.max(one.to, other.to),
  }));
  if (to > +at + resolutionMilliseconds || committed.at < +at - resolutionMilliseconds) {
    throw new BackupError(
      "backup-uncertain-time",
      `cannot restore to ${iso(at)}: revisions ${committed.revision + 1} to ${revision} were acknowledged at unknown times between ${iso(from)} and ${iso(to)}. ` +
        `Choose a time outside that interval, or restore to a revision: ${committed.revision} has none of these writes, ${revision} has all. ` +
        roundDownAdvice(committed.at),
    );
  }
  const warning = `writes were in flight at ${iso(at)}, so the restore includes those recorded up to ${to - +at} ms later; revision ${committed.revision} is the state without them`;
  return { revision, at: new Date(to), warnings: [warning] };
}

async function readWrites(
  delta: BackupRecord,
  listing: TimelineListing,
  { readChanges }: TimeSources,
): Promise<Write[]> {
  const fromTime = Number(delta.fromTime);
  const writes: Write[] = [];
  let hasElection = false;
  for await (const { revision, at, earliest, changes } of readChanges(delta)) {
    hasElection ||= changes.some(({ key }) => key.startsWith(`${eventIdsPrefix}election/`));
    const byClient = changes.some(({ key }) => !isEventKey(key));
    writes.push({ revision, at, earliest: earliest ?? fromTime, byClient });
  }
  if (delta.format !== 1) return writes;
  // Format 1 does not mark replayed writes. They follow a restart or a leader change.
  const previous = listing.backups.find(({ toRevision }) => toRevision === delta.fromRevision - 1);
  const isReplay = hasElection || (previous !== undefined && previous.nodeId !== delta.nodeId);
  return isReplay ? writes.map((write) => ({ ...write, earliest: fromTime })) : writes;
}

function notReachedError(at: Date, barriers: readonly Barrier[], chain: Chain): BackupError {
  const last = lastBackup(chain);
  const covered = barriers
    .filter((barrier) => barrier.at < +at && barrier.revision <= last.toRevision && barrier.upTo >= last.toRevision)
    .reduce((latest, barrier) => Math.max(latest, barrier.at), Number(chain.full.toTime));
  return new BackupError(
    "backup-not-found",
    `no backup covers ${iso(at)}: the latest restorable time is ${iso(covered)}; restore to that time, or to latest`,
  );
}

function wrongClockError(at: Date, cause: string, fromRevision: number, toRevision: number): BackupError {
  return new BackupError(
    "backup-uncertain-time",
    `cannot restore to ${iso(at)}: a clock was wrong between revisions ${fromRevision} and ${toRevision} (${cause}). Restore to a revision instead`,
  );
}

function iso(time: Date | number): string {
  return new Date(time).toISOString();
}
