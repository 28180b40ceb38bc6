/**
 * Options for the `inference` workload (system ollamamax): a gateway in front of model servers. Its fault tolerance options
 * are in `fault_tolerance`.
 */
import * as z from "zod";
import { httpUrl, registryHost } from "../../kit/address.ts";
import { duration } from "../../kit/duration.ts";
import { option, section } from "../../kit/option.ts";
import { size } from "../../kit/size.ts";
import { absolutePath, dnsLabel, port, token } from "../../kit/string-formats.ts";
import { matching } from "../../kit/matching.ts";
import { coversPattern } from "../../kit/covers.ts";
import { hides, locksOut, warns, weakens } from "../../kit/impact.ts";
import {
  changed,
  disabled,
  enabled,
  entryRemoved,
  extended,
  lowered,
  narrowed,
  reduced,
  removed,
  sizeLowered,
  when,
} from "../../kit/triggers.ts";
import { collidingAliasAdded, firstModelChanged, modelsDirectoryChanged, otherAliasAdded } from "./triggers.ts";

/** An Ollama model name, for example `llama3.2:1b` or `hf.co/owner/model:Q4_K_M`. */
const modelName = () =>
  matching(/^[A-Za-z0-9][A-Za-z0-9._/:-]{0,254}$/, "a model name: up to 255 letters, digits and . _ / : -");

/** A model as any server lists it. An OpenAI-compatible server may use a file path. */
const listedName = () =>
  matching(/^[\x21-\x7e]{1,512}$/, "a model name: up to 512 printable ASCII characters without spaces");

const origin = () =>
  matching(
    /^(?:\*|[A-Za-z][A-Za-z0-9+.-]*:\/\/[A-Za-z0-9_.:[\]-]+)$/,
    "an origin without a path, for example https://chat.example.com or *",
  );

const backend = section(
  { title: "Model server", description: "An Ollama or an OpenAI-compatible server that the node sends requests to." },
  {
    name: option(dnsLabel(), {
      description: "Name of the model server, unique on this node.",
      example: "local",
      apply: "hot",
      impact: "none",
    }),
    url: option(httpUrl(), {
      description:
        "Base URL of the model server. Its path is prepended to every request. Other nodes reach a loopback URL through this node, and connect to any other URL directly.",
      example: "http://127.0.0.1:11434",
      apply: "hot",
      impact: warns(changed, "hides any model that only the old server has"),
    }),
    api: option(z.enum(["ollama", "openai"]).optional(), {
      description:
        "API of the model server. Defaults to `ollama`. Use `openai` for any OpenAI-compatible server, such as vLLM or llama.cpp. It gets only the inference requests under /v1, and its URL may end with /v1.",
      example: "openai",
      apply: "hot",
      impact: locksOut(
        when("set to `openai`", ({ after }) => after === "openai"),
        "Ollama clients of the models that only this server has",
      ),
    }),
    apiKey: option(token(1).optional(), {
      description:
        "Bearer token that the node sends with every request to the model server. Nodes that do not have the server in their own config reach it through this node.",
      apply: "hot",
      impact: locksOut(removed, "clients of the models that only this server has"),
      secret: true,
    }),
    tier: option(z.int().min(1).max(100).optional(), {
      description:
        "Priority tier of the model server. Defaults to 1, the preferred tier. A server gets a request only if no server in a tier with a lower number can take it now.",
      example: 2,
      apply: "hot",
      impact: "none",
    }),
    weight: option(z.int().min(1).max(100).default(1), {
      description:
        "Relative capacity of the model server within its tier. With `round_robin` it sets the server's share of the requests. Otherwise it divides the server's load when loads are compared. To prefer a server, use tier.",
      apply: "hot",
      impact: "none",
    }),
    maxConcurrent: option(z.int().min(1).max(1_000).default(2), {
      description:
        "Maximum number of concurrent requests to the model server. Set it to the server's OLLAMA_NUM_PARALLEL, because Ollama silently queues any excess.",
      unit: "requests",
      apply: "hot",
      impact: "none",
    }),
    streamUsage: option(z.boolean().optional(), {
      description:
        "Whether the gateway adds `stream_options` to get the token counts of OpenAI's streams. Defaults to true. If false, tokens may be estimated.",
      example: false,
      apply: "hot",
      impact: "none",
    }),
    outputLimitField: option(z.enum(["max_tokens", "max_completion_tokens", "none"]).optional(), {
      description:
        "Field that carries the output limit of a chat. Use `max_tokens` if the server ignores `max_completion_tokens` (the default for Ollama), and `max_completion_tokens` if it rejects `max_tokens`. With `none`, no limit is added to any request. If unset, the client's field is kept, or `max_tokens` is added.",
      example: "max_completion_tokens",
      apply: "hot",
      impact: weakens(
        when("set to `none`", ({ after }) => after === "none"),
        "the output limit for requests that name none",
      ),
    }),
    gpu: option(z.boolean().optional(), {
      description:
        "Whether an Ollama should run its models entirely on a GPU. If it should and does not, it is reported. By default, it should once it has used a GPU. This does not affect routing.",
      example: true,
      apply: "hot",
      impact: "none",
    }),
    modelsDirectory: option(absolutePath().optional(), {
      description:
        "Path at which this node can access the server's models (OLLAMA_MODELS). If set, models are copied from other nodes. Otherwise they are pulled from a registry.",
      example: "/var/lib/ollama/models",
      apply: "hot",
      impact: "none",
      shares: "directory",
    }),
    includeModels: option(z.array(listedName()).min(1).max(256).optional(), {
      description:
        "The only models that the gateway uses or places on the model server, with `*` as a wildcard. If unset, all models are included.",
      example: ["llama3.2:*"],
      apply: "hot",
      impact: locksOut(narrowed(coversPattern), "clients of the other models that only this server has"),
    }),
    excludeModels: option(z.array(listedName()).max(256).optional(), {
      description:
        "Models that the gateway does not list, use, place or delete on the model server, with `*` as a wildcard. It takes precedence over include_models.",
      example: ["*:70b"],
      apply: "hot",
      impact: locksOut(extended(coversPattern), "clients of those models if only this server has them"),
    }),
  },
);

const alias = section(
  { title: "Model alias", description: "A name that clients can use in place of a model's name." },
  {
    name: option(modelName(), {
      description: "Name of the alias. It hides a model with the same name.",
      example: "chat",
      apply: "hot",
      impact: "none",
    }),
    models: option(z.array(listedName()).min(1).max(16), {
      description:
        "Models in order of preference. A request uses the first one that is available. Embedding requests always use the first one.",
      example: ["llama3.1:8b", "meta-llama/Llama-3.1-8B-Instruct"],
      apply: "hot",
      impact: [
        locksOut(reduced(), "clients that cannot use the remaining models"),
        warns(firstModelChanged, "makes new embeddings incompatible with any that clients have stored"),
      ],
    }),
  },
);

const modelServer = section(
  {
    title: "Managed model server",
    description: "An Ollama process that the node starts and supervises as the backend `local`.",
  },
  {
    managed: option(z.boolean().default(false), {
      description: "Starts `ollama serve` with the node. If false, the model servers must already be running.",
      apply: "rolling",
      impact: locksOut(disabled, "clients of its models, unless you run the model server yourself"),
    }),
    binary: option(absolutePath().optional(), {
      description: "Path of the Ollama executable. Defaults to QUORUMKIT_OLLAMA, then to `ollama` on the PATH.",
      apply: "rolling",
      impact: "none",
      example: "/usr/local/bin/ollama",
    }),
    port: option(port().default(11_434), {
      description: "Port of the managed Ollama, which listens only on 127.0.0.1.",
      apply: "rolling",
      impact: "none",
    }),
    startTimeout: option(duration({ min: "1s", max: "10m" }).default("60s"), {
      description: "How long the managed Ollama may take to respond after it starts.",
      apply: "hot",
      impact: "none",
    }),
    environment: option(
      z
        .record(
          matching(
            /^(?:OLLAMA|CUDA|ROCR|HIP|HSA|GGML|GPU)_[A-Z0-9_]{1,60}$/,
            "an upper-case Ollama or GPU variable that starts with OLLAMA_, CUDA_, ROCR_, HIP_, HSA_, GGML_ or GPU_",
          ),
          z.string(),
        )
        .default({}),
      {
        description:
          "Additional environment variables for Ollama, for example CUDA_VISIBLE_DEVICES. They override the defaults OLLAMA_NUM_PARALLEL=2 and OLLAMA_NO_CLOUD=1.",
        apply: "rolling",
        impact: hides(modelsDirectoryChanged, "the models in the old directory"),
        example: { OLLAMA_NUM_PARALLEL: "4" },
      },
    ),
  },
);

const queue = section(
  { title: "Queue", description: "The queue of requests that are waiting for a model server." },
  {
    maxLength: option(z.int().min(0).max(100_000).default(256), {
      description: "Maximum number of queued requests per node. Further requests get status 503 with Retry-After.",
      unit: "requests",
      apply: "hot",
      impact: "none",
    }),
    timeout: option(duration({ min: "100ms", max: "10m" }).default("30s"), {
      description: "How long a request may wait in the queue before it gets status 503 with Retry-After.",
      apply: "hot",
      impact: "none",
    }),
  },
);

const affinity = section(
  { title: "Affinity", description: "Session affinity: routes related requests to the same model server." },
  {
    prefix: option(z.boolean().default(true), {
      description: "Routes follow-up requests of a conversation to the server that has its prompt prefix cached.",
      apply: "hot",
      impact: "none",
    }),
    prefixLifetime: option(duration({ min: "10s", max: "24h" }).default("10m"), {
      description: "How long the node remembers which server last handled a conversation.",
      apply: "hot",
      impact: "none",
    }),
    slack: option(z.int().min(0).max(1_000).default(2), {
      description:
        "How many more requests than the least loaded server a server may have and still be chosen for affinity.",
      unit: "requests",
      apply: "hot",
      impact: "none",
    }),
  },
);

const latency = section(
  {
    title: "Latency",
    description: "Latency-aware routing: uses the time to first token to choose among equally loaded servers.",
  },
  {
    enabled: option(z.boolean().default(true), {
      description: "Prefers model servers with a lower time to first token.",
      apply: "hot",
      impact: "none",
    }),
    halfLife: option(duration({ min: "1s", max: "1h" }).default("30s"), {
      description: "Half-life of a latency observation in the moving average.",
      apply: "hot",
      impact: "none",
    }),
  },
);

const retries = section(
  {
    title: "Retries",
    description: "Budget for retrying requests on a different server before the response has started.",
  },
  {
    budgetRatio: option(z.number().min(0).max(1).default(0.2), {
      description: "Maximum ratio of retries to requests, so that retries do not amplify an outage.",
      apply: "hot",
      impact: "none",
    }),
    budgetMinimum: option(z.int().min(0).max(1_000).default(10), {
      description: "Retry rate that is always allowed, regardless of budget_ratio.",
      unit: "retries per second",
      apply: "hot",
      impact: "none",
    }),
  },
);

const breaker = section(
  {
    title: "Circuit breaker",
    description: "Stops requests to a failing model server. It is enabled by fault_tolerance.circuit_breaker_enabled.",
  },
  {
    failures: option(z.int().min(1).max(100).default(3), {
      description:
        "Consecutive failures of a model on a server after which it gets only single trial requests there. An unreachable server is skipped immediately.",
      unit: "failures",
      apply: "hot",
      impact: "none",
    }),
    openFor: option(duration({ min: "100ms", max: "10m" }).default("5s"), {
      description: "How long the circuit breaker stays open before the first probe.",
      apply: "hot",
      impact: "none",
    }),
    silence: option(duration({ min: "1s", max: "1h" }).default("30s"), {
      description:
        "How long a server with requests in flight may send no data before other servers are preferred. It is extended if the server's responses have taken longer.",
      apply: "hot",
      impact: "none",
    }),
    slowStart: option(duration({ min: "0s", max: "10m" }).default("30s"), {
      description: "Period over which a recovered server ramps up to its full share of requests.",
      apply: "hot",
      impact: "none",
    }),
  },
);

const hedging = section(
  { title: "Hedging", description: "Sends a second, hedged request if an embedding request is slow." },
  {
    enabled: option(z.boolean().default(false), {
      description: "Enables hedged embedding requests. The first response is used.",
      apply: "hot",
      impact: "none",
    }),
    delay: option(duration({ min: "1ms", max: "1m" }).default("500ms"), {
      description: "How long to wait for a response before the hedged request is sent.",
      apply: "hot",
      impact: "none",
    }),
  },
);

const limits = section(
  { title: "Limits", description: "Limits for a single inference request." },
  {
    maxBody: option(size({ min: "1Ki", max: "1Gi" }).default("32Mi"), {
      description: "Maximum size of a request body, including the prompt, images and history.",
      apply: "hot",
      impact: locksOut(sizeLowered, "clients that send larger requests"),
    }),
    maxPrompt: option(size({ min: "1Ki", max: "1Gi" }).default("1Mi"), {
      description: "Maximum size of a request's text, excluding images.",
      apply: "hot",
      impact: locksOut(sizeLowered, "clients that send larger requests"),
    }),
    maxOutputTokens: option(z.int().min(1).max(10_000_000).optional(), {
      description:
        "Maximum number of output tokens of a request. A request for more is rejected, and one that names no limit gets this one. If unset, there is no limit.",
      unit: "tokens",
      apply: "hot",
      impact: locksOut(lowered, "clients that request more tokens"),
    }),
  },
);

const pulls = section(
  { title: "Pulls", description: "Controls model management and the registries that it may use." },
  {
    enabled: option(z.boolean().default(true), {
      description: "Allows clients to pull, push, create, copy and delete models.",
      apply: "hot",
      impact: locksOut(disabled, "clients that manage models"),
    }),
    registries: option(z.array(registryHost()).max(64).default(["registry.ollama.ai"]), {
      description: "Registries that models may be pulled from, pushed to and created from.",
      apply: "hot",
      impact: locksOut(reduced(), "clients that use those registries"),
      example: ["registry.ollama.ai", "hf.co"],
    }),
    insecure: option(z.boolean().default(false), {
      description: "Allows clients to send `insecure`, with which Ollama uses plain HTTP to reach the registry.",
      apply: "hot",
      impact: [locksOut(disabled, "clients that use a registry without TLS"), weakens(enabled, "TLS")],
    }),
    automatic: option(z.array(listedName()).max(256).optional(), {
      description:
        "Models that nodes may pull to create missing copies, with `*` as a wildcard. A pull sends the model's name to its registry, so by default nodes pull only models that a client has pulled through the gateway.",
      apply: "hot",
      impact: "none",
      example: ["llama3.2:*"],
    }),
  },
);

export const inference = section(
  {
    title: "Inference",
    description:
      "The workload of system ollamamax: a gateway that routes requests to model servers. fault_tolerance.redundancy sets the number of copies of each model.",
  },
  {
    backends: option(
      z
        .array(backend)
        .max(64)
        .default([{ name: "local", url: "http://127.0.0.1:11434", weight: 1, maxConcurrent: 2 }]),
      {
        description: "The model servers of this node. Defaults to the Ollama on the same host.",
        apply: "hot",
        impact: locksOut(entryRemoved(), "clients of the models that no other server has"),
        entries: { noun: "model server", field: "name" },
      },
    ),
    aliases: option(z.array(alias).max(256).optional(), {
      description: "Additional names for models.",
      example: [{ name: "chat", models: ["llama3.1:8b"] }],
      apply: "hot",
      impact: [
        locksOut(entryRemoved(), "the affected clients"),
        hides(collidingAliasAdded, "that model"),
        warns(otherAliasAdded, "hides any installed model with the same name"),
      ],
      entries: { noun: "model name", field: "name" },
    }),
    modelServer: modelServer.prefault({}),
    scheduling: option(z.enum(["model_affinity", "least_loaded", "round_robin"]).default("model_affinity"), {
      description:
        "How a model server is chosen. `model_affinity` picks the least loaded server that has the model loaded, `least_loaded` the least loaded server overall, and `round_robin` each server in turn.",
      apply: "hot",
      impact: "none",
    }),
    affinity: affinity.prefault({}),
    latency: latency.prefault({}),
    requestTimeout: option(duration({ min: "1s", max: "24h" }).default("10m"), {
      description: "Timeout of an inference request, including the entire response.",
      apply: "hot",
      impact: locksOut(lowered, "clients whose requests take longer"),
    }),
    firstTokenTimeout: option(duration({ min: "1s", max: "1h" }).default("6m"), {
      description:
        "Timeout for the first chunk of a streamed response. It must exceed the model load time, because Ollama aborts a load if its client disconnects.",
      apply: "hot",
      impact: locksOut(lowered, "clients whose requests take longer"),
    }),
    streamHeartbeat: option(duration({ min: "0s", max: "1h" }).default("15s"), {
      description:
        "How long an event stream may be silent before the gateway sends a keep-alive comment. After the first comment, the status is 200 and a failure is an error event. `0s` disables the comments.",
      apply: "hot",
      impact: "none",
    }),
    keepAlive: option(duration({ min: "0s", max: "24h" }).default("5m"), {
      description:
        "How long the model servers that quorumkit runs keep a model loaded after its last request (OLLAMA_KEEP_ALIVE). A request can override it.",
      apply: "rolling",
      impact: "none",
    }),
    preload: option(z.array(modelName()).max(64).default([]), {
      description: "Models that are kept loaded on every model server that has them.",
      apply: "hot",
      impact: "none",
      example: ["llama3.2:1b"],
    }),
    queue: queue.prefault({}),
    retries: retries.prefault({}),
    breaker: breaker.prefault({}),
    hedging: hedging.prefault({}),
    limits: limits.prefault({}),
    pulls: pulls.prefault({}),
    allowedOrigins: option(z.array(origin()).max(64).default([]), {
      description:
        "Origins that may call the inference API from a browser (CORS), in addition to localhost. `*` allows all origins.",
      apply: "hot",
      impact: [
        locksOut(reduced(coversPattern), "web pages of those origins"),
        weakens(extended(coversPattern), "the protection against cross-origin requests"),
      ],
      example: ["https://chat.example.com"],
    }),
    genAiMetrics: option(z.boolean().default(false), {
      description: "Also exports metrics that follow the OpenTelemetry semantic conventions for generative AI.",
      apply: "hot",
      impact: "none",
    }),
  },
);
