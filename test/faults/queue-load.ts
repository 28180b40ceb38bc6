/** Clients of the task queue's HTTP API that send one request at a time and record each in the history. */
import type { Agent } from "node:http";
import type { JsonResponse } from "../support/json-request.ts";
import type { Random } from "../support/random.ts";
import { until } from "../support/until.ts";
import { classifyFailure, execute, repeatCalls } from "./clients.ts";
import type { Member } from "./configs.ts";
import type { History, Outcome, QueueOperation } from "./history.ts";
import { KeyPool } from "./workloads.ts";

/** Few types are in use at a time, so that clients compete for their tasks. */
const activeTypes = 3;
const callsPerType = 60;

/** A type has one task of each priority, which defines their order. */
const priorities = [0, 1, 2, 3, 4, 5];

/** The maximum, so that no claim expires during a run. */
const leaseSeconds = 43_200;

/** What the clients know about a task type. */
interface TaskType {
  unsubmitted: number[];
  /** Task IDs by priority. */
  ids: Map<number, string>;
  /** All acknowledged claims, oldest first. Ended claims provide stale tokens. */
  claims: { task: number; token: number }[];
}

interface TaskBody {
  id: string;
  priority: number;
  status: string;
  claim: { fencing_token: number };
}

export class QueueLoad {
  readonly #members: readonly Member[];
  readonly #history: History;
  readonly #names = new KeyPool("faults-", activeTypes, callsPerType);
  readonly #types = new Map<string, TaskType>();

  constructor(members: readonly Member[], history: History) {
    this.#members = members;
    this.#history = history;
  }

  runClient(number: number, stop: AbortSignal, random: Random): Promise<void> {
    return repeatCalls(number, { members: this.#members, stop }, async (member, agent) => {
      const key = this.#names.pick(random);
      const type = this.#types.get(key) ?? { unsubmitted: random.shuffle(priorities), ids: new Map(), claims: [] };
      this.#types.set(key, type);
      const operation = chooseOperation(key, type, random);
      const ended = await this.#call(number, member, type, operation, agent);
      if (ended.outcome !== "failed") this.#names.recordUse(key, ended.outcome === "unknown", undefined);
      else if (operation.kind === "submit") type.unsubmitted.push(operation.task);
      return ended;
    });
  }

  /** Reads every task of this member's share of the types, and claims the pending ones. */
  async recordFinalState(client: number, member: Member): Promise<void> {
    const share = [...this.#types].filter((_, index) => this.#members[index % this.#members.length] === member);
    for (const [key, type] of share) {
      const callUntilOk = (operation: QueueOperation) =>
        until(`${member.id} responds to ${operation.kind} of ${key}`, 60_000, async () => {
          const ended = await this.#call(client, member, type, operation);
          return ended.outcome === "ok" ? ended : undefined;
        });
      for (const task of type.ids.keys()) await callUntilOk({ kind: "status", key, task });
      for (let claims = 0; claims <= priorities.length; claims += 1) {
        const { applied } = await callUntilOk({ kind: "claim", key });
        if (applied === false) break;
      }
    }
  }

  async #call(
    client: number,
    member: Member,
    type: TaskType,
    operation: QueueOperation,
    agent?: Agent,
  ): Promise<Outcome> {
    const request = { ...toRequest(client, type, operation), ...(agent && { agent }) };
    const call = this.#history.now();
    const ended = await execute(member, operation, request, (response) => handleResponse(type, operation, response));
    this.#history.record(client, member.id, call, operation, ended);
    return ended;
  }
}

function chooseOperation(key: string, { unsubmitted, ids, claims }: TaskType, random: Random): QueueOperation {
  const kind = random.pick([
    "submit",
    "claim",
    "claim",
    "status",
    "heartbeat",
    "release",
    "release",
    "complete",
  ] as const);
  if (kind === "submit" || ids.size === 0) {
    const task = unsubmitted.pop();
    if (task !== undefined) return { kind: "submit", key, task };
  } else if (kind === "status") {
    return { kind, key, task: random.pick([...ids.keys()]) };
  } else if (kind !== "claim" && claims.length > 0) {
    // Recent claims are more likely to be valid.
    return { kind, key, ...random.pick(random.number() < 0.7 ? claims.slice(-2) : claims) };
  }
  return { kind: "claim", key };
}

function toRequest(client: number, { ids }: TaskType, operation: QueueOperation) {
  const post = (path: string, body: object) => ({ method: "POST", path, body });
  if (operation.kind === "claim") {
    const body = { worker_id: `client-${client}`, types: [operation.key], limit: 1, lease_seconds: leaseSeconds };
    return post("/api/tasks/claim", body);
  }
  if (operation.kind === "submit") return post("/api/tasks", { type: operation.key, priority: operation.task });
  const path = `/api/tasks/${ids.get(operation.task) ?? ""}`;
  if ("token" in operation) return post(`${path}/${operation.kind}`, { fencing_token: operation.token });
  return { method: "GET", path };
}

/** Classifies a response, and adds the task ID and the token that it reveals to `type`. */
function handleResponse(type: TaskType, operation: QueueOperation, response: JsonResponse): Outcome {
  if (response.status >= 300) return classifyProblem(operation, response);
  const { id, status } = response.body as TaskBody;
  if (operation.kind === "status") return { outcome: "ok", value: status };
  if (operation.kind === "submit") type.ids.set(operation.task, id);
  if (operation.kind !== "claim") return { outcome: "ok", applied: true };
  const [claimed] = (response.body as { tasks: TaskBody[] }).tasks;
  if (claimed === undefined) return { outcome: "ok", applied: false };
  const claim = { task: claimed.priority, token: claimed.claim.fencing_token };
  type.ids.set(claim.task, claimed.id);
  type.claims.push(claim);
  return { outcome: "ok", applied: true, ...claim };
}

function classifyProblem(operation: QueueOperation, response: JsonResponse): Outcome {
  const { code } = response.body as { code?: string };
  if (code === "fencing-token-stale") return { outcome: "ok", applied: false };
  if (code === "not-found" && operation.kind === "status") return { outcome: "ok" };
  // The request lost every attempt against concurrent changes of its task.
  if (code === "conflict") return { outcome: "failed", reason: "write: 409 conflict" };
  return classifyFailure(operation, response);
}
