/**
 * Applies `tasks.types` and `tasks.schedules` to the store. A policy or a schedule records what the config has set, so that
 * only that is removed later, and the API cannot change it. A pause is never declared.
 */
import { parseDuration, parseSize } from "@quorumkit/schema";
import type { DeclaredSchedule, DeclaredType } from "@quorumkit/schema/internal/workloads/tasks/declarations.ts";
import type { JsonText } from "../../common/json-text.ts";
import type { TaskContext } from "./context.ts";
import type { QueueState } from "./engine/queue-state.ts";
import { getScheduleId, type ScheduleSpec, type ScheduleStore } from "./schedules/schedule-store.ts";
import type { TaskSettings } from "./settings.ts";
import { createQueuePolicy, type PolicyField, type QueuePolicy, type TypePolicy } from "./types/type-policy.ts";

const actor = "config";

export class Declarations {
  readonly #deps: TaskContext & { schedules: ScheduleStore };
  /** A new state may have the declarations of another node's config. */
  readonly #applied = new WeakMap<QueueState, TaskSettings>();
  #latest: TaskSettings | undefined;

  constructor(deps: TaskContext & { schedules: ScheduleStore }) {
    this.#deps = deps;
  }

  /** Whether the config has changed since the latest attempt to apply it. */
  get hasChanged(): boolean {
    return this.#latest !== this.#deps.settings();
  }

  areApplied(queue: QueueState): boolean {
    return this.#applied.get(queue) === this.#deps.settings();
  }

  apply(): Promise<void> {
    const { engine, schedules } = this.#deps;
    const settings = (this.#latest = this.#deps.settings());
    return engine.runCommand(async (queue) => {
      if (this.areApplied(queue)) return () => undefined;
      const wanted = new Map(settings.schedules?.map((each) => [getScheduleId(each), toScheduleSpec(each)]));
      const ids = new Set([...wanted.keys(), ...(await schedules.list()).keys()]);
      await Promise.all([...ids].map((id) => schedules.load(queue, id)));
      return () => {
        this.#applyTypes(queue, settings);
        for (const id of ids) {
          const spec = wanted.get(id);
          if (spec !== undefined) schedules.set(queue, spec, actor);
          else if (schedules.getLoaded(queue, id)?.isDeclared) schedules.remove(queue, id, actor);
        }
        this.#applied.set(queue, settings);
      };
    });
  }

  #applyTypes(queue: QueueState, settings: TaskSettings): void {
    const { policies, now } = this.#deps;
    const wanted = new Map(settings.types?.map((type) => [type.name, type]));
    for (const name of new Set([...wanted.keys(), ...queue.limits.policies.keys()])) {
      const current = queue.limits.getPolicy(name);
      const type = wanted.get(name);
      if (type === undefined && current.declared === undefined) continue;
      const fields = type && toPolicy(type, current.queue ?? createQueuePolicy(settings.maxPayloadBytes, now()));
      const set = Object.entries(fields ?? {}).filter(([, value]) => value !== undefined);
      const kept = Object.entries(current).filter(
        ([field]) => current.declared?.includes(field as PolicyField) !== true,
      );
      const declared = type && set.map(([field]) => field as PolicyField);
      policies.set(queue, name, actor, { ...Object.fromEntries([...kept, ...set]), declared });
    }
  }
}

/** @param queue has the attributes that are not declared */
function toPolicy(type: DeclaredType, queue: QueuePolicy): TypePolicy {
  const { rateLimit, retry, retention, sqs } = type;
  const toMilliseconds = (text: string | undefined) => (text === undefined ? undefined : parseDuration(text));
  const toBytes = (text: string | undefined) => (text === undefined ? undefined : Math.floor(parseSize(text)));
  return {
    concurrency: type.concurrency,
    rateLimit: rateLimit && { limit: rateLimit.limit, period: parseDuration(rateLimit.period) },
    maxQueued: type.maxQueued,
    maxQueuedBytes: toBytes(type.maxQueuedSize),
    maxAttempts: retry.maxAttempts,
    retryDelay: toMilliseconds(retry.delay),
    retryBackoff: retry.backoff,
    retryMaxDelay: toMilliseconds(retry.maxDelay),
    finishedRetention: toMilliseconds(retention.finishedTasks),
    failedRetention: toMilliseconds(retention.failedTasks),
    maxFinishedTasks: retention.maxFinishedTasks,
    maxFailedTasks: retention.maxFailedTasks,
    maxRetainedBytes: toBytes(retention.maxSize),
    deleteOnCompletion: retention.deleteOnCompletion || undefined,
    deadLetterQueue: type.deadLetterQueue,
    queue: sqs && {
      ...queue,
      lease: toMilliseconds(sqs.visibilityTimeout) ?? queue.lease,
      retention: toMilliseconds(sqs.messageRetention) ?? queue.retention,
      delay: toMilliseconds(sqs.delay) ?? queue.delay,
      wait: toMilliseconds(sqs.receiveWait) ?? queue.wait,
      contentBasedDeduplication: (sqs.contentBasedDeduplication ?? queue.contentBasedDeduplication) || undefined,
    },
  };
}

function toScheduleSpec({ payload = "null", priority, timeout, ...fields }: DeclaredSchedule): ScheduleSpec {
  const task = { priority, timeout_seconds: timeout === undefined ? undefined : parseDuration(timeout) / 1000 };
  return { ...fields, task, payload: payload.trim() as JsonText, isDeclared: true };
}
