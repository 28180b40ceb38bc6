/** Task operations on the store. Each method reads, applies the pure state machine, and commits with fencing. */
import { checksumOf } from "@quorumkit/schema";
import { compactJson, comparableJson, jsonNull, type JsonText } from "../../common/json-text.ts";
import { ApiProblem } from "../../http/problem.ts";
import type { SubmissionBody } from "./task-routes.ts";
import type { TaskContext } from "./context.ts";
import { claimKey, idempotencyKey, type LocatedTask, maintenanceKey, putClaim } from "./layout.ts";
import { maintenanceProblem, notInMaintenance } from "./maintenance.ts";
import type { TaskSettings } from "./settings.ts";
import { createIdGenerator } from "./task.ts";
import * as transitions from "./transitions.ts";
import type { Submission, Transition } from "./transitions.ts";
import { taskProblem } from "./problems.ts";

// Parses and validates a client's submission and fills in the defaults. Pure.

/** @throws ApiProblem `invalid-request`, `body-too-large` */
function parseSubmission(body: SubmissionBody, settings: TaskSettings, now: number): Submission {
  const { lowest, highest } = settings.priorities;
  const priority = body.priority ?? clamp(settings.priorities.default, lowest, highest);
  if (priority < lowest || priority > highest) {
    throw createInvalidRequestError(`priority must be between ${lowest} and ${highest}, got ${priority}`);
  }
  const maxAttempts = body.max_attempts ?? settings.retry.maxAttempts;
  if (maxAttempts > settings.retry.maxAttempts) {
    throw createInvalidRequestError(`max_attempts must be at most ${settings.retry.maxAttempts}, got ${maxAttempts}`);
  }
  const payload = fitToLimit("payload", body.payload ?? jsonNull, settings.maxPayloadBytes);
  const timeout = body.timeout_seconds ?? null;
  return {
    type: body.type,
    payload,
    priority,
    labels: body.labels ?? {},
    deadline: body.deadline === undefined ? defaultDeadline(settings, now) : parseDeadline(body.deadline, now),
    timeout: timeout === null ? null : Math.round(timeout * 1000),
    maxAttempts,
    idempotency:
      body.idempotency_key === undefined ? null : { key: body.idempotency_key, digest: computeSubmissionDigest(body) },
  };
}

/**
 * Parses a future deadline into milliseconds since the epoch.
 * @throws ApiProblem `invalid-request`
 */
function parseDeadline(text: string | null, now: number): number | null {
  if (text === null) return null;
  const time = Date.parse(text);
  if (Number.isNaN(time))
    throw createInvalidRequestError(`deadline must be a time like 2026-01-31T12:00:00Z, got ${JSON.stringify(text)}`);
  if (time <= now)
    throw createInvalidRequestError(
      `deadline must be later than ${new Date(now).toISOString()}, got ${JSON.stringify(text)}`,
    );
  return time;
}

/**
 * Returns the JSON verbatim, or compacted if only its whitespace and escapes exceed the limit.
 * @throws ApiProblem `body-too-large` if it is too large even when compacted
 */
function fitToLimit(field: string, text: JsonText, maximum: number): JsonText {
  if (text.length * 3 <= maximum || Buffer.byteLength(text) <= maximum) return text;
  const compact = compactJson(text);
  const bytes = Buffer.byteLength(compact);
  if (bytes <= maximum) return compact;
  throw new ApiProblem(
    "body-too-large",
    `${field} must have at most ${maximum} bytes as JSON, got ${bytes}; store it elsewhere and pass a reference`,
  );
}

function defaultDeadline(settings: TaskSettings, now: number): number | null {
  return settings.defaultDeadline === null ? null : now + settings.defaultDeadline;
}

/** Returns a digest of the submission that ignores whitespace and key order. */
function computeSubmissionDigest({ idempotency_key: _, payload, ...rest }: SubmissionBody): string {
  return checksumOf(payload === undefined ? rest : { ...rest, payload: comparableJson(payload) });
}

function clamp(value: number, low: number, high: number): number {
  return Math.min(Math.max(value, low), high);
}

function createInvalidRequestError(detail: string): ApiProblem {
  return new ApiProblem("invalid-request", detail);
}

/** Attempts before a change that keeps conflicting with other writers fails. */
const maxAttemptsOnConflict = 4;

/** Bytes reserved in a stored value for the task's fields other than payload and result. */
const envelopeBytes = 16 * 1024;

export class TaskService {
  readonly #deps: TaskContext;
  readonly #nextId: () => string;

  constructor(deps: TaskContext) {
    this.#deps = deps;
    this.#nextId = createIdGenerator(deps.now);
  }

  /**
   * Queues a new task, or returns the existing task with the same idempotency key.
   * @throws ApiProblem `invalid-request`, `body-too-large`, `queue-full`, `maintenance`; `conflict` if the idempotency key
   * was used for a different submission
   */
  async submit(
    body: SubmissionBody,
    actor: string,
  ): Promise<{ readonly located: LocatedTask; readonly created: boolean }> {
    const { settings, now, writer } = this.#deps;
    const submission = parseSubmission(body, settings(), now());
    for (let attempt = 0; attempt < maxAttemptsOnConflict; attempt += 1) {
      const earlier = await this.#findSubmitted(submission);
      if (earlier !== null) return { located: earlier, created: false };
      await this.#deps.ledgers.refresh();
      this.#assertQueueCapacity();
      const transition = transitions.submit(this.#nextId(), submission, now());
      const name = submission.idempotency;
      const guards =
        name === null
          ? [notInMaintenance]
          : [notInMaintenance, { key: idempotencyKey(name.key), target: "createRevision", revision: 0 } as const];
      const outcome = await writer.write(null, transition, { actor, guards });
      if (outcome.committed) return { located: outcome.located, created: true };
      if (outcome.stale.has(maintenanceKey)) await this.#rejectIfInMaintenance();
    }
    throw createConflictError("the submission");
  }

  /**
   * Extends a claim by the heartbeat timeout.
   * @throws ApiProblem `not-found`, `fencing-token-stale`
   */
  async heartbeat(id: string, token: number): Promise<LocatedTask> {
    const { reader, committer, settings, now } = this.#deps;
    for (let attempt = 0; attempt < maxAttemptsOnConflict; attempt += 1) {
      const located = await reader.get(id);
      const claim = transitions.heartbeat(located, token, settings().heartbeatTimeout, now());
      const outcome = await committer.commit({
        guards: [{ key: claimKey(id), target: "modRevision", revision: located.claimRevision }],
        operations: [putClaim(id, claim)],
        records: [],
      });
      if (outcome.committed) return { ...located, claim, claimRevision: outcome.revision };
    }
    throw createConflictError(`task ${id}`);
  }

  /** Completes a task with a result. Idempotent for the same token. */
  complete(id: string, token: number, result: JsonText): Promise<LocatedTask> {
    const { settings, now, store } = this.#deps;
    const allowed = fitToLimit("result", result, settings().maxResultBytes);
    return this.#change(id, (located) => {
      const remainingBytes = store.limits.maximumValueBytes - envelopeBytes - Buffer.byteLength(located.task.payload);
      return [
        transitions.complete(located, token, fitToLimit("result", allowed, remainingBytes), now()),
        getWorkerId(located),
      ];
    });
  }

  /** Ends an attempt without a result. The task is either retried later or marked as failed. */
  fail(id: string, token: number, failure: transitions.Failure): Promise<LocatedTask> {
    const { settings, now } = this.#deps;
    const details = fitToLimit("error", failure.details, maximumDetailBytes);
    return this.#change(id, (located) => [
      transitions.fail(located, token, { ...failure, details }, settings().retry, now()),
      getWorkerId(located),
    ]);
  }

  /** Returns a task to the queue. The attempt does not count. */
  release(id: string, token: number): Promise<LocatedTask> {
    return this.#change(id, (located) => [transitions.release(located, token, this.#deps.now()), getWorkerId(located)]);
  }

  /** Queues a failed, cancelled or scheduled task immediately and resets its attempts. */
  async retry(id: string, deadline: string | null | undefined, actor: string): Promise<LocatedTask> {
    const { now, ledgers } = this.#deps;
    const parsedDeadline = deadline === undefined ? undefined : parseDeadline(deadline, now());
    await ledgers.refresh();
    return this.#change(id, (located) => {
      const transition = transitions.retry(located, parsedDeadline, now());
      if (located.task.status !== "scheduled") this.#assertQueueCapacity();
      return [transition, actor];
    });
  }

  /** Cancels an unfinished task. Its worker finds out on its next call. */
  cancel(id: string, reason: string | undefined, actor: string): Promise<LocatedTask> {
    return this.#change(id, (located) => [transitions.cancel(located, reason, this.#deps.now()), actor]);
  }

  /** Deletes a task in any status, without waiting for its retention period. */
  async purge(id: string, actor: string): Promise<void> {
    const { reader, writer } = this.#deps;
    for (let attempt = 0; attempt < maxAttemptsOnConflict; attempt += 1) {
      if (await writer.remove(await reader.get(id), actor)) return;
    }
    throw createConflictError(`task ${id}`);
  }

  async #change(id: string, decide: (located: LocatedTask) => Decision): Promise<LocatedTask> {
    const { reader, writer } = this.#deps;
    for (let attempt = 0; attempt < maxAttemptsOnConflict; attempt += 1) {
      const located = await reader.get(id);
      const [transition, actor] = decide(located);
      if (transition === null) return located;
      const outcome = await writer.write(located, transition, { actor });
      if (outcome.committed) return outcome.located;
    }
    throw createConflictError(`task ${id}`);
  }

  /** Returns the task that was submitted with the same idempotency key, if any. */
  async #findSubmitted({ idempotency }: Submission): Promise<LocatedTask | null> {
    if (idempotency === null) return null;
    const entry = await this.#deps.store.get(idempotencyKey(idempotency.key));
    if (entry === null) return null;
    const located = await this.#deps.reader.find(entry.value);
    if (located !== null && located.task.idempotency?.digest !== idempotency.digest) {
      throw new ApiProblem(
        "conflict",
        `idempotency_key ${JSON.stringify(idempotency.key)} was used for a different submission; use a new key`,
        { members: { task_id: located.task.id } },
      );
    }
    return located;
  }

  /** Must be called in the same tick as the commit, because uncommitted changes count towards the limit. */
  #assertQueueCapacity(): void {
    const { ledgers, settings, metrics } = this.#deps;
    const { maxQueued } = settings();
    if (ledgers.queuedCount() < maxQueued) return;
    metrics.reject("queue-full");
    throw taskProblem("queue-full", `${maxQueued} tasks are already waiting (tasks.max_queued); try again later`, {
      headers: { "retry-after": "1" },
    });
  }

  /** Throws unless maintenance mode has been disabled in the meantime. */
  async #rejectIfInMaintenance(): Promise<void> {
    const { maintenance, settings, metrics } = this.#deps;
    const state = await maintenance.read();
    if (state === null) return;
    metrics.reject("maintenance");
    throw maintenanceProblem("new tasks", state, settings().maintenanceRetryAfter);
  }
}

/** Maximum size of a worker's error details. */
const maximumDetailBytes = 16 * 1024;

/** A transition and its actor. The transition is null if it has already been applied. */
type Decision = readonly [Transition | null, string];

function getWorkerId(located: LocatedTask): string {
  return located.claim?.workerId ?? located.task.endedClaim?.workerId ?? "unknown";
}

function createConflictError(subject: string): ApiProblem {
  return new ApiProblem("conflict", `${subject} was changed concurrently; read its current state and try again`);
}
