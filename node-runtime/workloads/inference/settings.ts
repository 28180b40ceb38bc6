/** The workload's options in runtime units: durations in milliseconds, sizes in bytes. */
import { type NodeConfig, parseDuration, parseSize, tlsPortOf } from "@quorumkit/schema";
import { localBackend, modelsVolume, volumePath } from "@quorumkit/schema/internal/workloads.ts";
import { formatUrl } from "../../etcd/plan.ts";
import { modelKey } from "./model-name.ts";
import type { BackendApi, ModelGlobs } from "./types.ts";

/** A model server in this node's config. */
export interface BackendSettings {
  readonly name: string;
  /** API paths are appended to it, so it never ends with the `/v1` of an OpenAI-compatible server. */
  readonly url: string;
  readonly api: BackendApi;
  readonly apiKey: string | undefined;
  readonly tier: number;
  readonly filter: ModelGlobs | undefined;
  readonly weight: number;
  readonly maxConcurrent: number;
  readonly gpu?: boolean | undefined;
  /** Local path of its models, also for the managed server; null if the node has no access to them. */
  readonly modelsDirectory: string | null;
}

export interface Alias {
  readonly name: string;
  /** In order of preference, spelled as configured. */
  readonly models: readonly string[];
}

export type SchedulingPolicy = NodeConfig["inference"]["scheduling"];

export interface BreakerSettings {
  /** True if both fault_tolerance.enabled and fault_tolerance.circuit_breaker_enabled are set. */
  readonly enabled: boolean;
  readonly failures: number;
  readonly openFor: number;
  readonly slowStart: number;
  readonly silence: number;
}

interface RetrySettings {
  /** Attempts after the first one; 0 if fault tolerance is disabled. */
  readonly attempts: number;
  readonly budgetRatio: number;
  /** Retries per second. */
  readonly budgetMinimum: number;
}

/** The `inference` options, and the `fault_tolerance` options that the workload uses. */
export interface InferenceSettings {
  readonly backends: readonly BackendSettings[];
  /** The keys of `backends`, by URL. */
  readonly backendKeys: ReadonlyMap<string, string>;
  /** By {@link modelKey}. */
  readonly aliases: ReadonlyMap<string, Alias>;
  readonly scheduling: SchedulingPolicy;
  readonly affinity: { readonly prefix: boolean; readonly prefixLifetime: number; readonly slack: number };
  readonly latency: { readonly enabled: boolean; readonly halfLife: number };
  readonly requestTimeout: number;
  readonly firstTokenTimeout: number;
  readonly keepAlive: number;
  /** Normalized with `modelKey`. */
  readonly preload: readonly string[];
  readonly queue: { readonly maxLength: number; readonly timeout: number };
  readonly retries: RetrySettings;
  readonly breaker: BreakerSettings;
  readonly hedging: { readonly enabled: boolean; readonly delay: number };
  readonly limits: {
    readonly maxBodyBytes: number;
    readonly maxPromptBytes: number;
    /** Null for no limit. */
    readonly maxOutputTokens: number | null;
  };
  readonly pulls: {
    readonly enabled: boolean;
    readonly registries: readonly string[];
    readonly insecure: boolean;
    readonly automatic: readonly string[];
  };
  /** Lowercase. */
  readonly allowedOrigins: readonly string[];
  readonly genAiMetrics: boolean;
  readonly healthCheckInterval: number;
  readonly redundancy: {
    /** Desired number of copies of each model; 1 if redundancy is disabled. */
    readonly factor: number;
    readonly maxFactor: number;
    readonly updateInterval: number;
  };
}

export function inferenceSettings({
  inference,
  faultTolerance,
  storage,
}: Pick<NodeConfig, "inference" | "faultTolerance" | "storage">): InferenceSettings {
  const { modelServer, affinity, latency, queue, retries, breaker, hedging, limits, pulls } = inference;
  const { redundancy } = faultTolerance;
  const backends = inference.backends.map((backend): BackendSettings => {
    const { name, url, api = "ollama", apiKey, tier = 1, weight, maxConcurrent, modelsDirectory } = backend;
    const { includeModels: include = [], excludeModels: exclude = [] } = backend;
    const managed = modelServer.managed && name === localBackend;
    return {
      name,
      api,
      apiKey,
      tier,
      weight,
      maxConcurrent,
      url: api === "openai" ? url.replace(/(?<!\/)\/v1\/*$/, "") : url,
      ...(backend.gpu === undefined ? {} : { gpu: backend.gpu }),
      filter: include.length + exclude.length === 0 ? undefined : { include, exclude },
      modelsDirectory: modelsDirectory ?? (managed ? volumePath(modelsVolume, storage.dataDir) : null),
    };
  });
  return {
    backends,
    backendKeys: new Map(backends.flatMap(({ url, apiKey }) => (apiKey === undefined ? [] : [[url, apiKey]]))),
    aliases: new Map(
      inference.aliases?.map((alias) => [modelKey(alias.name), { name: alias.name, models: alias.models }]),
    ),
    scheduling: inference.scheduling,
    affinity: {
      prefix: affinity.prefix,
      prefixLifetime: parseDuration(affinity.prefixLifetime),
      slack: affinity.slack,
    },
    latency: { enabled: latency.enabled, halfLife: parseDuration(latency.halfLife) },
    requestTimeout: parseDuration(inference.requestTimeout),
    firstTokenTimeout: parseDuration(inference.firstTokenTimeout),
    keepAlive: parseDuration(inference.keepAlive),
    preload: inference.preload.map(modelKey),
    queue: { maxLength: queue.maxLength, timeout: parseDuration(queue.timeout) },
    retries: {
      attempts: faultTolerance.enabled ? faultTolerance.retryAttempts : 0,
      budgetRatio: retries.budgetRatio,
      budgetMinimum: retries.budgetMinimum,
    },
    breaker: {
      enabled: faultTolerance.enabled && faultTolerance.circuitBreakerEnabled,
      failures: breaker.failures,
      openFor: parseDuration(breaker.openFor),
      slowStart: parseDuration(breaker.slowStart),
      silence: parseDuration(breaker.silence),
    },
    hedging: { enabled: hedging.enabled, delay: parseDuration(hedging.delay) },
    limits: {
      maxBodyBytes: parseSize(limits.maxBody),
      maxPromptBytes: parseSize(limits.maxPrompt),
      maxOutputTokens: limits.maxOutputTokens ?? null,
    },
    pulls: {
      enabled: pulls.enabled,
      registries: pulls.registries,
      insecure: pulls.insecure,
      automatic: pulls.automatic ?? [],
    },
    allowedOrigins: inference.allowedOrigins.map((origin) => origin.toLowerCase()),
    genAiMetrics: inference.genAiMetrics,
    healthCheckInterval: parseDuration(faultTolerance.healthCheckInterval),
    redundancy: {
      factor: redundancy.enabled ? Math.min(redundancy.defaultFactor, redundancy.maxFactor) : 1,
      maxFactor: redundancy.maxFactor,
      updateInterval: parseDuration(redundancy.updateInterval),
    },
  };
}

/** Returns the advertised URL of this node's API, `http://host:port`. */
export function getNodeUrl({ node, api }: NodeConfig): string {
  const securePort = api.plainHttp === "serve" ? undefined : tlsPortOf(api);
  return formatUrl(securePort === undefined ? "http" : "https", node.address ?? api.host, securePort ?? api.port);
}
