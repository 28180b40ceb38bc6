/** Metrics of the `inference` workload: the requests that this node received, and its view of the model servers. */
import type { MetricDefinition } from "../../metrics/definition.ts";

/** Buckets for response latency. Loading a large model takes minutes. */
const responseSeconds = [0.01, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60, 120, 300, 600] as const;

const tokenSeconds = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5] as const;

/** Buckets for the latency that the gateway itself adds. */
const overheadSeconds = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1] as const;

/** Buckets and labels from the OpenTelemetry semantic conventions for generative AI (1.37). */
const genAiLabels = ["gen_ai_operation_name", "gen_ai_system", "gen_ai_request_model"] as const;
const genAiTokens = [
  1, 4, 16, 64, 256, 1_024, 4_096, 16_384, 65_536, 262_144, 1_048_576, 4_194_304, 16_777_216, 67_108_864,
] as const;
const genAiSeconds = [0.01, 0.02, 0.04, 0.08, 0.16, 0.32, 0.64, 1.28, 2.56, 5.12, 10.24, 20.48, 40.96, 81.92] as const;
const genAiTokenSeconds = [0.01, 0.025, 0.05, 0.075, 0.1, 0.15, 0.2, 0.3, 0.4, 0.5, 0.75, 1, 2.5] as const;

/**
 * All metrics of the workload. The `model` label is `(unknown)` for models that the cluster does not have. `backend` is
 * `<node>/<name>`, and `node` is the model server's node.
 */
export const inferenceMetrics = {
  requests: {
    name: "inference_requests_total",
    type: "counter",
    help: "Requests answered, by operation (generate, chat, embed), model, code of the answer, and node that worked on it (empty: none).",
    labels: ["operation", "model", "code", "node"],
  },
  requestSeconds: {
    name: "inference_request_seconds",
    type: "histogram",
    help: "Time from a request to the end of its answer.",
    labels: ["operation", "model"],
    buckets: responseSeconds,
  },
  queueSeconds: {
    name: "inference_queue_seconds",
    type: "histogram",
    help: "Time that a request waited for a model server.",
    labels: ["priority"],
    buckets: [0.001, 0.005, 0.025, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60],
  },
  firstTokenSeconds: {
    name: "inference_first_token_seconds",
    type: "histogram",
    help: "Time from a request to the first part of its answer.",
    labels: ["model"],
    buckets: responseSeconds,
  },
  tokenSeconds: {
    name: "inference_output_token_seconds",
    type: "histogram",
    help: "Time for each token after the first.",
    labels: ["model"],
    buckets: tokenSeconds,
  },
  overheadSeconds: {
    name: "inference_overhead_seconds",
    type: "histogram",
    help: "Time that the gateway itself added before the request went out.",
    labels: [],
    buckets: overheadSeconds,
  },
  inputTokens: {
    name: "inference_input_tokens_total",
    type: "counter",
    help: "Tokens of prompts, as model servers counted them.",
    labels: ["model"],
  },
  outputTokens: {
    name: "inference_output_tokens_total",
    type: "counter",
    help: "Tokens written, as model servers counted them.",
    labels: ["model"],
  },
  inFlight: {
    name: "inference_in_flight",
    type: "gauge",
    help: "Requests of this node that a model server works on.",
    labels: ["backend"],
  },
  queued: {
    name: "inference_queued",
    type: "gauge",
    help: "Requests of this node that wait for a model server.",
    labels: [],
  },
  queueLimit: {
    name: "inference_queue_limit",
    type: "gauge",
    help: "Requests that may wait on this node.",
    labels: [],
  },
  refused: {
    name: "inference_refused_total",
    type: "counter",
    help: "Requests refused before a model server had them, by reason (queue-full, queue-timeout, no-backend, unknown-model, quota, not-allowed, too-large, invalid).",
    labels: ["reason"],
  },
  retries: {
    name: "inference_retries_total",
    type: "counter",
    help: "Requests sent to another model server, by reason (unreachable, error-answer, busy).",
    labels: ["reason"],
  },
  retriesDenied: {
    name: "inference_retries_denied_total",
    type: "counter",
    help: "Retries that the budget did not allow.",
    labels: [],
  },
  hedges: {
    name: "inference_hedges_total",
    type: "counter",
    help: "Second requests for embeddings, by which of the two answered first (first, second).",
    labels: ["won"],
  },
  cutStreams: {
    name: "inference_cut_streams_total",
    type: "counter",
    help: "Answers that a model server broke off after they had begun.",
    labels: ["node"],
  },
  backendHealthy: {
    name: "inference_backend_healthy",
    type: "gauge",
    help: "1 for a model server that answers.",
    labels: ["backend"],
  },
  backendDraining: {
    name: "inference_backend_draining",
    type: "gauge",
    help: "1 for a model server that gets no further requests because somebody drains it.",
    labels: ["backend"],
  },
  breakerOpen: {
    name: "inference_breaker_open",
    type: "gauge",
    help: "1 while a breaker keeps requests away from a model server, 0.5 while it, or a model on it, gets single trials.",
    labels: ["backend"],
  },
  modelLoaded: {
    name: "inference_model_loaded",
    type: "gauge",
    help: "1 for each model that a model server has loaded.",
    labels: ["backend", "model"],
  },
  modelLoads: {
    name: "inference_model_loads_total",
    type: "counter",
    help: "Loads of models that this node saw on its own model servers.",
    labels: ["model"],
  },
  modelCopies: {
    name: "inference_model_copies",
    type: "gauge",
    help: "Model servers of the cluster that have a model.",
    labels: ["model"],
  },
  modelCopiesWanted: {
    name: "inference_model_copies_wanted",
    type: "gauge",
    help: "Model servers that should have a model: redundancy, or as many as there are.",
    labels: ["model"],
  },
  transfers: {
    name: "inference_model_transfers_total",
    type: "counter",
    help: "Copies of models that this node fetched, by way (blocks, pull) and outcome (done, failed).",
    labels: ["way", "outcome"],
  },
  transferBytes: {
    name: "inference_model_transfer_bytes_total",
    type: "counter",
    help: "Bytes of models that this node fetched from other nodes.",
    labels: [],
  },
  modelServerRestarts: {
    name: "inference_model_server_restarts_total",
    type: "counter",
    help: "Restarts of the model server that the node runs.",
    labels: [],
  },
} as const satisfies Record<string, MetricDefinition>;

/** Also exported if `inference.gen_ai_metrics` is on. These have no system prefix. */
export const genAiMetrics = {
  tokenUsage: {
    name: "gen_ai_client_token_usage",
    type: "histogram",
    help: "Tokens of requests, by gen_ai_token_type (input, output).",
    labels: [...genAiLabels, "gen_ai_token_type"],
    buckets: genAiTokens,
  },
  requestDuration: {
    name: "gen_ai_server_request_duration_seconds",
    type: "histogram",
    help: "Time from a request to the end of its answer.",
    labels: genAiLabels,
    buckets: genAiSeconds,
  },
  timeToFirstToken: {
    name: "gen_ai_server_time_to_first_token_seconds",
    type: "histogram",
    help: "Time from a request to the first part of its answer.",
    labels: genAiLabels,
    buckets: genAiSeconds,
  },
  timePerOutputToken: {
    name: "gen_ai_server_time_per_output_token_seconds",
    type: "histogram",
    help: "Time for each token after the first.",
    labels: genAiLabels,
    buckets: genAiTokenSeconds,
  },
} as const satisfies Record<string, MetricDefinition>;
