/** The keys of the workload, and the index keys for each status of a task. Pure. */
import { hash } from "node:crypto";
import type { Entry } from "../../store/store.ts";
import { type FinalStatus, identifierLength, isFinal, type Task } from "./task.ts";

// All keys are under `tasks/`. Each status has one index, in the order in which it is worked through:
//
// | key | value |
// |---|---|
// | `task/<id>` | the task as it was submitted, with its payload |
// | `state/<id>` | what has changed since, unless it has only been claimed |
// | `claim/<id>` | the claim of a running task |
// | `queue/type/<type>/<rank>/<id>` | type; pending tasks, highest priority first, then oldest |
// | `due/<kind>/<time>/<id>` | type, and for a finished task the digest of its idempotency key; what happens at a time |
// | `idempotency/<digest>` | id of the task that was submitted under this name |
// | `owner` | the node that committed last; its revision is the fence |
// | `ledger/<node>` | counts, totals and log position of what this node has done |
// | `log/<node>/<base>-<index>` | records of one transaction of the operations log |
// | `maintenance` | who turned it on and when |
// | `policy/<type>` | the settings of a type |
// | `gate/<type>` | the rate limit window of a type |
// | `schedule/<type>/<name>` | a cron schedule and the slots that it has fired |
//
// Format 2 had no `state/`, and also indexed tasks under `queue/all/` and `due/expiry/`. A task is converted when it changes.

export const formatVersion = 3;

const root = "tasks/";

/** Kinds of due entries. `completed`, `failed` and `cancelled` hold the finish time and are due when retention expires. */
export const dueKinds = ["expiry", "retry", "deadline", "completed", "failed", "cancelled"] as const;

export type DueKind = "expiry" | "retry" | "deadline" | FinalStatus;

export const taskPrefix = `${root}task/`;
export const claimPrefix = `${root}claim/`;
export const statePrefix = `${root}state/`;
export const queuePrefix = `${root}queue/type/`;
export const ownerKey = `${root}owner`;
const idempotencyPrefix = `${root}idempotency/`;
export const ledgerPrefix = `${root}ledger/`;
export const maintenanceKey = `${root}maintenance`;
export const policyPrefix = `${root}policy/`;
export const gatePrefix = `${root}gate/`;
export const schedulePrefix = `${root}schedule/`;

/** Contains one index key of every task, and the ledgers, but no payloads. */
export const indexInterval = { start: claimPrefix, end: getPrefixEnd(queuePrefix) };

/** Returns the exclusive upper bound of a prefix that ends with a slash. */
export function getPrefixEnd(prefix: string): string {
  return `${prefix.slice(0, -1)}0`;
}

export function taskKey(id: string): string {
  return taskPrefix + id;
}

export function claimKey(id: string): string {
  return claimPrefix + id;
}

export function stateKey(id: string): string {
  return statePrefix + id;
}

/** Returns `<rank>/<id>`, which sorts pending tasks in claim order. */
export function getClaimOrder({ priority, id }: Pick<Task, "priority" | "id">): string {
  // The config allows priorities from -1000 to 1000.
  return `${String(1000 - priority).padStart(rankDigits, "0")}/${id}`;
}

export function typeQueuePrefix(type: string): string {
  return `${queuePrefix}${type}/`;
}

export function parseQueueKey(key: string): { type: string; order: string } {
  const start = key.length - identifierLength - 1 - rankDigits;
  return { type: key.slice(queuePrefix.length, start - 1), order: key.slice(start) };
}

/** The index of all pending tasks in format 2. */
export function outdatedQueueKey(task: Task): string {
  return `${root}queue/all/${getClaimOrder(task)}`;
}

export function duePrefix(kind: DueKind): string {
  return `${root}due/${kind}/`;
}

export function dueKey(kind: DueKind, time: number, id: string): string {
  return `${duePrefix(kind)}${padTime(time)}/${id}`;
}

/** Returns the exclusive upper bound of the keys that are due at or before `time`. */
export function dueEnd(kind: DueKind, time: number): string {
  return `${duePrefix(kind)}${padTime(time + 1)}`;
}

export function parseDueKeyTime(kind: DueKind, key: string): number {
  const start = duePrefix(kind).length;
  return Number(key.slice(start, start + timeDigits));
}

export function getTaskIdFromKey(key: string): string {
  return key.slice(-identifierLength);
}

export function idempotencyKey(name: string): string {
  return idempotencyPrefix + hash("sha256", name);
}

export function ledgerKey(nodeId: string): string {
  return ledgerPrefix + nodeId;
}

export function logPrefix(nodeId: string): string {
  return `${root}log/${nodeId}/`;
}

const rankDigits = 4;
const timeDigits = 16;

function padTime(time: number): string {
  return String(Math.max(0, Math.ceil(time))).padStart(timeDigits, "0");
}

/** The index keys of a task and their values. A running task has its claim instead. */
export function indexEntries(task: Task): Map<string, string> {
  const { id, type, status, idempotency, deadline } = task;
  const entries = new Map<string, string>();
  const digest = idempotency === null ? "" : hash("sha256", idempotency.key);
  if (digest !== "") entries.set(idempotencyPrefix + digest, id);
  if (isFinal(status)) entries.set(dueKey(status, task.finishedAt ?? 0, id), `${type} ${digest}`);
  else if (status !== "running") {
    const isPending = status === "pending";
    entries.set(
      isPending ? typeQueuePrefix(type) + getClaimOrder(task) : dueKey("retry", task.notBefore ?? 0, id),
      type,
    );
    if (deadline !== null) entries.set(dueKey("deadline", deadline, id), type);
  }
  return entries;
}

/** Returns the task's type from the value of an index key. */
export function getIndexedType(value: string): string {
  const end = value.indexOf(" ");
  return end === -1 ? value : value.slice(0, end);
}

/** Returns all keys of a finished task from its due entry, so that retention need not read it. Undefined in format 2. */
export function listFinishedKeys({ key, value }: Entry): string[] | undefined {
  const [, digest] = value.split(" ");
  if (digest === undefined) return undefined;
  const id = getTaskIdFromKey(key);
  return [key, taskKey(id), stateKey(id), ...(digest === "" ? [] : [idempotencyPrefix + digest])];
}
