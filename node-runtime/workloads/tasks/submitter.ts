/** Creates tasks, unless they are duplicates or the queue is full or in maintenance. */
import { toProblem } from "../../http/error-handlers.ts";
import { ApiProblem } from "../../http/problem.ts";
import { assertCapacity } from "./admission.ts";
import { getSubmissionTime } from "./bulk/bulk-operation.ts";
import type { TaskContext } from "./context.ts";
import { Duplicates } from "./duplicates.ts";
import type { QueueState } from "./engine/queue-state.ts";
import { detach } from "./engine/task-cache.ts";
import { maintenanceProblem } from "./maintenance.ts";
import type { Draft } from "./submission.ts";
import { encodeTask } from "./task-codec.ts";
import { withoutContents } from "./task-reader.ts";
import { createIdGenerator, type TaskState } from "./task.ts";
import { submit, type Submission, type Transition } from "./transitions.ts";

export interface Submitted {
  readonly state: TaskState;
  /** False if it is a duplicate of this earlier task. */
  readonly created: boolean;
}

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
   * Queues a new task, or returns the one that it duplicates.
   * @throws ApiProblem `invalid-request`, `body-too-large`, `queue-full`, `maintenance`; `conflict` if the idempotency key
   * was used for a different submission
   */
  async submit(draft: Draft, actor: string): Promise<Submitted> {
    const [submitted] = await this.#submit([draft], actor, [], (earlier) => earlier);
    return submitted as Submitted;
  }

  /**
   * Checks all submissions before it writes any. They may need several transactions, so an outage can interrupt them.
   * @throws ApiProblem as {@link submit} does; if some tasks were queued, `task_ids` has their IDs and null for the others
   */
  async submitAll(drafts: readonly Draft[], actor: string): Promise<Submitted[]> {
    const ids: (string | null)[] = [];
    try {
      return await this.#submit(drafts, actor, ids, withoutContents);
    } catch (error) {
      const problem = toProblem(error);
      if (problem.members["outcome"] !== "unknown" && ids.every((id) => id === null)) throw error;
      const detail = `the batch was interrupted; the tasks in task_ids are queued, and others may be: ${problem.message}`;
      throw problem.withDetail(detail, { members: { outcome: "unknown", task_ids: ids } });
    }
  }

  /** Returns the transition that creates a task, with the settings of its type. */
  prepare(queue: QueueState, { submission, applyPolicy }: Draft, id = this.#nextId()): Transition {
    const now = this.#deps.now();
    const fields = applyPolicy(queue.limits.getPolicy(submission.type), now);
    const completed = { ...submission, ...fields, payload: detach(submission.payload) };
    return submit(id, completed, now, getSubmissionTime(queue, now));
  }

  /** @throws ApiProblem `queue-full`, `maintenance` */
  admit(queue: QueueState, transitions: readonly Transition[], actor: string): void {
    const { settings, metrics } = this.#deps;
    const tasks = transitions.map(({ after }) => after.task);
    assertCapacity(this.#deps, queue, tasks, actor);
    if (queue.maintenance === null || tasks.length === 0) return;
    metrics.reject("maintenance");
    throw maintenanceProblem("new tasks", queue.maintenance, settings().maintenanceRetryAfter);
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
    drafts: readonly Draft[],
    actor: string,
    ids: (string | null)[],
    trim: (earlier: TaskState) => TaskState,
  ): Promise<Submitted[]> {
    const { engine, reader, now } = this.#deps;
    for (const { submission } of drafts) this.#assertSize(submission);
    ids.push(...drafts.map(() => null));
    return engine.runCommand(async (queue) => {
      const duplicates = new Duplicates(queue, now());
      await duplicates.load(drafts, async (id) => reader.find(id).then((earlier) => earlier && trim(earlier)));
      return () => {
        const prepared = new Map(duplicates.selectNew(drafts).map((draft) => [draft, this.prepare(queue, draft)]));
        this.admit(queue, [...prepared.values()], actor);
        return drafts.map((draft, index): Submitted => {
          const transition = prepared.get(draft);
          if (transition === undefined) return { state: duplicates.getEarlier(draft), created: false };
          const { task, operations } = duplicates.register(draft, transition.after.task);
          const onCommit = (): void => void (ids[index] = task.id);
          const named = { ...transition, after: { task, claim: null } };
          return { state: queue.write(null, named, actor, { operations, onCommit }), created: true };
        });
      };
    });
  }
}
