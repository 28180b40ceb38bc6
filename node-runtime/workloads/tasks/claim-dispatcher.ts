/**
 * Assigns tasks to this node's claim requests. Concurrent requests share one queue read and one transaction. Requests that
 * find nothing wait for a matching task. The store decides which node wins a task: the second claim fails on the task's
 * revision, and its request tries the next task.
 */
import { tooManyOpen } from "../../http/connection-limiter.ts";
import { ApiProblem } from "../../http/problem.ts";
import type { TaskContext } from "./context.ts";
import { followUpRead } from "./follow-up-reads.ts";
import { type LocatedTask, queuePrefix, typeQueuePrefix } from "./layout.ts";
import { maintenanceProblem, notInMaintenance } from "./maintenance.ts";
import { claim, deadLetter, passDeadline, release, type Transition } from "./transitions.ts";
import { type Candidate, CandidateReader } from "./types/candidates.ts";
import type { RedrivePolicy } from "./types/type-policies.ts";
import { WaiterRegistry } from "./waiter-registry.ts";

export interface ClaimRequest {
  readonly workerId: string;
  /** Empty means all types. */
  readonly types: readonly string[];
  /** Maximum number of tasks. */
  readonly limit: number;
  /** Milliseconds to wait for the first task. */
  readonly wait: number;
  /** Default: `tasks.heartbeat_timeout`. */
  readonly lease?: number | undefined;
  /** Aborts if the client disconnects or is rejected from now on. In the latter case the reason is the ApiProblem. */
  readonly signal?: AbortSignal;
}

/** Maximum tasks assigned per round, about what fits in one transaction. */
const tasksPerRound = 64;

/** Maximum queues read per round. */
const queuesPerRound = 32;

/** Rounds in which a request may lose every task to other nodes before it is rejected with a retry hint. A long poll keeps waiting. */
const maximumLostRounds = 8;

interface Waiter {
  readonly request: ClaimRequest;
  /** Sequence number of the request. */
  readonly arrival: number;
  readonly queues: readonly string[];
  readonly claimed: LocatedTask[];
  readonly finish: (problem?: unknown) => void;
  lostRounds: number;
  /** Its wait has timed out, so it takes what is available and returns. */
  timedOut: boolean;
  /** Too many requests are already waiting, so it takes what is available or is rejected. */
  readonly overLimit: boolean;
}

export class ClaimDispatcher {
  readonly #deps: TaskContext;
  readonly #waiters = new WaiterRegistry<Waiter>();
  readonly #candidates: CandidateReader;
  #arrivals = 0;
  #waitingEnded = false;
  #running: Promise<void> | null = null;

  constructor(deps: TaskContext) {
    this.#deps = deps;
    this.#candidates = new CandidateReader(deps, (type) => {
      this.wake([type]);
    });
  }

  get waiting(): number {
    return this.#waiters.all.size;
  }

  /**
   * Claims up to `limit` tasks, waiting for the first one. Returns none on timeout.
   * @throws ApiProblem `maintenance`; `overloaded` if other nodes kept winning or too many requests are waiting
   */
  async claim(request: ClaimRequest): Promise<readonly LocatedTask[]> {
    const { settings, writer } = this.#deps;
    const tasks = await this.#wait(request);
    // Rewriting a claim stores its token, which it needs to survive a switchover. If that fails, the claim is still valid.
    if (settings().hasStandbys)
      await Promise.allSettled(
        tasks.flatMap((located) => (located.claim ? [writer.writeClaim(located, located.claim)] : [])),
      );
    return tasks;
  }

  #wait(request: ClaimRequest): Promise<readonly LocatedTask[]> {
    return new Promise((resolve, reject) => {
      const onTimeout = () => {
        waiter.timedOut = true;
        this.#waiters.wake(waiter);
        this.#pump();
      };
      const timer = request.wait > 0 ? setTimeout(onTimeout, request.wait) : undefined;
      const onAbort = () => {
        const reason: unknown = request.signal?.reason;
        waiter.finish(reason instanceof ApiProblem ? reason : undefined);
      };
      const waiter: Waiter = {
        request,
        arrival: (this.#arrivals += 1),
        queues: getQueuePrefixes(request),
        claimed: [],
        lostRounds: 0,
        timedOut: request.wait <= 0 || this.#waitingEnded,
        overLimit: request.wait > 0 && this.waiting >= this.#deps.settings().maxWaiting,
        finish: (problem) => {
          clearTimeout(timer);
          request.signal?.removeEventListener("abort", onAbort);
          if (!this.#waiters.remove(waiter)) return;
          if (problem === undefined || waiter.claimed.length > 0) resolve(waiter.claimed);
          else reject(problem instanceof Error ? problem : new Error("the claim failed", { cause: problem }));
        },
      };
      request.signal?.addEventListener("abort", onAbort, { once: true });
      this.#waiters.add(waiter);
      if (request.signal?.aborted === true) onAbort();
      else this.#pump();
    });
  }

  /** Signals newly queued tasks; `types` has one entry per task. Without `types`, all waiters check again. */
  wake(types?: readonly string[]): void {
    if (types === undefined) for (const waiter of this.#waiters.all) this.#waiters.wake(waiter);
    else {
      for (const [type, tasks] of Map.groupBy(types, (type) => type)) {
        this.#waiters.wakeFirst(typeQueuePrefix(type), tasks.length);
      }
      this.#waiters.wakeFirst(queuePrefix, types.length);
    }
    this.#pump();
  }

  /** Ends long polling: current waiters get a response, and later requests take only what is available. */
  endWaiting(): void {
    this.#waitingEnded = true;
    for (const waiter of this.#waiters.all) waiter.timedOut = true;
    this.wake();
  }

  /** Responds to all waiters and resolves when no round is in progress. */
  async stop(): Promise<void> {
    this.endWaiting();
    while (this.#running !== null) await this.#running;
    this.#candidates.close();
  }

  #pump(): void {
    if (this.#waiters.woken.size > 0) this.#running ??= this.#run();
  }

  async #run(): Promise<void> {
    // Requests from the same event loop iteration share the first round.
    await new Promise((resolve) => setImmediate(resolve));
    while (this.#waiters.woken.size > 0) {
      const round = this.#selectRound();
      const queues = new Set(round.flatMap((waiter) => waiter.queues));
      try {
        await this.#round(round, queues);
      } catch (error) {
        for (const waiter of round) waiter.finish(error);
        // The failed waiters may have been the only ones woken for a task.
        for (const queue of queues) this.#waiters.wakeFirst(queue, tasksPerRound);
      }
    }
    this.#running = null;
  }

  /** Selects the waiters for a round, longest-waiting first. */
  #selectRound(): Waiter[] {
    const round: Waiter[] = [];
    const queues = new Set<string>();
    let wanted = 0;
    for (const waiter of this.#waiters.woken) {
      for (const queue of waiter.queues) queues.add(queue);
      if (round.length > 0 && queues.size > queuesPerRound) break;
      this.#waiters.clearWoken(waiter);
      round.push(waiter);
      wanted += waiter.request.limit - waiter.claimed.length;
      if (wanted >= tasksPerRound) break;
    }
    return round.sort((a, b) => a.arrival - b.arrival);
  }

  async #round(round: readonly Waiter[], queues: ReadonlySet<string>): Promise<void> {
    const [state, candidates] = await Promise.all([this.#deps.maintenance.read(), this.#candidates.read(queues)]);
    const taken = new Set<string>();
    if (state === null) {
      const serving = round.map(async (waiter) => {
        const assigned = assignCandidates(waiter, candidates, taken);
        const isPassedOver = assigned.length === 0 && waiter.queues.some((queue) => candidates.has(queue));
        // The claims of the earlier requests may fail, so its queue is not known to be empty.
        if (isPassedOver && waiter.timedOut && waiter.claimed.length === 0) this.#waiters.wake(waiter);
        else await this.#serve(waiter, assigned);
      });
      await Promise.all(serving);
    } else {
      const problem = maintenanceProblem("claims", state, this.#deps.settings().maintenanceRetryAfter);
      for (const waiter of round) waiter.finish(problem);
    }
    // Keep checking a queue until it is seen empty: it may have more tasks beyond its head, and a claim may have failed.
    for (const [queue, head] of candidates) {
      const remaining = head.filter(({ id }) => !taken.has(id)).length;
      this.#waiters.wakeFirst(queue, Math.max(remaining, 1));
    }
  }

  async #serve(waiter: Waiter, candidates: readonly Candidate[]): Promise<void> {
    // Await every claim even if one fails, because the tasks that were won must reach the worker.
    const attempts = await Promise.allSettled(candidates.map((candidate) => this.#claim(waiter, candidate)));
    const failure = attempts.find((result) => result.status === "rejected");
    if (failure === undefined)
      this.#settle(
        waiter,
        attempts.map((result) => (result.status === "fulfilled" ? result.value : "lost")),
      );
    else waiter.finish(failure.reason);
  }

  async #claim(waiter: Waiter, { id, revision, gate }: Candidate): Promise<ClaimResult> {
    const { reader, recent, writer, metrics, settings, now } = this.#deps;
    const { workerId, lease } = waiter.request;
    const located = recent.takePending(id, revision) ?? (await reader.find(id, followUpRead));
    if (located?.task.type !== gate.type || located.task.status !== "pending") return "lost";
    const removal =
      passDeadline(located, now()) ??
      (gate.policy.queue?.redrive && (await this.#toDeadLetter(located, gate.policy.queue.redrive)));
    if (removal) {
      const outcome = await writer.write(located, removal, { actor: "coordinator" });
      return outcome.committed ? "cleared" : "lost";
    }
    const transition = claim(located, workerId, lease ?? settings().heartbeatTimeout, now(), lease !== undefined);
    if (transition === null) return "lost";
    const guards = [notInMaintenance, ...gate.guards];
    const outcome = await writer.write(located, transition, { actor: workerId, guards, shared: gate.shared });
    if (!outcome.committed) {
      metrics.conflict();
      this.#candidates.reportConflict();
      return "lost";
    }
    if (this.#waiters.all.has(waiter)) waiter.claimed.push(outcome.located);
    else await this.#releaseClaim(outcome.located, workerId);
    return "won";
  }

  /** Returns null if the task has attempts left, or if the dead-letter queue has been deleted. */
  async #toDeadLetter(located: LocatedTask, { type, maxAttempts }: RedrivePolicy): Promise<Transition | null> {
    const { task } = located;
    if (task.attempts - (task.deadLetter?.attempts ?? 0) < maxAttempts) return null;
    const { policies, now } = this.#deps;
    const { queue } = (await policies.read(type, followUpRead)).policy;
    return queue === undefined ? null : deadLetter(located, type, queue.retention, now());
  }

  /** Releases a claim whose client disconnected during the commit. */
  async #releaseClaim(located: LocatedTask, workerId: string): Promise<void> {
    const transition = release(located, located.claim?.token ?? 0, this.#deps.now());
    if (transition !== null) await this.#deps.writer.write(located, transition, { actor: workerId });
  }

  #settle(waiter: Waiter, results: readonly ClaimResult[]): void {
    const won = results.filter((result) => result === "won").length;
    if (won > 0 && (waiter.claimed.length >= waiter.request.limit || won < results.length)) waiter.finish();
    else if (results.length === 0) {
      if (waiter.claimed.length > 0 || waiter.timedOut) waiter.finish();
      else if (waiter.overLimit) waiter.finish(createTooManyWaitersError(this.#deps.settings().maxWaiting));
    } else if (results.every((result) => result === "lost")) {
      waiter.lostRounds += 1;
      if (waiter.lostRounds >= maximumLostRounds && waiter.timedOut)
        waiter.finish(waiter.request.wait > 0 ? undefined : createContentionError());
    } else waiter.lostRounds = 0;
    if (results.length > 0) this.#waiters.wake(waiter);
  }
}

/** `cleared`: the task has failed at its deadline, or was moved to a dead-letter queue. */
type ClaimResult = "won" | "lost" | "cleared";

function createContentionError(): ApiProblem {
  return new ApiProblem("overloaded", "other nodes claimed every task that was tried; try again", {
    headers: { "retry-after": "1" },
  });
}

function createTooManyWaitersError(limit: number): ApiProblem {
  const detail = `no task is pending, and ${limit} claims are already waiting, which is the limit (half of network.max_concurrent_connections)`;
  return tooManyOpen(detail);
}

function getQueuePrefixes({ types }: ClaimRequest): string[] {
  return types.length === 0 ? [queuePrefix] : types.map(typeQueuePrefix);
}

/** Picks the best tasks for a request from those not yet assigned in this round. */
function assignCandidates(
  waiter: Waiter,
  candidates: ReadonlyMap<string, readonly Candidate[]>,
  taken: Set<string>,
): Candidate[] {
  const wanted = Math.min(tasksPerRound, waiter.request.limit - waiter.claimed.length);
  const free = waiter.queues
    .flatMap((queue) => candidates.get(queue) ?? [])
    .filter(({ id }) => !taken.has(id))
    .sort((a, b) => (a.order < b.order ? -1 : 1))
    .slice(0, wanted);
  for (const { id } of free) taken.add(id);
  return free;
}
