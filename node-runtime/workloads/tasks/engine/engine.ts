/**
 * Runs all changes of the tasks in rounds. A round lets its commands read, applies them in memory in order, commits, and only
 * then responds. A round without changes verifies the fence instead, so every response was true at some moment of its request.
 */
import { setImmediate } from "node:timers/promises";
import { activeSpan, runInSharedSpan, type Span, type SpanStart, traceCall } from "../../../common/spans.ts";
import { retryLater } from "../../../http/problem.ts";
import { StoreFullError } from "../../../store/errors.ts";
import type { TaskContext } from "../context.ts";
import { formatVersion } from "../layout.ts";
import { taskProblem } from "../problems.ts";
import { type Change, FencedError } from "./fence.ts";
import { listOutdatedNodes } from "./ownership.ts";
import { NotCountedError, type QueueDeps, QueueState } from "./queue-state.ts";

/**
 * Reads what it needs, and returns a function that decides and writes without waiting. The store does not have the changes of
 * the round's other commands, so that function must ask the state for them. A command is repeated if it was not applied.
 */
export type Command<Result> = (queue: QueueState) => Promise<() => Result>;

interface Job {
  readonly command: Command<unknown>;
  readonly span: Span | undefined;
  readonly resolve: (result: unknown) => void;
  readonly reject: (error: unknown) => void;
  attempts: number;
}

/** A job that has been applied in memory, and the positions of its changes in the round. */
interface AppliedJob {
  readonly job: Job;
  readonly start: number;
  readonly end: number;
  readonly respond: () => void;
}

interface EngineDeps extends QueueDeps, Pick<TaskContext, "cluster" | "counts"> {
  readonly onFenced: () => void;
}

const jobsPerRound = 256;

/** Two nodes that both act as the owner keep fencing each other. */
const maxAttempts = 8;

/** How long a round waits for the counts of a node that has them. They lag only by its watch. */
const countsWaitMilliseconds = 1_000;

const commitSpan = (): SpanStart => ({ name: "tasks commit", kind: "internal" });

export class Engine {
  readonly #deps: EngineDeps;
  #state: QueueState | undefined;
  #jobs: Job[] = [];
  #lastJobs: Job[] = [];
  /** They get a round of their own, because new jobs could fail it again and again. */
  #repeated: Job[] = [];
  #running: Promise<void> | undefined;
  #round: Promise<void> = Promise.resolve();

  constructor(deps: EngineDeps) {
    this.#deps = deps;
  }

  get waiting(): number {
    return this.#jobs.length + this.#repeated.length;
  }

  /** Resolves when the current round ends. */
  get inFlight(): Promise<void> {
    return this.#round;
  }

  /** Runs a command that needs no reads. */
  run<Result>(apply: (queue: QueueState) => Result): Promise<Result> {
    return this.runCommand((queue) => Promise.resolve(() => apply(queue)));
  }

  /**
   * @param options `isLast`: it starts after the round's other commands have been applied, even if one of those calls this
   * @throws what the command throws, the store's errors, and ApiProblem `overloaded` or `upgrade-in-progress`
   */
  runCommand<Result>(command: Command<Result>, { isLast = false } = {}): Promise<Result> {
    return traceCall(commitSpan, () => {
      const { promise, resolve, reject } = Promise.withResolvers<unknown>();
      const enqueue = (): void => {
        (isLast ? this.#lastJobs : this.#jobs).push(job);
        this.#running ??= this.#runRounds();
      };
      // Only this command waits for the counts of a node that has just started.
      const fail = (error: unknown): void => {
        if (error instanceof NotCountedError) this.#deps.counts.current().then(enqueue, reject);
        else reject(error);
      };
      const job: Job = { command, span: activeSpan(), resolve, reject: fail, attempts: 0 };
      enqueue();
      return promise as Promise<Result>;
    });
  }

  /** Frees the state of an idle engine. The next command loads it again. */
  release(): void {
    if (this.#running === undefined) this.#state = undefined;
  }

  async drained(): Promise<void> {
    while (this.#running !== undefined) await this.#running;
  }

  async #runRounds(): Promise<void> {
    while (this.waiting + this.#lastJobs.length > 0) {
      // Callers from the same event loop iteration share the round.
      await setImmediate();
      const jobs = this.#repeated.length > 0 ? this.#repeated.splice(0) : this.#jobs.splice(0, jobsPerRound);
      await (this.#round = runInSharedSpan(jobs, () => this.#runRound(jobs)));
    }
    this.#running = undefined;
  }

  async #runRound(jobs: readonly Job[]): Promise<void> {
    let queue: QueueState;
    try {
      queue = await this.#open();
    } catch (error) {
      this.#state = undefined;
      for (const { reject } of [...jobs, ...this.#lastJobs.splice(0)]) reject(error);
      return;
    }
    const applied = await applyJobs(queue, jobs);
    const lastJobs = this.#lastJobs.splice(0);
    if (lastJobs.length > 0) applied.push(...(await applyJobs(queue, lastJobs)));
    const { changes, fence } = queue;
    let start = 0;
    let end = 0;
    try {
      if (changes.length === 0 || queue.needsVerification) await fence.verify();
      do {
        end = fence.findTransactionEnd(changes, start);
        const committed = changes.slice(start, end);
        if (committed.length > 0) await fence.commit(committed);
        for (const change of committed) change.onCommit?.();
        const unfinished = applied.findIndex((each) => each.end > end);
        for (const { respond } of applied.splice(0, unfinished === -1 ? Infinity : unfinished)) respond();
        start = end;
      } while (start < changes.length);
      queue.endRound();
    } catch (error) {
      this.#state = undefined;
      if (error instanceof FencedError) this.#deps.onFenced();
      const failed = findFailedJobs(applied, changes, { start, end }, error);
      for (const each of applied) {
        const { job } = each;
        job.attempts += 1;
        if (failed.includes(each) || job.attempts === maxAttempts) job.reject(toClientError(error));
        else (lastJobs.includes(job) ? this.#lastJobs : this.#repeated).push(job);
      }
      // Those that wait for a task must notice what the failed commit may have changed.
      this.#deps.onClaimable();
    }
  }

  async #open(): Promise<QueueState> {
    const queue = (this.#state ??= await QueueState.load(this.#deps));
    const { store, cluster, counts } = this.#deps;
    const { format } = queue.fence;
    // A node that has not joined its cluster does not know the others.
    if (format < formatVersion && (cluster.nodes().length === 0 || listOutdatedNodes(this.#deps, format).length > 0)) {
      const extras = { headers: { "retry-after": "1" }, members: { outcome: "not-applied" } };
      throw taskProblem(
        "upgrade-in-progress",
        "a node of an earlier release still serves the tasks; it did not respond, or does not allow this node's address (security.client_networks, ip_allowlist)",
        extras,
      );
    }
    await queue.ready.refill(store);
    if (!queue.isCounted && counts.isComplete)
      await counts.current(undefined, countsWaitMilliseconds).then(queue.setUsage.bind(queue), () => undefined);
    return queue;
  }
}

async function applyJobs(queue: QueueState, jobs: readonly Job[]): Promise<AppliedJob[]> {
  const prepared = await Promise.allSettled(jobs.map(({ command }) => command(queue)));
  return jobs.map((job, index) => {
    const start = queue.changes.length;
    let respond: () => void;
    try {
      const outcome = prepared[index];
      if (outcome?.status !== "fulfilled") throw outcome?.reason;
      respond = job.resolve.bind(undefined, outcome.value());
    } catch (error) {
      respond = job.reject.bind(undefined, error);
    }
    return { job, start, end: queue.changes.length, respond };
  });
}

/** Returns the jobs that get the error of a transaction. No change of the others has been applied, so they can be repeated. */
function findFailedJobs(
  applied: readonly AppliedJob[],
  changes: readonly Change[],
  transaction: { start: number; end: number },
  error: unknown,
): readonly AppliedJob[] {
  const partial = applied.filter(({ start }) => start < transaction.start);
  if (error instanceof FencedError) return partial;
  if (transaction.end === 0) return applied;
  const included = applied.filter(({ start, end }) => start < end && start < transaction.end);
  // A full store rejects new tasks, and eventually results.
  for (const actions of error instanceof StoreFullError ? [["submit"], ["complete", "fail"]] : []) {
    const adding = included.filter(({ start, end }) =>
      changes.slice(start, end).some(({ record }) => actions.includes(record?.action ?? "")),
    );
    if (adding.length > 0) return [...partial, ...adding];
  }
  return included;
}

function toClientError(error: unknown): unknown {
  return error instanceof FencedError
    ? retryLater("overloaded", "other nodes keep changing the tasks; try again")
    : error;
}
