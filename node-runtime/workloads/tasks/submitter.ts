/** Creates tasks, unless their idempotency keys are known or the queue is full or in maintenance. */
import { toProblem } from "../../http/error-handlers.ts";
import { ApiProblem } from "../../http/problem.ts";
import type { Guard } from "./committer.ts";
import type { TaskContext } from "./context.ts";
import { encodeTask, idempotencyKey, type LocatedTask, maintenanceKey } from "./layout.ts";
import { maintenanceProblem, notInMaintenance } from "./maintenance.ts";
import { retryOnConflict, taskProblem } from "./problems.ts";
import { createIdGenerator, type Idempotency } from "./task.ts";
import { withoutContents } from "./task-reader.ts";
import { submit, type Submission } from "./transitions.ts";

export interface Submitted {
  readonly located: LocatedTask;
  /** False if the idempotency key was known. */
  readonly created: boolean;
}

/** The earlier task, or what a new one must store and guard. */
type Lookup =
  | { readonly earlier: LocatedTask }
  | { readonly earlier?: undefined; readonly idempotency: Idempotency | null; readonly guards: readonly Guard[] };

const withoutKey: Lookup = { idempotency: null, guards: [] };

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
    this.#assertSize(submission);
    return retryOnConflict("the submission", async () => {
      const lookup = await this.#lookUp(submission);
      if (lookup.earlier === undefined) {
        await this.#deps.ledgers.refresh();
        this.assertCapacity(1);
      }
      return this.#write(submission, lookup, actor);
    });
  }

  /**
   * Checks all submissions before it writes any. They need several transactions, so an outage can interrupt them.
   * @throws ApiProblem as {@link submit} does; if some tasks were queued, `task_ids` has their IDs and null for the others
   */
  async submitAll(submissions: readonly Submission[], actor: string): Promise<Submitted[]> {
    for (const submission of submissions) this.#assertSize(submission);
    const lookups: Lookup[] = [];
    // Earlier tasks are read with their payloads and results.
    for (let first = 0; first < submissions.length; first += 32) {
      const step = await Promise.all(submissions.slice(first, first + 32).map((each) => this.#lookUp(each)));
      lookups.push(
        ...step.map((each) => (each.earlier === undefined ? each : { earlier: withoutContents(each.earlier) })),
      );
    }
    await this.#deps.ledgers.refresh();
    this.assertCapacity(lookups.filter(({ earlier }) => earlier === undefined).length);
    const outcomes = await Promise.allSettled(
      submissions.map(
        async (submission, index) =>
          (await this.#write(submission, lookups[index] ?? withoutKey, actor)) ?? this.submit(submission, actor),
      ),
    );
    const submitted = outcomes.map((outcome) => (outcome.status === "fulfilled" ? outcome.value : null));
    const failure = outcomes.find((outcome) => outcome.status === "rejected");
    if (failure === undefined) return submitted.filter((each) => each !== null);
    const problem = toProblem(failure.reason);
    const isUnknown = outcomes.some(
      (outcome) => outcome.status === "rejected" && toProblem(outcome.reason).members.outcome === "unknown",
    );
    if (!isUnknown && !submitted.some((each) => each?.created)) throw failure.reason;
    const members = { outcome: "unknown", task_ids: submitted.map((each) => each?.located.task.id ?? null) };
    const detail = `the batch was interrupted; the tasks in task_ids are queued, and others may be: ${problem.message}`;
    throw problem.withDetail(detail, { members });
  }

  /**
   * Must be called in the same tick as the commit, because uncommitted changes count towards the limit.
   * @throws ApiProblem `queue-full`
   */
  assertCapacity(tasks: number): void {
    const { ledgers, settings, metrics } = this.#deps;
    const { maxQueued } = settings();
    const queued = ledgers.queuedCount();
    if (tasks === 0 || queued + tasks <= maxQueued) return;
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

  /** @returns undefined if a guard failed */
  async #write(submission: Submission, lookup: Lookup, actor: string): Promise<Submitted | undefined> {
    if (lookup.earlier !== undefined) return { located: lookup.earlier, created: false };
    const { writer, now } = this.#deps;
    const transition = submit(this.#nextId(), { ...submission, idempotency: lookup.idempotency }, now());
    const outcome = await writer.write(null, transition, { actor, guards: [notInMaintenance, ...lookup.guards] });
    if (outcome.committed) return { located: outcome.located, created: true };
    if (outcome.stale.has(maintenanceKey)) await this.#rejectIfInMaintenance();
    return undefined;
  }

  /**
   * Idempotency keys are scoped by type. A task uses the unscoped name if it is free, because earlier releases look only
   * there. The scoped name is longer than any key that a client can send.
   */
  async #lookUp({ type, idempotency }: Submission): Promise<Lookup> {
    if (idempotency === null) return withoutKey;
    const { key, digest } = idempotency;
    const scoped = JSON.stringify([type, key]).padEnd(256);
    const [shared, own] = await Promise.all([this.#readName(key), this.#readName(scoped)]);
    const task = shared.located?.task;
    const earlier = own.located ?? (type === (task?.idempotency?.type ?? task?.type) ? shared.located : null);
    if (earlier === null) {
      const stored = shared.located === null ? { key, digest, type } : { key: scoped, clientKey: key, digest };
      return { idempotency: stored, guards: [shared.guard, own.guard] };
    }
    if (earlier.task.idempotency?.digest === digest) return { earlier };
    throw new ApiProblem(
      "conflict",
      `idempotency_key ${JSON.stringify(key)} was used for a different submission; use a new key`,
      { members: { task_id: earlier.task.id } },
    );
  }

  async #readName(name: string): Promise<{ located: LocatedTask | null; guard: Guard }> {
    const key = idempotencyKey(name);
    const entry = await this.#deps.store.get(key);
    const located = entry === null ? null : await this.#deps.reader.find(entry.value);
    return { located, guard: { key, target: "modRevision", revision: entry?.modRevision ?? 0 } };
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
