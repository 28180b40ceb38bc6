/** Types for declaring a workload's volumes and its engine: a third-party server that runs as a sidecar of each member. */
import type { ClusterSpec } from "../cluster-spec.ts";
import { serviceTargets } from "../kit/option.ts";
import { type Problem, show } from "../kit/problems.ts";
import type { NodeConfig } from "../node-config.ts";
import type { SharedConfig } from "../sections.ts";

/** The directory `<data directory>/<name>` of each member. Container targets mount a separate volume there. */
export interface VolumeSpec {
  /** A plural noun for its contents, for example `models`. Messages use it too. */
  name: string;
  /** The snake_case paths of the options behind {@link claim}, for messages. */
  options: { size: string; keep: string };
  /** Its size, and whether it is kept when the cluster is destroyed. */
  claim: (spec: ClusterSpec) => { size: string; keep: boolean };
}

/** The options of the node config that control the engine. */
export interface EngineSettings {
  /** Whether the node runs the engine as its child process. */
  managed: boolean;
  /** Path of the executable. Default: the one in {@link engineVariable}, else the one on the PATH. */
  binary?: string | undefined;
  /** The loopback port of the child process. */
  port: number;
  startTimeout: string;
}

/**
 * The options of the cluster spec that control how targets deploy the engine. An option behind `placement`, or behind
 * `keep` of a volume, must declare `decides: ["compose"]`, because it determines which resources exist.
 */
export interface EngineDeployment {
  /** `beside`: the target deploys it. `external`: it does not. `auto`: it does on hosts, Compose and Kubernetes. */
  placement: "auto" | "beside" | "external";
  image: string;
  requests: { cpu: string; memory: string };
  limits: { cpu: string; memory: string };
  gpus?: {
    count: number;
    /** Docker only: specific devices instead of a count. */
    deviceIds: readonly string[];
    /** Docker's device driver. */
    driver: string;
    /** Kubernetes' extended resource and RuntimeClass. */
    resource: string;
    runtimeClass?: string | undefined;
  };
}

/** The target-specific settings for one instance of the engine. */
export interface EngineContext {
  /** The address and port to listen on. */
  host: string;
  port: number;
  /** A private, writable directory for files that need not be kept. */
  home: string;
  /** The parent directory of its volumes. */
  dataDirectory: string;
  /** Undefined if it is a child process of the node. */
  container?: EngineDeployment;
}

/** The address at which a node reaches its engine. */
export interface EngineLocation extends Pick<EngineSettings, "managed" | "port"> {
  /** Undefined if this node has no engine of its own: it is a gateway, or the engine is external. */
  url: string | undefined;
  /** Where the node sees the volumes of a container, by name. Default: {@link volumePath}. */
  volumePaths?: Readonly<Record<string, string>>;
}

/** A log line of the engine, as the node logs it. */
export interface EngineLogRecord {
  level: "debug" | "warn" | "error";
  message: string;
  /** The line states why the engine or one of its workers has crashed. */
  isCrashCause?: boolean;
}

/** What a node needs to run an engine as its child process. */
export interface EngineProgram<Kind extends string = string> {
  /** The product, as a DNS label, for example `ollama`. It names the containers. */
  name: string;
  /** Its role, for example `model-server`. It names the override key, the child and the port, and appears in messages. */
  kind: Kind;
  /** The name of the executable on the PATH. */
  binary: string;
  /** How to get the executable, for the error that says it is missing. */
  installHint: string;
  /** The HTTP path of its health check. */
  probe: { path: string };
  /** The snake_case paths of {@link settings}, and of the option that names external instances, if there is one. */
  options: { settings: string; url?: string };
  settings: (config: NodeConfig) => EngineSettings;
  /** Default: every line is a debug record. */
  parseLog?: (line: string) => EngineLogRecord;
}

/** A port on which a cluster engine accepts connections from other nodes. */
export interface EngineListener {
  /** At most 8 characters, because it becomes part of a Kubernetes port name. */
  name: string;
  /** The snake_case path of the option that sets the port. */
  option: string;
  host: string;
  port: number;
  /** It uses the port for UDP too. */
  udp?: true;
  /** What a client needs to connect, for the list of listeners. */
  needs: string;
}

/**
 * An engine whose instances form their own cluster. Its configuration follows the membership, so on every target it is a child
 * process that the workload starts, and the node image contains it.
 */
export interface ClusterEngineSpec extends EngineProgram {
  listeners: (config: NodeConfig) => EngineListener[];
  /** Separates nodes on one host. */
  shiftPorts: (config: NodeConfig, offset: number) => NodeConfig;
}

/** A sidecar engine. Each target renders this declaration: as a child process, a Docker container or a container of the pod. */
export interface EngineSpec<Kind extends string = string> extends EngineProgram<Kind> {
  /** The port that it listens on in a container. */
  port: number;
  /** Its health check: an HTTP path for the node, and a command for container runtimes. */
  probe: { path: string; command: readonly string[] };
  /** The volumes that it shares with its node. They exist only if the target deploys the engine. */
  volumes: readonly VolumeSpec[];
  /** The snake_case paths of {@link settings}, of {@link deployment}, and of the option that receives the engine's URL. */
  options: { settings: string; deployment: string; url: string };
  settings: (config: SharedConfig) => EngineSettings;
  deployment: (spec: ClusterSpec) => EngineDeployment;
  /** The arguments of its executable or image, and its environment. On Kubernetes all members get those of the first. */
  command: (config: NodeConfig, context: EngineContext) => { args: string[]; env: Record<string, string> };
  /** Writes the location to the node config, which is how the node receives it on every target. */
  configure: (config: NodeConfig, location: EngineLocation, spec: ClusterSpec) => NodeConfig;
  /** Additional validation of a spec whose target deploys the engine. */
  validate?: (spec: ClusterSpec) => Problem[];
}

/** The data directory of a node in a container. Its engine sees the shared volumes at the same paths. */
export const containerDataDirectory = "/var/lib/quorumkit";

/** The path of a volume, in a container by default. */
export function volumePath({ name }: Pick<VolumeSpec, "name">, dataDirectory = containerDataDirectory): string {
  return `${dataDirectory}/${name}`;
}

/** Whether the target deploys the engine as a sidecar of each member. */
export function isDeployed<Spec extends { target: { kind: string } }>(
  { deployment }: { deployment: (spec: Spec) => Pick<EngineDeployment, "placement"> },
  spec: Spec,
): boolean {
  const { placement } = deployment(spec);
  return placement === "auto" ? serviceTargets.some((kind) => kind === spec.target.kind) : placement === "beside";
}

export function engineUrl(port: number, host = "127.0.0.1"): string {
  return `http://${host}:${port}`;
}

/** Returns the engine's name in messages, for example `model server`. */
export function engineTitle({ kind }: Pick<EngineSpec, "kind">): string {
  return kind.replaceAll("-", " ");
}

/** The environment variable with the path of the executable, for example `QUORUMKIT_OLLAMA`. */
export function engineVariable({ name }: Pick<EngineSpec, "name">): string {
  return `QUORUMKIT_${name.toUpperCase().replaceAll("-", "_")}`;
}

/** Returns an error about an option that prevents the target from deploying the engine. */
export function engineProblem(
  { kind }: Pick<EngineSpec, "kind">,
  path: string,
  got: unknown,
  want: string,
  reason?: string,
): Problem {
  const message = `${path} must be ${want}, got ${show(got)}${reason === undefined ? "" : `: ${reason}`}`;
  return { severity: "error", path, message, got, want, rule: `${kind}s-can-be-made` };
}
