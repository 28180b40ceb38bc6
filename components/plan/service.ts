/**
 * Target-independent description of a service. Targets turn it into a container, a Compose service or a Kubernetes workload.
 * Pure data.
 */
import { checksumOf } from "@quorumkit/schema";
import type { EngineKind } from "@quorumkit/schema/internal/workloads.ts";

/** Service name of the load balancer, and the id of the certificate that the kit issues for it. */
export const balancerName = "load-balancer";

/** A file of a service. */
export interface ServiceFile {
  /** Path relative to the directory, for example `rules/cluster.yaml`. */
  name: string;
  /** The content. `from` refers to a value that is generated at deployment, for example `join-token`. */
  content: { text: string; secret?: boolean } | { from: string };
}

/** A directory of files that a service reads. */
export interface ServiceFiles {
  /** Read-only mount path in the service. */
  directory: string;
  files: ServiceFile[];
  /** How the running service reloads changed files. If unset, a change recreates the container. */
  reload?: ServiceReload;
}

/** How a running service reloads changed files. */
export type ServiceReload =
  /** A signal is sent to its main process. */
  | { kind: "signal"; signal: "SIGHUP" }
  /** The service watches the files. */
  | { kind: "watches" };

/** A port on which a service listens. */
export interface ServicePort {
  /** The port's purpose: `api`, `metrics`, `http`, `https`, `ui`, … */
  name: string;
  port: number;
  /** Where the host publishes the port. If unset, only other services can reach it. */
  publish?: {
    address: string;
    port: number;
    /** The option (snake_case) that sets the port, for error messages: `observability.grafana.port`. */
    option: string;
  };
}

/** A health check command that runs in the container. Exit code 0 means healthy. */
export interface ServiceHealthCheck {
  /** Empty if the image has no suitable program. A running container then counts as healthy. */
  command: string[];
  /** Durations, for example `10s`. */
  interval: string;
  timeout: string;
  startPeriod: string;
  /** Consecutive failures after which the service is unhealthy. */
  retries: number;
  /** Name of a port that opens once the service is healthy. A TCP probe is cheaper than the command. */
  port?: ServicePort["name"];
}

/** Host GPUs assigned to a service. */
export interface ServiceGpus {
  /** Driver of the device request, for example `nvidia`. */
  driver: string;
  /** A number of GPUs, or specific ones by index or UUID. */
  devices: { count: number } | { ids: string[] };
}

export interface ServiceVolume {
  name: string;
  path: string;
  keep: boolean;
  /** An earlier service creates the volume, and both mount it. */
  shared?: boolean;
  /** Whether the volume contains backups. */
  backups?: boolean;
}

/** One service of a cluster. */
export interface PlannedService {
  /** Host name that other services connect to. A DNS label that is unique within the cluster. */
  name: string;
  kind:
    | "node"
    | EngineKind
    | "load-balancer"
    | "prometheus"
    | "alertmanager"
    | "grafana"
    | "node-exporter"
    | "nginx-exporter";
  image: {
    name: string;
    /** The option (snake_case) that sets the image, for error messages: `target.compose.image`. */
    option: string;
  };
  /** Overrides the image's entry point. */
  entryPoint?: string[];
  /** Arguments for the entry point. */
  command: string[];
  environment: Record<string, { text: string; secret?: boolean }>;
  /** User in the container. Never root. */
  user: { uid: number; gid: number };
  files: ServiceFiles[];
  /** Host files and directories that the spec or the service refers to, mounted read-only. */
  hostPaths: { host: string; path: string }[];
  /** Host directories that are mounted writable at the same path. They must exist. */
  writtenPaths?: string[];
  /** Data that outlives the container. */
  volumes: ServiceVolume[];
  /** tmpfs mounts, with sizes such as `64m`. The rest of the file system is read-only. */
  temporary: { path: string; size: string }[];
  ports: ServicePort[];
  healthCheck: ServiceHealthCheck;
  /** As in Kubernetes: `500m`, `1Gi`. */
  limits: { cpu: string; memory: string };
  /** Resource requests, if the spec sets them for this service. */
  requests?: { cpu: string; memory: string };
  gpus?: ServiceGpus;
  /** Maximum number of open files. */
  openFiles?: number;
  /** Grace period before the service is killed. */
  stopTimeout: string;
  /** Services that must start before this one. */
  after: string[];
  /** Additional host names. */
  aliases: string[];
  /**
   * Changes if the container must be recreated, which triggers a rollout. For nodes, it covers the options that are not
   * hot-reloadable. For other services, it covers the entire container definition.
   */
  checksum: string;
  labels: Record<string, string>;
}

/** All services of a cluster on one network. */
export interface ServicePlan {
  /** Name of the cluster. */
  cluster: string;
  /** In start order. */
  services: PlannedService[];
  /** Subnet of the services. Docker chooses one if unset. */
  subnet?: string;
}

/**
 * Computes a checksum of the container definition. It excludes start dependencies and covers only the directory of
 * reloadable files. It excludes secret content, because a short secret could be guessed from its checksum; the resource that
 * writes the files has a safer one.
 */
export function computeServiceChecksum({
  after: _order,
  files,
  ...definition
}: Omit<PlannedService, "checksum">): string {
  const fixed = files.map(({ directory, files: held, reload }) => {
    if (reload !== undefined) return { directory };
    const shown = held.map(({ name, content }) =>
      "text" in content && content.secret !== true ? { name, text: content.text } : { name },
    );
    return { directory, held: shown };
  });
  return checksumOf({ ...definition, files: fixed });
}
