/** Metrics of the `inference` workload: the requests that this node received, and its view of the model servers. */
import { counter, gauge, histogram } from "../../metrics/definition.ts";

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
  requests: counter(
    "inference_requests_total",
    "Completed requests, by operation (generate, chat, embed, score, tokenize, transcribe, image), model, status code and serving node (empty if there was none).",
    ["operation", "model", "code", "node"],
  ),
  requestSeconds: histogram(
    "inference_request_seconds",
    "Request latency, until the end of the response.",
    ["operation", "model"],
    responseSeconds,
  ),
  queueSeconds: histogram(
    "inference_queue_seconds",
    "Time that a request waited for a model server.",
    ["priority"],
    [0.001, 0.005, 0.025, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30, 60],
  ),
  firstTokenSeconds: histogram(
    "inference_first_token_seconds",
    "Time to first token: from the request to the first chunk of the response.",
    ["model"],
    responseSeconds,
  ),
  tokenSeconds: histogram(
    "inference_output_token_seconds",
    "Time per output token after the first.",
    ["model"],
    tokenSeconds,
  ),
  overheadSeconds: histogram(
    "inference_overhead_seconds",
    "Latency that the gateway added before it forwarded the request.",
    [],
    overheadSeconds,
  ),
  inputTokens: counter("inference_input_tokens_total", "Prompt tokens, as counted by the model servers.", ["model"]),
  outputTokens: counter("inference_output_tokens_total", "Generated tokens, as counted by the model servers.", [
    "model",
  ]),
  inFlight: gauge("inference_in_flight", "Requests from this node that are in flight on a model server.", ["backend"]),
  queued: gauge("inference_queued", "Requests on this node that are waiting for a model server."),
  queueLimit: gauge("inference_queue_limit", "Maximum number of queued requests on this node."),
  refused: counter(
    "inference_refused_total",
    "Requests rejected before they reached a model server, by reason (queue-full, queue-timeout, no-backend, unknown-model, quota, not-allowed, too-large, invalid).",
    ["reason"],
  ),
  retries: counter(
    "inference_retries_total",
    "Requests retried on a different model server, by reason (unreachable, error-answer, busy).",
    ["reason"],
  ),
  retriesDenied: counter("inference_retries_denied_total", "Retries denied by the retry budget."),
  hedges: counter(
    "inference_hedges_total",
    "Hedged embedding requests, by which attempt responded first (first, second).",
    ["won"],
  ),
  cutStreams: counter("inference_cut_streams_total", "Responses that a model server aborted mid-stream.", ["node"]),
  backendHealthy: gauge("inference_backend_healthy", "1 if the model server responds.", ["backend"]),
  backendDraining: gauge(
    "inference_backend_draining",
    "1 if the model server is draining and receives no new requests.",
    ["backend"],
  ),
  backendGpuExpected: gauge(
    "inference_backend_gpu_expected",
    "1 if the model server has used a GPU or has gpu: true, and 0 if it has gpu: false. Otherwise it is absent.",
    ["backend"],
  ),
  breakerOpen: gauge(
    "inference_breaker_open",
    "1 if the model server's circuit breaker is open, 0.5 if it is half-open for the server or one of its models.",
    ["backend"],
  ),
  modelLoaded: gauge("inference_model_loaded", "1 for each model that a model server has loaded.", [
    "backend",
    "model",
  ]),
  modelCpuRatio: gauge(
    "inference_model_cpu_ratio",
    "Fraction of a loaded model that is not in GPU memory: 0 if it runs on the GPU, and 1 if it runs on the CPU.",
    ["backend", "model"],
  ),
  modelLoads: counter("inference_model_loads_total", "Model loads that this node observed on its own model servers.", [
    "model",
  ]),
  modelCopies: gauge("inference_model_copies", "Number of model servers in the cluster that have the model.", [
    "model",
  ]),
  modelCopiesWanted: gauge(
    "inference_model_copies_wanted",
    "Desired number of model servers with the model: the redundancy factor, capped at the number of servers.",
    ["model"],
  ),
  transfers: counter(
    "inference_model_transfers_total",
    "Model copies that this node fetched, by way (blocks, pull) and outcome (done, failed).",
    ["way", "outcome"],
  ),
  transferBytes: counter(
    "inference_model_transfer_bytes_total",
    "Bytes of models that this node fetched from other nodes.",
  ),
  modelServerRestarts: counter(
    "inference_model_server_restarts_total",
    "Restarts of the model server that the node runs.",
  ),
} as const;

/** Also exported if `inference.gen_ai_metrics` is on. These have no system prefix. */
export const genAiMetrics = {
  tokenUsage: histogram(
    "gen_ai_client_token_usage",
    "Tokens per request, by gen_ai_token_type (input, output).",
    [...genAiLabels, "gen_ai_token_type"],
    genAiTokens,
  ),
  requestDuration: histogram(
    "gen_ai_server_request_duration_seconds",
    "Request latency, until the end of the response.",
    genAiLabels,
    genAiSeconds,
  ),
  timeToFirstToken: histogram(
    "gen_ai_server_time_to_first_token_seconds",
    "Time to first token: from the request to the first chunk of the response.",
    genAiLabels,
    genAiSeconds,
  ),
  timePerOutputToken: histogram(
    "gen_ai_server_time_per_output_token_seconds",
    "Time per output token after the first.",
    genAiLabels,
    genAiTokenSeconds,
  ),
} as const;
