/** What a task is, and what holding one means. Times are milliseconds since the epoch, spans are milliseconds. */
import { randomUUID } from "node:crypto";
import { jsonNull, type JsonText, jsonWith } from "../../common/json-text.ts";
import type { LocatedTask } from "./layout.ts";
import type { Operation } from "./operations-log.ts";

/** Every status. `scheduled` waits for its next attempt; the last three are final, but a task may be retried by hand. */
export const taskStatuses = ["pending", "running", "scheduled", "completed", "failed", "cancelled"] as const;

export type TaskStatus = (typeof taskStatuses)[number];

/** A status that ends a task. */
export type FinalStatus = "completed" | "failed" | "cancelled";

export const finalStatuses: readonly FinalStatus[] = ["completed", "failed", "cancelled"];

/** What happens to tasks, and to the workload as a whole. Each happening is one record of the operations log. */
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
] as const;

export type Action = (typeof actions)[number];

/** Why a task, or its latest attempt, failed. */
export interface TaskError {
  /** `error` is the worker's own; `claim-expired` and `deadline-exceeded` are the coordinator's. */
  readonly reason: "error" | "claim-expired" | "deadline-exceeded";
  readonly message: string;
  /** What the worker added. */
  readonly details: JsonText;
}

/** How a claim ended: kept in the task, so that an answer that was lost on the way can be asked for again. */
export interface EndedClaim {
  readonly token: number;
  readonly workerId: string;
  readonly outcome: "complete" | "fail" | "release" | "expire" | "cancel";
}

export interface Task {
  /** UUID version 7: its order is the order of submission. */
  readonly id: string;
  readonly type: string;
  readonly status: TaskStatus;
  /** Higher ones are claimed first. */
  readonly priority: number;
  readonly payload: JsonText;
  readonly labels: Readonly<Record<string, string>>;
  /** The client's name for this submission, and a digest of what it asked for; null where it gave none. */
  readonly idempotency: { readonly key: string; readonly digest: string } | null;
  readonly submittedAt: number;
  /** An unfinished task fails at this time; null for no deadline. */
  readonly deadline: number | null;
  /** Longest time that one attempt may run, however often it is heartbeaten; null for no limit. */
  readonly timeout: number | null;
  readonly maxAttempts: number;
  /** Attempts that were begun; a release gives one back, a retry by hand all of them. */
  readonly attempts: number;
  /** Since when it waits to be claimed (or waited, before the latest claim). */
  readonly queuedAt: number;
  /** When a scheduled task becomes pending; null in every other status. */
  readonly notBefore: number | null;
  /** When the latest attempt began; null before the first. */
  readonly startedAt: number | null;
  readonly finishedAt: number | null;
  readonly result: JsonText;
  /** Of the latest attempt that failed; null after a success. */
  readonly error: TaskError | null;
  readonly endedClaim: EndedClaim | null;
}

/** The right of one worker to run one task. */
export interface Claim {
  /**
   * The fencing token: the revision at which the claim's key was created. Every later claim of the task has a higher one.
   * 0 until it is committed.
   */
  readonly token: number;
  readonly workerId: string;
  readonly claimedAt: number;
  readonly heartbeatAt: number;
  /** Without a heartbeat before this time the claim is lost. */
  readonly expiresAt: number;
  /** When the sweep looks at the claim: at or before `expiresAt`, so that a heartbeat need not move an index key. */
  readonly checkAt: number;
}

/** A task together with its claim, which a running task has and no other. */
export interface TaskState {
  readonly task: Task;
  readonly claim: Claim | null;
}

export function isFinal(status: TaskStatus): status is FinalStatus {
  return status === "completed" || status === "failed" || status === "cancelled";
}

// Tasks and operations as the API shows them: snake_case, times as RFC 3339, spans in seconds. Pure.

/** A task. Lists leave payload and result out: they can be large. */
export function taskBody(located: LocatedTask, contents: boolean): JsonText {
  const { task } = located;
  const fields = {
    id: task.id,
    type: task.type,
    status: task.status,
    priority: task.priority,
    labels: task.labels,
    idempotency_key: task.idempotency?.key ?? null,
    submitted_at: showTime(task.submittedAt),
    deadline: showTime(task.deadline),
    timeout_seconds: task.timeout === null ? null : task.timeout / 1000,
    attempts: task.attempts,
    max_attempts: task.maxAttempts,
    not_before: showTime(task.notBefore),
    started_at: showTime(task.startedAt),
    finished_at: showTime(task.finishedAt),
    claim: claimBody(located),
  };
  const error = errorJson(task.error);
  return jsonWith(fields, contents ? { payload: task.payload, result: task.result, error } : { error });
}

/** The same in answers and in the store. */
export function errorJson(error: TaskError | null): JsonText {
  if (error === null) return jsonNull;
  return jsonWith({ reason: error.reason, message: error.message }, { details: error.details });
}

/** The claim of a running task; null for any other. */
export function claimBody({ claim }: LocatedTask): Record<string, unknown> | null {
  if (claim === null) return null;
  return {
    worker_id: claim.workerId,
    fencing_token: claim.token,
    claimed_at: showTime(claim.claimedAt),
    heartbeat_at: showTime(claim.heartbeatAt),
    expires_at: showTime(claim.expiresAt),
  };
}

export function operationBody(operation: Operation): Record<string, unknown> {
  return {
    revision: operation.revision,
    position: operation.position,
    at: showTime(operation.at),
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

export function showTime(time: number | null): string | null {
  return time === null ? null : new Date(time).toISOString();
}

// Task ids: UUIDs of version 7 (RFC 9562), so that ids sort by the time of submission.

const countersPerMillisecond = 0x1000;

/** Characters of an id. */
export const identifierLength = 36;

export const identifierPattern = "^[0-9a-f]{8}-[0-9a-f]{4}-7[0-9a-f]{3}-[89ab][0-9a-f]{3}-[0-9a-f]{12}$";

/**
 * Gives ids that only ever rise, also within one millisecond and when the clock goes back: the 12 bits after the version
 * are a counter.
 */
export function identifiers(now: () => number): () => string {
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
    const clock = time.toString(16).padStart(12, "0");
    return `${clock.slice(0, 8)}-${clock.slice(8)}-7${counter.toString(16).padStart(3, "0")}${randomUUID().slice(18)}`;
  };
}
