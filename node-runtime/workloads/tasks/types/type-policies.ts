/** Reads and changes the settings of the task types. */
import { isDeepStrictEqual } from "node:util";
import { ApiProblem } from "../../../http/problem.ts";
import type { BulkOperations } from "../bulk/bulk-operations.ts";
import type { TaskContext } from "../context.ts";
import type { QueueState } from "../engine/queue-state.ts";
import { policyPrefix } from "../layout.ts";
import { declaredProblem } from "../problems.ts";
import type { Action } from "../task.ts";
import { decodePolicy, isHeld, type PolicyField, type TypePolicy } from "./type-policy.ts";
import { getSettingName } from "./type-settings.ts";

/** Health checks and metrics read all of them. */
const maxPolicies = 10_000;

interface TypePoliciesDeps extends Pick<TaskContext, "store" | "engine" | "now"> {
  bulk: BulkOperations;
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
    return new Set([...(await this.all())].flatMap(([type, policy]) => (isHeld(policy) ? [type] : [])));
  }

  /**
   * Changes a policy for a client, and deletes it if it is empty. No claim that contradicts it commits afterwards.
   * @throws ApiProblem `conflict`, `declared`
   */
  update(type: string, actor: string, change: (current: TypePolicy) => TypePolicy): Promise<TypePolicy> {
    return this.#deps.engine.run((queue) => this.change(queue, type, actor, change));
  }

  /** Like {@link update}, within a command of the engine. */
  change(queue: QueueState, type: string, actor: string, change: (current: TypePolicy) => TypePolicy): TypePolicy {
    const { policies } = queue.limits;
    const current = queue.limits.getPolicy(type);
    const next = change(current);
    const field = current.declared?.find((each) => !isDeepStrictEqual(select(current, each), select(next, each)));
    if (field !== undefined) throw declaredProblem(`the setting ${getSettingName(field)} of type ${type}`, "types");
    if (!policies.has(type) && policies.size >= maxPolicies)
      throw new ApiProblem("conflict", `${maxPolicies} types have settings, which is the limit; remove some`);
    return this.set(queue, type, actor, next);
  }

  /** Stores a policy without any check, unless it is unchanged. */
  set(queue: QueueState, type: string, actor: string, policy: TypePolicy): TypePolicy {
    const { now, bulk, onClaimable } = this.#deps;
    const { limits } = queue;
    const current = limits.getPolicy(type);
    const next = withoutUnset(policy);
    if (isDeepStrictEqual(next, current)) return current;
    const operations = limits.setPolicy(type, next);
    const target = next.deadLetterQueue ?? next.queue?.redrive?.type;
    // A queue that has been deleted stays so.
    if (target !== undefined && (next.deadLetterQueue !== undefined || limits.getPolicy(target).queue !== undefined))
      operations.push(...limits.setPolicy(target, { ...limits.getPolicy(target), isDeadLetterQueue: true }));
    // As in SQS, a retention period applies to existing messages too. Raising it is how a backlog is saved.
    if (current.queue !== undefined && next.queue !== undefined && current.queue.retention !== next.queue.retention)
      bulk.begin(queue, { action: "set-retention", types: [type], actor });
    const record = { at: now(), actor, action: getAction(current, next), taskId: null, type, from: null, to: null };
    queue.stage({ operations, record });
    onClaimable(type);
    return next;
  }
}

function withoutUnset<Value extends object>(value: Value): Value {
  return JSON.parse(JSON.stringify(value)) as Value;
}

/** Returns what the config decides about a field. */
function select(policy: TypePolicy, field: PolicyField): object {
  if (field !== "queue" || policy.queue === undefined) return withoutUnset({ value: policy[field] });
  return withoutUnset({
    ...policy.queue,
    tags: undefined,
    modifiedAt: undefined,
    maxBytes: undefined,
    redrive: undefined,
  });
}

function getAction(current: TypePolicy, next: TypePolicy): Action {
  if (current.paused === next.paused) return "type-configure";
  return next.paused ? "type-pause" : "type-resume";
}
