/**
 * Options for the `inference` workload (system ollamamax): a gateway in front of model servers. Its fault tolerance options
 * are in `fault_tolerance`.
 */
import { z } from "zod";
import { httpUrl, registryHost } from "../../kit/address.ts";
import { duration } from "../../kit/duration.ts";
import { option, section } from "../../kit/option.ts";
import { size } from "../../kit/size.ts";
import { absolutePath, dnsLabel, port } from "../../kit/string-formats.ts";

/** An Ollama model name, for example `llama3.2:1b` or `hf.co/owner/model:Q4_K_M`. */
const modelName = () =>
  z.string().regex(/^[A-Za-z0-9][A-Za-z0-9._/:-]{0,254}$/, "a model name: up to 255 letters, digits and . _ / : -");

const origin = () =>
  z
    .string()
    .regex(
      /^(?:\*|[A-Za-z][A-Za-z0-9+.-]*:\/\/[A-Za-z0-9_.:[\]-]+)$/,
      "an origin without a path, for example https://chat.example.com or *",
    );

const backend = section(
  { title: "Model server", description: "An Ollama that the node sends requests to." },
  {
    name: option(dnsLabel(), { description: "Name of the model server on this node.", example: "local", apply: "hot" }),
    url: option(httpUrl(), {
      description:
        "Where it is reached. A path is a prefix of every request. On a loopback address it is reached through its node; any other address is called by every node itself.",
      example: "http://127.0.0.1:11434",
      apply: "hot",
    }),
    weight: option(z.int().min(1).max(100).default(1), { description: "Share of the requests it gets.", apply: "hot" }),
    maxConcurrent: option(z.int().min(1).max(1_000).default(2), {
      description:
        "Requests it works on at the same time: its OLLAMA_NUM_PARALLEL. Ollama takes more without a word, and lets them wait.",
      unit: "requests",
      apply: "hot",
    }),
    modelsDirectory: option(absolutePath().optional(), {
      description:
        "Where this node sees its models (OLLAMA_MODELS). With it copies of models come from other nodes; without it they are pulled.",
      example: "/var/lib/ollama/models",
      apply: "hot",
    }),
  },
);

const modelServer = section(
  {
    title: "Model server of the node",
    description: "An Ollama that the node starts and keeps running beside itself, as the backend `local`.",
  },
  {
    managed: option(z.boolean().default(false), {
      description: "Starts `ollama serve` with the node. Off: the model servers are there already.",
      apply: "rolling",
    }),
    binary: option(absolutePath().optional(), {
      description: "The program. Without it QUORUMKIT_OLLAMA, else ollama on PATH.",
      apply: "rolling",
      example: "/usr/local/bin/ollama",
    }),
    port: option(port().default(11_434), {
      description: "Port it listens on, on 127.0.0.1 alone.",
      apply: "rolling",
    }),
    startTimeout: option(duration({ min: "1s", max: "10m" }).default("60s"), {
      description: "How long it may take to answer after a start.",
      apply: "hot",
    }),
    environment: option(
      z
        .record(
          z
            .string()
            .regex(
              /^(?:OLLAMA|CUDA|ROCR|HIP|HSA|GGML|GPU)_[A-Z0-9_]{1,60}$/,
              "a variable of Ollama or its GPU, in capitals, that begins with OLLAMA_, CUDA_, ROCR_, HIP_, HSA_, GGML_ or GPU_",
            ),
          z.string(),
        )
        .default({}),
      {
        description: "Further variables of it, for example OLLAMA_NUM_PARALLEL or CUDA_VISIBLE_DEVICES.",
        apply: "rolling",
        example: { OLLAMA_NUM_PARALLEL: "4" },
      },
    ),
  },
);

const queue = section(
  { title: "Queue", description: "Requests that wait for a model server." },
  {
    maxLength: option(z.int().min(0).max(100_000).default(256), {
      description: "Requests that may wait on one node; another one gets 503 with Retry-After.",
      unit: "requests",
      apply: "hot",
    }),
    timeout: option(duration({ min: "100ms", max: "10m" }).default("30s"), {
      description: "How long a request waits before it gets 503 with Retry-After.",
      apply: "hot",
    }),
  },
);

const affinity = section(
  { title: "Affinity", description: "What draws a request to one model server rather than another." },
  {
    prefix: option(z.boolean().default(true), {
      description: "Sends further requests of a conversation to the server that has its beginning in its cache.",
      apply: "hot",
    }),
    prefixLifetime: option(duration({ min: "10s", max: "24h" }).default("10m"), {
      description: "How long it is remembered which server had a conversation last.",
      apply: "hot",
    }),
    slack: option(z.int().min(0).max(1_000).default(2), {
      description: "Requests more than the least loaded server that affinity may cost.",
      unit: "requests",
      apply: "hot",
    }),
  },
);

const latency = section(
  { title: "Latency", description: "How much the time to the first token counts where servers are equally loaded." },
  {
    enabled: option(z.boolean().default(true), { description: "Prefers servers that answer sooner.", apply: "hot" }),
    halfLife: option(duration({ min: "1s", max: "1h" }).default("30s"), {
      description: "After which an observation counts half.",
      apply: "hot",
    }),
  },
);

const retries = section(
  { title: "Retries", description: "Requests that are sent to another server before anything was answered." },
  {
    budgetRatio: option(z.number().min(0).max(1).default(0.2), {
      description: "Retries may be this share of requests, so that an outage isn't made worse.",
      apply: "hot",
    }),
    budgetMinimum: option(z.int().min(0).max(1_000).default(10), {
      description: "Retries a second that are allowed in any case.",
      unit: "retries per second",
      apply: "hot",
    }),
  },
);

const breaker = section(
  {
    title: "Circuit breaker",
    description:
      "Keeps requests away from a model server that fails; fault_tolerance.circuit_breaker_enabled turns it on.",
  },
  {
    failures: option(z.int().min(1).max(100).default(3), {
      description:
        "Failures of a model in a row after which it gets only single trials on that server. A server that can't be reached is left at once.",
      unit: "failures",
      apply: "hot",
    }),
    openFor: option(duration({ min: "100ms", max: "10m" }).default("5s"), {
      description: "How long until the first probe.",
      apply: "hot",
    }),
    silence: option(duration({ min: "1s", max: "1h" }).default("30s"), {
      description:
        "How long a server may have requests without sending a byte before others are asked first; longer where its answers have taken longer.",
      apply: "hot",
    }),
    slowStart: option(duration({ min: "0s", max: "10m" }).default("30s"), {
      description: "Time over which a server that came back gets its whole share again.",
      apply: "hot",
    }),
  },
);

const hedging = section(
  { title: "Hedging", description: "A second request for embeddings where the first one takes long." },
  {
    enabled: option(z.boolean().default(false), { description: "Sends one; the first answer counts.", apply: "hot" }),
    delay: option(duration({ min: "1ms", max: "1m" }).default("500ms"), {
      description: "After which it is sent.",
      apply: "hot",
    }),
  },
);

const limits = section(
  { title: "Limits", description: "What a request may ask for." },
  {
    maxBody: option(size({ min: "1Ki", max: "1Gi" }).default("32Mi"), {
      description: "Body of a request: prompt, images, history.",
      apply: "hot",
    }),
    maxPrompt: option(size({ min: "1Ki", max: "1Gi" }).default("1Mi"), {
      description: "Text of a request without its images.",
      apply: "hot",
    }),
    maxOutputTokens: option(z.int().min(1).max(10_000_000).optional(), {
      description: "Tokens that a request may ask for (num_predict, max_tokens). Without it there is no limit.",
      unit: "tokens",
      apply: "hot",
    }),
  },
);

const pulls = section(
  { title: "Pulls", description: "Where models may come from." },
  {
    enabled: option(z.boolean().default(true), {
      description: "Lets clients pull, push, create, copy and delete models.",
      apply: "hot",
    }),
    registries: option(z.array(registryHost()).max(64).default(["registry.ollama.ai"]), {
      description: "Registries that models may be pulled from, pushed to and created from.",
      apply: "hot",
      example: ["registry.ollama.ai", "hf.co"],
    }),
    insecure: option(z.boolean().default(false), {
      description: "Allows clients to send `insecure`, with which Ollama uses plain HTTP to reach the registry.",
      apply: "hot",
    }),
  },
);

export const inference = section(
  {
    title: "Inference",
    description:
      "The workload of system ollamamax: requests routed over model servers. Copies of models follow fault_tolerance.redundancy.",
  },
  {
    backends: option(
      z
        .array(backend)
        .max(64)
        .default([{ name: "local", url: "http://127.0.0.1:11434", weight: 1, maxConcurrent: 2 }]),
      {
        description: "The model servers of this node. By default the Ollama of the host.",
        apply: "hot",
      },
    ),
    modelServer: modelServer.prefault({}),
    scheduling: option(z.enum(["model_affinity", "least_loaded", "round_robin"]).default("model_affinity"), {
      description:
        "Which model server gets a request: one that has the model loaded (the least loaded of them), the least loaded, or the next one.",
      apply: "hot",
    }),
    affinity: affinity.prefault({}),
    latency: latency.prefault({}),
    requestTimeout: option(duration({ min: "1s", max: "24h" }).default("10m"), {
      description: "Time limit of a request, its whole answer included.",
      apply: "hot",
    }),
    firstTokenTimeout: option(duration({ min: "1s", max: "1h" }).default("6m"), {
      description:
        "Time limit for the first part of a stream. It has to outlast a load: Ollama drops a half-loaded model when its client leaves.",
      apply: "hot",
    }),
    keepAlive: option(duration({ min: "0s", max: "24h" }).default("5m"), {
      description:
        "How long the model servers that the kit runs keep a model loaded after its last request (OLLAMA_KEEP_ALIVE), where no request says.",
      apply: "rolling",
    }),
    preload: option(z.array(modelName()).max(64).default([]), {
      description: "Models that are kept loaded on every model server that has them.",
      apply: "hot",
      example: ["llama3.2:1b"],
    }),
    queue: queue.prefault({}),
    retries: retries.prefault({}),
    breaker: breaker.prefault({}),
    hedging: hedging.prefault({}),
    limits: limits.prefault({}),
    pulls: pulls.prefault({}),
    allowedOrigins: option(z.array(origin()).max(64).default([]), {
      description: "Sites whose pages may ask models from a browser (CORS), beside those of localhost; `*` for all.",
      apply: "hot",
      example: ["https://chat.example.com"],
    }),
    genAiMetrics: option(z.boolean().default(false), {
      description: "Also gives metrics by the names of OpenTelemetry's conventions for generative AI.",
      apply: "hot",
    }),
  },
);
