/** The model servers that a target makes beside members (system ollamamax): what it decides of them. Pure. */
import {
  type ClusterSpec,
  coresOf,
  hasModelServers,
  type NodeConfig,
  parseDuration,
  parseSize,
  type Problem,
  show,
  systems,
} from "@quorumkit/schema";
import { nodeIdOf } from "./plan.ts";

/** Port on which a model server listens, where it has an address of its own. */
export const modelServerPort = 11_434;

/** Where a node and the model server in a container beside it see its models: both have the same volume there. */
export const modelsDirectory = "/var/lib/quorumkit/models";

/** The model server beside a member: a process that the node keeps running, or a container of the target's. */
export type ModelServerPlace = "managed" | { url: string; modelsDirectory: string };

type Inference = NodeConfig["inference"];
type Backend = Inference["backends"][number];

/** Name of the backend that is the model server beside the node. */
const localBackend = "local";

/** What a backend has where nobody says otherwise, as in the schema. */
const usual = { weight: 1, maxConcurrent: 2 } as const;

/** Milliseconds for which Ollama keeps a model loaded by itself. */
const ollamaKeepAlive = 300_000;

/** The inference of a node: a member has the model server beside it and what the spec adds, a gateway has none. */
export function withModelServer(
  spec: ClusterSpec,
  role: "member" | "gateway",
  inference: Inference,
  place: ModelServerPlace | undefined,
): Inference {
  if (!hasModelServers(spec)) return inference;
  if (role === "gateway") return { ...inference, backends: [] };
  if (place === undefined) return inference;
  if (place !== "managed") return { ...inference, backends: backendsWith(inference, place) };
  const modelServer = { ...inference.modelServer, managed: true };
  return { ...inference, modelServer, backends: backendsWith(inference, { url: managedUrl(modelServer.port) }) };
}

/** Moves the port of the model server that a node keeps running, and its backend with it. */
export function shiftModelServer(inference: Inference, shift: number): Inference {
  if (!inference.modelServer.managed) return inference;
  const modelServer = { ...inference.modelServer, port: inference.modelServer.port + shift };
  const backends = inference.backends.map((backend) =>
    backend.name === localBackend ? { ...backend, url: managedUrl(modelServer.port) } : backend,
  );
  return { ...inference, modelServer, backends };
}

/** The variables of a model server in a container that listens on this address. */
export function modelServerEnvironment({ inference, modelServers }: ClusterSpec, host: string): Record<string, string> {
  const { count, deviceIds } = modelServers.gpus;
  const keepAlive = parseDuration(inference.keepAlive);
  return {
    ...(keepAlive === ollamaKeepAlive ? {} : { OLLAMA_KEEP_ALIVE: `${keepAlive}ms` }),
    ...inference.modelServer.environment,
    // Its own image asks for all GPUs, and where NVIDIA's runtime is the usual one it would get them.
    ...(count === 0 && deviceIds.length === 0 ? { NVIDIA_VISIBLE_DEVICES: "void" } : {}),
    HOME: "/tmp",
    OLLAMA_HOST: `${host}:${modelServerPort}`,
    OLLAMA_MODELS: modelsDirectory,
  };
}

/** Name of the container with the model server of a node on a Docker host. */
export function modelServerName(id: string): string {
  return `${id}-ollama`;
}

function backendsWith({ backends }: Inference, place: { url: string; modelsDirectory?: string }): Backend[] {
  const own = backends.find(({ name }) => name === localBackend);
  const { weight, maxConcurrent } = own ?? usual;
  return [{ name: localBackend, weight, maxConcurrent, ...place }, ...backends.filter((backend) => backend !== own)];
}

/** Where the node reaches the model server that it keeps running. */
function managedUrl(port: number): string {
  return `http://127.0.0.1:${port}`;
}

/** What a spec asks of model servers and its target can't make, found before anything is made. */
export function modelServerProblems(spec: ClusterSpec): Problem[] {
  return [
    ...placementProblems(spec),
    ...(hasModelServers(spec) ? [...ownProblems(spec), ...keepingProblems(spec)] : []),
  ];
}

function placementProblems({ system, target, modelServers, inference }: ClusterSpec): Problem[] {
  if (systems[system].workload !== "inference") return [];
  const { runOn } = target.singleNode;
  const problems: Problem[] = [];
  if (target.kind === "single-node" && runOn !== "process" && modelServers.placement === "beside") {
    const want = "external, with the model server in inference.backends, or target.single_node.run_on: process";
    problems.push(problem("model_servers.placement", "beside", want, `beside a ${runOn} no model server is made`));
  }
  const inContainers =
    target.kind === "compose" ||
    target.kind === "kubernetes" ||
    (target.kind === "single-node" && runOn === "container");
  if (inContainers && inference.modelServer.managed) {
    const because = "the node's image has no model server";
    problems.push(problem("inference.model_server.managed", true, "false where nodes are containers", because));
  }
  return problems;
}

/** With model servers of the target's own. */
function ownProblems({ name, members, target, modelServers, inference }: ClusterSpec): Problem[] {
  const problems: Problem[] = [];
  const own = [managedUrl(modelServerPort), managedUrl(inference.modelServer.port)];
  for (const [index, { name: backend, url, modelsDirectory: models }] of inference.backends.entries()) {
    if (backend !== localBackend || (own.includes(url) && models === undefined)) continue;
    const path = `inference.backends.${index}.${models === undefined ? "url" : "models_directory"}`;
    const because = "local is the model server that the target makes beside the node; give another one another name";
    problems.push(problem(path, models ?? url, "left out", because));
  }
  if (target.kind !== "compose" && target.kind !== "kubernetes") return problems;
  const { requests, limits, gpus } = modelServers;
  if (coresOf(requests.cpu) > coresOf(limits.cpu)) {
    problems.push(problem("model_servers.requests.cpu", requests.cpu, `at most the ${limits.cpu} of its limit`));
  }
  if (parseSize(requests.memory) > parseSize(limits.memory)) {
    const want = `at most the ${limits.memory} of its limit`;
    problems.push(problem("model_servers.requests.memory", requests.memory, want));
  }
  if (gpus.count > 0 && gpus.deviceIds.length > 0) {
    const because = "it names the devices, so count is theirs";
    problems.push(problem("model_servers.gpus.count", gpus.count, "left out beside device_ids", because));
  }
  if (target.kind === "kubernetes" && gpus.deviceIds.length > 0) {
    const because = "Kubernetes chooses the devices";
    problems.push(problem("model_servers.gpus.device_ids", gpus.deviceIds, "left out; use count", because));
  }
  const longest = modelServerName(nodeIdOf(name, "member", members)).length;
  if (target.kind === "compose" && longest > 63) {
    const because = "model servers are named after their nodes, in at most 63 characters";
    problems.push(problem("name", name, `at most ${name.length - (longest - 63)} characters`, because));
  }
  return problems;
}

/** Where models lie with the data, or their volumes have one fate with those of the data. */
function keepingProblems({ target, modelServers }: ClusterSpec): Problem[] {
  const together: Readonly<
    Partial<Record<typeof target.kind, { section: string; keepData: boolean; because: string }>>
  > = {
    kubernetes: {
      section: "kubernetes",
      keepData: target.kubernetes.keepData,
      because: "Kubernetes keeps or deletes all volumes of a StatefulSet together",
    },
    "local-cluster": {
      section: "local_cluster",
      keepData: target.localCluster.keepData,
      because: "the models lie in the data directories",
    },
    "single-node": {
      section: "single_node",
      keepData: target.singleNode.keepData,
      because: "the models lie in the data directory",
    },
  };
  const found = together[target.kind];
  const { keepModels } = modelServers;
  if (found === undefined || found.keepData === keepModels) return [];
  const want = `${found.keepData}, as target.${found.section}.keep_data is`;
  return [problem("model_servers.keep_models", keepModels, want, found.because)];
}

function problem(path: string, got: unknown, want: string, because = ""): Problem {
  const message = `${path} must be ${want}, got ${show(got)}${because === "" ? "" : `: ${because}`}`;
  return { severity: "error", path, message, got, want, rule: "model-servers-can-be-made" };
}
