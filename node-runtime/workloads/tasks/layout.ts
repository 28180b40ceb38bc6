/** Storage layout of a task and its claim: their values, and the index keys for each status. Pure. */
import { createHash } from "node:crypto";
import { jsonNull, buildJsonObject, splitJson } from "../../common/json-text.ts";
import type { Entry, Operation } from "../../store/store.ts";
import {
  type Claim,
  errorJson,
  type FinalStatus,
  identifierLength,
  type Task,
  type TaskError,
  type TaskState,
} from "./task.ts";

// The keys of the workload, all under `tasks/`. Each status has one index, in the order in which it is worked through:
//
// | key | value |
// |---|---|
// | `task/<id>` | the task |
// | `claim/<id>` | the claim of a running task; its fencing token is the revision that first created the key |
// | `queue/all/<rank>/<id>`, `queue/type/<type>/<rank>/<id>` | type; pending tasks, highest priority first, then oldest |
// | `due/<kind>/<time>/<id>` | type; what happens to a task at a time |
// | `idempotency/<digest>` | id of the task that was submitted under this name |
// | `ledger/<node>` | counts, totals and log position of what this node has done |
// | `log/<node>/<base>-<index>` | records of one transaction of the operations log |
// | `maintenance` | who turned it on and when; absent: off |
// | `policy/<type>` | the settings of a type |
// | `gate/<type>` | the rate limit window of a type; each claim of a type that has a limit writes it |
// | `schedule/<type>/<name>` | a cron schedule and the slots that it has fired |

const root = "tasks/";

/** Kinds of due entries. `completed`, `failed` and `cancelled` hold the finish time and are due when retention expires. */
export const dueKinds = ["expiry", "retry", "deadline", "completed", "failed", "cancelled"] as const;

export type DueKind = "expiry" | "retry" | "deadline" | FinalStatus;

export const taskPrefix = `${root}task/`;
export const claimPrefix = `${root}claim/`;
export const queuePrefix = `${root}queue/all/`;
export const ledgerPrefix = `${root}ledger/`;
export const maintenanceKey = `${root}maintenance`;
export const policyPrefix = `${root}policy/`;
export const gatePrefix = `${root}gate/`;
export const schedulePrefix = `${root}schedule/`;

/** Contains one index key of every task, the ledgers and the policies, but no payloads. */
export const indexInterval = { start: `${root}due/`, end: getPrefixEnd(queuePrefix) };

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

export function queueKey(priority: number, id: string): string {
  return `${queuePrefix}${formatRank(priority)}/${id}`;
}

export function typeQueuePrefix(type: string): string {
  return `${root}queue/type/${type}/`;
}

export function typeQueueKey(type: string, priority: number, id: string): string {
  return `${typeQueuePrefix(type)}${formatRank(priority)}/${id}`;
}

/** Returns the suffix that orders a queue key across all queues. */
export function queueOrder(key: string): string {
  return key.slice(-identifierLength - 1 - rankDigits);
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
  return `${root}idempotency/${createHash("sha256").update(name).digest("hex")}`;
}

export function ledgerKey(nodeId: string): string {
  return ledgerPrefix + nodeId;
}

export function logPrefix(nodeId: string): string {
  return `${root}log/${nodeId}/`;
}

const rankDigits = 4;
const timeDigits = 16;

/** A higher priority gives a lower rank. The config allows priorities from -1000 to 1000. */
function formatRank(priority: number): string {
  return String(1000 - priority).padStart(rankDigits, "0");
}

function padTime(time: number): string {
  return String(Math.max(0, Math.ceil(time))).padStart(timeDigits, "0");
}

/** A task as read from the store, with the revisions that fence a change to it. */
export interface LocatedTask extends TaskState {
  readonly taskRevision: number;
  /** 0 without a claim. */
  readonly claimRevision: number;
}

export type KeyChange = Extract<Operation, { operation: "put" | "delete" }>;

export function readLocated(taskEntry: Entry, claimEntry: Entry | null): LocatedTask {
  const task = readTask(taskEntry.value);
  const claim = claimEntry === null ? null : readClaim(claimEntry);
  return { task, claim, taskRevision: taskEntry.modRevision, claimRevision: claimEntry?.modRevision ?? 0 };
}

const clientJsonFields = ["payload", "result", "error"] as const;

/** A task is stored as one JSON object that contains the client's JSON verbatim. */
function readTask(value: string): Task {
  const { rest, texts } = splitJson(value, clientJsonFields);
  const { payload = jsonNull, result = jsonNull, error = jsonNull } = texts;
  return Object.assign(JSON.parse(rest) as Task, {
    payload,
    result,
    error: error === jsonNull ? null : readError(error),
  });
}

function readError(value: string): TaskError {
  const { rest, texts } = splitJson(value, ["details"]);
  return { ...(JSON.parse(rest) as TaskError), details: texts.details ?? jsonNull };
}

export function encodeTask(task: Task): string {
  const fields = { ...task, payload: undefined, result: undefined, error: undefined };
  return buildJsonObject(fields, { payload: task.payload, result: task.result, error: errorJson(task.error) });
}

export function putClaim(id: string, claim: Claim): KeyChange {
  return { operation: "put", key: claimKey(id), value: JSON.stringify(storedClaim(claim)) };
}

export function indexChanges(before: TaskState | null, after: TaskState | null): KeyChange[] {
  const old = before === null ? new Map<string, string>() : indexEntries(before);
  const wanted = after === null ? new Map<string, string>() : indexEntries(after);
  const changes: KeyChange[] = [];
  for (const key of old.keys()) if (!wanted.has(key)) changes.push({ operation: "delete", key });
  for (const [key, value] of wanted) if (old.get(key) !== value) changes.push({ operation: "put", key, value });
  return changes;
}

/** Returns all writes for a task's change of state. Null means that the task does not exist. */
export function stateChanges(before: TaskState | null, after: TaskState | null): KeyChange[] {
  const changes = indexChanges(before, after);
  if (after !== null) {
    changes.push({ operation: "put", key: taskKey(after.task.id), value: encodeTask(after.task) });
    if (after.claim !== null) changes.push(putClaim(after.task.id, after.claim));
  } else if (before !== null) changes.push({ operation: "delete", key: taskKey(before.task.id) });
  if (before !== null && before.claim !== null && (after === null || after.claim === null)) {
    changes.push({ operation: "delete", key: claimKey(before.task.id) });
  }
  return changes;
}

/** The index keys of a state and their values. */
export function indexEntries(state: TaskState): Map<string, string> {
  const { task, claim } = state;
  const entries = new Map<string, string>();
  if (task.idempotency !== null) entries.set(idempotencyKey(task.idempotency.key), task.id);
  switch (task.status) {
    case "pending":
      entries.set(queueKey(task.priority, task.id), task.type);
      entries.set(typeQueueKey(task.type, task.priority, task.id), task.type);
      break;
    case "scheduled":
      entries.set(dueKey("retry", task.notBefore ?? 0, task.id), task.type);
      break;
    case "running":
      entries.set(dueKey("expiry", claim?.checkAt ?? 0, task.id), task.type);
      break;
    default:
      entries.set(dueKey(task.status, task.finishedAt ?? 0, task.id), task.type);
  }
  if (task.deadline !== null && (task.status === "pending" || task.status === "scheduled")) {
    entries.set(dueKey("deadline", task.deadline, task.id), task.type);
  }
  return entries;
}

type StoredClaim = Omit<Claim, "token"> & { readonly token?: number };

function readClaim(entry: Entry): Claim {
  const stored = JSON.parse(entry.value) as StoredClaim;
  return { ...stored, token: stored.token ?? entry.createRevision };
}

/**
 * A new claim has no token until it is committed. Every later write stores the token in the value, because a restore or a
 * standby recreates the key at a different revision.
 */
function storedClaim({ token, ...value }: Claim): StoredClaim {
  return token === 0 ? value : { ...value, token };
}
