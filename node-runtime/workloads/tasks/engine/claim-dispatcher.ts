/**
 * Assigns tasks to claim requests, and lets those that find nothing wait. It runs at the end of each round, so a task and its
 * claim can share a commit.
 */
import { tooManyOpen } from "../../../http/connection-limiter.ts";
import { ApiProblem } from "../../../http/problem.ts";
import type { TaskContext } from "../context.ts";
import { maintenanceProblem } from "../maintenance.ts";
import type { TaskService } from "../task-service.ts";
import type { TaskState } from "../task.ts";
import { getShare } from "../types/shares.ts";
import { type Assignment, ClaimRound, type Claimant } from "./claim-round.ts";
import type { QueueState } from "./queue-state.ts";
import { WaiterRegistry } from "./waiter-registry.ts";

export interface ClaimRequest extends Claimant {
  /** If this is false, the request gets no tasks and returns. */
  readonly isCurrent?: (queue: QueueState) => boolean;
  /** Milliseconds to wait for the first task. */
  readonly wait: number;
  /** Aborts if the client disconnects or is rejected from now on. In the latter case the reason is the ApiProblem. */
  readonly signal?: AbortSignal | undefined;
  /** Set if another node has forwarded the request, and can delay its empty response. */
  readonly hold?: ((milliseconds: number) => void) | undefined;
}

interface Waiter {
  readonly request: ClaimRequest;
  readonly arrival: number;
  readonly types: readonly string[];
  readonly claimed: TaskState[];
  readonly finish: (problem?: unknown) => void;
  /** Its wait has timed out, so it takes what is available and returns. */
  timedOut: boolean;
  /** Too many requests are already waiting, so it takes what is available or is rejected or held. */
  readonly overLimit: boolean;
  /** After this time of the monotonic clock, it no longer skips tasks that turn out to be purged or expired. */
  readonly skipsUntil: number;
}

interface DispatcherDeps extends TaskContext {
  service: TaskService;
}

/** A held request does not notice new tasks. */
const maxHoldMilliseconds = 3_000;

export class ClaimDispatcher {
  readonly #deps: DispatcherDeps;
  readonly #waiters = new WaiterRegistry<Waiter>();
  /** For types at their rate limit. */
  readonly #timers = new Map<string, NodeJS.Timeout>();
  #arrivals = 0;
  #waitingEnded = false;
  #running: Promise<void> | undefined;

  constructor(deps: DispatcherDeps) {
    this.#deps = deps;
  }

  get waiting(): number {
    return this.#waiters.all.size;
  }

  /**
   * Claims up to `limit` tasks, waiting for the first one. Returns none on timeout.
   * @throws ApiProblem `maintenance`; `overloaded` if too many requests are waiting
   */
  claim(request: ClaimRequest): Promise<readonly TaskState[]> {
    // Forwarded requests must leave room for those that no other node can hold.
    const { maxWaiting, maxWait } = this.#deps.settings();
    const limit = maxWaiting / (request.hold === undefined ? 1 : 2);
    const own = this.#waiters.countLike(request);
    return new Promise((resolve, reject) => {
      const onTimeout = () => {
        this.#timeOut(waiter);
      };
      const timer = request.wait > 0 ? setTimeout(onTimeout, request.wait) : undefined;
      const onAbort = () => {
        const reason: unknown = request.signal?.reason;
        for (const claimed of waiter.claimed.splice(0)) this.#release(claimed);
        waiter.finish(reason instanceof ApiProblem ? reason : undefined);
      };
      const waiter: Waiter = {
        request,
        arrival: (this.#arrivals += 1),
        types: request.types,
        claimed: [],
        timedOut: request.wait <= 0 || this.#waitingEnded,
        overLimit: request.wait > 0 && own >= getShare(limit, this.waiting - own),
        skipsUntil: performance.now() + maxWait,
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

  /** @param type whose tasks may have become claimable; default: all types */
  wake(type?: string): void {
    this.#waiters.wakeType(type);
    this.#pump();
  }

  /** Makes the current waiters take what is available and return. */
  timeOutAll(): void {
    for (const waiter of this.#waiters.all) this.#timeOut(waiter);
  }

  /** Like {@link timeOutAll}, also for later requests. */
  endWaiting(): void {
    this.#waitingEnded = true;
    this.timeOutAll();
  }

  /** Responds to all waiters and resolves when no round is in progress. */
  async stop(): Promise<void> {
    this.endWaiting();
    while (this.#running !== undefined) await this.#running;
    for (const timer of this.#timers.values()) clearTimeout(timer);
  }

  #timeOut(waiter: Waiter): void {
    waiter.timedOut = true;
    this.#waiters.wake(waiter);
    this.#pump();
  }

  #pump(): void {
    if (this.#waiters.hasWoken) this.#running ??= this.#run();
  }

  async #run(): Promise<void> {
    while (this.#waiters.hasWoken) {
      const assignments = new Map<Waiter, Assignment>();
      try {
        await this.#deps.engine.runCommand((queue) => this.#assign(queue, assignments), { isLast: true });
        for (const [waiter, assignment] of assignments) this.#settle(waiter, assignment);
      } catch (error) {
        // Without a state, no waiter was visited.
        if (assignments.size === 0) this.#failWoken(error);
        for (const waiter of assignments.keys()) waiter.finish(error);
        // The failed waiters may have been the only ones that were woken for a task.
        this.#waiters.wakeType();
      }
    }
    this.#running = undefined;
  }

  #failWoken(error: unknown): void {
    const fail = (waiter: Waiter): boolean => {
      waiter.finish(error);
      return true;
    };
    this.#waiters.visitWoken(fail, () => true);
  }

  /** @param assignments is filled. It has those of the previous attempt if the command is repeated. */
  async #assign(queue: QueueState, assignments: Map<Waiter, Assignment>): Promise<() => void> {
    const { settings, now } = this.#deps;
    for (const waiter of assignments.keys()) this.#waiters.wake(waiter);
    assignments.clear();
    if (queue.maintenance !== null)
      throw maintenanceProblem("claims", queue.maintenance, settings().maintenanceRetryAfter);
    const round = new ClaimRound(this.#deps, queue);
    const pick = (waiter: Waiter): boolean => {
      const { request, claimed } = waiter;
      const isCurrent = request.isCurrent?.(queue) ?? true;
      const assignment = round.pick(request, isCurrent ? request.limit - claimed.length : 0);
      assignments.set(waiter, assignment);
      waiter.timedOut ||= !isCurrent;
      return assignment.tasks.length > 0 || !isCurrent;
    };
    this.#waiters.visitWoken(pick, () => round.hasRoom);
    for (const [type, renewsAt] of round.throttled) this.#wakeAfter(type, renewsAt - now());
    await round.loadTasks();
    return () => {
      for (const [waiter, assignment] of assignments) {
        const deliver = (claimed: TaskState): void => {
          if (this.#waiters.all.has(waiter)) waiter.claimed.push(claimed);
          else this.#release(claimed);
        };
        for (const task of assignment.tasks)
          if (!round.claim(task, waiter.request, deliver)) assignment.mayGetMore = true;
      }
      // Another request may have found nothing only because one of these has taken a task that it then could not claim.
      if ([...assignments.values()].some(({ mayGetMore }) => mayGetMore)) this.#waiters.wakeType();
    };
  }

  #settle(waiter: Waiter, { mayGetMore }: Assignment): void {
    if (mayGetMore && performance.now() < waiter.skipsUntil) this.#waiters.wake(waiter);
    else if (waiter.claimed.length > 0 || waiter.timedOut) waiter.finish();
    else if (waiter.overLimit) {
      const { hold, wait } = waiter.request;
      hold?.(Math.min(Math.round(wait), maxHoldMilliseconds));
      waiter.finish(hold === undefined ? createTooManyWaitersError(this.#deps.settings().maxWaiting) : undefined);
    }
  }

  /** Releases a claim whose client has disconnected. If that fails, the claim expires. */
  #release({ task, claim }: TaskState): void {
    this.#deps.service.release(task.id, claim?.token ?? 0).catch(() => undefined);
  }

  #wakeAfter(type: string, delay: number): void {
    clearTimeout(this.#timers.get(type));
    const wake = (): void => {
      this.#timers.delete(type);
      this.wake(type);
    };
    this.#timers.set(type, setTimeout(wake, Math.max(delay, 1)).unref());
  }
}

function createTooManyWaitersError(limit: number): ApiProblem {
  const detail = `no task is pending, and too many claims of this type are waiting; all types share a limit of ${limit} (half of network.max_concurrent_connections)`;
  return tooManyOpen(detail);
}
