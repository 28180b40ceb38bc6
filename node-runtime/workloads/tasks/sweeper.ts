/**
 * Handles time-triggered work: expired claims, due retries, missed deadlines and retention. It sleeps until the next item is
 * due, but checks at least once per sweep interval. Only the owner sweeps.
 */
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { logFirstFailure, Loop } from "../../common/loop.ts";
import type { Entry } from "../../store/store.ts";
import type { TaskContext } from "./context.ts";
import type { QueueState } from "./engine/queue-state.ts";
import {
  dueEnd,
  type DueKind,
  dueKinds,
  duePrefix,
  getTaskIdFromKey,
  listFinishedKeys,
  parseDueKeyTime,
} from "./layout.ts";
import { type Ledger, readLedgers } from "./ledger.ts";
import { excessRecords, type LogTrimmer } from "./operations-log.ts";
import type { RetentionPause } from "./retention-pause.ts";
import type { TaskSettings } from "./settings.ts";
import { type FinalStatus, isFinal, type TaskState } from "./task.ts";
import { due, expire, extendClaim, passDeadline } from "./transitions.ts";
import type { UptimeTracker } from "./uptime.ts";

/** Tasks of one kind that a step reads with their payloads. */
const tasksPerStep = 64;

/** Finished tasks of one kind that a step removes without reading them. */
const removalsPerStep = 512;

const actor = "coordinator";

interface DueEntry {
  readonly kind: DueKind;
  readonly entry: Entry;
}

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
  scheduleFor({ task, claim }: TaskState): void {
    const times = [claim?.expiresAt, task.notBefore, isFinal(task.status) ? null : task.deadline];
    for (const time of times) if (time !== null && time !== undefined && time < this.#wakeAt) this.#sleepUntil(time);
  }

  /** Processes everything that is due now. */
  async sweep(): Promise<void> {
    const { trimmer, settings } = this.#deps;
    await this.#repeat(() => this.#processDue());
    for (const group of getRetentionGroups(settings())) await this.#repeatUnlessPaused(() => this.#removeExcess(group));
    await this.#repeatUnlessPaused(() => trimmer.trim(settings().retention.maxOperations));
  }

  get #isActive(): boolean {
    const { isPassive, ownership } = this.#deps;
    return !this.#stopped && !isPassive() && ownership.remote === undefined;
  }

  /** @param step returns whether it has more work that it can do */
  async #repeat(step: () => Promise<boolean>): Promise<void> {
    while (this.#isActive && (await step()));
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
      const due = this.#isActive ? await this.#sweepIfNeeded() : Infinity;
      this.#lastError = null;
      // An item that is still due after the sweep cannot be processed now.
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
    const { store, settings, now } = this.#deps;
    const [due, { sum: ledger }] = await Promise.all([this.#nextDue(), readLedgers(store)]);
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
  #processDue(): Promise<boolean> {
    const { engine, store, now } = this.#deps;
    return engine.runCommand(async (queue) => {
      const at = now();
      const pages = await Promise.all(
        (await this.#getDueKinds()).map(async (kind) => {
          const end = dueEnd(kind, at - this.#getDueDelay(kind));
          const limit = isFinal(kind) ? removalsPerStep : tasksPerStep;
          const { entries } = await store.range({ start: duePrefix(kind), end, limit });
          return loadDueTasks(
            queue,
            entries.map((entry) => ({ kind, entry })),
          );
        }),
      );
      const ids = queue.limits.listExpired(at, tasksPerStep);
      await Promise.all(ids.map((id) => queue.loadTask(id)));
      return () => {
        const staged = queue.changes.length;
        for (const id of ids) this.#expireClaim(queue, id);
        for (const entry of pages.flat()) this.#processEntry(queue, entry);
        return queue.changes.length > staged;
      };
    });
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
    return Math.min(...times, await this.#nextExpiry());
  }

  /** Also makes an owner with only waiting workers notice the changes of other nodes. */
  #nextExpiry(): Promise<number> {
    return this.#deps.engine.run((queue) => {
      queue.needsVerification = true;
      return queue.limits.getNextExpiry();
    });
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

  #processEntry(queue: QueueState, { kind, entry }: DueEntry): void {
    if (isFinal(kind)) {
      queue.removeFinished(entry, kind, actor);
      return;
    }
    const stored = queue.find(getTaskIdFromKey(entry.key));
    if (kind === "expiry") {
      // Only format 2 has these keys. Converting a task removes its key, and earlier releases could leave one behind.
      if (stored?.claim && stored.outdated?.indexKeys.includes(entry.key)) queue.writeClaim(stored, stored.claim);
      else queue.stage({ operations: [{ operation: "delete", key: entry.key }] });
      return;
    }
    const now = this.#deps.now();
    const transition = stored && (passDeadline(stored, now) ?? (kind === "retry" ? due(stored, now) : null));
    if (transition !== null) queue.write(stored, transition, actor);
  }

  #expireClaim(queue: QueueState, id: string): void {
    const { uptime } = this.#deps;
    const now = this.#deps.now();
    const stored = queue.find(id);
    if (!stored?.claim || stored.claim.expiresAt > now) return;
    const { heartbeatAt, lease } = stored.claim;
    const claim = extendClaim(stored.task, stored.claim, now + uptime.remainingGrace(heartbeatAt, lease));
    // An outage may have extended the claim.
    const transition = expire({ task: stored.task, claim }, now);
    if (transition === null) queue.writeClaim(stored, claim);
    else queue.write(stored, transition, actor);
  }

  /**
   * Removes a batch of the oldest finished tasks above the limit of their group.
   * @returns whether some were removed and more remain
   */
  #removeExcess(group: RetentionGroup): Promise<boolean> {
    const { engine, store } = this.#deps;
    return engine.runCommand(async (queue) => {
      const limit = Math.min(countExcessTasks(queue, group), removalsPerStep);
      const pages = await Promise.all(
        (limit > 0 ? group.statuses : []).map(async (kind) => {
          const { entries } = await store.range({ prefix: duePrefix(kind), limit });
          return entries.map((entry) => ({ kind, entry, time: parseDueKeyTime(kind, entry.key) }));
        }),
      );
      const oldest = await loadDueTasks(
        queue,
        pages
          .flat()
          .sort((a, b) => a.time - b.time)
          .slice(0, limit),
      );
      return () => {
        const hasExcess = (): boolean => countExcessTasks(queue, group) > 0;
        const removed = oldest.filter(({ kind, entry }) => hasExcess() && queue.removeFinished(entry, kind, actor));
        // Under load, there is always a small excess again.
        return removed.length > 0 && hasExcess() && (limit === removalsPerStep || oldest.length < limit);
      };
    });
  }
}

/** Loads the tasks that their entries do not describe fully. Returns the entries that a step can process. */
async function loadDueTasks<Due extends DueEntry>(queue: QueueState, due: readonly Due[]): Promise<Due[]> {
  const unknown = due.filter(({ entry }) => listFinishedKeys(entry) === undefined);
  await Promise.all(unknown.slice(0, tasksPerStep).map(({ entry }) => queue.loadTask(getTaskIdFromKey(entry.key))));
  const firstSkipped = unknown[tasksPerStep];
  return due.slice(0, firstSkipped && due.indexOf(firstSkipped));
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

function countExcessTasks({ counts }: Pick<Ledger, "counts">, { statuses, maximum }: RetentionGroup): number {
  return statuses.reduce((sum, status) => sum + counts[status], 0) - maximum;
}
