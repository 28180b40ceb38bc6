/**
 * The state machine of a task. Each action returns the new state, or throws a problem that explains why it is not allowed.
 * Pure.
 *
 * - submit -> scheduled, if it is delayed -> pending -> running -> completed or failed
 * - release, expire: running -> pending
 * - fail: running -> scheduled -> pending, if the task is retried
 * - cancel: from pending, running or scheduled
 * - retry: from failed, cancelled or scheduled to pending
 * - dead-letter, redrive: pending -> pending, with a different type; a last attempt can end in a dead-letter queue too
 */
import { jsonNull, type JsonText } from "../../common/json-text.ts";
import { ApiProblem } from "../../http/problem.ts";
import type { RetrySettings } from "./settings.ts";
import {
  type Action,
  type Claim,
  type EndedClaim,
  getEnqueueTime,
  isFinal,
  type Task,
  type TaskError,
  type TaskState,
} from "./task.ts";
import { taskProblem } from "./problems.ts";

/** The result of an action on a task. `reason` is written to the operations log. */
export interface Transition {
  readonly action: Action;
  readonly after: TaskState;
  readonly reason?: string;
}

/** A client's submission with all defaults filled in. */
export type Submission = Pick<
  Task,
  "type" | "priority" | "payload" | "labels" | "idempotency" | "deadline" | "timeout" | "maxAttempts" | "message"
> &
  Partial<Pick<Task, "notBefore" | "uniqueKey" | "orderKey">>;

/** A failed attempt, as its worker reports it. */
export interface Failure extends Omit<TaskError, "reason"> {
  readonly retryable: boolean;
  /** Replaces the backoff of `tasks.retry`. */
  readonly retryAfter?: number | undefined;
}

export function submit(id: string, submission: Submission, now: number, submittedAt = now): Transition {
  const notBefore = isPast(submission.notBefore ?? null, now) ? null : (submission.notBefore ?? null);
  const task: Task = {
    id,
    ...submission,
    size: Buffer.byteLength(submission.payload) + Object.entries(submission.labels).flat().join("").length,
    status: notBefore === null ? "pending" : "scheduled",
    submittedAt,
    attempts: 0,
    queuedAt: now,
    notBefore,
    startedAt: null,
    finishedAt: null,
    result: jsonNull,
    error: null,
    endedClaim: null,
  };
  return { action: "submit", after: { task, claim: null } };
}

/** The terms of a new claim. */
interface ClaimTerms extends Pick<Claim, "workerId" | "lease"> {
  readonly defaultLease: number;
  /** The lowest possible fencing token. */
  readonly revision: number;
}

/** @returns null if the task cannot be claimed */
export function claim({ task }: TaskState, terms: ClaimTerms, now: number): Transition | null {
  if (task.status !== "pending" || isPast(task.deadline, now)) return null;
  const { workerId, lease } = terms;
  const token = Math.max(terms.revision, (task.endedClaim?.token ?? 0) + 1);
  const expiresAt = clampClaimExpiry(task, now, now + (lease ?? terms.defaultLease));
  return {
    action: "claim",
    after: {
      task: startAttempt(task, task.attempts + 1, now),
      claim: { token, workerId, claimedAt: now, heartbeatAt: now, expiresAt, lease },
    },
  };
}

/** All that a claim changes in its task. */
export function startAttempt(task: Task, attempts: number, startedAt: number): Task {
  const message = task.message && { message: { firstClaimedAt: startedAt, ...task.message } };
  return { ...task, ...message, status: "running", notBefore: null, finishedAt: null, attempts, startedAt };
}

/** Returns the extended claim. This is not a transition, because the task is unchanged. */
export function heartbeat(state: TaskState, token: number, lease: number, now: number): Claim {
  const activeClaim = requireClaim(state, token);
  const end = clampClaimExpiry(state.task, activeClaim.claimedAt, Number.POSITIVE_INFINITY);
  if (now >= end) throw createStaleTokenError(state, token, "this attempt has timed out");
  const expiresAt = clampClaimExpiry(state.task, activeClaim.claimedAt, now + lease);
  return { ...activeClaim, heartbeatAt: now, expiresAt };
}

/** The claim, valid at least until `time` if the attempt's time limit and the task's deadline allow it. */
export function extendClaim(task: Task, activeClaim: Claim, time: number): Claim {
  return {
    ...activeClaim,
    expiresAt: Math.max(activeClaim.expiresAt, clampClaimExpiry(task, activeClaim.claimedAt, time)),
  };
}

/** @returns null if this claim has already completed the task */
export function complete(state: TaskState, token: number, result: JsonText, now: number): Transition | null {
  if (wasEndedBy(state, token, "complete")) return null;
  const activeClaim = requireClaim(state, token);
  const task: Task = { ...state.task, status: "completed", result, error: null, finishedAt: now };
  return { action: "complete", after: endClaim(task, activeClaim, "complete") };
}

/**
 * Completes a task whatever its current claim, as deleting a message does, even if it failed because its last claim expired.
 * A message loses its body.
 * @returns null if the task is otherwise finished
 */
export function acknowledge({ task, claim: activeClaim }: TaskState, now: number): Transition | null {
  if (isFinal(task.status) && !(task.status === "failed" && task.error?.reason === "claim-expired")) return null;
  const withoutBody = task.message && { payload: jsonNull, size: 0 };
  const next: Task = { ...task, ...withoutBody, status: "completed", notBefore: null, error: null, finishedAt: now };
  const after = activeClaim === null ? { task: next, claim: null } : endClaim(next, activeClaim, "complete");
  return { action: "complete", after };
}

/** @returns null if this claim has already failed the task */
export function fail(
  state: TaskState,
  token: number,
  failure: Failure,
  retry: RetrySettings,
  now: number,
): Transition | null {
  if (wasEndedBy(state, token, "fail")) return null;
  const activeClaim = requireClaim(state, token);
  const { message, details, retryAfter } = failure;
  const isDone = hasRejectedResult(activeClaim);
  const error: TaskError = { reason: isDone ? "result-too-large" : "error", message, details };
  const task: Task = { ...state.task, error };
  const willRetry = failure.retryable && !isDone && hasAttemptsLeft(task) && !isPast(task.deadline, now);
  const next: Task = !willRetry
    ? { ...task, status: "failed", finishedAt: now }
    : retryAfter === 0
      ? requeue(task, now)
      : { ...task, status: "scheduled", notBefore: now + (retryAfter ?? retryDelay(task.attempts, retry)) };
  return { action: "fail", after: endClaim(next, activeClaim, "fail"), reason: message };
}

/**
 * Returns a task to the queue after `delay`. The attempt does not count.
 * @returns null if this claim has already released the task
 */
export function release(state: TaskState, token: number, now: number, delay = 0): Transition | null {
  if (wasEndedBy(state, token, "release")) return null;
  const activeClaim = requireClaim(state, token);
  const task: Task = { ...state.task, attempts: state.task.attempts - 1 };
  const next: Task = hasRejectedResult(activeClaim)
    ? { ...state.task, status: "failed", error: getExpiryError(state.task, activeClaim), finishedAt: now }
    : delay > 0
      ? { ...task, status: "scheduled", notBefore: now + delay }
      : requeue(task, now);
  return { action: "release", after: endClaim(next, activeClaim, "release") };
}

/**
 * Ends an expired claim. The attempt counts.
 * @returns null if there is no claim or it has not expired
 */
export function expire(state: TaskState, now: number): Transition | null {
  const { task, claim: activeClaim } = state;
  if (activeClaim === null || activeClaim.expiresAt > now) return null;
  const error = getExpiryError(task, activeClaim);
  // A rejected error report may have said that the task is not retryable.
  const isLastAttempt =
    activeClaim.rejectedReport !== undefined || (!hasAttemptsLeft(task) && !isPast(task.deadline, now));
  const next: Task = isLastAttempt
    ? { ...task, status: "failed", error, finishedAt: now }
    : requeue({ ...task, error }, now);
  return { action: "expire", after: endClaim(next, activeClaim, "expire"), reason: (next.error ?? error).message };
}

function getExpiryError(task: Task, { workerId, rejectedReport }: Claim): TaskError {
  const message = `worker ${workerId} missed its heartbeats or timed out in attempt ${task.attempts}`;
  return { reason: "claim-expired", message, details: jsonNull, ...rejectedReport };
}

/** Inspecting a dead-letter queue must not remove its tasks. */
function hasAttemptsLeft(task: Task): boolean {
  return task.attempts < task.maxAttempts || task.deadLetter !== undefined;
}

/** A message gets the retention of its new queue. Any other task keeps its submitter's deadline. */
function getMovedDeadline(task: Task, retention: number | undefined): number | null {
  return task.message === undefined || retention === undefined ? task.deadline : getEnqueueTime(task) + retention;
}

/** The work is done, so another attempt would repeat its side effects. */
function hasRejectedResult({ rejectedReport }: Claim): boolean {
  return rejectedReport?.reason === "result-too-large";
}

/** Moves a pending or failed task to a dead-letter queue. */
export function deadLetter({ task }: TaskState, type: string, retention: number | undefined, now: number): Transition {
  // As in SQS, the retention of a FIFO message restarts.
  const waiting = { ...task, finishedAt: null, ...(task.message && task.orderKey && { restartedAt: now }) };
  const deadline = getMovedDeadline(waiting, retention);
  const moved = { ...waiting, type, deadline, deadLetter: { source: task.type, attempts: task.attempts } };
  return { action: "dead-letter", after: { task: requeue(moved, now), claim: null }, reason: `from ${task.type}` };
}

/** Moves a pending task out of a dead-letter queue, and resets its attempts. */
export function redrive({ task }: TaskState, type: string, retention: number | undefined, now: number): Transition {
  const reset = { ...task, type, deadLetter: undefined, restartedAt: now, attempts: 0, error: null };
  const moved = { ...reset, deadline: getMovedDeadline(reset, retention) };
  return { action: "redrive", after: { task: requeue(moved, now), claim: null }, reason: `from ${task.type}` };
}

/** @returns null if the task is finished or already has this deadline */
export function changeDeadline({ task, claim: activeClaim }: TaskState, deadline: number): Transition | null {
  if (isFinal(task.status) || task.deadline === deadline) return null;
  return { action: "deadline-change", after: { task: { ...task, deadline }, claim: activeClaim } };
}

/** Moves a scheduled task to pending once its delay has passed. */
export function due(state: TaskState, now: number): Transition | null {
  const { task } = state;
  if (task.status !== "scheduled" || task.notBefore === null || task.notBefore > now) return null;
  return { action: "due", after: { task: requeue(task, now), claim: null } };
}

/** Fails a waiting task whose deadline has passed. */
export function passDeadline(state: TaskState, now: number): Transition | null {
  const { task } = state;
  const waiting = task.status === "pending" || task.status === "scheduled";
  if (!waiting || !isPast(task.deadline, now)) return null;
  return { action: "deadline", after: { task: failPastDeadline(task, now), claim: null }, reason: "deadline-exceeded" };
}

/** Requeues a failed, cancelled or scheduled task and resets its attempts. A new deadline replaces the old one. */
export function retry(state: TaskState, deadline: number | null | undefined, now: number): Transition {
  const { task } = state;
  if (task.status !== "failed" && task.status !== "cancelled" && task.status !== "scheduled") {
    throw createStatusConflictError(task, "retried", "failed, cancelled or scheduled");
  }
  const until = deadline === undefined ? task.deadline : deadline;
  if (isPast(until, now)) {
    throw new ApiProblem(
      "conflict",
      `task ${task.id} has passed its deadline ${formatTime(until)}; set a later \`deadline\`, or null for none`,
      { members: { task_status: task.status } },
    );
  }
  const moved = task.deadLetter && { deadLetter: { ...task.deadLetter, attempts: 0 } };
  const reset: Task = {
    ...task,
    ...moved,
    restartedAt: now,
    deadline: until,
    attempts: 0,
    finishedAt: null,
    error: null,
    result: jsonNull,
  };
  return { action: "retry", after: { task: requeue(reset, now), claim: null } };
}

/** @returns null if the task is already cancelled */
export function cancel(state: TaskState, reason: string | undefined, now: number): Transition | null {
  const { task, claim: activeClaim } = state;
  if (task.status === "cancelled") return null;
  if (isFinal(task.status)) throw createStatusConflictError(task, "cancelled", "pending, scheduled or running");
  const next: Task = { ...task, status: "cancelled", notBefore: null, finishedAt: now };
  const after = activeClaim === null ? { task: next, claim: null } : endClaim(next, activeClaim, "cancel");
  return { action: "cancel", after, ...(reason === undefined ? {} : { reason }) };
}

function retryDelay(attempts: number, retrying: RetrySettings): number {
  // A message has unlimited attempts, and 0 times Infinity is NaN.
  const exponent = Math.min(Math.max(0, attempts - 1), 100);
  return Math.min(retrying.maxDelay, Math.round(retrying.delay * retrying.backoff ** exponent));
}

function requeue(task: Task, now: number): Task {
  if (isPast(task.deadline, now)) return failPastDeadline(task, now);
  return { ...task, status: "pending", notBefore: null, queuedAt: now };
}

function failPastDeadline(task: Task, now: number): Task {
  const message = `not finished before its deadline ${formatTime(task.deadline)}`;
  const error: TaskError = { reason: "deadline-exceeded", message, details: jsonNull };
  return { ...task, status: "failed", notBefore: null, error, finishedAt: now };
}

function endClaim(task: Task, activeClaim: Claim, outcome: EndedClaim["outcome"]): TaskState {
  return {
    task: { ...task, endedClaim: { token: activeClaim.token, workerId: activeClaim.workerId, outcome } },
    claim: null,
  };
}

function wasEndedBy(state: TaskState, token: number, outcome: EndedClaim["outcome"]): boolean {
  const { endedClaim } = state.task;
  return endedClaim !== null && endedClaim.token === token && endedClaim.outcome === outcome;
}

export function requireClaim(state: TaskState, token: number): Claim {
  if (state.claim !== null && state.claim.token === token) return state.claim;
  const reason =
    state.claim === null
      ? `the task is ${state.task.status}`
      : `a later claim holds the task (worker ${state.claim.workerId})`;
  throw createStaleTokenError(state, token, reason);
}

function createStaleTokenError(state: TaskState, token: number, reason: string): ApiProblem {
  return taskProblem(
    "fencing-token-stale",
    `fencing_token ${token} no longer holds task ${state.task.id}: ${reason}; stop working on it and claim a new task`,
    { members: { task_status: state.task.status } },
  );
}

function createStatusConflictError(task: Task, action: string, wanted: string): ApiProblem {
  return new ApiProblem("conflict", `task ${task.id} is ${task.status}; only a ${wanted} task can be ${action}`, {
    members: { task_status: task.status },
  });
}

/** Returns `wanted`, capped by the attempt's time limit and the task's deadline. */
function clampClaimExpiry(task: Task, claimedAt: number, wanted: number): number {
  const limit = task.timeout === null ? Number.POSITIVE_INFINITY : claimedAt + task.timeout;
  return Math.min(wanted, limit, task.deadline ?? Number.POSITIVE_INFINITY);
}

function isPast(time: number | null, now: number): boolean {
  return time !== null && time <= now;
}

function formatTime(time: number | null): string {
  return time === null ? "" : new Date(time).toISOString();
}
