/** The workload's options in runtime units: durations in milliseconds, sizes in bytes. */
import { type NodeConfig, parseDuration, parseSize, tlsPortOf } from "@quorumkit/schema";
import { localBackend, modelsVolume, volumePath } from "@quorumkit/schema/internal/workloads.ts";
import { formatUrl } from "../../etcd/plan.ts";
import { modelKey } from "./model-name.ts";

type Config = Pick<NodeConfig, "inference" | "faultTolerance" | "storage">;

/** The `inference` options, and the `fault_tolerance` options that the workload uses. */
export type InferenceSettings = Readonly<ReturnType<typeof inferenceSettings>>;
/** A model server in this node's config. */
export type BackendSettings = Readonly<ReturnType<typeof backendSettings>>;
export type BreakerSettings = InferenceSettings["breaker"];
export type SchedulingPolicy = InferenceSettings["scheduling"];
/** Its models are in order of preference, spelled as configured. */
export type Alias = NonNullable<Config["inference"]["aliases"]>[number];

export function inferenceSettings(config: Config) {
  const { inference, faultTolerance } = config;
  const { affinity, latency, queue, retries, breaker, hedging, limits, pulls } = inference;
  const { redundancy } = faultTolerance;
  const backends = inference.backends.map((backend) => backendSettings(backend, config));
  return {
    ...inference,
    backends,
    /** The keys of `backends`, by URL. */
    backendKeys: new Map(backends.flatMap(({ url, apiKey }) => (apiKey === undefined ? [] : [[url, apiKey]]))),
    aliases: new Map(inference.aliases?.map((alias) => [modelKey(alias.name), alias])),
    affinity: { ...affinity, prefixLifetime: parseDuration(affinity.prefixLifetime) },
    latency: { ...latency, halfLife: parseDuration(latency.halfLife) },
    requestTimeout: parseDuration(inference.requestTimeout),
    firstTokenTimeout: parseDuration(inference.firstTokenTimeout),
    streamHeartbeat: parseDuration(inference.streamHeartbeat),
    keepAlive: parseDuration(inference.keepAlive),
    preload: inference.preload.map(modelKey),
    queue: { ...queue, timeout: parseDuration(queue.timeout) },
    /** `attempts` counts those after the first one. */
    retries: { ...retries, attempts: faultTolerance.enabled ? faultTolerance.retryAttempts : 0 },
    breaker: {
      ...breaker,
      enabled: faultTolerance.enabled && faultTolerance.circuitBreakerEnabled,
      openFor: parseDuration(breaker.openFor),
      slowStart: parseDuration(breaker.slowStart),
      silence: parseDuration(breaker.silence),
    },
    hedging: { ...hedging, delay: parseDuration(hedging.delay) },
    limits: {
      maxBodyBytes: parseSize(limits.maxBody),
      maxPromptBytes: parseSize(limits.maxPrompt),
      /** Null for no limit. */
      maxOutputTokens: limits.maxOutputTokens ?? null,
    } as const,
    pulls: { ...pulls, automatic: pulls.automatic ?? [] },
    allowedOrigins: inference.allowedOrigins.map((origin) => origin.toLowerCase()),
    healthCheckInterval: parseDuration(faultTolerance.healthCheckInterval),
    redundancy: {
      /** Desired number of copies of each model. */
      factor: redundancy.enabled ? Math.min(redundancy.defaultFactor, redundancy.maxFactor) : 1,
      updateInterval: parseDuration(redundancy.updateInterval),
    },
  };
}

function backendSettings(backend: Config["inference"]["backends"][number], { inference, storage }: Config) {
  const { url, api = "ollama", tier = 1, includeModels: include = [], excludeModels: exclude = [] } = backend;
  const managed = inference.modelServer.managed && backend.name === localBackend;
  return {
    ...backend,
    api,
    tier,
    /** API paths are appended to it, so it never ends with the `/v1` of an OpenAI-compatible server. */
    url: api === "openai" ? url.replace(/(?<!\/)\/v1\/*$/, "") : url,
    filter: include.length + exclude.length === 0 ? undefined : { include, exclude },
    /** Local path of its models, also for the managed server; null if the node has no access to them. */
    modelsDirectory: backend.modelsDirectory ?? (managed ? volumePath(modelsVolume, storage.dataDir) : null),
  };
}

/** Returns the advertised URL of this node's API, `http://host:port`. */
export function getNodeUrl({ node, api }: NodeConfig): string {
  const securePort = api.plainHttp === "serve" ? undefined : tlsPortOf(api);
  return formatUrl(securePort === undefined ? "http" : "https", node.address ?? api.host, securePort ?? api.port);
}
