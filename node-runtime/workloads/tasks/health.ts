/** Health checks and activity report of the workload. */
import type { HealthCheck } from "../../common/health-check.ts";
import type { TaskComponents } from "./index.ts";
import type { TaskContext } from "./context.ts";
import { claimPrefix } from "./layout.ts";
import { keptRecords, readLedgers } from "./ledger.ts";
import { decodeClaim } from "./task-codec.ts";
import { claimBody, formatTime, taskStatuses } from "./task.ts";

/** Returns how long the oldest pending task has waited, or null if there is none. */
export async function getPendingSeconds(
  { reader, now }: TaskContext,
  type?: string | ((type: string) => boolean),
): Promise<number | null> {
  const oldest = await (typeof type === "string" ? reader.oldestPendingOfType(type) : reader.oldestPending(type));
  return oldest === null ? null : Math.max(0, now() - oldest.task.queuedAt) / 1000;
}

/**
 * Returns cluster-wide counts for the API, the status page and the health checks.
 * @param types empty means all types
 */
export async function statsBody(deps: TaskContext, types: readonly string[] = []): Promise<Record<string, unknown>> {
  const [{ sum }, ...ages] = await Promise.all([
    readLedgers(deps.store),
    ...(types.length === 0 ? [undefined] : types).map((type) => getPendingSeconds(deps, type)),
  ]);
  const counts = { ...sum.counts };
  if (types.length > 0) {
    const current = await deps.counts.current();
    for (const status of taskStatuses)
      counts[status] = types.reduce((sum, type) => sum + (current.get(type)?.[status] ?? 0), 0);
  }
  const known = ages.filter((age) => age !== null);
  const { maxQueued, retention } = deps.settings();
  return {
    counts,
    total: Object.values(counts).reduce((sum, count) => sum + count, 0),
    totals: sum.totals,
    queue: {
      depth: counts.pending + counts.scheduled,
      limit: maxQueued,
      oldest_pending_seconds: known.length === 0 ? null : Math.max(...known),
    },
    operations_log: { entries: keptRecords(sum.log), limit: retention.maxOperations },
  };
}

/** Fraction of the queue limit at which the queue is degraded. */
const queueWarningRatio = 0.9;

/** A task that stays unclaimed this long deserves attention. */
const pendingWarningMilliseconds = 3_600_000;

/** The claims of the oldest tasks are checked. */
const maxClaimsChecked = 1_000;

/** Sweep intervals after which an expired claim that the sweep has not ended counts as overdue. */
const overdueSweepIntervals = 5;

/** Maximum number of tasks listed in the activity report. */
const maxOperationsShown = 100;

/** @throws the store's errors, which the caller reports as the store being down */
export async function checkTasks(deps: TaskComponents): Promise<HealthCheck[]> {
  const [queue, age, claims] = await Promise.all([checkQueue(deps), checkAge(deps), checkClaims(deps)]);
  return [queue, age, claims, checkSweep(deps), ...deps.retention.health()];
}

async function checkQueue({ store, settings }: TaskComponents): Promise<HealthCheck> {
  const { counts } = (await readLedgers(store)).sum;
  const depth = counts.pending + counts.scheduled;
  const limit = settings().maxQueued;
  const details = { depth, limit, ...counts };
  if (depth >= limit) {
    const reason = `the queue is full: ${depth} of ${limit} tasks are waiting, and new tasks are rejected`;
    return { name: "task_queue", status: "degraded", reason, details };
  }
  if (depth < queueWarningRatio * limit) return { name: "task_queue", status: "healthy", details };
  const reason = `the queue is nearly full: ${depth} of ${limit} tasks are waiting`;
  return { name: "task_queue", status: "degraded", reason, details };
}

/** Ignores paused types and dead-letter queues. */
async function checkAge(deps: TaskComponents): Promise<HealthCheck> {
  const held = await deps.policies.held();
  const oldest = await deps.reader.oldestPending((type) => !held.has(type));
  const age = oldest === null ? 0 : Math.max(0, deps.now() - oldest.task.queuedAt);
  const details = { oldest_pending_seconds: oldest === null ? null : age / 1000 };
  if (oldest === null || age < pendingWarningMilliseconds) return { name: "task_age", status: "healthy", details };
  const reason = `task ${oldest.task.id} of type ${oldest.task.type} has waited ${Math.round(age / 1000)} s for a worker`;
  return { name: "task_age", status: "degraded", reason, details };
}

async function checkClaims({ store, settings, now }: TaskComponents): Promise<HealthCheck> {
  const overdueBefore = now() - overdueSweepIntervals * settings().sweepInterval;
  const { entries } = await store.range({ prefix: claimPrefix, limit: maxClaimsChecked });
  const { length } = entries.filter((entry) => decodeClaim(entry).expiresAt <= overdueBefore);
  const details = { expired_claims: length };
  if (length === 0) return { name: "task_claims", status: "healthy", details };
  const reason = `${length} claims have expired, and the sweep has not released them`;
  return { name: "task_claims", status: "degraded", reason, details };
}

function checkSweep({ sweeper, scheduler }: TaskComponents): HealthCheck {
  const { lastSweep, lastError } = sweeper.status();
  const details = { last_sweep: formatTime(lastSweep) };
  const reason = lastError === null ? scheduler.lastError : `the latest sweep failed: ${lastError}`;
  if (reason === null) return { name: "task_sweep", status: "healthy", details };
  return { name: "task_sweep", status: "degraded", reason, details };
}

/** Returns the running tasks and this node's in-progress work. */
export async function describeActivity(deps: TaskComponents): Promise<Record<string, unknown>> {
  const { reader, maintenance, engine, ownership, dispatcher, sweeper, now } = deps;
  const [stats, state, running] = await Promise.all([
    statsBody(deps),
    maintenance.read(),
    reader.list({ status: "running", limit: maxOperationsShown, order: "ascending" }),
  ]);
  const operations = running.tasks.map((each) => ({
    task_id: each.task.id,
    type: each.task.type,
    attempt: each.task.attempts,
    running_seconds: Math.max(0, now() - (each.task.startedAt ?? now())) / 1000,
    ...claimBody(each),
  }));
  return {
    ...stats,
    operations,
    more_operations: running.nextCursor !== null,
    maintenance: { enabled: state !== null, since: formatTime(state?.since ?? null), reason: state?.reason ?? null },
    claims_waiting: dispatcher.waiting,
    owner: ownership.remote?.nodeId ?? deps.nodeId,
    commits_waiting: engine.waiting,
    last_sweep: formatTime(sweeper.status().lastSweep),
  };
}
