/** Stores cron schedules. A schedule belongs to a task type, so credentials that are limited to types cannot collide. */
import { canonicalJson } from "@quorumkit/schema/internal/kit/canonical.ts";
import type { overlapPolicies } from "@quorumkit/schema/internal/workloads/tasks/cron.ts";
import { buildJsonObject, comparableJson, jsonNull, type JsonText, splitJson } from "../../../common/json-text.ts";
import { ApiProblem } from "../../../http/problem.ts";
import type { TaskContext } from "../context.ts";
import type { QueueState } from "../engine/queue-state.ts";
import { schedulePrefix } from "../layout.ts";
import { declaredProblem } from "../problems.ts";
import type { SubmissionBody } from "../submission.ts";
import type { KeyChange } from "../task-codec.ts";
import { getShare } from "../types/shares.ts";
import { type Progress, startProgress, type Timing } from "./slots.ts";

export interface ScheduleSpec extends Timing {
  readonly type: string;
  readonly name: string;
  /** Default: as it was. */
  readonly paused?: boolean | undefined;
  /** Default: `allow`. */
  readonly overlap?: (typeof overlapPolicies)[number];
  /** Set if it comes from the config. */
  readonly isDeclared?: true;
  /** The other fields of each slot's submission. */
  readonly task: Pick<SubmissionBody, "priority" | "labels" | "timeout_seconds" | "max_attempts">;
  readonly payload: JsonText;
}

export interface Schedule extends ScheduleSpec {
  readonly paused: boolean;
  readonly progress: Progress;
  readonly lastSlot: number | null;
  readonly lastTaskId: string | null;
  /** When it last dropped missed slots. */
  readonly lastMissedAt: number | null;
  /** The latest slot that did not fire because the previous task was unfinished. */
  readonly lastSkippedSlot?: number;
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

  /** Makes a schedule available to the rest of a round. */
  async load(queue: QueueState, id: string): Promise<void> {
    await queue.reads.loadValue(schedulePrefix + id);
  }

  getLoaded(queue: QueueState, id: string): Schedule | null {
    return decode(queue.getValue(schedulePrefix + id));
  }

  /**
   * Creates or replaces a schedule for a client.
   * @throws ApiProblem `conflict`, `declared`
   */
  put(spec: ScheduleSpec, actor: string): Promise<{ schedule: Schedule; created: boolean }> {
    const id = getScheduleId(spec);
    return this.#deps.engine.runCommand(async (queue) => {
      await this.load(queue, id);
      if (this.getLoaded(queue, id) === null) assertRoom(spec.type, [...(await this.list()).keys()]);
      return () => {
        const current = this.getLoaded(queue, id);
        if (current?.isDeclared && !hasSameSpec(current, spec)) throw declaredProblem(`schedule ${id}`, "schedules");
        return { schedule: this.set(queue, spec, actor), created: current === null };
      };
    });
  }

  /** @throws ApiProblem `not-found` */
  setPaused(id: string, paused: boolean, actor: string): Promise<Schedule> {
    return this.#change(id, (queue, current) => this.set(queue, { ...current, paused }, actor));
  }

  /** @throws ApiProblem `not-found`, `declared` */
  delete(id: string, actor: string): Promise<Schedule> {
    return this.#change(id, (queue, current) => {
      if (current.isDeclared) throw declaredProblem(`schedule ${id}`, "schedules");
      this.remove(queue, id, actor);
      return current;
    });
  }

  /** Stores a loaded schedule, unless it is unchanged. A new timing applies from now on; otherwise a due slot stays due. */
  set(queue: QueueState, spec: ScheduleSpec, actor: string): Schedule {
    const id = getScheduleId(spec);
    const current = this.getLoaded(queue, id);
    const now = this.#deps.now();
    const unused = {
      paused: false,
      progress: startProgress(now),
      lastSlot: null,
      lastTaskId: null,
      lastMissedAt: null,
    };
    const old = current ?? { ...spec, ...unused };
    const isRetimed = old.cron !== spec.cron || old.timeZone !== spec.timeZone || old.paused;
    const progress = isRetimed ? { ...old.progress, cursor: now } : old.progress;
    const schedule = { ...old, ...spec, paused: spec.paused ?? old.paused, progress };
    const isSame = current?.paused === schedule.paused && current.isDeclared === schedule.isDeclared;
    if (isSame && hasSameSpec(current, spec)) return current;
    this.#stage(queue, putSchedule(schedule), id, actor);
    return schedule;
  }

  remove(queue: QueueState, id: string, actor: string): void {
    this.#stage(queue, { operation: "delete", key: schedulePrefix + id }, id, actor);
  }

  #change(id: string, apply: (queue: QueueState, current: Schedule) => Schedule): Promise<Schedule> {
    return this.#deps.engine.runCommand(async (queue) => {
      await this.load(queue, id);
      return () => apply(queue, requireSchedule(id, this.getLoaded(queue, id)));
    });
  }

  #stage(queue: QueueState, change: KeyChange, id: string, actor: string): void {
    const [type = "", reason = ""] = id.split("/");
    const action = change.operation === "put" ? "schedule-set" : "schedule-delete";
    const record = { at: this.#deps.now(), actor, action, taskId: null, type, from: null, to: null, reason } as const;
    queue.stage({ operations: [change], record });
  }
}

/** @param ids of all schedules */
function assertRoom(type: string, ids: readonly string[]): void {
  const own = ids.filter((id) => id.startsWith(`${type}/`)).length;
  if (own < getShare(maxSchedules, ids.length - own)) return;
  const detail = `type ${type} has ${own} of the cluster's ${ids.length} schedules, which is its share of the limit of ${maxSchedules}`;
  throw new ApiProblem("conflict", `${detail}; delete some`);
}

function hasSameSpec(left: ScheduleSpec, right: ScheduleSpec): boolean {
  const describe = ({ cron, timeZone, missedSlots, overlap = "allow", task, payload }: ScheduleSpec): string =>
    canonicalJson([cron, timeZone, missedSlots, overlap, task, comparableJson(payload)]);
  return describe(left) === describe(right);
}

export function requireSchedule(id: string, schedule: Schedule | null): Schedule {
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
