/**
 * Assigns each request to a backend: immediately if a slot is free, otherwise after queueing it. It is one class because all
 * steps share the queue and the reused evaluation.
 */
import { inferenceMetrics } from "@quorumkit/schema";
import { RetryBudget, windowSeconds } from "../../../common/retrier.ts";
import { SlidingWindowCounter } from "../../../common/sliding-count.ts";
import type { TypedCounter, HistogramSeries } from "../../../metrics/metrics.ts";
import type { Decision } from "../routes.ts";
import { getBuild } from "../fleet/catalog.ts";
import type { ClusterFleet } from "../fleet/fleet.ts";
import type { LiveBackend } from "../fleet/live-backend.ts";
import type { InferenceContext, Placement, PlacementRequest, Priority, Scheduler, SchedulingQuery } from "../types.ts";
import { type DecisionFilter, type DecisionInput, DecisionLog, explainDecision } from "./decisions.ts";
import {
  NoBackendError,
  OllamaRouteError,
  QueueFullError,
  QueueTimeoutError,
  type SchedulingError,
  UnknownModelError,
} from "./errors.ts";
import { evaluate, Evaluation } from "./evaluate.ts";
import { AffinityCache } from "./affinity-cache.ts";
import { type QueueItem, RequestQueue, type ServeResult } from "./queue.ts";

const rateSeconds = 10;
const retrySeconds = 60;
const maxRetryAfterSeconds = 60;
const noneExcluded: ReadonlySet<string> = new Set();

interface SchedulerOptions extends Pick<InferenceContext, "settings" | "metrics" | "now"> {
  fleet: Pick<ClusterFleet, "holders" | "served" | "onChange" | "onSlotFreed">;
}

/** A queued request. */
interface Waiter extends QueueItem {
  readonly request: PlacementRequest;
  readonly since: number;
  readonly resolve: (placement: Placement) => void;
  readonly reject: (reason: unknown) => void;
  readonly onAbort: () => void;
  readonly timer: NodeJS.Timeout;
}

export class RequestScheduler implements Scheduler {
  readonly #options: SchedulerOptions;
  readonly #budget: RetryBudget;
  readonly #affinityCache = new AffinityCache();
  readonly #log = new DecisionLog();
  readonly #queue = new RequestQueue<Waiter>();
  readonly #evaluation = new Evaluation();
  readonly #finished = new SlidingWindowCounter(rateSeconds);
  readonly #retries = new SlidingWindowCounter(retrySeconds);
  readonly #queueSeconds: Readonly<Record<Priority, HistogramSeries>>;
  readonly #retriesDenied: TypedCounter<never>;
  readonly #unsubscribe: readonly (() => void)[];
  #turn = 0;
  #recheck: { timer: NodeJS.Timeout; at: number } | undefined;

  constructor(options: SchedulerOptions) {
    this.#options = options;
    const { fleet, settings, metrics, now } = options;
    this.#budget = new RetryBudget(() => {
      const { budgetRatio, budgetMinimum } = settings().retries;
      return { share: budgetRatio, free: budgetMinimum * windowSeconds };
    }, now);
    const queueSeconds = metrics.histogram(inferenceMetrics.queueSeconds);
    const createSeries = (priority: Priority) => {
      queueSeconds.zero({ priority });
      return queueSeconds.labels({ priority });
    };
    this.#queueSeconds = { high: createSeries("high"), normal: createSeries("normal"), low: createSeries("low") };
    this.#retriesDenied = metrics.counter(inferenceMetrics.retriesDenied);
    metrics.gauge(inferenceMetrics.queued, (gauge) => {
      gauge.set(this.queued);
    });
    metrics.gauge(inferenceMetrics.queueLimit, (gauge) => {
      gauge.set(settings().queue.maxLength);
    });
    this.#unsubscribe = [
      fleet.onChange(() => {
        this.#serve();
      }),
      fleet.onSlotFreed((backend) => {
        this.#serve(backend);
      }),
    ];
  }

  get queued(): number {
    return this.#queue.length;
  }

  /** Requests in the last minute that were rescheduled after a backend failed them. */
  get recentRetries(): number {
    return this.#retries.sum(this.#options.now());
  }

  schedule(request: PlacementRequest): Promise<Placement> {
    const { model } = request;
    if (request.exclude.size === 0 && request.waited === 0) this.#budget.recordCall();
    // Requests that are already queued go first.
    if (this.#queue.hasModel(model)) this.#serve();
    const holders = this.#evaluate(request);
    const placement = this.#acquireSlot(request, holders, request.waited);
    if (placement !== undefined) return Promise.resolve(placement);
    const rejection = this.#findRejection(request, holders, request.waited);
    return rejection === undefined ? this.#enqueue(request) : Promise.reject(rejection);
  }

  availability(query: SchedulingQuery): "now" | "later" | "never" {
    this.#evaluate(query);
    if (this.#evaluation.chosen !== -1) return "now";
    return this.#evaluation.worthWaiting ? "later" : "never";
  }

  tryAcquireRetry(): boolean {
    const allowed = this.#budget.tryAcquire();
    if (!allowed) this.#retriesDenied.inc();
    return allowed;
  }

  /** Returns the decision that the scheduler would take now, without side effects. */
  explain({ model, prefix, priority }: Pick<PlacementRequest, "model" | "prefix" | "priority">): Decision {
    const holders = this.#evaluate({
      model,
      prefix,
      loadOptions: "",
      oneBuild: false,
      ollamaOnly: false,
      exclude: noneExcluded,
    });
    return explainDecision(this.#toDecisionInput({ requestId: "", model, priority }, holders, 0));
  }

  /** Returns the latest decisions, newest first. */
  decisions(filter: DecisionFilter = {}): readonly Decision[] {
    return this.#log.latest(filter);
  }

  /** Rejects all queued requests. */
  stop(): void {
    for (const unsubscribe of this.#unsubscribe) unsubscribe();
    clearTimeout(this.#recheck?.timer);
    for (const waiter of this.#queue.items()) {
      this.#dequeue(waiter);
      waiter.reject(new NoBackendError(waiter.model, {}, 1));
    }
  }

  /** Evaluates the backends that have the model. The result stays in `#evaluation` until the next call. */
  #evaluate(query: SchedulingQuery): readonly LiveBackend[] {
    const { fleet, settings, now } = this.#options;
    const holders = fleet.holders(query.model);
    const served = fleet.served(query.model);
    const build = served === undefined ? undefined : getBuild(served);
    const context = { settings: settings(), memory: this.#affinityCache, build, now: now(), turn: this.#turn };
    evaluate(this.#evaluation, holders, query, context);
    const noCandidate = this.#evaluation.chosen === -1 && !this.#evaluation.worthWaiting;
    if (noCandidate && !query.oneBuild) evaluate(this.#evaluation, holders, query, { ...context, build: undefined });
    return holders;
  }

  /** Acquires a slot on the chosen backend; undefined if none was chosen. */
  #acquireSlot(request: PlacementRequest, holders: readonly LiveBackend[], waited: number): Placement | undefined {
    const backend = holders[this.#evaluation.chosen];
    if (backend === undefined) return undefined;
    const { settings, now } = this.#options;
    const { scheduling, affinity } = settings();
    const { model, prefix, priority } = request;
    this.#log.add(this.#toDecisionInput(request, holders, waited));
    if (scheduling === "round_robin") this.#advance(backend);
    if (prefix !== undefined && affinity.prefix) {
      this.#affinityCache.set(model, prefix, backend.id, now() + affinity.prefixLifetime);
    }
    if (request.exclude.size > 0) this.#retries.add(now());
    this.#queueSeconds[priority].observe(waited / 1_000);
    const active = backend.begin(request);
    let released = false;
    return {
      backend,
      queueMilliseconds: waited,
      coldStart: active.load !== undefined && backend.api === "ollama",
      recordChunk: () => {
        backend.recordChunk(active);
      },
      release: (outcome) => {
        if (released) return;
        released = true;
        this.#finished.add(now());
        backend.end(outcome, active);
      },
    };
  }

  /** Weighted round robin: after its turn, a backend is due again after 1/weight. */
  #advance(backend: LiveBackend): void {
    this.#turn = Math.max(this.#turn, backend.turn);
    backend.turn = this.#turn + 1 / (backend.weight * backend.warmth);
  }

  /** Returns the error if the request cannot be queued either; undefined if it can. */
  #findRejection(
    request: PlacementRequest,
    holders: readonly LiveBackend[],
    waited: number,
  ): SchedulingError | undefined {
    const { settings } = this.#options;
    const { model } = request;
    if (holders.length === 0) return new UnknownModelError(model);
    if (request.ollamaOnly && holders.every(({ api }) => api !== "ollama")) return new OllamaRouteError(model);
    const { maxLength } = settings().queue;
    const full = waited === 0 && this.#queue.length >= maxLength;
    if (this.#evaluation.worthWaiting && !full) return undefined;
    const error = this.#evaluation.worthWaiting
      ? new QueueFullError(maxLength, this.#retryAfter())
      : new NoBackendError(model, this.#reasons(holders), this.#recoverySeconds(request, holders));
    this.#log.add(this.#toDecisionInput(request, holders, waited));
    return error;
  }

  #enqueue(request: PlacementRequest): Promise<Placement> {
    if (request.signal.aborted) return Promise.reject(getAbortError(request.signal));
    const { settings, now } = this.#options;
    const { timeout } = settings().queue;
    const recheckAt = this.#evaluation.recheckAt;
    return new Promise((resolve, reject) => {
      const onAbort = () => {
        this.#dequeue(waiter);
        reject(getAbortError(request.signal));
      };
      const timer = setTimeout(
        () => {
          const holders = this.#evaluate(request);
          const waited = now() - waiter.since;
          this.#dequeue(waiter);
          this.#log.add(this.#toDecisionInput(request, holders, waited));
          const loading = holders.some((backend) => backend.isLoading(now()));
          reject(new QueueTimeoutError(waited, this.#retryAfter(), loading));
        },
        Math.max(0, timeout - request.waited),
      );
      const waiter: Waiter = {
        model: request.model,
        priority: request.priority,
        hasExclusions: request.exclude.size > 0,
        request,
        since: now() - request.waited,
        resolve,
        reject,
        onAbort,
        timer,
      };
      this.#queue.add(waiter);
      request.signal.addEventListener("abort", onAbort, { once: true });
      this.#serveAt(recheckAt);
    });
  }

  #dequeue(waiter: Waiter): void {
    this.#queue.remove(waiter);
    clearTimeout(waiter.timer);
    waiter.request.signal.removeEventListener("abort", waiter.onAbort);
  }

  /**
   * Places queued requests while slots are free.
   * @param freed set if only one backend has changed
   */
  #serve(freed?: LiveBackend): void {
    if (this.#queue.length === 0) return;
    const { fleet } = this.#options;
    let recheckAt = Infinity;
    const isAffected = freed === undefined ? undefined : (model: string) => fleet.holders(model).includes(freed);
    this.#queue.serve((waiter) => {
      const attempt = this.#attempt(waiter);
      if (attempt === "waiting") recheckAt = Math.min(recheckAt, this.#evaluation.recheckAt);
      return attempt;
    }, isAffected);
    if (this.#queue.length > 0) this.#serveAt(recheckAt);
  }

  #attempt(waiter: Waiter): ServeResult {
    const { request, since } = waiter;
    const holders = this.#evaluate(request);
    const waited = this.#options.now() - since;
    const placement = this.#acquireSlot(request, holders, waited);
    if (placement !== undefined) {
      this.#dequeue(waiter);
      waiter.resolve(placement);
      return "dequeued";
    }
    // The request is already queued, so the queue limit does not apply.
    const rejection = this.#findRejection(request, holders, Math.max(waited, 1));
    if (rejection === undefined) return "waiting";
    this.#dequeue(waiter);
    waiter.reject(rejection);
    return "dequeued";
  }

  /** Schedules a recheck for when a backend may become available without an event. */
  #serveAt(at: number): void {
    if (at === Infinity || (this.#recheck !== undefined && this.#recheck.at <= at)) return;
    clearTimeout(this.#recheck?.timer);
    const timer = setTimeout(
      () => {
        this.#recheck = undefined;
        this.#serve();
      },
      Math.max(1, at - this.#options.now()),
    );
    timer.unref();
    this.#recheck = { timer, at };
  }

  #toDecisionInput(
    request: DecisionInput["request"],
    holders: readonly LiveBackend[],
    queueMilliseconds: number,
  ): DecisionInput {
    const { settings, now } = this.#options;
    return {
      request,
      at: now(),
      policy: settings().scheduling,
      queueMilliseconds,
      holders,
      evaluation: this.#evaluation,
    };
  }

  #reasons(holders: readonly LiveBackend[]): Record<string, string> {
    return Object.fromEntries(
      holders.map(({ id, healthy, reason }, index) => {
        const exclusion = this.#evaluation.exclusion[index] ?? "";
        return [id, exclusion === "unhealthy" && !healthy && reason !== null ? reason : exclusion];
      }),
    );
  }

  /** Returns the seconds until the first of these backends is tried again. */
  #recoverySeconds(request: PlacementRequest, holders: readonly LiveBackend[]): number {
    const { settings, now } = this.#options;
    const { openFor } = settings().breaker;
    const waits = holders.map((backend) => {
      const at = Math.max(backend.probeAt, backend.blockedUntil(request));
      return at === 0 ? openFor : at - now();
    });
    return toRetrySeconds(Math.min(...waits));
  }

  /** Estimates when the current queue will have been served, from the recent throughput. */
  #retryAfter(): number {
    const { settings, now } = this.#options;
    const pace = this.#finished.sum(now()) / rateSeconds;
    return toRetrySeconds(pace === 0 ? settings().queue.timeout : (1_000 * (this.#queue.length + 1)) / pace);
  }
}

function toRetrySeconds(milliseconds: number): number {
  return Math.min(maxRetryAfterSeconds, Math.max(1, Math.ceil(milliseconds / 1_000)));
}

function getAbortError(signal: AbortSignal): Error {
  const reason: unknown = signal.reason;
  return reason instanceof Error ? reason : new DOMException(String(reason), "AbortError");
}
