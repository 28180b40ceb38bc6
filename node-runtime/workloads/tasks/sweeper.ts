/**
 * Handles time-triggered work: expired claims, due retries, missed deadlines and retention. It sleeps until the next item is
 * due, but checks at least once per sweep interval to pick up work that other nodes left behind. Any number of nodes may
 * sweep: every change is fenced, and work that another node has done is skipped.
 */
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { logFirstFailure, Loop } from "../../common/loop.ts";
import type { TaskContext } from "./context.ts";
import {
  dueEnd,
  type DueKind,
  dueKinds,
  duePrefix,
  getTaskIdFromKey,
  indexEntries,
  type LocatedTask,
  parseDueKeyTime,
} from "./layout.ts";
import type { Ledger } from "./ledger.ts";
import { excessRecords, type LogTrimmer } from "./operations-log.ts";
import type { RetentionPause } from "./retention-pause.ts";
import type { TaskSettings } from "./settings.ts";
import { type FinalStatus, isFinal } from "./task.ts";
import { fence } from "./transition-writer.ts";
import { due, expire, extendClaim, passDeadline, type Transition } from "./transitions.ts";
import type { UptimeTracker } from "./uptime.ts";

/** Keys of one kind that are processed concurrently. */
const keysPerStep = 64;

/** Minimum time between two sweeps. */
const minIntervalMilliseconds = 20;

interface SweeperDeps extends TaskContext {
  trimmer: LogTrimmer;
  uptime: UptimeTracker;
  retentionPause: RetentionPause;
}

export class Sweeper {
  readonly #deps: SweeperDeps;
  #loop: Loop | undefined;
  /** When the earliest known item is due, by the node's clock. */
  #wakeAt = Number.POSITIVE_INFINITY;
  /** When the next sweep starts, by the monotonic clock. */
  #sweepAt = 0;
  #stopped = false;
  #lastSweep: number | null = null;
  #lastError: string | null = null;

  constructor(deps: SweeperDeps) {
    this.#deps = deps;
  }

  /** Returns when the latest sweep ended, and its error if it failed. */
  status(): { readonly lastSweep: number | null; readonly lastError: string | null } {
    return { lastSweep: this.#lastSweep, lastError: this.#lastError };
  }

  start(): void {
    this.#stopped = false;
    this.#sleepUntil(0);
    this.#loop = new Loop({
      round: async () => {
        // `#sleepUntil` wakes the loop only to shorten its pause.
        if (performance.now() >= this.#sweepAt) await this.#tick();
        return this.#sweepAt - performance.now();
      },
      onError: logFirstFailure(this.#deps.log, "cannot schedule the next task sweep"),
    });
  }

  async stop(): Promise<void> {
    this.#stopped = true;
    await this.#loop?.close();
  }

  /** Wakes the sweeper earlier if a changed task is due before anything else. */
  scheduleFor({ task, claim }: LocatedTask): void {
    const times = [claim?.checkAt, task.notBefore, isFinal(task.status) ? null : task.deadline];
    for (const time of times) if (time !== null && time !== undefined && time < this.#wakeAt) this.#sleepUntil(time);
  }

  /** Processes everything that is due now. Skips items that another node is processing concurrently. */
  async sweep(): Promise<void> {
    const { trimmer, settings, outOfStep } = this.#deps;
    // If this clock is the correct one, a claim merely expires late. Expiring it early would lose its work.
    if (outOfStep()) return;
    await this.#repeat(() => this.#processDue());
    for (const group of getRetentionGroups(settings())) await this.#repeatUnlessPaused(() => this.#removeExcess(group));
    await this.#repeatUnlessPaused(() => trimmer.trim(settings().retention.maxOperations));
  }

  /** @param step returns whether it has more work that it can do */
  async #repeat(step: () => Promise<boolean>): Promise<void> {
    while (!this.#stopped && (await step()));
  }

  /** Checks before every step, because a step may free enough space for the pause to apply again. */
  #repeatUnlessPaused(step: () => Promise<boolean>): Promise<void> {
    return this.#repeat(async () => !(await this.#deps.retentionPause.isActive()) && step());
  }

  #sleepUntil(time: number): void {
    this.#wakeAt = time;
    const { now, settings } = this.#deps;
    const pause = Math.min(Math.max(time - now(), minIntervalMilliseconds), settings().sweepInterval);
    this.#sweepAt = performance.now() + pause;
    this.#loop?.wake();
  }

  async #tick(): Promise<void> {
    const { now, settings, log } = this.#deps;
    this.#wakeAt = Number.POSITIVE_INFINITY;
    const startedAt = now();
    let next = startedAt + settings().sweepInterval;
    try {
      const due = await this.#sweepIfNeeded();
      this.#lastError = null;
      // If an item is still due after the sweep, another node is processing it.
      if (due > startedAt) next = Math.min(next, due);
    } catch (error) {
      this.#lastError = getErrorMessage(error);
      log.warn({ err: error }, "the task sweep failed and will be retried");
    }
    this.#lastSweep = now();
    this.#sleepUntil(Math.min(next, this.#wakeAt));
  }

  /**
   * Checks first, because there is usually nothing to do and concurrent reads share one quorum round trip.
   * @returns when the next item is due
   */
  async #sweepIfNeeded(): Promise<number> {
    const { ledgers, settings, now } = this.#deps;
    const [due, ledger] = await Promise.all([this.#nextDue(), ledgers.sum()]);
    const exceedsLimits =
      getRetentionGroups(settings()).some((group) => countExcessTasks(ledger, group) > 0) ||
      excessRecords(ledger, settings().retention.maxOperations) > 0;
    if (due > now() && !exceedsLimits) return due;
    await this.sweep();
    return this.#nextDue();
  }

  /**
   * Processes one batch of due items.
   * @returns whether any was processed
   */
  async #processDue(): Promise<boolean> {
    const keys = await this.#dueKeys();
    const done = await Promise.all(keys.map(({ kind, key }) => this.#processKey(kind, key)));
    return done.includes(true);
  }

  async #dueKeys(): Promise<{ kind: DueKind; key: string }[]> {
    const { store } = this.#deps;
    const kinds = await this.#getDueKinds();
    const found = await Promise.all(
      kinds.map(async (kind) => {
        const end = dueEnd(kind, this.#deps.now() - this.#getDueDelay(kind));
        const { entries } = await store.range({ start: duePrefix(kind), end, limit: keysPerStep, keysOnly: true });
        return entries.map(({ key }) => ({ kind, key }));
      }),
    );
    return found.flat();
  }

  async #nextDue(): Promise<number> {
    const kinds = await this.#getDueKinds();
    const times = await Promise.all(
      kinds.map(async (kind) => {
        const { entries } = await this.#deps.store.range({ prefix: duePrefix(kind), limit: 1, keysOnly: true });
        const key = entries[0]?.key;
        return key === undefined ? Number.POSITIVE_INFINITY : parseDueKeyTime(kind, key) + this.#getDueDelay(kind);
      }),
    );
    return Math.min(...times);
  }

  /** Finished tasks are not due while retention is paused. */
  async #getDueKinds(): Promise<readonly DueKind[]> {
    return (await this.#deps.retentionPause.isActive()) ? dueKinds.filter((kind) => !isFinal(kind)) : dueKinds;
  }

  /** Returns how long after the time in its key an item is due. */
  #getDueDelay(kind: DueKind): number {
    const { failedTasks, finishedTasks } = this.#deps.settings().retention;
    return kind === "failed" ? failedTasks : isFinal(kind) ? finishedTasks : 0;
  }

  /** @returns whether this node processed the key */
  async #processKey(kind: DueKind, key: string): Promise<boolean> {
    const { reader, writer, uptime } = this.#deps;
    const located = await reader.find(getTaskIdFromKey(key));
    if (kind === "expiry" && (located === null || !indexEntries(located).has(key)))
      return this.#removeOrphan(key, located);
    if (located === null) return false;
    if (isFinal(kind)) return indexEntries(located).has(key) && (await writer.remove(located, "coordinator"));
    const now = this.#deps.now();
    if (kind === "expiry" && located.claim !== null) {
      const { heartbeatAt, lease } = located.claim;
      const claim = extendClaim(located.task, located.claim, now + uptime.remainingGrace(heartbeatAt, lease));
      // A heartbeat or an outage has extended the claim.
      if (claim.expiresAt > now)
        return (await writer.writeClaim(located, { ...claim, checkAt: claim.expiresAt })) !== null;
    }
    const transition = dueTransition(kind, located, now);
    if (transition === null) return false;
    const outcome = await writer.write(located, transition, { actor: "coordinator" });
    return outcome.committed;
  }

  /** Earlier releases could leave an expiry key behind. Enough of them would hide every claim that is due. */
  async #removeOrphan(key: string, located: LocatedTask | null): Promise<boolean> {
    const outcome = await this.#deps.committer.commit({
      guards: fence(located),
      operations: [{ operation: "delete", key }],
      records: [],
    });
    return outcome.committed;
  }

  /**
   * Removes a batch of the oldest finished tasks above the limit of their group.
   * @returns whether some were removed and more remain
   */
  async #removeExcess(group: RetentionGroup): Promise<boolean> {
    const { ledgers, store, reader, writer } = this.#deps;
    const excess = countExcessTasks(await ledgers.sum(), group);
    if (excess <= 0) return false;
    const limit = Math.min(excess, keysPerStep);
    const oldest = await Promise.all(
      group.statuses.map(async (kind) => {
        const { entries } = await store.range({ prefix: duePrefix(kind), limit, keysOnly: true });
        return entries.map(({ key }) => ({ key, time: parseDueKeyTime(kind, key) }));
      }),
    );
    const first = oldest
      .flat()
      .sort((a, b) => a.time - b.time)
      .slice(0, limit);
    const removed = await Promise.all(
      first.map(async ({ key }) => {
        const located = await reader.find(getTaskIdFromKey(key));
        return located !== null && indexEntries(located).has(key) && (await writer.remove(located, "coordinator"));
      }),
    );
    return excess > limit && removed.includes(true);
  }
}

/** Statuses that share a limit. Failed tasks have their own, so that successful ones cannot evict them. */
interface RetentionGroup {
  readonly statuses: readonly FinalStatus[];
  readonly maximum: number;
}

function getRetentionGroups({ retention }: TaskSettings): RetentionGroup[] {
  return [
    { statuses: ["completed", "cancelled"], maximum: retention.maxFinishedTasks },
    { statuses: ["failed"], maximum: retention.maxFailedTasks },
  ];
}

function countExcessTasks({ counts }: Ledger, { statuses, maximum }: RetentionGroup): number {
  return statuses.reduce((sum, status) => sum + counts[status], 0) - maximum;
}

function dueTransition(kind: "expiry" | "retry" | "deadline", located: LocatedTask, now: number): Transition | null {
  if (kind === "expiry") return expire(located, now);
  return kind === "retry" ? (passDeadline(located, now) ?? due(located, now)) : passDeadline(located, now);
}
