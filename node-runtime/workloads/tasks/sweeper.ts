/**
 * Handles time-triggered work: expired claims, due retries, missed deadlines and retention. It sleeps until the next item is
 * due, but checks at least once per sweep interval. Only the owner sweeps.
 */
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { logFirstFailure, Loop } from "../../common/loop.ts";
import type { Entry } from "../../store/store.ts";
import { catchUp } from "./bulk/bulk-actions.ts";
import type { TaskContext } from "./context.ts";
import type { Declarations } from "./declarations.ts";
import type { QueueState } from "./engine/queue-state.ts";
import { dueEnd, duePrefix, getTaskIdFromKey, parseDueKeyTime, sweptKinds } from "./layout.ts";
import type { Retention } from "./retention/retention.ts";
import { isFinal, type TaskState } from "./task.ts";
import { due, expire, extendClaim, passDeadline } from "./transitions.ts";
import type { UptimeTracker } from "./uptime.ts";

/** Tasks of one kind that a step reads with their payloads. */
const tasksPerStep = 64;

const actor = "coordinator";

interface DueEntry {
  readonly kind: (typeof sweptKinds)[number];
  readonly entry: Entry;
}

/** Minimum time between two sweeps. */
const minIntervalMilliseconds = 20;

interface SweeperDeps extends TaskContext {
  declarations: Declarations;
  uptime: UptimeTracker;
  retention: Retention;
}

export class Sweeper {
  readonly #deps: SweeperDeps;
  #loop: Loop | undefined;
  /** When the earliest known item is due, by the node's clock. */
  #wakeAt = Number.POSITIVE_INFINITY;
  /** When the next sweep starts, by the monotonic clock. */
  #sweepAt = 0;
  /** When retention last ran, by the monotonic clock. */
  #retainedAt = -Infinity;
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

  /** Starts a sweep soon. */
  wake(): void {
    // Repeated calls must not postpone it.
    if (this.#wakeAt > 0) this.#sleepUntil(0);
  }

  /**
   * Processes everything that is due now. Retention takes turns with the rest, so that it delays no task.
   * @returns when the next item is due
   */
  async sweep(withRetention = true): Promise<number> {
    const { declarations, retention, now } = this.#deps;
    let next = Infinity;
    if (this.#isActive) await declarations.apply();
    for (let hasMore = true; hasMore && this.#isActive;) {
      next = await this.#nextDue();
      const hasProcessed = next <= now() && (await this.#processDue());
      hasMore = (withRetention && (await retention.step())) || hasProcessed;
    }
    return next;
  }

  get #isActive(): boolean {
    const { isPassive, ownership } = this.#deps;
    return !this.#stopped && !isPassive() && ownership.remote === undefined;
  }

  #sleepUntil(time: number): void {
    this.#wakeAt = time;
    const { now, settings } = this.#deps;
    const pause = Math.min(Math.max(time - now(), minIntervalMilliseconds), settings().sweepInterval);
    this.#sweepAt = performance.now() + pause;
    this.#loop?.wake();
  }

  async #tick(): Promise<void> {
    const { now, settings, counts, space, log } = this.#deps;
    this.#wakeAt = Number.POSITIVE_INFINITY;
    const startedAt = now();
    let next = startedAt + settings().sweepInterval;
    // Retention removes more at once if it does not run for every delayed task. It needs the counts by type.
    const isRetentionDue = space.isOutdated || performance.now() - this.#retainedAt >= settings().sweepInterval / 2;
    const withRetention = isRetentionDue && counts.isComplete;
    if (withRetention) this.#retainedAt = performance.now();
    try {
      const due = await this.sweep(withRetention);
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
   * Processes one batch of due items.
   * @returns whether any was processed
   */
  #processDue(): Promise<boolean> {
    const { engine, store, now } = this.#deps;
    return engine.runCommand(async (queue) => {
      const at = now();
      const pages = await Promise.all(
        sweptKinds.map(async (kind) => {
          const { entries } = await store.range({ start: duePrefix(kind), end: dueEnd(kind, at), limit: tasksPerStep });
          if (kind !== "deduplication")
            await Promise.all(entries.map(({ key }) => queue.reads.loadTask(getTaskIdFromKey(key))));
          return entries.map((entry) => ({ kind, entry }));
        }),
      );
      const ids = queue.limits.listExpired(at, tasksPerStep);
      await Promise.all(ids.map((id) => queue.reads.loadTask(id)));
      return () => {
        const staged = queue.changes.length;
        for (const id of ids) this.#expireClaim(queue, id);
        for (const entry of pages.flat()) this.#processEntry(queue, entry);
        return queue.changes.length > staged;
      };
    });
  }

  async #nextDue(): Promise<number> {
    const times = await Promise.all(
      sweptKinds.map(async (kind) => {
        const { entries } = await this.#deps.store.range({ prefix: duePrefix(kind), limit: 1, keysOnly: true });
        const key = entries[0]?.key;
        return key === undefined ? Number.POSITIVE_INFINITY : parseDueKeyTime(kind, key);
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

  #processEntry(queue: QueueState, { kind, entry: { key } }: DueEntry): void {
    const stored = kind === "deduplication" ? null : catchUp(this.#deps, queue, getTaskIdFromKey(key));
    if (kind === "deduplication" || kind === "expiry") {
      // Only format 2 has expiry keys. Converting a task removes its key, and earlier releases could leave one behind.
      if (stored?.claim && stored.outdated?.indexKeys.includes(key)) queue.writeClaim(stored, stored.claim);
      else queue.stage({ operations: [{ operation: "delete", key }] });
      return;
    }
    const now = this.#deps.now();
    const transition = stored && (passDeadline(stored, now) ?? (kind === "retry" ? due(stored, now) : null));
    if (transition !== null) queue.write(stored, transition, actor);
  }

  #expireClaim(queue: QueueState, id: string): void {
    const { uptime } = this.#deps;
    const now = this.#deps.now();
    const stored = catchUp(this.#deps, queue, id);
    if (!stored?.claim || stored.claim.expiresAt > now) return;
    const { heartbeatAt, lease } = stored.claim;
    const claim = extendClaim(stored.task, stored.claim, now + uptime.remainingGrace(heartbeatAt, lease));
    // An outage may have extended the claim.
    const transition = expire({ task: stored.task, claim }, now);
    if (transition === null) queue.writeClaim(stored, claim);
    else queue.write(stored, transition, actor);
  }
}
