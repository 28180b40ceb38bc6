/** Reporting for fault tolerance: cluster events, metrics and logs. */
import { nodeMetrics } from "@quorumkit/schema";
import type { Logger } from "pino";
import type { ClusterEvent } from "../cluster/events/event.ts";
import { retryOutcomes } from "../common/retrier.ts";
import {
  type TypedCounter,
  type TypedGauge,
  type TypedHistogram,
  type Metrics,
  oncePerScrape,
} from "../metrics/metrics.ts";
import { type AdaptableName, adaptableNames } from "./adaptation.ts";
import type { PredictionOutcome, PredictionRound } from "./detection/predictor.ts";
import { actionKinds, type RejectionReason } from "./reconciler/types.ts";
import { type Feature, features } from "./settings.ts";
import { type DetectionView, type DetectorName, type EnqueueEvent, signalNames } from "./types.ts";
import type { RedundancyStatus } from "./monitors.ts";

type FaultToleranceEvent = Extract<
  ClusterEvent,
  { type: "prediction" | "healing" | "config-adapted" | "fault-tolerance-switched" }
>;
type EventBody = FaultToleranceEvent extends infer Event
  ? Event extends FaultToleranceEvent
    ? Omit<Event, "id" | "at" | "written_by" | "node">
    : never
  : never;

/** Writes an event of this node to the cluster's event log. */
export type EmitEvent = (body: EventBody) => void;

export function createEventEmitter(nodeId: string, enqueue: EnqueueEvent, now: () => number): EmitEvent {
  // Distinguishes this process's event IDs from those of earlier processes.
  const start = now().toString(36);
  let count = 0;
  return (body) => {
    count += 1;
    const id = `${body.type}/${nodeId}/${start}-${count}`;
    enqueue({ id, at: new Date(now()).toISOString(), written_by: nodeId, node: nodeId, ...body });
  };
}

interface DetectionReportOptions {
  readonly metrics: Metrics;
  readonly view: () => DetectionView;
  readonly emit: EmitEvent;
  readonly log: Pick<Logger, "info" | "warn">;
}

const detectors: readonly DetectorName[] = ["statistical", "trend", "pattern"];
const outcomes: readonly PredictionOutcome["kind"][] = ["confirmed", "false-alarm", "missed"];

export class DetectionReporter {
  readonly #options: DetectionReportOptions;
  readonly #predictions: TypedCounter<"signal" | "detector">;
  readonly #confidence: TypedGauge<"signal">;
  readonly #outcomes: TypedCounter<"outcome">;
  readonly #latency: TypedHistogram<never>;
  #raised = 0;

  constructor(options: DetectionReportOptions) {
    this.#options = options;
    const { metrics, view } = options;
    this.#predictions = metrics.counter(nodeMetrics.predictions);
    for (const signal of signalNames) for (const detector of detectors) this.#predictions.inc({ signal, detector }, 0);
    this.#confidence = metrics.gauge(nodeMetrics.predictionConfidence);
    this.#outcomes = metrics.counter(nodeMetrics.predictionOutcomes);
    for (const outcome of outcomes) this.#outcomes.inc({ outcome }, 0);
    this.#latency = metrics.histogram(nodeMetrics.predictionLatency);
    metrics.gauge(
      nodeMetrics.predictionAccuracy,
      optionalGauge(() => view().accuracy),
    );
    metrics.gauge(nodeMetrics.suspicion, (gauge) => {
      gauge.reset();
      for (const { nodeId, phi } of view().suspicions) gauge.set({ peer: nodeId }, phi);
    });
  }

  /** Returns the number of predictions raised since the previous call. */
  takeRaised(): number {
    const raised = this.#raised;
    this.#raised = 0;
    return raised;
  }

  reportRound({ raised, confidences }: PredictionRound, seconds: number): void {
    const { emit, log } = this.#options;
    this.#latency.observe(seconds);
    this.#confidence.reset();
    for (const [signal, confidence] of confidences) this.#confidence.set({ signal }, confidence);
    for (const { signal, detector, confidence, reason } of raised) {
      this.#raised += 1;
      this.#predictions.inc({ signal, detector });
      log.warn({ signal, detector, confidence }, `Failure predicted: ${reason}`);
      emit({ type: "prediction", signal, detector, confidence, reason });
    }
  }

  reportOutcome({ kind, signal, detector, leadSeconds }: PredictionOutcome): void {
    this.#outcomes.inc({ outcome: kind });
    const fields = { outcome: kind, signal, detector, lead_seconds: leadSeconds };
    if (kind === "confirmed") this.#options.log.info(fields, "Prediction confirmed");
    else this.#options.log.warn(fields, "Prediction failed");
  }

  /** Clears the confidence gauges when detection is disabled. */
  clear(): void {
    this.#confidence.reset();
  }
}

/** Read by the gauges on each scrape. */
interface FaultToleranceGaugeSources {
  engineNames: readonly string[];
  enabled: (feature: Feature) => boolean;
  /** Null while it is not measured. */
  healthScore: () => number | null;
  successRate: () => number | null;
  redundancy: () => readonly RedundancyStatus[];
  wantedGateways: () => number;
  /** In seconds. */
  effectiveValue: (name: AdaptableName) => number;
  /** Combined usage of the node and its engine. */
  usage: () => Promise<{ cpuPercent: number | null; memoryBytes: number }>;
}

const rejectionReasons: readonly RejectionReason[] = ["budget", "cooldown", "quorum", "attempts", "switched-off"];

/**
 * Registers the fault tolerance metrics.
 * @returns the metrics that the caller updates
 */
export function faultToleranceMetrics(metrics: Metrics, sources: FaultToleranceGaugeSources) {
  registerGauges(metrics, sources);
  const latency = metrics.histogram(nodeMetrics.healingLatency);
  for (const target of [...Object.values(actionKinds).map((kind) => kind.target), ...sources.engineNames]) {
    latency.zero({ target });
  }
  const refused = metrics.counter(nodeMetrics.healingRefused);
  for (const reason of rejectionReasons) refused.inc({ reason }, 0);
  const retries = metrics.counter(nodeMetrics.retries);
  for (const outcome of retryOutcomes) retries.inc({ operation: "clock", outcome }, 0);
  const adaptations = metrics.counter(nodeMetrics.adaptations);
  for (const option of adaptableNames) adaptations.inc({ option }, 0);
  return { latency, refused, retries, adaptations };
}

function registerGauges(metrics: Metrics, sources: FaultToleranceGaugeSources): void {
  metrics.gauge(nodeMetrics.faultToleranceEnabled, (gauge) => {
    for (const feature of features) gauge.set({ feature }, sources.enabled(feature) ? 1 : 0);
  });
  metrics.gauge(nodeMetrics.healthScore, optionalGauge(sources.healthScore));
  metrics.gauge(nodeMetrics.healingSuccessRate, optionalGauge(sources.successRate));
  metrics.gauge(nodeMetrics.redundancyCopies, (gauge) => {
    gauge.reset();
    for (const { component, copies } of sources.redundancy()) gauge.set({ component }, copies);
  });
  metrics.gauge(nodeMetrics.redundancyWanted, (gauge) => {
    gauge.reset();
    for (const { component, wanted } of sources.redundancy()) gauge.set({ component }, wanted);
  });
  metrics.gauge(nodeMetrics.wantedGateways, (gauge) => {
    gauge.set(sources.wantedGateways());
  });
  metrics.gauge(nodeMetrics.adaptedValue, (gauge) => {
    for (const option of adaptableNames) gauge.set({ option }, sources.effectiveValue(option));
  });
  const usage = oncePerScrape(sources.usage);
  metrics.gauge(nodeMetrics.faultToleranceCpu, async (gauge) => {
    const { cpuPercent } = await usage();
    gauge.set(cpuPercent ?? 0);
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
