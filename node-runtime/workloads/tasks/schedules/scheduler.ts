/** Fires the slots of cron schedules on the owner. One transaction creates the task and advances the schedule. */
import { setImmediate } from "node:timers/promises";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import { logFirstFailure, Loop } from "../../../common/loop.ts";
import { ApiProblem } from "../../../http/problem.ts";
import type { TaskContext } from "../context.ts";
import type { QueueState } from "../engine/queue-state.ts";
import { schedulePrefix } from "../layout.ts";
import { type Draft, parseSubmission } from "../submission.ts";
import type { Submitter } from "../submitter.ts";
import { deriveId, formatTime, isActive, type TaskState } from "../task.ts";
import type { Transition } from "../transitions.ts";
import { getScheduleId, putSchedule, requireSchedule, type Schedule, type ScheduleStore } from "./schedule-store.ts";
import { getNextSlot, planStep } from "./slots.ts";

interface SchedulerDeps extends TaskContext {
  schedules: ScheduleStore;
  submitter: Submitter;
}

/** When a schedule is due, as long as it has this revision and the clock does not go back before `since`. */
interface Plan {
  readonly revision: number;
  readonly since: number;
  readonly dueAt: number;
}

export class Scheduler {
  readonly #deps: SchedulerDeps;
  #plans = new Map<string, Plan>();
  #loop: Loop | undefined;
  /** Why the latest check could not fire a slot, or null. */
  lastError: string | null = null;

  constructor(deps: SchedulerDeps) {
    this.#deps = deps;
  }

  start(): void {
    this.#loop ??= new Loop({
      round: () => this.check(),
      onError: logFirstFailure(this.#deps.log, "the check of the task schedules failed and will be retried"),
    });
  }

  async stop(): Promise<void> {
    await this.#loop?.close();
  }

  /**
   * Fires at most one slot of each schedule that is due.
   * @returns milliseconds until the next check
   */
  async check(): Promise<number> {
    const { schedules, maintenance, settings, isPassive, ownership, now } = this.#deps;
    const { sweepInterval } = settings();
    if (isPassive() || ownership.remote !== undefined) {
      this.lastError = null;
      return sweepInterval;
    }
    const [revisions, inMaintenance] = await Promise.all([schedules.list(), maintenance.read()]);
    this.#plans = new Map([...this.#plans].filter(([id]) => revisions.has(id)));
    const firing: Promise<string | null>[] = [];
    let next = now() + sweepInterval;
    for (const [id, revision] of revisions) {
      const plan = await this.#plan(id, revision);
      if (plan.dueAt > now()) next = Math.min(next, plan.dueAt);
      else if (inMaintenance === null) {
        firing.push(
          this.#fire(id, plan.since).then(
            () => null,
            (error: unknown) => describeError(id, error),
          ),
        );
        // Evaluating many schedules must not block requests.
        await setImmediate();
      }
    }
    const errors = await Promise.all(firing);
    this.lastError = errors.find((error) => error !== null) ?? null;
    return errors.includes(null) ? 20 : next - now();
  }

  /**
   * Submits a task of a schedule now, even if the schedule is paused. Its slots are not affected.
   * @throws ApiProblem `not-found`, `queue-full`, `maintenance`; `conflict` if it must not overlap its previous task
   */
  run(id: string, actor: string): Promise<TaskState> {
    const { engine, schedules, submitter } = this.#deps;
    return engine.runCommand(async (queue) => {
      await this.#load(queue, id);
      return () => {
        const schedule = requireSchedule(id, schedules.getLoaded(queue, id));
        if (wouldOverlap(queue, schedule))
          throw new ApiProblem(
            "conflict",
            `schedule ${id} skips overlaps, and its task ${schedule.lastTaskId} is unfinished`,
          );
        return this.#submit(queue, schedule, submitter.prepare(queue, this.#createDraft(schedule, "manual")), actor);
      };
    });
  }

  async #load(queue: QueueState, id: string): Promise<Schedule | null> {
    const { schedules } = this.#deps;
    await schedules.load(queue, id);
    const schedule = schedules.getLoaded(queue, id);
    if (typeof schedule?.lastTaskId === "string") await queue.reads.loadTask(schedule.lastTaskId);
    return schedule;
  }

  #submit(queue: QueueState, schedule: Schedule, transition: Transition, actor: string): TaskState {
    this.#deps.submitter.admit(queue, [transition], actor);
    const operations = [putSchedule({ ...schedule, lastTaskId: transition.after.task.id })];
    return queue.write(null, transition, actor, { operations });
  }

  async #plan(id: string, revision: number): Promise<Plan> {
    const since = this.#deps.now();
    const known = this.#plans.get(id);
    if (known?.revision === revision && known.since <= since) return known;
    const schedule = await this.#deps.schedules.find(id);
    const dueAt = schedule === null || schedule.paused ? undefined : getNextSlot(schedule, schedule.progress, since);
    const plan = { revision, since, dueAt: dueAt ?? Infinity };
    this.#plans.set(id, plan);
    return plan;
  }

  async #fire(id: string, since: number): Promise<void> {
    const { engine, metrics, log } = this.#deps;
    const dropping = await engine.runCommand((queue) => this.#prepareStep(queue, id, since));
    if (dropping === undefined) return;
    metrics.missSlots();
    log.warn({ schedule: id, missed_slots: dropping.missedSlots }, "a schedule dropped missed slots");
  }

  /** The command's result is the schedule, if the step has dropped slots. */
  async #prepareStep(queue: QueueState, id: string, since: number): Promise<() => Schedule | undefined> {
    const { submitter, now } = this.#deps;
    const schedule = await this.#load(queue, id);
    if (schedule === null || schedule.paused) return () => undefined;
    const loaded = queue.getValue(schedulePrefix + id);
    const actor = `schedule ${schedule.name}`;
    // Catching up is expensive, and would be repeated at each check while the queue is full.
    if (!wouldOverlap(queue, schedule))
      submitter.admit(queue, [submitter.prepare(queue, this.#createDraft(schedule, ""))], actor);
    const step = planStep(schedule, schedule.progress, since, now());
    if (step === undefined) return () => undefined;
    const { slot, dropsSlots, progress } = step;
    // A slot has the same ID after a restore, so a worker that deduplicates by task ID runs it only once.
    const task = slot === undefined ? undefined : { slot, id: deriveId(slot, getScheduleId(schedule)) };
    if (task !== undefined) await queue.reads.loadTask(task.id);
    return () => {
      // The next check reads it again.
      if (queue.getValue(schedulePrefix + id) !== loaded || queue.maintenance !== null) return undefined;
      const advanced = { ...schedule, progress, ...(dropsSlots && { lastMissedAt: now() }) };
      if (task === undefined || queue.find(task.id) !== null) queue.stage({ operations: [putSchedule(advanced)] });
      else if (wouldOverlap(queue, schedule))
        queue.stage({ operations: [putSchedule({ ...advanced, lastSkippedSlot: task.slot })] });
      else {
        const transition = submitter.prepare(queue, this.#createDraft(schedule, formatTime(task.slot) ?? ""), task.id);
        this.#submit(queue, { ...advanced, lastSlot: task.slot }, transition, actor);
      }
      return dropsSlots ? schedule : undefined;
    };
  }

  /** The schedule was valid when it was stored, so limits that have been lowered since then do not stop it. */
  #createDraft({ type, name, task, payload }: Schedule, slot: string): Draft {
    const { settings, now } = this.#deps;
    const { priority, max_attempts: maxAttempts, ...fields } = task;
    const labels = { ...task.labels, schedule: name, slot };
    const { submission, applyPolicy } = parseSubmission({ ...fields, type, labels }, settings(), now());
    return {
      submission: { ...submission, payload, priority: priority ?? submission.priority },
      applyPolicy: maxAttempts === undefined ? applyPolicy : () => ({ maxAttempts }),
    };
  }
}

function wouldOverlap(queue: QueueState, { overlap, lastTaskId }: Schedule): boolean {
  const previous = overlap === "skip" && lastTaskId !== null ? queue.find(lastTaskId) : null;
  return previous !== null && isActive(previous.task);
}

function describeError(id: string, error: unknown): string {
  return `schedule ${id} is due, but cannot submit its task: ${getErrorMessage(error)}`;
}
