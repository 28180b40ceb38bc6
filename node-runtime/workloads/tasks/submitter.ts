/** Creates tasks, unless their idempotency keys are known or the queue is full or in maintenance. */
import { toProblem } from "../../http/error-handlers.ts";
import { ApiProblem } from "../../http/problem.ts";
import type { TaskContext } from "./context.ts";
import type { QueueState } from "./engine/queue-state.ts";
import { detach } from "./engine/task-cache.ts";
import { idempotencyKey } from "./layout.ts";
import { maintenanceProblem } from "./maintenance.ts";
import { taskProblem } from "./problems.ts";
import { encodeTask } from "./task-codec.ts";
import { withoutContents } from "./task-reader.ts";
import { createIdGenerator, type TaskState } from "./task.ts";
import { submit, type Submission } from "./transitions.ts";

export interface Submitted {
  readonly state: TaskState;
  /** False if the idempotency key was known. */
  readonly created: boolean;
}

/** The tasks that have the names of a request's idempotency keys, as of the start of the round. */
type NamedTasks = Map<string, TaskState>;

/** Earlier tasks are read with their payloads and results. */
const namesPerStep = 64;

/** Bytes by which a stored task must be able to grow: its claim's outcome and a short error. */
export const reservedBytes = 4 * 1024;

export class Submitter {
  readonly #deps: TaskContext;
  readonly #nextId: () => string;

  constructor(deps: TaskContext) {
    this.#deps = deps;
    this.#nextId = createIdGenerator(deps.now);
  }

  /**
   * Queues a new task, or returns the existing task with the same type and idempotency key.
   * @throws ApiProblem `body-too-large`, `queue-full`, `maintenance`; `conflict` if the idempotency key was used for a
   * different submission
   */
  async submit(submission: Submission, actor: string): Promise<Submitted> {
    const [submitted] = await this.#submit([submission], actor, [], (earlier) => earlier);
    return submitted as Submitted;
  }

  /**
   * Checks all submissions before it writes any. They may need several transactions, so an outage can interrupt them.
   * @throws ApiProblem as {@link submit} does; if some tasks were queued, `task_ids` has their IDs and null for the others
   */
  async submitAll(submissions: readonly Submission[], actor: string): Promise<Submitted[]> {
    const ids: (string | null)[] = [];
    try {
      return await this.#submit(submissions, actor, ids, withoutContents);
    } catch (error) {
      const problem = toProblem(error);
      if (problem.members["outcome"] !== "unknown" && ids.every((id) => id === null)) throw error;
      const detail = `the batch was interrupted; the tasks in task_ids are queued, and others may be: ${problem.message}`;
      throw problem.withDetail(detail, { members: { outcome: "unknown", task_ids: ids } });
    }
  }

  /** @throws ApiProblem `queue-full` */
  assertCapacity({ counts }: QueueState, tasks: number): void {
    const { settings, metrics } = this.#deps;
    const { maxQueued } = settings();
    const queued = counts.pending + counts.scheduled;
    if (queued + tasks <= maxQueued) return;
    metrics.reject("queue-full");
    const detail =
      queued >= maxQueued
        ? `${maxQueued} tasks are already waiting`
        : `${queued} tasks are waiting, and ${tasks} more would exceed the limit of ${maxQueued}`;
    throw taskProblem("queue-full", `${detail} (tasks.max_queued); try again later`, {
      headers: { "retry-after": "1" },
    });
  }

  /** A task that cannot grow could never be claimed, and would fail the transactions of other tasks. */
  #assertSize(submission: Submission): void {
    const maximum = this.#deps.store.limits.maximumValueBytes - reservedBytes;
    if (submission.payload.length * 4 < maximum) return;
    const bytes = Buffer.byteLength(encodeTask(submit("", submission, 0).after.task));
    if (bytes <= maximum) return;
    const detail = `a task must have at most ${maximum} bytes as JSON, got ${bytes}`;
    throw new ApiProblem("body-too-large", `${detail}; store its payload elsewhere and pass a reference`);
  }

  /**
   * @param ids receives the ID of each new task once it is committed
   * @param trim reduces an earlier task to what the caller needs
   */
  async #submit(
    submissions: readonly Submission[],
    actor: string,
    ids: (string | null)[],
    trim: (earlier: TaskState) => TaskState,
  ): Promise<Submitted[]> {
    const { engine, now } = this.#deps;
    for (const submission of submissions) this.#assertSize(submission);
    ids.push(...submissions.map(() => null));
    return engine.runCommand(async (queue) => {
      const named = await this.#readNamedTasks(submissions.flatMap(listNames), trim);
      return () => {
        const taken = new Set<string>();
        const resolved = submissions.map((submission) => resolveSubmission(submission, queue, named, taken));
        this.#admit(queue, resolved.filter((each) => !("task" in each)).length);
        return resolved.map((each, index): Submitted => {
          if ("task" in each) return { state: each, created: false };
          const transition = submit(this.#nextId(), { ...each, payload: detach(each.payload) }, now());
          const onCommit = (): void => void (ids[index] = transition.after.task.id);
          return { state: queue.write(null, transition, actor, { onCommit }), created: true };
        });
      };
    });
  }

  async #readNamedTasks(names: readonly string[], trim: (earlier: TaskState) => TaskState): Promise<NamedTasks> {
    const { store, reader } = this.#deps;
    const named: NamedTasks = new Map();
    const read = async (name: string): Promise<void> => {
      const entry = await store.get(idempotencyKey(name));
      const earlier = entry && (await reader.find(entry.value));
      if (earlier !== null) named.set(name, trim(earlier));
    };
    for (let first = 0; first < names.length; first += namesPerStep)
      await Promise.all(names.slice(first, first + namesPerStep).map(read));
    return named;
  }

  #admit(queue: QueueState, tasks: number): void {
    const { settings, metrics } = this.#deps;
    if (tasks === 0) return;
    this.assertCapacity(queue, tasks);
    if (queue.maintenance === null) return;
    metrics.reject("maintenance");
    throw maintenanceProblem("new tasks", queue.maintenance, settings().maintenanceRetryAfter);
  }
}

/**
 * Idempotency keys are scoped by type. A task uses the unscoped name if it is free, because the tasks of earlier releases are
 * only there. The scoped name is longer than any key that a client can send.
 */
function listNames({ type, idempotency }: Submission): [] | [unscoped: string, scoped: string] {
  return idempotency === null ? [] : [idempotency.key, JSON.stringify([type, idempotency.key]).padEnd(256)];
}

/**
 * Returns the earlier task with the submission's idempotency key, or else the submission with the name that it will use.
 * @param taken the unscoped names that the request's other submissions will use
 * @throws ApiProblem `conflict`
 */
function resolveSubmission(
  submission: Submission,
  queue: QueueState,
  named: NamedTasks,
  taken: Set<string>,
): TaskState | Submission {
  const { type, idempotency } = submission;
  const [key, scoped] = listNames(submission);
  if (idempotency === null || key === undefined || scoped === undefined) return submission;
  const find = (name: string): TaskState | null => {
    const id = queue.getWritten(idempotencyKey(name));
    return id === undefined ? (named.get(name) ?? null) : id === null ? null : queue.find(id);
  };
  const shared = find(key);
  const earlier = find(scoped) ?? (type === (shared?.task.idempotency?.type ?? shared?.task.type) ? shared : null);
  const { digest } = idempotency;
  if (earlier === null) {
    const isFree = shared === null && !taken.has(key);
    taken.add(key);
    return { ...submission, idempotency: isFree ? { key, digest, type } : { key: scoped, clientKey: key, digest } };
  }
  if (earlier.task.idempotency?.digest === digest) return earlier;
  throw new ApiProblem(
    "conflict",
    `idempotency_key ${JSON.stringify(key)} was used for a different submission; use a new key`,
    {
      members: { task_id: earlier.task.id },
    },
  );
}
