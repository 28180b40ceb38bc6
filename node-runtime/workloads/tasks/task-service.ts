/** The operations on single tasks. Each applies the pure state machine in the engine. */
import { compactJson, jsonNull, type JsonText, toJsonText } from "../../common/json-text.ts";
import { ApiProblem } from "../../http/problem.ts";
import { assertCapacity } from "./admission.ts";
import type { TaskContext } from "./context.ts";
import type { QueueState } from "./engine/queue-state.ts";
import { taskNotFound } from "./problems.ts";
import { fitToLimit, parseDeadline, parseSubmission, type SubmissionBody } from "./submission.ts";
import { reservedBytes, type Submitted, type Submitter } from "./submitter.ts";
import { encodeTask, type StoredTask } from "./task-codec.ts";
import { type Claim, isOfType, type Task, type TaskState } from "./task.ts";
import * as transitions from "./transitions.ts";
import type { Failure, Transition } from "./transitions.ts";

const maxErrorLength = 4_000;
const maxDetailBytes = 16 * 1024;

/** The length of an error that fits in {@link reservedBytes} even if every character is escaped. */
const shortErrorLength = 400;

/** A transition and its actor. The transition is null if it has already been applied. */
type Decision = readonly [Transition | null, string];

interface TaskServiceDeps extends TaskContext {
  submitter: Submitter;
}

export class TaskService {
  readonly #deps: TaskServiceDeps;

  constructor(deps: TaskServiceDeps) {
    this.#deps = deps;
  }

  /** @throws ApiProblem `invalid-request`, and those of {@link Submitter.submit} */
  async submit(body: SubmissionBody, actor: string): Promise<Submitted> {
    const { settings, now, submitter } = this.#deps;
    return submitter.submit(parseSubmission(body, settings(), now()), actor);
  }

  /**
   * Extends a claim by its lease.
   * @param lease replaces the claim's lease, even with a shorter one
   * @throws ApiProblem `not-found`, `fencing-token-stale`
   */
  heartbeat(id: string, token: number, lease?: number): Promise<TaskState> {
    const { settings, now } = this.#deps;
    return this.#changeClaim(id, (state) => {
      const length = lease ?? state.claim?.lease ?? settings().heartbeatTimeout;
      return { ...transitions.heartbeat(state, token, length, now()), ...(lease !== undefined && { lease }) };
    });
  }

  /**
   * Completes a task with a result. Idempotent for the same token.
   * @param types the task must have one of them, unless there are none
   * @throws ApiProblem `body-too-large`; the worker may then send a smaller result, and the task is not run again
   */
  async complete(id: string, token: number, result: JsonText, types: readonly string[] = []): Promise<TaskState> {
    const { settings, now } = this.#deps;
    try {
      return await this.change(id, (state) => {
        if (!isOfType(types, state.task.type)) throw taskNotFound(id);
        const completion = transitions.complete(state, token, result, now());
        if (completion === null) return [null, ""];
        const maximum = Math.min(settings().maxResultBytes, this.#getFreeBytes(state.task, result));
        const fitted = fitToLimit("result", result, Math.max(maximum, jsonNull.length));
        return [fitted === result ? completion : transitions.complete(state, token, fitted, now()), getWorkerId(state)];
      });
    } catch (error) {
      if (error instanceof ApiProblem && error.code === "body-too-large")
        await this.recordRejectedReport(id, token, { reason: "result-too-large", message: error.message });
      throw error;
    }
  }

  /** Remembers the cause, in case the worker sends no other report. */
  async recordRejectedReport(id: string, token: number, report: NonNullable<Claim["rejectedReport"]>): Promise<void> {
    await this.#changeClaim(id, (state) => {
      const claim = transitions.requireClaim(state, token);
      return {
        ...claim,
        rejectedReport: claim.rejectedReport?.reason === "result-too-large" ? claim.rejectedReport : report,
      };
    });
  }

  /** Ends an attempt without a result. The task is either retried or marked as failed. An oversized error is shortened. */
  fail(id: string, token: number, failure: Failure): Promise<TaskState> {
    const { settings, now } = this.#deps;
    return this.change(id, (state, queue) => {
      const { retry } = settings();
      const policy = queue.limits.getPolicy(state.task.type);
      const { retryDelay: delay = retry.delay, retryBackoff: backoff = retry.backoff } = policy;
      const maxDelay = policy.retryMaxDelay ?? Math.max(retry.maxDelay, delay);
      const fitted = shortenFailure(failure, maxErrorLength, maxDetailBytes);
      const text = toJsonText(fitted);
      const isTooLarge = Buffer.byteLength(text) > this.#getFreeBytes(state.task, text);
      const stored = isTooLarge ? shortenFailure(failure, shortErrorLength, jsonNull.length) : fitted;
      return [transitions.fail(state, token, stored, { delay, backoff, maxDelay }, now()), getWorkerId(state)];
    });
  }

  /** Returns a task to the queue after `delay`. The attempt does not count. */
  release(id: string, token: number, delay?: number): Promise<TaskState> {
    const { now } = this.#deps;
    return this.change(id, (state) => [transitions.release(state, token, now(), delay), getWorkerId(state)]);
  }

  /** Queues a failed, cancelled or scheduled task immediately and resets its attempts. */
  async retry(id: string, deadline: string | null | undefined, actor: string): Promise<TaskState> {
    const { now } = this.#deps;
    const parsedDeadline = deadline === undefined ? undefined : parseDeadline(deadline, now());
    return this.change(id, (state, queue) => {
      const transition = transitions.retry(state, parsedDeadline, now());
      if (state.task.status !== "scheduled") assertCapacity(this.#deps, queue, [transition.after.task], actor);
      return [transition, actor];
    });
  }

  /** Cancels an unfinished task. Its worker finds out on its next call. */
  cancel(id: string, reason: string | undefined, actor: string): Promise<TaskState> {
    return this.change(id, (state) => [transitions.cancel(state, reason, this.#deps.now()), actor]);
  }

  /** Deletes a task in any status, without waiting for its retention period. */
  purge(id: string, actor: string): Promise<void> {
    return this.#withTask(id, (stored, queue) => {
      queue.remove(stored, actor);
    });
  }

  /**
   * Applies a transition to the task's current state.
   * @throws ApiProblem `not-found`, `conflict`
   */
  change(id: string, decide: (state: TaskState, queue: QueueState) => Decision): Promise<TaskState> {
    return this.#withTask(id, (stored, queue) => {
      const [transition, actor] = decide(stored, queue);
      return transition === null ? stored : queue.write(stored, transition, actor);
    });
  }

  #changeClaim(id: string, decide: (state: TaskState) => Claim): Promise<TaskState> {
    return this.#withTask(id, (stored, queue) => queue.writeClaim(stored, decide(stored)));
  }

  #withTask<Result>(id: string, apply: (stored: StoredTask, queue: QueueState) => Result): Promise<Result> {
    return this.#deps.engine.runCommand(async (queue) => {
      await queue.reads.loadTask(id);
      return () => apply(queue.get(id), queue);
    });
  }

  /** Returns the bytes that the task has left for a result or an error; Infinity if `text` clearly fits. */
  #getFreeBytes(task: Task, text: JsonText): number {
    const { maximumValueBytes } = this.#deps.store.limits;
    if ((task.payload.length + text.length) * 4 < maximumValueBytes) return Infinity;
    return maximumValueBytes - reservedBytes / 4 - Buffer.byteLength(encodeTask({ ...task, error: null }));
  }
}

function shortenFailure(failure: Failure, maxLength: number, maxBytes: number): Failure {
  const { message, details } = failure;
  const suffix = `… (truncated from ${message.length} characters)`;
  const short =
    message.length <= maxLength ? message : message.slice(0, maxLength - suffix.length).toWellFormed() + suffix;
  const compact = Buffer.byteLength(details) <= maxBytes ? details : compactJson(details);
  const bytes = Buffer.byteLength(compact);
  return {
    ...failure,
    message: short === "" ? "the worker reported a failure without a message" : short,
    details:
      bytes <= maxBytes ? compact : toJsonText({ omitted: `the details had ${bytes} bytes, which is too large` }),
  };
}

function getWorkerId(state: TaskState): string {
  return state.claim?.workerId ?? state.task.endedClaim?.workerId ?? "unknown";
}
