/** The stored values of a task, and the writes that change them. Pure. */
import { buildJsonObject, jsonNull, type JsonText, splitJson } from "../../common/json-text.ts";
import type { Compare, Entry, Operation } from "../../store/store.ts";
import {
  claimKey,
  dueKey,
  formatVersion,
  indexEntries,
  outdatedQueueKey,
  stateKey,
  summarize,
  taskKey,
  type TaskSummary,
} from "./layout.ts";
import { type Claim, errorJson, type Task, type TaskError, type TaskState } from "./task.ts";
import { startAttempt } from "./transitions.ts";

export type KeyChange = Extract<Operation, { operation: "put" | "delete" }>;

export interface StoredTask extends TaskState {
  /** Set in format 2. A node of an earlier release can still change such a task, so its conversion is guarded. */
  readonly outdated?: { readonly indexKeys: readonly string[]; readonly guards: readonly Compare[] };
}

/** The entries of one task. They are consistent if they are read in this order, or while nothing is committed. */
export interface TaskEntries {
  readonly claim: Entry | null;
  readonly state: Entry | null;
  readonly task: Entry;
}

/** Format 2 has `checkAt` instead of the type and the attempts, and its token may be the revision that created the key. */
export interface StoredClaim extends Omit<Claim, "token">, Partial<TaskSummary & Pick<Task, "attempts">> {
  readonly token?: number;
  readonly checkAt?: number;
}

/** Precedes the JSON of a task, so that a node of an earlier release fails instead of reporting the state at submission. */
const formatPrefix = String(formatVersion);

/** The values of the fields that are omitted when they are stored. */
const emptyState = {
  deadline: null,
  notBefore: null,
  startedAt: null,
  finishedAt: null,
  endedClaim: null,
  result: jsonNull,
  error: null,
};

const removableFields = { deadLetter: undefined, previous: undefined, next: undefined };

export function encodeTask(task: Task): string {
  const { priority, labels, idempotency, submittedAt, timeout, maxAttempts, size, uniqueKey, orderKey, payload } = task;
  const keys = { idempotency: idempotency ?? undefined, uniqueKey, orderKey };
  const fixed = { priority, labels, submittedAt, timeout, maxAttempts, size };
  return (
    formatPrefix + buildJsonObject(Object.assign(getStateFields(task), fixed, keys), { payload, ...getTexts(task) })
  );
}

function getStateFields(task: Task): object {
  return {
    type: task.type,
    status: task.status,
    attempts: task.attempts,
    queuedAt: task.queuedAt,
    deadline: task.deadline ?? undefined,
    notBefore: task.notBefore ?? undefined,
    startedAt: task.startedAt ?? undefined,
    finishedAt: task.finishedAt ?? undefined,
    endedClaim: task.endedClaim ?? undefined,
    message: task.message,
    restartedAt: task.restartedAt,
    deadLetter: task.deadLetter,
    previous: task.previous,
    next: task.next,
  };
}

function getTexts({ result, error }: Task): Record<string, JsonText> {
  return { ...(result !== jsonNull && { result }), ...(error !== null && { error: errorJson(error) }) };
}

/** The client's JSON is stored verbatim. */
function decodeFields(value: string): Partial<Task> {
  const { rest, texts } = splitJson(value, ["payload", "result", "error"]);
  const { error = jsonNull } = texts;
  const fields = Object.assign({ ...emptyState }, JSON.parse(rest) as object, texts);
  if (error === jsonNull) return Object.assign(fields, { error: null });
  const split = splitJson(error, ["details"]);
  const details = split.texts.details ?? jsonNull;
  return Object.assign(fields, { error: { ...(JSON.parse(split.rest) as TaskError), details } });
}

export function decodeClaim({ value }: Entry): StoredClaim {
  return JSON.parse(value) as StoredClaim;
}

export function decodeTask(id: string, entries: TaskEntries): StoredTask {
  const isOutdated = entries.task.value.startsWith("{");
  const submitted = decodeFields(isOutdated ? entries.task.value : entries.task.value.slice(formatPrefix.length));
  const changed = entries.state && { ...removableFields, ...decodeFields(entries.state.value) };
  let task = { id, idempotency: null, ...submitted, ...changed } as Task;
  let claim: Claim | null = null;
  const indexKeys = isOutdated && task.status === "pending" ? [outdatedQueueKey(task)] : [];
  if (entries.claim !== null) {
    const { attempts, checkAt, token = entries.claim.createRevision, ...fields } = decodeClaim(entries.claim);
    // They summarize the task for the counts, and would be outdated if the claim were written again.
    for (const field of ["type", "bytes", "source"]) Reflect.deleteProperty(fields, field);
    // The state is newer if the claim has ended between the two reads.
    if (attempts !== undefined && token > (task.endedClaim?.token ?? 0))
      task = startAttempt(task, attempts, fields.claimedAt);
    if (task.status === "running") claim = { ...fields, token };
    if (checkAt !== undefined) indexKeys.push(dueKey("expiry", checkAt, id));
  }
  if (!isOutdated) return { task, claim };
  const guards = [
    unchanged(taskKey(id), entries.task.modRevision),
    unchanged(claimKey(id), entries.claim?.modRevision),
  ];
  return { task, claim, outdated: { indexKeys, guards } };
}

/** @param revision default: the key does not exist */
export function unchanged(key: string, revision = 0): Compare {
  return { key, target: "modRevision", operator: "=", value: revision };
}

/**
 * Returns all writes for a change of a task. Null means that it does not exist.
 * @param isClaimOnly whether the claim has all that has changed
 */
export function getKeyChanges(before: StoredTask | null, after: TaskState | null, isClaimOnly = false): KeyChange[] {
  const changes: KeyChange[] = [];
  const put = (key: string, value: string): void => void changes.push({ operation: "put", key, value });
  const remove = (key: string): void => void changes.push({ operation: "delete", key });
  const old = before && indexEntries(before.task);
  const wanted = after && indexEntries(after.task);
  for (const key of old?.keys() ?? []) if (wanted?.has(key) !== true) remove(key);
  for (const key of before?.outdated?.indexKeys ?? []) remove(key);
  for (const [key, value] of wanted ?? []) if (old?.get(key) !== value) put(key, value);
  if (before?.claim && !after?.claim) remove(claimKey(before.task.id));
  if (after === null) {
    for (const key of before === null ? [] : [taskKey(before.task.id), stateKey(before.task.id)]) remove(key);
    return changes;
  }
  const { task, claim } = after;
  if (before === null || before.task.size !== task.size) put(taskKey(task.id), encodeTask(task));
  else if (before.outdated !== undefined) put(taskKey(task.id), encodeTask(before.task));
  if (before !== null && !isClaimOnly) put(stateKey(task.id), buildJsonObject(getStateFields(task), getTexts(task)));
  if (claim !== null) put(claimKey(task.id), JSON.stringify({ ...summarize(task), attempts: task.attempts, ...claim }));
  return changes;
}
