/** Stores cron schedules. A schedule belongs to a task type, so credentials that are limited to types cannot collide. */
import { buildJsonObject, jsonNull, type JsonText, splitJson } from "../../../common/json-text.ts";
import { ApiProblem } from "../../../http/problem.ts";
import type { TaskContext } from "../context.ts";
import type { QueueState } from "../engine/queue-state.ts";
import { schedulePrefix } from "../layout.ts";
import type { SubmissionBody } from "../submission.ts";
import type { KeyChange } from "../task-codec.ts";
import { type Progress, startProgress, type Timing } from "./slots.ts";

export interface ScheduleSpec extends Timing {
  readonly type: string;
  readonly name: string;
  readonly paused: boolean;
  /** The other fields of each slot's submission. */
  readonly task: Pick<SubmissionBody, "priority" | "labels" | "timeout_seconds" | "max_attempts">;
  readonly payload: JsonText;
}

export interface Schedule extends ScheduleSpec {
  readonly progress: Progress;
  readonly lastSlot: number | null;
  readonly lastTaskId: string | null;
  /** When it last dropped missed slots. */
  readonly lastMissedAt: number | null;
}

/** The owner lists their keys at every check. */
const maxSchedules = 1_000;

export class ScheduleStore {
  readonly #deps: TaskContext;

  constructor(deps: TaskContext) {
    this.#deps = deps;
  }

  /** Returns the revision of each schedule by its ID, `<type>/<name>`, in order. */
  async list(): Promise<Map<string, number>> {
    const { entries } = await this.#deps.store.range({ prefix: schedulePrefix, keysOnly: true });
    return new Map(entries.map(({ key, modRevision }) => [key.slice(schedulePrefix.length), modRevision]));
  }

  async find(id: string): Promise<Schedule | null> {
    return decode((await this.#deps.store.get(schedulePrefix + id))?.value ?? null);
  }

  /** @throws ApiProblem `not-found` */
  async get(id: string): Promise<Schedule> {
    return requireSchedule(id, await this.find(id));
  }

  /** Reads a schedule for a command of the engine, and returns a function that gets its current state. */
  async load(queue: QueueState, id: string): Promise<() => Schedule | null> {
    const stored = await this.find(id);
    return () => {
      const written = queue.getWritten(schedulePrefix + id);
      return written === undefined ? stored : decode(written);
    };
  }

  /** Creates or replaces a schedule. A new timing applies from now on; otherwise a due slot stays due. */
  put(spec: ScheduleSpec, actor: string): Promise<{ schedule: Schedule; created: boolean }> {
    return this.#deps.engine.runCommand(async (queue) => {
      const getCurrent = await this.load(queue, getScheduleId(spec));
      if (getCurrent() === null && (await this.list()).size >= maxSchedules)
        throw new ApiProblem("conflict", `the cluster has ${maxSchedules} schedules, which is the limit; delete some`);
      return () => {
        const current = getCurrent();
        const now = this.#deps.now();
        const old = current ?? {
          ...spec,
          progress: startProgress(now),
          lastSlot: null,
          lastTaskId: null,
          lastMissedAt: null,
        };
        const isRetimed = old.cron !== spec.cron || old.timeZone !== spec.timeZone || old.paused;
        const schedule = { ...old, ...spec, progress: isRetimed ? { ...old.progress, cursor: now } : old.progress };
        this.#stage(queue, putSchedule(schedule), spec, actor);
        return { schedule, created: current === null };
      };
    });
  }

  /** @throws ApiProblem `not-found` */
  delete(id: string, actor: string): Promise<Schedule> {
    return this.#deps.engine.runCommand(async (queue) => {
      const getCurrent = await this.load(queue, id);
      return () => {
        const schedule = requireSchedule(id, getCurrent());
        this.#stage(queue, { operation: "delete", key: schedulePrefix + id }, schedule, actor);
        return schedule;
      };
    });
  }

  #stage(queue: QueueState, change: KeyChange, { type, name }: ScheduleSpec, actor: string): void {
    const action = change.operation === "put" ? "schedule-set" : "schedule-delete";
    const record = {
      at: this.#deps.now(),
      actor,
      action,
      taskId: null,
      type,
      from: null,
      to: null,
      reason: name,
    } as const;
    queue.stage({ operations: [change], record });
  }
}

function requireSchedule(id: string, schedule: Schedule | null): Schedule {
  if (schedule === null) throw new ApiProblem("not-found", `there is no schedule ${id}`);
  return schedule;
}

export function getScheduleId({ type, name }: Pick<ScheduleSpec, "type" | "name">): string {
  return `${type}/${name}`;
}

export function putSchedule({ payload, ...fields }: Schedule): KeyChange {
  return { operation: "put", key: schedulePrefix + getScheduleId(fields), value: buildJsonObject(fields, { payload }) };
}

function decode(value: string | null): Schedule | null {
  if (value === null) return null;
  const { rest, texts } = splitJson(value, ["payload"]);
  return { ...(JSON.parse(rest) as Schedule), payload: texts.payload ?? jsonNull };
}
