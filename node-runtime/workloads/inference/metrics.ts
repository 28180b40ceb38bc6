/** Metrics of the inference workload: backends, their models, model copies and requests. */
import { genAiMetrics, inferenceMetrics } from "@quorumkit/schema";
import type {
  TypedCounter,
  CounterSeries,
  TypedHistogram,
  HistogramSeries,
  LabelOf,
  Metrics,
} from "../../metrics/metrics.ts";
import type { RequestStats } from "./stats.ts";
import type { ClusterFleet } from "./fleet/fleet.ts";
import { getCpuRatio } from "./fleet/gpu.ts";
import type { LiveBackend } from "./fleet/live-backend.ts";
import type { Backend } from "./types.ts";

const breakerValues = { closed: 0, "half-open": 0.5, open: 1 } as const;

/**
 * Registers the gauges.
 * @returns a function that counts model loads
 */
export function registerFleetMetrics(
  metrics: Metrics,
  fleet: Pick<ClusterFleet, "list" | "served">,
): (models: readonly string[]) => void {
  const modelLabel = (model: string): string => fleet.served(model)?.name ?? model;
  const backendGauges = {
    backendHealthy: ({ healthy }: Backend) => Number(healthy),
    backendDraining: ({ draining }: Backend) => Number(draining),
    breakerOpen: ({ breaker, isHung, failing }: LiveBackend) => {
      const onTrial = isHung || failing.length > 0;
      return breakerValues[breaker === "closed" && onTrial ? "half-open" : breaker];
    },
    inFlight: ({ inFlight }: Backend) => inFlight,
  };
  for (const [name, value] of Object.entries(backendGauges)) {
    metrics.gauge(inferenceMetrics[name as keyof typeof backendGauges], (gauge) => {
      gauge.reset();
      for (const backend of fleet.list()) gauge.set({ backend: backend.id }, value(backend));
    });
  }
  metrics.gauge(inferenceMetrics.modelLoaded, (gauge) => {
    gauge.reset();
    for (const { id, models } of fleet.list()) {
      for (const { name, loaded } of models)
        if (loaded !== null) gauge.set({ backend: id, model: modelLabel(name) }, 1);
    }
  });
  metrics.gauge(inferenceMetrics.backendGpuExpected, (gauge) => {
    gauge.reset();
    for (const { id, gpu } of fleet.list()) if (gpu !== undefined) gauge.set({ backend: id }, Number(gpu));
  });
  metrics.gauge(inferenceMetrics.modelCpuRatio, (gauge) => {
    gauge.reset();
    for (const { id, models } of fleet.list()) {
      for (const copy of models) {
        const ratio = getCpuRatio(copy);
        if (ratio !== undefined) gauge.set({ backend: id, model: modelLabel(copy.name) }, ratio);
      }
    }
  });
  metrics.gauge(inferenceMetrics.modelCopies, (gauge) => {
    gauge.reset();
    const copies = new Map<string, number>();
    for (const { healthy, models } of fleet.list()) {
      for (const name of models.map((copy) => modelLabel(copy.name)))
        copies.set(name, (copies.get(name) ?? 0) + (healthy ? 1 : 0));
    }
    for (const [model, count] of copies) gauge.set({ model }, count);
  });
  const loads = metrics.counter(inferenceMetrics.modelLoads);
  return (models) => {
    for (const model of models) loads.inc({ model: modelLabel(model) });
  };
}

/** A copy is transferred from another node (`blocks`) or from its registry (`pull`). */
type TransferMethod = "blocks" | "pull";

export interface CopyMetrics {
  transferred: (way: TransferMethod, outcome: "done" | "failed") => void;
  received: (bytes: number) => void;
}

/** @param wanted desired number of copies of each model; called on every scrape */
export function registerCopyMetrics(metrics: Metrics, wanted: () => ReadonlyMap<string, number>): CopyMetrics {
  const transfers = metrics.counter(inferenceMetrics.transfers);
  const bytes = metrics.counter(inferenceMetrics.transferBytes);
  metrics.gauge(inferenceMetrics.modelCopiesWanted, (gauge) => {
    gauge.reset();
    for (const [model, count] of wanted()) gauge.set({ model }, count);
  });
  // Initialize the series to 0 so that rate() sees the first increase.
  for (const way of ["blocks", "pull"]) {
    for (const outcome of ["done", "failed"]) transfers.inc({ way, outcome }, 0);
  }
  bytes.inc(0);
  return {
    transferred: (way, outcome) => {
      transfers.inc({ way, outcome });
    },
    received: (count) => {
      bytes.inc(count);
    },
  };
}

export type Operation = "generate" | "chat" | "embed" | "score" | "tokenize" | "transcribe" | "image";

const rejectionReasons = [
  "queue-full",
  "queue-timeout",
  "no-backend",
  "unknown-model",
  "quota",
  "not-allowed",
  "too-large",
  "invalid",
] as const;
export type RejectionReason = (typeof rejectionReasons)[number];

const retryReasons = ["unreachable", "error-answer", "busy"] as const;
export type RetryReason = (typeof retryReasons)[number];

/** A finished request. Times are in milliseconds. */
export interface FinishedRequest {
  operation: Operation;
  /** The model name if the cluster has the model, otherwise `(unknown)`. */
  model: string;
  /** HTTP status; 499 if the client disconnected before the response. */
  code: number;
  /** Node of the backend that responded; empty if no backend did. */
  node: string;
  milliseconds: number;
  /** Null if there was no response. */
  firstTokenMilliseconds: number | null;
  inputTokens: number;
  outputTokens: number;
  /** Latency that the gateway added before sending the request, excluding queue time; null if it was never sent. */
  overheadMilliseconds: number | null;
}

interface ModelSeries {
  operation: Operation;
  requests: { code: number; node: string; count: CounterSeries }[];
  seconds: HistogramSeries;
  firstToken: HistogramSeries;
  token: HistogramSeries;
  input: CounterSeries;
  output: CounterSeries;
}

type GenAiSeries = Record<"input" | "output" | "duration" | "firstToken" | "token", HistogramSeries>;
type StatsRecorder = Pick<RequestStats, "recordRequest" | "recordInterruption">;

/** Operations that have a different name in OpenTelemetry's conventions. */
const genAiOperations: Readonly<Partial<Record<Operation, string>>> = {
  generate: "text_completion",
  embed: "embeddings",
};

/** Counts and times the inference requests that this node received. */
export class InferenceMetrics {
  readonly #metrics: Metrics;
  readonly #requests: TypedCounter<LabelOf<typeof inferenceMetrics.requests>>;
  readonly #seconds: TypedHistogram<LabelOf<typeof inferenceMetrics.requestSeconds>>;
  readonly #firstToken: TypedHistogram<"model">;
  readonly #token: TypedHistogram<"model">;
  readonly #overhead: TypedHistogram<never>;
  readonly #input: TypedCounter<"model">;
  readonly #output: TypedCounter<"model">;
  readonly #rejected: TypedCounter<"reason">;
  readonly #retries: TypedCounter<"reason">;
  readonly #hedges: TypedCounter<"won">;
  readonly #interrupted: TypedCounter<"node">;
  /** By model. Searching a short list costs less than building a key for each request. */
  readonly #series = new Map<string, ModelSeries[]>();
  readonly #genAi = new Map<string, GenAiSeries>();
  readonly #stats: StatsRecorder;
  readonly #genAiEnabled: () => boolean;
  #createGenAiSeries: ((operation: Operation, model: string) => GenAiSeries) | undefined;

  /** @param genAi whether to also export the metrics under OpenTelemetry's names; may change between calls */
  constructor(metrics: Metrics, genAi: () => boolean, stats: StatsRecorder) {
    this.#stats = stats;
    this.#metrics = metrics;
    this.#genAiEnabled = genAi;
    this.#requests = metrics.counter(inferenceMetrics.requests);
    this.#seconds = metrics.histogram(inferenceMetrics.requestSeconds);
    this.#firstToken = metrics.histogram(inferenceMetrics.firstTokenSeconds);
    this.#token = metrics.histogram(inferenceMetrics.tokenSeconds);
    this.#overhead = metrics.histogram(inferenceMetrics.overheadSeconds);
    this.#input = metrics.counter(inferenceMetrics.inputTokens);
    this.#output = metrics.counter(inferenceMetrics.outputTokens);
    this.#rejected = metrics.counter(inferenceMetrics.refused);
    this.#retries = metrics.counter(inferenceMetrics.retries);
    this.#hedges = metrics.counter(inferenceMetrics.hedges);
    this.#interrupted = metrics.counter(inferenceMetrics.cutStreams);
    if (genAi()) this.#createGenAiSeries = registerGenAiMetrics(metrics);
    // Initialize the series to 0 so that rate() sees the first increase.
    for (const reason of rejectionReasons) this.#rejected.inc({ reason }, 0);
    for (const reason of retryReasons) this.#retries.inc({ reason }, 0);
    for (const won of ["first", "second"]) this.#hedges.inc({ won }, 0);
  }

  rejected(reason: RejectionReason): void {
    this.#rejected.inc({ reason });
  }

  retried(reason: RetryReason): void {
    this.#retries.inc({ reason });
  }

  hedged(won: "first" | "second"): void {
    this.#hedges.inc({ won });
  }

  interrupted(node: string): void {
    this.#interrupted.inc({ node });
    this.#stats.recordInterruption();
  }

  finished(request: FinishedRequest): void {
    const { operation, model, milliseconds, firstTokenMilliseconds, inputTokens, outputTokens } = request;
    const series = this.#getSeries(operation, model);
    this.#getCounter(series, request).inc();
    series.seconds.observe(milliseconds / 1000);
    if (request.overheadMilliseconds !== null) this.#overhead.observe(request.overheadMilliseconds / 1000);
    if (firstTokenMilliseconds !== null) series.firstToken.observe(firstTokenMilliseconds / 1000);
    const tokenSeconds = secondsPerToken(request);
    if (tokenSeconds !== null) series.token.observe(tokenSeconds);
    if (inputTokens > 0) series.input.inc(inputTokens);
    if (outputTokens > 0) series.output.inc(outputTokens);
    if (this.#genAiEnabled()) this.#observeGenAi(request, tokenSeconds);
    this.#stats.recordRequest(request);
  }

  #getCounter({ requests }: ModelSeries, { operation, model, code, node }: FinishedRequest): CounterSeries {
    let entry = requests.find((candidate) => candidate.code === code && candidate.node === node);
    if (entry === undefined) {
      entry = { code, node, count: this.#requests.labels({ operation, model, code: String(code), node }) };
      requests.push(entry);
    }
    return entry.count;
  }

  #getSeries(operation: Operation, model: string): ModelSeries {
    const known = this.#series.get(model) ?? [];
    let series = known.find((candidate) => candidate.operation === operation);
    if (series === undefined) {
      series = {
        operation,
        requests: [],
        seconds: this.#seconds.labels({ operation, model }),
        firstToken: this.#firstToken.labels({ model }),
        token: this.#token.labels({ model }),
        input: this.#input.labels({ model }),
        output: this.#output.labels({ model }),
      };
      this.#series.set(model, [...known, series]);
    }
    return series;
  }

  #observeGenAi(request: FinishedRequest, tokenSeconds: number | null): void {
    const key = `${request.operation} ${request.model}`;
    let series = this.#genAi.get(key);
    if (series === undefined) {
      this.#createGenAiSeries ??= registerGenAiMetrics(this.#metrics);
      series = this.#createGenAiSeries(request.operation, request.model);
      this.#genAi.set(key, series);
    }
    if (request.inputTokens > 0) series.input.observe(request.inputTokens);
    if (request.outputTokens > 0) series.output.observe(request.outputTokens);
    series.duration.observe(request.milliseconds / 1000);
    if (request.firstTokenMilliseconds !== null) series.firstToken.observe(request.firstTokenMilliseconds / 1000);
    if (tokenSeconds !== null) series.token.observe(tokenSeconds);
  }
}

/** Returns the time per token after the first; null if there were none or the response was not streamed. */
function secondsPerToken({ milliseconds, firstTokenMilliseconds, outputTokens }: FinishedRequest): number | null {
  if (firstTokenMilliseconds === null || outputTokens < 2) return null;
  const rest = milliseconds - firstTokenMilliseconds;
  return rest <= 0 ? null : rest / 1000 / (outputTokens - 1);
}

/** These metrics are rarely enabled, so they are registered on first use. */
function registerGenAiMetrics(metrics: Metrics): (operation: Operation, model: string) => GenAiSeries {
  const usage = metrics.histogram(genAiMetrics.tokenUsage);
  const duration = metrics.histogram(genAiMetrics.requestDuration);
  const firstToken = metrics.histogram(genAiMetrics.timeToFirstToken);
  const token = metrics.histogram(genAiMetrics.timePerOutputToken);
  return (operation, model) => {
    const labels = {
      gen_ai_operation_name: genAiOperations[operation] ?? operation,
      gen_ai_system: "ollama",
      gen_ai_request_model: model,
    };
    return {
      input: usage.labels({ ...labels, gen_ai_token_type: "input" }),
      output: usage.labels({ ...labels, gen_ai_token_type: "output" }),
      duration: duration.labels(labels),
      firstToken: firstToken.labels(labels),
      token: token.labels(labels),
    };
  };
}
