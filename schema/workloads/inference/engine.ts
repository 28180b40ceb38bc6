/** Ollama, the engine of the inference workload. */
import type { ClusterSpec } from "../../cluster-spec.ts";
import { parseDuration } from "../../kit/duration.ts";
import type { Problem } from "../../kit/problems.ts";
import type { NodeConfig } from "../../node-config.ts";
import {
  type EngineLocation,
  type EngineLogRecord,
  engineProblem,
  type EngineSpec,
  engineUrl,
  isDeployed,
  volumePath,
  type VolumeSpec,
} from "../engine.ts";

/** The name of the backend that is the node's own Ollama. */
export const localBackend = "local";

/** OLLAMA_MODELS. The node reads and writes it too, to copy models between nodes. */
export const modelsVolume: VolumeSpec = {
  name: "models",
  options: { size: "model_servers.requests.storage", keep: "model_servers.keep_models" },
  claim: ({ modelServers }) => ({ size: modelServers.requests.storage, keep: modelServers.keepModels }),
};

/** Ollama's default, in milliseconds. */
const defaultKeepAlive = 300_000;
const defaultMaxConcurrent = 2;

export const ollama: EngineSpec<"model-server"> = {
  name: "ollama",
  kind: "model-server",
  binary: "ollama",
  installHint: "Install Ollama (https://ollama.com/download)",
  port: 11_434,
  probe: { path: "/api/version", command: ["ollama", "list"] },
  volumes: [modelsVolume],
  options: { settings: "inference.model_server", deployment: "model_servers", url: "inference.backends" },
  settings: ({ inference }) => inference.modelServer,
  deployment: ({ modelServers }) => modelServers,
  command: ({ inference }, { host, port, home, dataDirectory, container }) => {
    const keepAlive = parseDuration(inference.keepAlive);
    const hidesGpus = container?.gpus?.count === 0 && container.gpus.deviceIds.length === 0;
    const env = {
      // By default, Ollama polls ollama.com, and forwards requests for cloud models and web searches to it.
      OLLAMA_NO_CLOUD: "1",
      // Ollama's default is 1. This is the default of max_concurrent, whose value is not used because it is a hot option.
      OLLAMA_NUM_PARALLEL: String(defaultMaxConcurrent),
      ...(keepAlive === defaultKeepAlive ? {} : { OLLAMA_KEEP_ALIVE: `${keepAlive}ms` }),
      ...inference.modelServer.environment,
      // The image requests all GPUs, and would get them if NVIDIA's runtime is the default.
      ...(hidesGpus ? { NVIDIA_VISIBLE_DEVICES: "void" } : {}),
      HOME: home,
      OLLAMA_HOST: `${host}:${port}`,
      OLLAMA_MODELS: volumePath(modelsVolume, dataDirectory),
    };
    return { args: ["serve"], env };
  },
  configure: (config, location, spec) => {
    const modelServer = { ...config.inference.modelServer, managed: location.managed, port: location.port };
    return {
      ...config,
      inference: { ...config.inference, modelServer, backends: listBackends(config, location, spec) },
    };
  },
  validate,
  parseLog,
};

/** If the target deploys Ollama, a member gets it as its first backend, and a gateway has no backends. */
function listBackends(
  { node, inference: { backends } }: NodeConfig,
  { managed, url, volumePaths }: EngineLocation,
  spec: ClusterSpec,
): NodeConfig["inference"]["backends"] {
  const deployed = isDeployed(ollama, spec);
  if (deployed && node.role === "gateway") return [];
  if (url === undefined) return backends;
  const local = backends.find(({ name }) => name === localBackend);
  if (!deployed) return backends.map((backend) => (backend === local ? { ...backend, url } : backend));
  const own = local ?? { name: localBackend, weight: 1, maxConcurrent: defaultMaxConcurrent };
  const models = managed ? {} : { modelsDirectory: volumePaths?.[modelsVolume.name] ?? volumePath(modelsVolume) };
  return [{ ...own, url, ...models }, ...backends.filter((each) => each !== local)];
}

/** The target overwrites the URL and directory of the local backend, so the spec must not set different ones. */
function validate({ inference }: ClusterSpec): Problem[] {
  const localUrls = [engineUrl(ollama.port), engineUrl(inference.modelServer.port)];
  return inference.backends.flatMap(({ name, url, api, modelsDirectory }, index) => {
    if (name === localBackend && api === "openai") {
      const reason =
        "the name local is reserved for the Ollama that the target deploys; give other backends a different name";
      return [engineProblem(ollama, `inference.backends.${index}.api`, api, "unset", reason)];
    }
    if (name !== localBackend || (localUrls.includes(url) && modelsDirectory === undefined)) return [];
    const path = `inference.backends.${index}.${modelsDirectory === undefined ? "url" : "models_directory"}`;
    const reason =
      "the name local is reserved for the model server that the target deploys with the node; give other backends a different name";
    return [engineProblem(ollama, path, modelsDirectory ?? url, "unset", reason)];
  });
}

/** INFO records are verbose: Ollama writes many at each start and each model load. */
const levels: Readonly<Record<string, EngineLogRecord["level"]>> = { INFO: "debug", WARN: "warn", ERROR: "error" };

/**
 * How the lines start that state why Ollama or a model runner has crashed. Stack traces stay at debug level, because one
 * crash prints hundreds of lines. So does the text of a C++ exception, because it can quote a request.
 */
const crashCauses = [
  /^(?:Error|panic|fatal error): (?!unable to load model)/,
  /^http: panic serving /,
  /^SIG(?:SEGV|ILL|BUS|FPE): /,
  /^\S+:\d+: (?:GGML_ASSERT\(|fatal error)/,
  /^(?:llama_model_load: error|(?:CUDA|ROCm) error:|terminate called)/,
];
/** These follow a line with the cause. */
const crashEffects = /^(?:panic: |SIGABRT: |Load failed)/;

/** Ollama's own records are `time=… level=INFO source=… msg="…"`. Request logs and llama.cpp use other formats. */
function parseLog(line: string): EngineLogRecord {
  // Anchored, because debug records contain prompts. A truncated line lacks the closing quote.
  const [, name, quoted, bare, attributes = ""] =
    /^time=\S+ level=(\S+) (?:source=\S+ )?msg=(?:"((?:[^"\\]|\\.)*)"?|(\S+))(.*)/.exec(line) ?? [];
  const level = name === undefined ? "debug" : levels[name];
  // Ollama logs a runner's recovered panic at INFO level, with the stack trace in the message.
  const [text = ""] = (quoted ?? bare ?? line).split(String.raw`\ngoroutine `);
  const error = /\berror="((?:[^"\\]|\\.)*)/.exec(attributes)?.[1];
  const message = error === undefined ? text : `${text}: ${error}`;
  if (level === undefined) return { level: "debug", message };
  const isCrashCause = crashCauses.some((pattern) => pattern.test(text));
  return { level: isCrashCause || crashEffects.test(text) ? "error" : level, message, isCrashCause };
}
