/** Stores cron schedules. A schedule belongs to a task type, so credentials that are limited to types cannot collide. */
import { buildJsonObject, jsonNull, type JsonText, splitJson } from "../../../common/json-text.ts";
import { ApiProblem } from "../../../http/problem.ts";
import type { Entry } from "../../../store/store.ts";
import type { Guard } from "../committer.ts";
import type { TaskContext } from "../context.ts";
import { type KeyChange, schedulePrefix } from "../layout.ts";
import { retryOnConflict } from "../problems.ts";
import type { SubmissionBody } from "../submission.ts";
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

export interface StoredSchedule {
  readonly schedule: Schedule;
  readonly guard: Guard;
}

/** Each node lists their keys at every check. */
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

  async find(id: string): Promise<StoredSchedule | null> {
    const entry = await this.#deps.store.get(schedulePrefix + id);
    return (
      entry && {
        schedule: decode(entry),
        guard: { key: entry.key, target: "modRevision", revision: entry.modRevision },
      }
    );
  }

  /** @throws ApiProblem `not-found` */
  async get(id: string): Promise<StoredSchedule> {
    const stored = await this.find(id);
    if (stored === null) throw new ApiProblem("not-found", `there is no schedule ${id}`);
    return stored;
  }

  /** Creates or replaces a schedule. A new timing applies from now on; otherwise a due slot stays due. */
  put(spec: ScheduleSpec, actor: string): Promise<{ schedule: Schedule; created: boolean }> {
    const id = getScheduleId(spec);
    return retryOnConflict(`schedule ${id}`, async () => {
      const stored = await this.find(id);
      if (stored === null && (await this.list()).size >= maxSchedules)
        throw new ApiProblem("conflict", `the cluster has ${maxSchedules} schedules, which is the limit; delete some`);
      const now = this.#deps.now();
      const old = stored?.schedule ?? {
        ...spec,
        progress: startProgress(now),
        lastSlot: null,
        lastTaskId: null,
        lastMissedAt: null,
      };
      const isRetimed = old.cron !== spec.cron || old.timeZone !== spec.timeZone || old.paused;
      const schedule = { ...old, ...spec, progress: isRetimed ? { ...old.progress, cursor: now } : old.progress };
      const guard = stored?.guard ?? { key: schedulePrefix + id, target: "modRevision", revision: 0 };
      const isCommitted = await this.#commit(guard, putSchedule(schedule), spec, actor);
      return isCommitted ? { schedule, created: stored === null } : undefined;
    });
  }

  /** @throws ApiProblem `not-found` */
  delete(id: string, actor: string): Promise<Schedule> {
    return retryOnConflict(`schedule ${id}`, async () => {
      const { schedule, guard } = await this.get(id);
      return (await this.#commit(guard, { operation: "delete", key: guard.key }, schedule, actor))
        ? schedule
        : undefined;
    });
  }

  async #commit(guard: Guard, change: KeyChange, { type, name }: ScheduleSpec, actor: string): Promise<boolean> {
    const { committer, now } = this.#deps;
    const action = change.operation === "put" ? "schedule-set" : "schedule-delete";
    const record = { at: now(), actor, action, taskId: null, type, from: null, to: null, reason: name } as const;
    return (await committer.commit({ guards: [guard], operations: [change], records: [record] })).committed;
  }
}

export function getScheduleId({ type, name }: Pick<ScheduleSpec, "type" | "name">): string {
  return `${type}/${name}`;
}

export function putSchedule({ payload, ...fields }: Schedule): KeyChange {
  return { operation: "put", key: schedulePrefix + getScheduleId(fields), value: buildJsonObject(fields, { payload }) };
}

function decode({ value }: Entry): Schedule {
  const { rest, texts } = splitJson(value, ["payload"]);
  return { ...(JSON.parse(rest) as Schedule), payload: texts.payload ?? jsonNull };
}
