/** The settings of each task type. A type needs none: it exists as soon as a task has it. */
import { isDeepStrictEqual } from "node:util";
import { ApiProblem } from "../../../http/problem.ts";
import type { Entry } from "../../../store/store.ts";
import type { TaskContext } from "../context.ts";
import { policyPrefix } from "../layout.ts";
import type { Action } from "../task.ts";

/** Moves a task to another type instead of starting one more attempt than `maxAttempts`. */
export interface RedrivePolicy {
  readonly type: string;
  readonly maxAttempts: number;
}

/** The defaults of a type that is used as a message queue. Durations are in milliseconds. */
export interface QueuePolicy {
  readonly createdAt: number;
  readonly modifiedAt: number;
  readonly lease: number;
  readonly delay: number;
  readonly wait: number;
  readonly retention: number;
  readonly maxBytes: number;
  readonly redrive?: RedrivePolicy | undefined;
  /** Set once another queue has named it in a redrive policy. Only claims that name its type get its tasks. */
  readonly isDeadLetterQueue?: true;
  readonly tags: Readonly<Record<string, string>>;
}

export interface TypePolicy {
  readonly paused?: true | undefined;
  /** Maximum number of running tasks in the cluster. */
  readonly concurrency?: number | undefined;
  /** Maximum number of claims in the cluster in each window of `period` milliseconds. */
  readonly rateLimit?: { readonly limit: number; readonly period: number } | undefined;
  readonly queue?: QueuePolicy | undefined;
}

/** Health checks and metrics read all of them. */
const maxPolicies = 10_000;

interface TypePoliciesDeps extends Pick<TaskContext, "store" | "engine" | "now"> {
  onClaimable: (type: string) => void;
}

export class TypePolicies {
  readonly #deps: TypePoliciesDeps;

  constructor(deps: TypePoliciesDeps) {
    this.#deps = deps;
  }

  async read(type: string): Promise<TypePolicy> {
    return decodePolicy(await this.#deps.store.get(policyPrefix + type));
  }

  /** Returns the policies in the order of their types. */
  async all(): Promise<Map<string, TypePolicy>> {
    const { entries } = await this.#deps.store.range({ prefix: policyPrefix });
    return new Map(entries.map((entry) => [entry.key.slice(policyPrefix.length), decodePolicy(entry)]));
  }

  /** Returns the types whose pending tasks are not expected to be claimed: paused types and dead-letter queues. */
  async held(): Promise<Set<string>> {
    const policies = [...(await this.all())];
    return new Set(
      policies.flatMap(([type, { paused, queue }]) => ((paused ?? queue?.isDeadLetterQueue) ? [type] : [])),
    );
  }

  /**
   * Changes a policy, and deletes it if it is empty. No claim that contradicts it commits afterwards.
   * @throws ApiProblem `conflict`
   */
  update(type: string, actor: string, change: (current: TypePolicy) => TypePolicy): Promise<TypePolicy> {
    const { engine, now, onClaimable } = this.#deps;
    return engine.run((queue) => {
      const { limits } = queue;
      const current = limits.getPolicy(type);
      const next = JSON.parse(JSON.stringify(change(current))) as TypePolicy;
      if (isDeepStrictEqual(next, current)) return current;
      if (Object.keys(current).length === 0 && limits.policyCount >= maxPolicies)
        throw new ApiProblem("conflict", `${maxPolicies} types have settings, which is the limit; remove some`);
      const operations = limits.setPolicy(type, next);
      const targetType = next.queue?.redrive?.type ?? "";
      const target = limits.getPolicy(targetType);
      if (target.queue !== undefined && target.queue.isDeadLetterQueue === undefined)
        operations.push(
          ...limits.setPolicy(targetType, { ...target, queue: { ...target.queue, isDeadLetterQueue: true } }),
        );
      const record = { at: now(), actor, action: getAction(current, next), taskId: null, type, from: null, to: null };
      queue.stage({ operations, record });
      onClaimable(type);
      return next;
    });
  }
}

function getAction(current: TypePolicy, next: TypePolicy): Action {
  if (current.paused === next.paused) return "type-configure";
  return next.paused ? "type-pause" : "type-resume";
}

export function decodePolicy(entry: Entry | null): TypePolicy {
  return entry === null ? {} : (JSON.parse(entry.value) as TypePolicy);
}
