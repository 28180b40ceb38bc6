/** Reporting for fault tolerance: cluster events, metrics and logs. */
import { nodeMetrics, parseDuration } from "@quorumkit/schema";
import type { ClusterEvent } from "../cluster/events/event.ts";
import { type RetryOutcome, retryOutcomes } from "../common/retrier.ts";
import { type TypedGauge, oncePerScrape } from "../metrics/metrics.ts";
import { adaptableNames, type Adaptation, type StabilityFacts, readOption } from "./adaptation.ts";
import type { PredictionOutcome, PredictionRound } from "./detection/predictor.ts";
import { type RejectionReason, type HealingResult, rejectionReasons } from "./reconciler/types.ts";
import { signalNames, type FaultToleranceContext, detectorNames } from "./types.ts";
import type { FaultTolerance } from "./fault-tolerance.ts";
import type { PerformanceTracker } from "./performance.ts";
import { UsageMeter } from "./detection/usage.ts";
import { healingActions } from "./reconciler/actions/table.ts";

type FaultToleranceEvent = Extract<
  ClusterEvent,
  { type: "prediction" | "healing" | "config-adapted" | "fault-tolerance-switched" }
>;
type EventBody = FaultToleranceEvent extends infer Event
  ? Event extends FaultToleranceEvent
    ? Omit<Event, "id" | "at" | "written_by" | "node">
    : never
  : never;

export class Reporter {
  readonly #context: FaultToleranceContext;
  readonly #tracker: PerformanceTracker;
  readonly #metrics: ReturnType<typeof registerInstruments>;
  /** Distinguishes this process's event IDs from those of earlier processes. */
  readonly #runId: string;
  #events = 0;
  #counts = { predictions: 0, healingAttempts: 0 };

  constructor(context: FaultToleranceContext, tracker: PerformanceTracker) {
    this.#context = context;
    this.#tracker = tracker;
    this.#metrics = registerInstruments(context);
    this.#runId = context.now().toString(36);
  }

  /** Returns the counts since the previous call. */
  takeCounts(): Pick<StabilityFacts, "predictions" | "healingAttempts"> {
    const counts = this.#counts;
    this.#counts = { predictions: 0, healingAttempts: 0 };
    return counts;
  }

  /** @param seconds the duration of the round */
  predictionRound({ raised, confidences }: PredictionRound, seconds: number): void {
    this.#metrics.predictionLatency.observe(seconds);
    this.clearConfidence();
    for (const [signal, confidence] of confidences) this.#metrics.confidence.set({ signal }, confidence);
    for (const { signal, detector, confidence, reason } of raised) {
      this.#counts.predictions += 1;
      this.#metrics.predictions.inc({ signal, detector });
      this.#context.log.warn({ signal, detector, confidence }, `Failure predicted: ${reason}`);
      this.#emit({ type: "prediction", signal, detector, confidence, reason });
    }
  }

  predictionOutcome({ kind, signal, detector, leadSeconds }: PredictionOutcome): void {
    this.#metrics.outcomes.inc({ outcome: kind });
    const fields = { outcome: kind, signal, detector, lead_seconds: leadSeconds };
    if (kind === "confirmed") this.#context.log.info(fields, "Prediction confirmed");
    else this.#context.log.warn(fields, "Prediction failed");
  }

  clearConfidence(): void {
    this.#metrics.confidence.reset();
  }

  /** Called after every attempt, including those of supervisors. */
  healingResult({ at, action, target, strategy, outcome, reason, detail, milliseconds }: HealingResult): void {
    const { log, settings } = this.#context;
    const succeeded = outcome === "succeeded";
    const seconds = milliseconds / 1_000;
    this.#counts.healingAttempts += 1;
    this.#metrics.healingLatency.observe({ target }, seconds);
    if (settings().features.performance_tracking) this.#tracker.recordHealing({ at, succeeded, seconds });
    const fields = { action, target, strategy, because: reason, took_ms: milliseconds };
    if (succeeded) log.info(fields, `Healing attempt completed: ${detail}`);
    else log.warn(fields, `Healing attempt failed: ${detail}`);
    this.#emit({ type: "healing", target, strategy, outcome, reason, took_ms: Math.round(milliseconds) });
  }

  healingRefused(reason: RejectionReason): void {
    this.#metrics.refused.inc({ reason });
  }

  readonly retry = (operation: string, outcome: RetryOutcome): void => {
    this.#metrics.retries.inc({ operation, outcome });
  };

  /** Routine tuning writes no event, because it would crowd out the events that an operator looks for. */
  adapted({ name: option, before, after, reason, isUnstable }: Adaptation): void {
    this.#context.log.info({ option, before, after, reason }, "config adapted");
    this.#metrics.adaptations.inc({ option });
    if (isUnstable) this.#emit({ type: "config-adapted", option, before, after, reason });
  }

  switched(enabled: boolean): void {
    this.#context.log.warn({ enabled }, `fault tolerance was switched ${enabled ? "on" : "off"}`);
    this.#emit({ type: "fault-tolerance-switched", enabled });
  }

  #emit(body: EventBody): void {
    const { nodeId, now, cluster } = this.#context;
    this.#events += 1;
    const id = `${body.type}/${nodeId}/${this.#runId}-${this.#events}`;
    cluster()?.enqueueEvent({ id, at: new Date(now()).toISOString(), written_by: nodeId, node: nodeId, ...body });
  }
}

/** Every known series starts at zero, so that its first increase shows in a rate. */
function registerInstruments({ metrics, engines }: FaultToleranceContext) {
  const predictions = metrics.counter(nodeMetrics.predictions);
  for (const signal of signalNames) for (const detector of detectorNames) predictions.inc({ signal, detector }, 0);
  const confidence = metrics.gauge(nodeMetrics.predictionConfidence);
  const outcomes = metrics.counter(nodeMetrics.predictionOutcomes);
  for (const outcome of ["confirmed", "false-alarm", "missed"]) outcomes.inc({ outcome }, 0);
  const predictionLatency = metrics.histogram(nodeMetrics.predictionLatency);
  const healingLatency = metrics.histogram(nodeMetrics.healingLatency);
  for (const { target } of Object.values(healingActions)) healingLatency.zero({ target });
  for (const { name } of engines) healingLatency.zero({ target: name });
  const refused = metrics.counter(nodeMetrics.healingRefused);
  for (const reason of rejectionReasons) refused.inc({ reason }, 0);
  const retries = metrics.counter(nodeMetrics.retries);
  for (const outcome of retryOutcomes) retries.inc({ operation: "clock", outcome }, 0);
  const adaptations = metrics.counter(nodeMetrics.adaptations);
  for (const option of adaptableNames) adaptations.inc({ option }, 0);
  return { predictions, confidence, outcomes, predictionLatency, healingLatency, refused, retries, adaptations };
}

/** Registers the gauges that are read on each scrape. */
export function registerGauges(
  { metrics, settings, config, engine }: FaultToleranceContext,
  { detection, healing, monitors }: FaultTolerance,
): void {
  metrics.gauge(
    nodeMetrics.predictionAccuracy,
    optionalGauge(() => detection.view().accuracy),
  );
  metrics.gauge(nodeMetrics.suspicion, (gauge) => {
    gauge.reset();
    for (const { nodeId, phi } of detection.view().suspicions) gauge.set({ peer: nodeId }, phi);
  });
  metrics.gauge(nodeMetrics.faultToleranceEnabled, (gauge) => {
    for (const [feature, enabled] of Object.entries(settings().features)) gauge.set({ feature }, enabled ? 1 : 0);
  });
  metrics.gauge(
    nodeMetrics.healthScore,
    optionalGauge(() => healing.health?.score ?? null),
  );
  metrics.gauge(
    nodeMetrics.healingSuccessRate,
    optionalGauge(() => monitors.tracker.successRate),
  );
  metrics.gauge(nodeMetrics.redundancyCopies, (gauge) => {
    gauge.reset();
    for (const { component, copies } of monitors.redundancy) gauge.set({ component }, copies);
  });
  metrics.gauge(nodeMetrics.redundancyWanted, (gauge) => {
    gauge.reset();
    for (const { component, wanted } of monitors.redundancy) gauge.set({ component }, wanted);
  });
  metrics.gauge(nodeMetrics.wantedGateways, (gauge) => {
    gauge.set(monitors.wantedGateways);
  });
  metrics.gauge(nodeMetrics.adaptedValue, (gauge) => {
    for (const option of adaptableNames)
      gauge.set({ option }, parseDuration(readOption(config.current, option)) / 1_000);
  });
  const meter = new UsageMeter(() => engine()?.pid());
  const usage = oncePerScrape(() => meter.read());
  metrics.gauge(nodeMetrics.faultToleranceCpu, async (gauge) => {
    gauge.set((await usage()).cpuPercent ?? 0);
  });
  metrics.gauge(nodeMetrics.faultToleranceMemory, async (gauge) => {
    gauge.set((await usage()).memoryBytes);
  });
}

/** Exposes a gauge only while it has a value. */
function optionalGauge(value: () => number | null): (gauge: TypedGauge<never>) => void {
  return (gauge) => {
    const now = value();
    if (now === null) gauge.remove();
    else gauge.set(now);
  };
}
