/** The keys of the workload, and the index keys for each status of a task. Pure. */
import { hash } from "node:crypto";
import type { Entry } from "../../store/store.ts";
import { type FinalStatus, identifierLength, isActive, isFinal, type Task } from "./task.ts";

// All keys are under `tasks/`. Each status has one index, in the order in which it is worked through:
//
// | key | value |
// |---|---|
// | `task/<id>` | the task as it was submitted, with its payload |
// | `state/<id>` | what has changed since, unless it has only been claimed |
// | `claim/<id>` | the claim of a running task |
// | `queue/type/<type>/<rank>/<id>` | index value; pending tasks, highest priority first, then oldest |
// | `due/<kind>/<time>/<id>` | index value; what happens at a time |
// | `due/deduplication/<time>/<digest>` | when a message with this deduplication ID was sent, and its id |
// | `unique/<digest>` | id of the active task with this unique key |
// | `order/<digest>` | id of the last active task with this order key |
// | `bulk/<running or ended>/<id>` | a bulk operation |
// | `idempotency/<digest>` | id of the task that was submitted under this name |
// | `owner` | the format, and the node that committed last; its revision is the fence |
// | `ledger/<node>` | counts, totals and log position of what this node has done |
// | `log/<node>/<base>-<index>` | records of one transaction of the operations log |
// | `maintenance` | who turned it on and when |
// | `policy/<type>` | the settings of a type |
// | `gate/<type>` | the rate limit window of a type |
// | `schedule/<type>/<name>` | a cron schedule and the slots that it has fired |
//
// An index value has the task's type, the digest of a finished task's idempotency key, the task's size, and a dead letter's source.
//
// Format 3 had no sizes and sources in its index values. Format 2 had no `state/`, and also indexed tasks under
// `queue/all/` and `due/expiry/`. A task is converted when it changes.

export const formatVersion = 4;

const root = "tasks/";

export const sweptKinds = ["expiry", "retry", "deadline", "deduplication"] as const;

/** The entries of a final status have the finish time, and are due when the retention expires. */
export type DueKind = (typeof sweptKinds)[number] | FinalStatus;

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
export const runningBulkPrefix = `${root}bulk/running/`;
export const endedBulkPrefix = `${root}bulk/ended/`;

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

/** Of a task that waits for the previous one of its group. */
const blockedRank = 9999;

/** Returns `<rank>/<id>`, which sorts pending tasks in claim order. */
export function getClaimOrder({ priority, id, previous }: Pick<Task, "priority" | "id" | "previous">): string {
  // The config allows priorities from -1000 to 1000.
  return `${String(previous === undefined ? 1000 - priority : blockedRank).padStart(rankDigits, "0")}/${id}`;
}

export function isBlocked(order: string): boolean {
  return order.startsWith(String(blockedRank));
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

export function getUniqueKey({ type, uniqueKey }: Pick<Task, "type" | "uniqueKey">): string | undefined {
  return uniqueKey === undefined ? undefined : `${root}unique/${hash("sha256", `${type} ${uniqueKey}`)}`;
}

export function getGroupKey({ type, orderKey }: Pick<Task, "type" | "orderKey">): string | undefined {
  return orderKey === undefined ? undefined : `${root}order/${hash("sha256", `${type} ${orderKey}`)}`;
}

export function ledgerKey(nodeId: string): string {
  return ledgerPrefix + nodeId;
}

export function logPrefix(nodeId: string): string {
  return `${root}log/${nodeId}/`;
}

const rankDigits = 4;
const timeDigits = 16;

export function padTime(time: number): string {
  return String(Math.max(0, Math.ceil(time))).padStart(timeDigits, "0");
}

/** What the index says about a task. */
export interface TaskSummary {
  readonly type: string;
  /** Its estimated size in the store. */
  readonly bytes: number;
  /** The type that an unfinished dead letter came from. */
  readonly source?: string | undefined;
}

/** For the keys and the fields of a task. */
export const overheadBytes = 1_024;

export function summarize({ type, status, size, result, error, deadLetter }: Task): TaskSummary {
  // This agrees with the index entries of earlier formats.
  if (size === undefined) return { type, bytes: overheadBytes };
  if (!isFinal(status)) return { type, bytes: overheadBytes + size, source: deadLetter?.source };
  const outcome = error === null ? result : error.message + error.details;
  return { type, bytes: overheadBytes + size + Buffer.byteLength(outcome) };
}

export function parseIndexValue(value: string): TaskSummary & { readonly digest: string | undefined } {
  const [type = "", digest, bytes = overheadBytes, source] = value.split(" ");
  return { type, digest, bytes: Number(bytes), source };
}

/** The index keys of a task and their values. A running task has its claim instead. */
export function indexEntries(task: Task): Map<string, string> {
  const { id, type, status, idempotency, deadline } = task;
  const entries = new Map<string, string>();
  const digest = idempotency === null ? "" : hash("sha256", idempotency.key);
  if (digest !== "") entries.set(idempotencyPrefix + digest, id);
  const unique = isActive(task) ? getUniqueKey(task) : undefined;
  if (unique !== undefined) entries.set(unique, id);
  if (status === "running") return entries;
  const { bytes, source } = summarize(task);
  if (isFinal(status)) return entries.set(dueKey(status, task.finishedAt ?? 0, id), `${type} ${digest} ${bytes}`);
  if (deadline !== null) entries.set(dueKey("deadline", deadline, id), type);
  return entries.set(
    status === "pending" ? typeQueuePrefix(type) + getClaimOrder(task) : dueKey("retry", task.notBefore ?? 0, id),
    source === undefined ? `${type}  ${bytes}` : `${type}  ${bytes} ${source}`,
  );
}

/** Returns all keys of a finished task from its due entry, so that retention need not read it. Undefined in format 2. */
export function listFinishedKeys({ key, value }: Entry): string[] | undefined {
  const { digest } = parseIndexValue(value);
  if (digest === undefined) return undefined;
  const id = getTaskIdFromKey(key);
  return [key, taskKey(id), stateKey(id), ...(digest === "" ? [] : [idempotencyPrefix + digest])];
}

/** Returns the format from the owner's key: 0 without one, and 3 if it has only the node. */
export function parseOwnerFormat(owner: Entry | null): number {
  return owner === null ? 0 : Number(/^(\d+) /.exec(owner.value)?.[1] ?? 3);
}
