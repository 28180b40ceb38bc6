/**
 * Assigns each request to a backend: immediately if a slot is free, otherwise after queueing it. It is one class because all
 * steps share the queue and the reused evaluation.
 */
import { inferenceMetrics } from "@quorumkit/schema";
import { RetryBudget, windowSeconds } from "../../../common/retrier.ts";
import { SlidingWindowCounter } from "../../../common/sliding-count.ts";
import type { TypedCounter, HistogramSeries, Metrics } from "../../../metrics/metrics.ts";
import type { LiveFleet } from "../fleet/fleet.ts";
import type { LiveBackend } from "../fleet/live-backend.ts";
import type { InferenceSettings } from "../settings.ts";
import type { Decision, Placement, PlacementRequest, Priority, Scheduler, WantedDecisions } from "../types.ts";
import { type Deciding, DecisionLog, explained } from "./decisions.ts";
import {
  nearestModels,
  NoBackendError,
  QueueFullError,
  QueueTimeoutError,
  type SchedulingError,
  UnknownModelError,
} from "./errors.ts";
import { evaluate, Findings } from "./evaluate.ts";
import type { Question } from "./exclusions.ts";
import { PrefixMemory } from "./prefix-memory.ts";
import { WaitingLine, type Attempt } from "./queue.ts";

const rateSeconds = 10;
const retrySeconds = 60;
const longestRetryAfterSeconds = 60;
const noneExcluded: ReadonlySet<string> = new Set();

interface SchedulerOptions {
  fleet: Pick<LiveFleet, "holders" | "served" | "models" | "onChange" | "onRoom">;
  settings: () => InferenceSettings;
  metrics: Metrics;
  now: () => number;
}

/** The scheduler, with the extra members that the workload needs. */
export interface StoppableScheduler extends Scheduler {
  /** Requests in the last minute that were rescheduled after a backend failed them. */
  readonly recentRetries: number;
  /** Rejects all queued requests. */
  stop(): void;
}

/** A queued request. */
interface Waiter {
  readonly model: string;
  readonly priority: Priority;
  readonly picky: boolean;
  readonly request: PlacementRequest;
  readonly since: number;
  readonly resolve: (placement: Placement) => void;
  readonly reject: (reason: unknown) => void;
  readonly onAbort: () => void;
  readonly timer: NodeJS.Timeout;
}

export class RequestScheduler implements StoppableScheduler {
  readonly #options: SchedulerOptions;
  readonly #budget: RetryBudget;
  readonly #memory = new PrefixMemory();
  readonly #log = new DecisionLog();
  readonly #line = new WaitingLine<Waiter>();
  readonly #found = new Findings();
  readonly #finished = new SlidingWindowCounter(rateSeconds);
  readonly #retries = new SlidingWindowCounter(retrySeconds);
  readonly #queueSeconds: Readonly<Record<Priority, HistogramSeries>>;
  readonly #retriesDenied: TypedCounter<never>;
  readonly #unsubscribe: readonly (() => void)[];
  #turn = 0;
  #again: { timer: NodeJS.Timeout; at: number } | undefined;

  constructor(options: SchedulerOptions) {
    this.#options = options;
    const { fleet, settings, metrics, now } = options;
    this.#budget = new RetryBudget(() => {
      const { budgetRatio, budgetMinimum } = settings().retries;
      return { share: budgetRatio, free: budgetMinimum * windowSeconds };
    }, now);
    const queueSeconds = metrics.histogram(inferenceMetrics.queueSeconds);
    const seriesOf = (priority: Priority) => {
      queueSeconds.zero({ priority });
      return queueSeconds.labels({ priority });
    };
    this.#queueSeconds = { high: seriesOf("high"), normal: seriesOf("normal"), low: seriesOf("low") };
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
      fleet.onRoom((backend) => {
        this.#serve(backend);
      }),
    ];
  }

  get queued(): number {
    return this.#line.length;
  }

  get recentRetries(): number {
    return this.#retries.sum(this.#options.now());
  }

  place(request: PlacementRequest): Promise<Placement> {
    const { model } = request;
    if (request.exclude.size === 0 && request.waited === 0) this.#budget.recordCall();
    // Requests that are already queued go first.
    if (this.#line.waitsFor(model)) this.#serve();
    const holders = this.#evaluate(request);
    const placement = this.#take(request, holders, request.waited);
    if (placement !== undefined) return Promise.resolve(placement);
    const refusal = this.#refusal(request, holders, request.waited);
    return refusal === undefined ? this.#wait(request) : Promise.reject(refusal);
  }

  mayRetry(): boolean {
    const allowed = this.#budget.tryAcquire();
    if (!allowed) this.#retriesDenied.inc();
    return allowed;
  }

  explain({ model, prefix, priority }: Pick<PlacementRequest, "model" | "prefix" | "priority">): Decision {
    const holders = this.#evaluate({ model, loadOptions: "", oneBuild: false, prefix, exclude: noneExcluded });
    return explained(this.#deciding({ requestId: "", model, priority }, holders, 0));
  }

  decisions(wanted: WantedDecisions = {}): readonly Decision[] {
    return this.#log.latest(wanted);
  }

  stop(): void {
    for (const end of this.#unsubscribe) end();
    clearTimeout(this.#again?.timer);
    for (const waiter of this.#line.items()) {
      this.#leave(waiter);
      waiter.reject(new NoBackendError(waiter.model, {}, 1));
    }
  }

  /** Evaluates the backends that have the model. The result stays in `#evaluation` until the next call. */
  #evaluate(question: Question & Pick<PlacementRequest, "oneBuild">): readonly LiveBackend[] {
    const { fleet, settings, now } = this.#options;
    const holders = fleet.holders(question.model);
    const build = fleet.served(question.model)?.digest;
    const basis = { settings: settings(), memory: this.#memory, build, now: now(), turn: this.#turn };
    evaluate(this.#found, holders, question, basis);
    const hopeless = this.#found.chosen === -1 && !this.#found.worthWaiting;
    if (hopeless && !question.oneBuild) evaluate(this.#found, holders, question, { ...basis, build: undefined });
    return holders;
  }

  /** Acquires a slot on the chosen backend; undefined if none was chosen. */
  #take(request: PlacementRequest, holders: readonly LiveBackend[], waited: number): Placement | undefined {
    const backend = holders[this.#found.chosen];
    if (backend === undefined) return undefined;
    const { settings, now } = this.#options;
    const { scheduling, affinity } = settings();
    const { model, prefix, priority } = request;
    this.#log.add(this.#deciding(request, holders, waited));
    if (scheduling === "round_robin") this.#advance(backend);
    if (prefix !== undefined && affinity.prefix) {
      this.#memory.remember(model, prefix, backend.id, now() + affinity.prefixLifetime);
    }
    if (request.exclude.size > 0) this.#retries.add(now());
    this.#queueSeconds[priority].observe(waited / 1_000);
    const visit = backend.begin(request);
    let released = false;
    return {
      backend,
      queueMilliseconds: waited,
      heard: () => {
        backend.hear(visit);
      },
      release: (outcome) => {
        if (released) return;
        released = true;
        this.#finished.add(now());
        backend.end(outcome, visit);
      },
    };
  }

  /** Weighted round robin: after its turn, a backend is due again after 1/weight. */
  #advance(backend: LiveBackend): void {
    this.#turn = Math.max(this.#turn, backend.turn);
    backend.turn = this.#turn + 1 / (backend.weight * backend.warmth);
  }

  /** Returns the error if the request cannot be queued either; undefined if it can. */
  #refusal(request: PlacementRequest, holders: readonly LiveBackend[], waited: number): SchedulingError | undefined {
    const { fleet, settings } = this.#options;
    const { model } = request;
    if (holders.length === 0) return new UnknownModelError(model, nearestModels(model, fleet));
    const { maxLength } = settings().queue;
    const full = waited === 0 && this.#line.length >= maxLength;
    if (this.#found.worthWaiting && !full) return undefined;
    const error = this.#found.worthWaiting
      ? new QueueFullError(maxLength, this.#retryAfter())
      : new NoBackendError(model, this.#reasons(holders), this.#recoverySeconds(request, holders));
    this.#log.add(this.#deciding(request, holders, waited));
    return error;
  }

  #wait(request: PlacementRequest): Promise<Placement> {
    if (request.signal.aborted) return Promise.reject(reasonOf(request.signal));
    const { settings, now } = this.#options;
    const { timeout } = settings().queue;
    const againAt = this.#found.againAt;
    return new Promise((resolve, reject) => {
      const onAbort = () => {
        this.#leave(waiter);
        reject(reasonOf(request.signal));
      };
      const timer = setTimeout(
        () => {
          const holders = this.#evaluate(request);
          const waited = now() - waiter.since;
          this.#leave(waiter);
          this.#log.add(this.#deciding(request, holders, waited));
          const loading = holders.some((backend) => backend.isLoading(now()));
          reject(new QueueTimeoutError(waited, this.#retryAfter(), loading));
        },
        Math.max(0, timeout - request.waited),
      );
      const waiter: Waiter = {
        ...{ model: request.model, priority: request.priority, picky: request.exclude.size > 0 },
        ...{ request, since: now() - request.waited, resolve, reject, onAbort, timer },
      };
      this.#line.add(waiter);
      request.signal.addEventListener("abort", onAbort, { once: true });
      this.#serveAt(againAt);
    });
  }

  #leave(waiter: Waiter): void {
    this.#line.remove(waiter);
    clearTimeout(waiter.timer);
    waiter.request.signal.removeEventListener("abort", waiter.onAbort);
  }

  /** Places queued requests while slots are free. @param freed set if only one backend has changed */
  #serve(freed?: LiveBackend): void {
    if (this.#line.length === 0) return;
    const { fleet } = this.#options;
    let againAt = Infinity;
    const concerns = freed === undefined ? undefined : (model: string) => fleet.holders(model).includes(freed);
    this.#line.serve((waiter) => {
      const attempt = this.#attempt(waiter);
      if (attempt === "no-room") againAt = Math.min(againAt, this.#found.againAt);
      return attempt;
    }, concerns);
    if (this.#line.length > 0) this.#serveAt(againAt);
  }

  #attempt(waiter: Waiter): Attempt {
    const { request, since } = waiter;
    const holders = this.#evaluate(request);
    const waited = this.#options.now() - since;
    const placement = this.#take(request, holders, waited);
    if (placement !== undefined) {
      this.#leave(waiter);
      waiter.resolve(placement);
      return "left";
    }
    // The request is already queued, so the queue limit does not apply.
    const refusal = this.#refusal(request, holders, Math.max(waited, 1));
    if (refusal === undefined) return "no-room";
    this.#leave(waiter);
    waiter.reject(refusal);
    return "left";
  }

  /** Schedules a recheck for when a backend may become available without an event. */
  #serveAt(at: number): void {
    if (at === Infinity || (this.#again !== undefined && this.#again.at <= at)) return;
    clearTimeout(this.#again?.timer);
    const timer = setTimeout(
      () => {
        this.#again = undefined;
        this.#serve();
      },
      Math.max(1, at - this.#options.now()),
    );
    timer.unref();
    this.#again = { timer, at };
  }

  #deciding(request: Deciding["request"], holders: readonly LiveBackend[], queueMilliseconds: number): Deciding {
    const { settings, now } = this.#options;
    return { request, at: now(), policy: settings().scheduling, queueMilliseconds, holders, found: this.#found };
  }

  #reasons(holders: readonly LiveBackend[]): Record<string, string> {
    return Object.fromEntries(
      holders.map(({ id, healthy, reason }, index) => {
        const exclusion = this.#found.exclusion[index] ?? "";
        return [id, exclusion === "unhealthy" && !healthy && reason !== null ? reason : exclusion];
      }),
    );
  }

  /** Returns the seconds until the first of these backends is tried again. */
  #recoverySeconds(request: PlacementRequest, holders: readonly LiveBackend[]): number {
    const { settings, now } = this.#options;
    const { openFor } = settings().breaker;
    const waits = holders.map((backend) => {
      const at = Math.max(backend.probeAt, backend.refusedUntil(request));
      return at === 0 ? openFor : at - now();
    });
    return secondsOf(Math.min(...waits));
  }

  /** Estimates when the current queue will have been served, from the recent throughput. */
  #retryAfter(): number {
    const { settings, now } = this.#options;
    const pace = this.#finished.sum(now()) / rateSeconds;
    return secondsOf(pace === 0 ? settings().queue.timeout : (1_000 * (this.#line.length + 1)) / pace);
  }
}

function secondsOf(milliseconds: number): number {
  return Math.min(longestRetryAfterSeconds, Math.max(1, Math.ceil(milliseconds / 1_000)));
}

function reasonOf(signal: AbortSignal): Error {
  const reason: unknown = signal.reason;
  return reason instanceof Error ? reason : new DOMException(String(reason), "AbortError");
}
