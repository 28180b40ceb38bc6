/** The settings of each task type. A type needs none: it exists as soon as a task has it. */
import { isDeepStrictEqual } from "node:util";
import { ApiProblem } from "../../../http/problem.ts";
import type { Entry, ReadOptions } from "../../../store/store.ts";
import { allNodesSupport } from "../../format-version.ts";
import type { Guard } from "../committer.ts";
import type { TaskContext } from "../context.ts";
import { gatePrefix, type KeyChange, policyPrefix } from "../layout.ts";
import { retryOnConflict, taskProblem } from "../problems.ts";
import type { Action } from "../task.ts";

/** Nodes of earlier releases report none. They ignore policies and schedules. */
export const formatVersion = 2;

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

export interface StoredPolicy {
  readonly policy: TypePolicy;
  /** Passes while the policy is unchanged. */
  readonly guard: Guard;
}

/** Health checks and metrics read all of them. */
const maxPolicies = 10_000;

type TypePoliciesDeps = Pick<TaskContext, "store" | "committer" | "now" | "nodeId" | "cluster">;

export class TypePolicies {
  readonly #deps: TypePoliciesDeps;

  constructor(deps: TypePoliciesDeps) {
    this.#deps = deps;
  }

  async read(type: string, options?: ReadOptions): Promise<StoredPolicy> {
    const key = policyPrefix + type;
    const entry = await this.#deps.store.get(key, options);
    return { policy: decode(entry), guard: { key, target: "modRevision", revision: entry?.modRevision ?? 0 } };
  }

  /** Returns the policies in the order of their types. */
  async all(): Promise<Map<string, TypePolicy>> {
    const { entries } = await this.#deps.store.range({ prefix: policyPrefix });
    return new Map(entries.map((entry) => [entry.key.slice(policyPrefix.length), decode(entry)]));
  }

  /** Returns the types whose pending tasks are not expected to be claimed: paused types and dead-letter queues. */
  async held(): Promise<Set<string>> {
    const policies = [...(await this.all())];
    return new Set(
      policies.flatMap(([type, { paused, queue }]) => ((paused ?? queue?.isDeadLetterQueue) ? [type] : [])),
    );
  }

  /**
   * Changes a policy, and deletes it if it is empty. Claims guard it, so none that contradicts it commits afterwards.
   * @throws ApiProblem `upgrade-in-progress`, `conflict`
   */
  update(type: string, actor: string, change: (current: TypePolicy) => TypePolicy): Promise<TypePolicy> {
    const { committer, now } = this.#deps;
    return retryOnConflict(`type ${type}`, async () => {
      const { policy: current, guard } = await this.read(type);
      const value = JSON.stringify(change(current));
      const next = JSON.parse(value) as TypePolicy;
      if (isDeepStrictEqual(next, current)) return current;
      if (addsRestriction(current, next)) this.#assertEnforced();
      if (guard.revision === 0) await this.#assertCapacity();
      const operations: KeyChange[] = [
        value === "{}" ? { operation: "delete", key: guard.key } : { operation: "put", key: guard.key, value },
      ];
      if (!hasLimit(next)) operations.push({ operation: "delete", key: gatePrefix + type });
      const record = { at: now(), actor, action: getAction(current, next), taskId: null, type, from: null, to: null };
      const guards = [guard];
      const target = next.queue?.redrive && (await this.read(next.queue.redrive.type));
      if (target?.policy.queue !== undefined && target.policy.queue.isDeadLetterQueue === undefined) {
        const marked: TypePolicy = { ...target.policy, queue: { ...target.policy.queue, isDeadLetterQueue: true } };
        guards.push(target.guard);
        operations.push({ operation: "put", key: target.guard.key, value: JSON.stringify(marked) });
      }
      const outcome = await committer.commit({ guards, operations, records: [record] });
      return outcome.committed ? next : undefined;
    });
  }

  #assertEnforced(): void {
    if (allNodesSupport(this.#deps, formatVersion)) return;
    throw taskProblem(
      "upgrade-in-progress",
      "a node of an earlier release would ignore this; finish the rolling update",
      {
        headers: { "retry-after": "30" },
      },
    );
  }

  async #assertCapacity(): Promise<void> {
    const { more } = await this.#deps.store.range({ prefix: policyPrefix, keysOnly: true, limit: maxPolicies - 1 });
    if (more) throw new ApiProblem("conflict", `${maxPolicies} types have settings, which is the limit; remove some`);
  }
}

export function hasLimit({ concurrency, rateLimit }: TypePolicy): boolean {
  return concurrency !== undefined || rateLimit !== undefined;
}

function addsRestriction(current: TypePolicy, next: TypePolicy): boolean {
  return (["paused", "concurrency", "rateLimit"] as const).some(
    (name) => next[name] !== undefined && !isDeepStrictEqual(next[name], current[name]),
  );
}

function getAction(current: TypePolicy, next: TypePolicy): Action {
  if (current.paused === next.paused) return "type-configure";
  return next.paused ? "type-pause" : "type-resume";
}

function decode(entry: Entry | null): TypePolicy {
  return entry === null ? {} : (JSON.parse(entry.value) as TypePolicy);
}
