/** Operator procedures: switchover, failover and drill. If interrupted at any point, each converges to exactly one primary. */
import { setTimeout as delay } from "node:timers/promises";
import { formatDuration, failoverDelayMilliseconds } from "@quorumkit/schema";
import { digestReplicatedKeys } from "./replicated-keys.ts";
import { comparePositions, type Drill, type Outcome, type RegionStatus, sameSource } from "./schemas.ts";
import type { Region } from "./region.ts";
import { isPromotionPending, isOwnRecord, type LeaseView } from "./role-tracker.ts";
import { type VersionedState, stopWrites, writeState } from "./state.ts";
import { estimateLoss, nextRecord, findPromotionBlocker } from "./promotion.ts";

export type ProgressReporter = (step: string) => void;

const pollMilliseconds = 100;
/** Timeout for a standby to receive the last writes, and to start as the primary. */
const stepMilliseconds = 30_000;

/** Promotes a standby without losing writes. Runs on the primary. */
export async function switchOver(region: Region, target: string, report: ProgressReporter): Promise<Outcome> {
  const { others, settings, store, clock } = region.deps;
  const primary = await requirePrimary(region);
  if (target === settings().region) throw new Error(`${target} is already the primary`);
  requirePromotable(region, primary, await others.status(target));
  const begin = clock().steady;
  await withWritesStopped(region, primary, report, async (state) => {
    const status = await waitForCatchUp(region, state, target, report);
    if (settings().validate) {
      const [own, remote] = await Promise.all([digestReplicatedKeys(store), others.digest(target)]);
      if (own.digest !== remote.digest) {
        throw new Error(`the data of ${target} (${remote.keys} keys) differs from the primary's (${own.keys} keys)`);
      }
      report(`both regions have the same ${own.keys} keys`);
    }
    await pollUntil(region, `the witnesses to record ${target} as the primary`, stepMilliseconds, async () => {
      const view = await region.roleTracker.poll();
      if (!isOwnRecord(state, view.record)) return true;
      return (await region.roleTracker.replace(view, nextRecord(view.record, status, settings()))) || undefined;
    });
  });
  await waitUntilWritable(region, target, stepMilliseconds);
  return { primary: target, seconds: secondsSince(region, begin), lost_seconds: 0 };
}

/** Replaces a failed primary once its lease has expired. Runs on a standby. */
export async function failOver(region: Region, force: boolean, report: ProgressReporter): Promise<Outcome> {
  const { others, settings, clock } = region.deps;
  const { roleTracker } = region;
  const name = settings().region;
  const begin = clock().steady;
  const pollWitnesses = () => pollUntil(region, "the witnesses to respond", stepMilliseconds, () => roleTracker.poll());
  const isNamed = ({ state, record }: LeaseView) => isOwnRecord(state, record) || isPromotionPending(state, record);
  if (roleTracker.soloPrimary !== undefined)
    throw new Error(`${roleTracker.soloPrimary} is the primary and is still up, and there is no regional failover yet`);
  let view = await pollWitnesses();
  const { recordRevision } = view;
  if (isNamed(view)) throw new Error(`${name} is already the primary`);
  if (!view.expired) report(`waiting for the lease of ${view.record?.region ?? "an earlier primary"} to expire`);
  const loss = estimateLoss(view.record, view.state.position);
  while (!view.expired && !isNamed(view)) {
    if (view.recordRevision !== recordRevision) {
      const primary = view.record?.region ?? "another region";
      throw new Error(`${primary} is the primary and is still up. Fix: quorumkit regions switch --to ${name}`);
    }
    await delay(settings().round);
    view = await pollWitnesses();
  }
  const { state, record } = view;
  if (!isNamed(view)) {
    if (state.seeding) throw new Error(`${name} has not finished its initial sync. Fix: choose another region`);
    const statuses = await others.statuses(record?.region);
    if (record === null) requireNoSoloPrimary(region, state, statuses);
    // The operator chose this region, so only a newer replica can block the choice.
    const newer = statuses.filter(
      ({ position }) => position && state.position && comparePositions(position, state.position) > 0,
    );
    const blocker = findPromotionBlocker(record, state.position, newer, settings());
    if (blocker !== undefined && !force) throw new Error(`${blocker}. Fix: choose another region, or pass --force`);
    const known = statuses.map(({ position }) => position);
    const next = nextRecord(record, { ...state, region: name }, { ...settings(), known });
    if (!(await roleTracker.replace(view, next)))
      throw new Error("another region was promoted first; see quorumkit regions status");
  }
  await pollUntil(region, `${name} to accept writes`, stepMilliseconds, () =>
    Promise.resolve(roleTracker.primaryRevision()),
  );
  return { primary: name, seconds: secondsSince(region, begin), lost_seconds: loss && loss / 1000 };
}

/** A primary in solo mode has no lease that could expire, so not even --force replaces it. */
function requireNoSoloPrimary({ deps }: Region, { position }: VersionedState, statuses: readonly RegionStatus[]): void {
  const { region, primary } = deps.settings();
  const alone = statuses.find((status) => status.alone);
  if (alone !== undefined) throw new Error(`${alone.region} is the primary and is still up`);
  // Only the first epoch has no shift.
  if (position?.shift === 0 && region !== primary && !statuses.some((status) => status.region === primary))
    throw new Error(
      `${primary} does not respond, and may be serving without the witnesses. Fix: repair or recreate it, then try again`,
    );
}

/** Makes the first region serve without the witnesses, if it cannot verify that it is the first. */
export async function bootstrapAlone(region: Region, force: boolean): Promise<Outcome> {
  await region.bootstrap.startSolo(force);
  return { primary: region.deps.settings().region, seconds: 0, lost_seconds: 0 };
}

/**
 * Runs a real failover: the primary stops writes and lets its lease expire, a standby is promoted as usual, and then it
 * switches back. The standby receives the last writes first, so nothing is lost; its lag before that is the RPO.
 */
export async function runFailoverDrill(region: Region, report: ProgressReporter): Promise<Outcome> {
  const { witnesses, clock } = region.deps;
  const primary = await requirePrimary(region);
  const at = new Date(clock().wall).toISOString();
  const result: Drill = { at, ok: null, taken_by: null, rto_seconds: null, rpo_seconds: null, error: null };
  const revision = await witnesses.drill.write(result, (await witnesses.drill.read()).revision);
  if (revision === undefined) throw new Error("another drill has just started");
  try {
    const outcome = await relinquishPrimary(region, primary, report);
    Object.assign(result, {
      taken_by: outcome.primary,
      rto_seconds: outcome.seconds,
      rpo_seconds: outcome.lost_seconds,
    });
    await switchBack(region, outcome.primary, report);
    result.ok = true;
    return outcome;
  } catch (error) {
    Object.assign(result, { ok: false, error: (error as Error).message });
    throw error;
  } finally {
    region.drill = result;
    await witnesses.drill.write(result, revision);
  }
}

async function relinquishPrimary(region: Region, primary: VersionedState, report: ProgressReporter): Promise<Outcome> {
  const { others, settings, store, clock } = region.deps;
  const before = await others.statuses();
  const [best] = before.toSorted((a, b) => (a.lag_seconds ?? Infinity) - (b.lag_seconds ?? Infinity));
  if (best === undefined) throw new Error("no standby responds");
  requirePromotable(region, primary, best);
  const begin = clock().steady;
  const successor = await withWritesStopped(region, primary, report, async (state) => {
    await waitForCatchUp(region, state, best.region, report);
    await writeState(store, state, { leaving: state.leaving && { ...state.leaving, renews: false } });
    report("it has stopped renewing its lease");
    // Wait for the last renewal to complete, or the standby would see it as a sign that the primary is alive.
    if (!settings().automated) {
      await delay(2 * settings().round + settings().timeout);
      await others.run(best.region, "fail-over", {});
    }
    const limit = failoverDelayMilliseconds(region.roleTracker.record?.lease_ms ?? 0) + stepMilliseconds;
    return pollUntil(region, "a standby to be promoted", limit, () => {
      const { record } = region.roleTracker;
      return Promise.resolve(record?.life === state.life ? undefined : record?.region);
    });
  });
  await waitUntilWritable(region, successor, stepMilliseconds);
  report(`${successor} accepts writes`);
  const lag = before.find(({ region: name }) => name === successor)?.lag_seconds ?? null;
  return { primary: successor, seconds: secondsSince(region, begin), lost_seconds: lag };
}

async function switchBack(region: Region, from: string, report: ProgressReporter): Promise<void> {
  const { others, settings } = region.deps;
  const { region: name, rto } = settings();
  await pollUntil(region, `${name} to replicate from ${from}`, Math.max(rto, stepMilliseconds), async () => {
    const { position, primary } = await region.status();
    return (position !== null && position.epoch === primary?.epoch && primary.region === from) || undefined;
  });
  const { seconds } = await others.run(from, "switch", { to: name });
  report(`${name} is the primary again, after ${seconds.toFixed(1)} s without writes`);
}

async function requirePrimary(region: Region): Promise<VersionedState> {
  if (region.roleTracker.soloPrimary !== undefined)
    throw new Error("there is no regional failover yet, so the primary cannot move; see quorumkit regions status");
  const { state } = await region.roleTracker.poll();
  if (region.roleTracker.primaryRevision() === state.revision) return state;
  throw new Error(`${region.deps.settings().region} is not the primary; see quorumkit regions status`);
}

function requirePromotable({ deps }: Region, primary: VersionedState, status: RegionStatus): void {
  const { region, position, lag_seconds: lag, witnessed, reason } = status;
  const { lagThreshold } = deps.settings();
  const follows = position !== null && primary.position !== null && sameSource(position, primary.position);
  if (!witnessed || !follows)
    throw new Error(`${region} cannot be promoted: ${reason ?? "it has no complete copy yet"}`);
  if ((lag ?? 0) * 1000 <= lagThreshold) return;
  const threshold = formatDuration(lagThreshold);
  throw new Error(`${region} is ${Math.round(lag ?? 0)} s behind, more than replication_lag_threshold (${threshold})`);
}

/** Stops writes during `work`, and resumes them if it fails. If this node dies, the leader resumes them later. */
async function withWritesStopped<Result>(
  region: Region,
  primary: VersionedState,
  report: ProgressReporter,
  work: (state: VersionedState) => Promise<Result>,
): Promise<Result> {
  const { store, settings, clock } = region.deps;
  const { region: name, rto, lease } = settings();
  const maxDuration = Math.max(rto / 2, failoverDelayMilliseconds(lease) + 2 * stepMilliseconds);
  const leaving = { until: clock().wall + maxDuration, renews: true };
  const state = await stopWrites(store, primary, { role: "leaving", leaving });
  report(`${name} has stopped accepting writes`);
  try {
    return await work(state);
  } catch (error) {
    await pollUntil(region, "the witnesses to respond", stepMilliseconds, async () => {
      const view = await region.roleTracker.poll();
      await region.resume(view);
      return isOwnRecord(state, view.record) ? undefined : true;
    });
    const primary = region.roleTracker.record?.region ?? name;
    throw new Error(`${(error as Error).message}; ${primary} is the primary`, { cause: error });
  }
}

async function waitForCatchUp(
  region: Region,
  { position: last }: VersionedState,
  target: string,
  report: ProgressReporter,
): Promise<RegionStatus> {
  const status = await pollUntil(region, `${target} to receive the last write`, stepMilliseconds, async () => {
    const status = await region.deps.others.status(target);
    const { position } = status;
    return position && last && sameSource(position, last) && position.revision >= last.revision ? status : undefined;
  });
  report(`${target} has every write`);
  return status;
}

async function waitUntilWritable(region: Region, name: string, limit: number): Promise<void> {
  await pollUntil(
    region,
    `${name} to accept writes`,
    limit,
    async () => (await region.deps.others.status(name)).writable || undefined,
  );
}

/** Polls until `check` returns a value, and retries after errors. */
async function pollUntil<Result>(
  { deps: { clock } }: Region,
  condition: string,
  limit: number,
  check: () => Promise<Result | undefined>,
): Promise<Result> {
  const end = clock().steady + limit;
  let reason = "";
  while (clock().steady < end) {
    try {
      const value = await check();
      if (value !== undefined) return value;
    } catch (error) {
      reason = ` (${(error as Error).message})`;
    }
    await delay(pollMilliseconds, undefined, { ref: false });
  }
  throw new Error(`timed out after ${Math.round(limit / 1000)} s waiting for ${condition}${reason}`);
}

function secondsSince({ deps }: Region, begin: number): number {
  return Math.round(deps.clock().steady - begin) / 1000;
}
