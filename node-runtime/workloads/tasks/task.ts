/** Types for tasks and claims. Times are milliseconds since the epoch, and durations are milliseconds. */
import { hash, randomUUID } from "node:crypto";
import { jsonNull, type JsonText, buildJsonObject } from "../../common/json-text.ts";
import type { DueKind } from "./layout.ts";
import type { Operation } from "./operations-log.ts";

/** `scheduled` waits for its start time or its next attempt. The last three are final, although a task can be retried manually. */
export const taskStatuses = ["pending", "running", "scheduled", "completed", "failed", "cancelled"] as const;

export type TaskStatus = (typeof taskStatuses)[number];

export type FinalStatus = "completed" | "failed" | "cancelled";

/** Actions on tasks and on the workload as a whole. Each occurrence is one record in the operations log. */
export const actions = [
  "submit",
  "claim",
  "complete",
  "fail",
  "release",
  "expire",
  "deadline",
  "due",
  "retry",
  "cancel",
  "remove",
  "maintenance-enable",
  "maintenance-disable",
  "dead-letter",
  "redrive",
  "deadline-change",
  "type-pause",
  "type-resume",
  "type-configure",
  "schedule-set",
  "schedule-delete",
] as const;

export type Action = (typeof actions)[number];

/** The worker reports `error`. The coordinator sets the others. */
export const errorReasons = ["error", "claim-expired", "deadline-exceeded", "result-too-large"] as const;

/** Why a task, or its latest attempt, failed. */
export interface TaskError {
  readonly reason: (typeof errorReasons)[number];
  readonly message: string;
  /** Details supplied by the worker. */
  readonly details: JsonText;
}

/** How a claim ended. It is stored in the task so that a request can be repeated if its response was lost. */
export interface EndedClaim {
  readonly token: number;
  readonly workerId: string;
  readonly outcome: "complete" | "fail" | "release" | "expire" | "cancel";
}

export interface Idempotency {
  /** Names the index key. */
  readonly key: string;
  /** The key that the client sent, if it differs from `key`. */
  readonly clientKey?: string;
  /** Of the submission. */
  readonly digest: string;
  /** The type that the task was submitted with. Default: its current type. */
  readonly type?: string;
}

export interface Task {
  /** UUID version 7, so ids sort in submission order. */
  readonly id: string;
  readonly type: string;
  readonly status: TaskStatus;
  /** Higher ones are claimed first. */
  readonly priority: number;
  readonly payload: JsonText;
  readonly labels: Readonly<Record<string, string>>;
  /** Null if the client sent no idempotency key. */
  readonly idempotency: Idempotency | null;
  readonly submittedAt: number;
  /** An unfinished task fails at this time; null for no deadline. */
  readonly deadline: number | null;
  /** Maximum duration of one attempt, regardless of heartbeats. Null for no limit. */
  readonly timeout: number | null;
  readonly maxAttempts: number;
  /** Attempts started. A release subtracts one, and a manual retry resets the count. */
  readonly attempts: number;
  /** When the task last entered the queue. */
  readonly queuedAt: number;
  /** When a scheduled task becomes pending; null in every other status. */
  readonly notBefore: number | null;
  /** When the latest attempt began; null before the first. */
  readonly startedAt: number | null;
  readonly finishedAt: number | null;
  readonly result: JsonText;
  /** The error of the latest failed attempt. Null after a success. */
  readonly error: TaskError | null;
  readonly endedClaim: EndedClaim | null;
  /** Bytes of the payload and the labels. Unknown before format 4. */
  readonly size?: number;
  /** No other task of the type has this key while both are active. */
  readonly uniqueKey?: string | undefined;
  /** The active tasks of a type with this key form a group, and run in the order in which they have joined it. */
  readonly orderKey?: string | undefined;
  /** The IDs of the adjacent tasks of its group. It waits for the previous one. */
  readonly previous?: string | undefined;
  readonly next?: string | undefined;
  /** Set if the task was sent as a message. Its payload then has the message's body and attributes. */
  readonly message?: { readonly sender: string; readonly firstClaimedAt?: number };
  /** When a retry or a redrive last reset its attempts. */
  readonly restartedAt?: number;
  /** Set while the task is in a dead-letter queue: its previous type, and its attempts at the time of the move. */
  readonly deadLetter?: { readonly source: string; readonly attempts: number } | undefined;
}

/** One worker's exclusive right to run one task. */
export interface Claim {
  /** The fencing token: a revision of the store. Every later claim of the task has a higher one. */
  readonly token: number;
  readonly workerId: string;
  readonly claimedAt: number;
  readonly heartbeatAt: number;
  /** The claim expires at this time unless a heartbeat extends it. */
  readonly expiresAt: number;
  /** How long a heartbeat extends the claim. Default: `tasks.heartbeat_timeout`. */
  readonly lease?: number | undefined;
  /** Set if the worker's report was rejected for its size. It is the cause if the attempt ends without a result. */
  readonly rejectedReport?: Pick<TaskError, "reason" | "message">;
}

/** A task with its claim. A task has a claim if and only if it is running. */
export interface TaskState {
  readonly task: Task;
  readonly claim: Claim | null;
}

/** Returns the time from which the retention of a message queue counts. */
export function getEnqueueTime({ restartedAt, submittedAt }: Task): number {
  return restartedAt ?? submittedAt;
}

/** @param types empty means all */
export function isOfType(types: readonly string[], type: string): boolean {
  return types.length === 0 || types.includes(type);
}

/** A finished task and a dead letter are not active. */
export function isActive({ status, deadLetter }: Task): boolean {
  return !isFinal(status) && deadLetter === undefined;
}

export function isFinal(status: TaskStatus | DueKind): status is FinalStatus {
  return status === "completed" || status === "failed" || status === "cancelled";
}

// API representation of tasks and operations: snake_case, RFC 3339 times, durations in seconds. Pure.

/** Serializes a task. Lists omit payload and result, which can be large. */
export function taskBody(state: TaskState, contents: boolean): JsonText {
  const { task } = state;
  const fields = {
    id: task.id,
    type: task.type,
    status: task.status,
    priority: task.priority,
    labels: task.labels,
    idempotency_key: task.idempotency?.clientKey ?? task.idempotency?.key ?? null,
    unique_key: task.uniqueKey ?? null,
    order_key: task.orderKey ?? null,
    waits_for: task.previous ?? null,
    dead_letter_source: task.deadLetter?.source ?? null,
    submitted_at: formatTime(task.submittedAt),
    deadline: formatTime(task.deadline),
    timeout_seconds: task.timeout === null ? null : task.timeout / 1000,
    attempts: task.attempts,
    max_attempts: task.maxAttempts,
    not_before: formatTime(task.notBefore),
    started_at: formatTime(task.startedAt),
    finished_at: formatTime(task.finishedAt),
    claim: claimBody(state),
  };
  const error = errorJson(task.error);
  return buildJsonObject(fields, contents ? { payload: task.payload, result: task.result, error } : { error });
}

/** The format is the same in responses and in the store. */
export function errorJson(error: TaskError | null): JsonText {
  if (error === null) return jsonNull;
  return buildJsonObject({ reason: error.reason, message: error.message }, { details: error.details });
}

/** Returns the claim of a running task, otherwise null. */
export function claimBody({ claim }: TaskState): Record<string, unknown> | null {
  if (claim === null) return null;
  return {
    worker_id: claim.workerId,
    fencing_token: claim.token,
    claimed_at: formatTime(claim.claimedAt),
    heartbeat_at: formatTime(claim.heartbeatAt),
    expires_at: formatTime(claim.expiresAt),
  };
}

export function operationBody(operation: Operation): Record<string, unknown> {
  return {
    revision: operation.revision,
    position: operation.position,
    at: formatTime(operation.at),
    node_id: operation.nodeId,
    actor: operation.actor,
    action: operation.action,
    task_id: operation.taskId,
    type: operation.type,
    from: operation.from,
    to: operation.to,
    reason: operation.reason ?? null,
  };
}

/** A response has up to seven times, mostly of the last few seconds, and `toISOString` is slow. */
const formattedSeconds = new Map<number, string>();

export function formatTime(time: number | null): string | null {
  if (time === null) return null;
  const second = Math.floor(time / 1000);
  let start = formattedSeconds.get(second);
  if (start === undefined) {
    if (formattedSeconds.size >= 64) formattedSeconds.clear();
    formattedSeconds.set(second, (start = new Date(second * 1000).toISOString().slice(0, -4)));
  }
  return `${start}${String(Math.floor(time) - second * 1000).padStart(3, "0")}Z`;
}

// Task ids: UUIDs of version 7 (RFC 9562), so that ids sort by the time of submission.

const countersPerMillisecond = 0x1000;

export const identifierLength = 36;

export const identifierPattern = "^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$";

/**
 * Creates a generator of strictly increasing ids, even within one millisecond or if the clock goes back. The 12 bits after
 * the version are a counter.
 */
export function createIdGenerator(now: () => number): () => string {
  let time = 0;
  let counter = 0;
  return () => {
    const current = Math.floor(now());
    counter += 1;
    if (current > time) {
      time = current;
      counter = 0;
    } else if (counter === countersPerMillisecond) {
      time += 1;
      counter = 0;
    }
    return formatId(time, counter, randomUUID().slice(18));
  };
}

/** Returns the same id for the same time and name. */
export function deriveId(time: number, name: string): string {
  const digest = hash("sha256", name);
  return formatId(time, Number.parseInt(digest.slice(0, 3), 16), `-8${digest.slice(3, 6)}-${digest.slice(6, 18)}`);
}

function formatId(time: number, counter: number, suffix: string): string {
  const clock = time.toString(16).padStart(12, "0");
  return `${clock.slice(0, 8)}-${clock.slice(8)}-7${counter.toString(16).padStart(3, "0")}${suffix}`;
}
