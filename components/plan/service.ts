/**
 * A program of a cluster, as every target makes it: a container, a service of a compose file, a workload of Kubernetes.
 * Pure data: a plan of services is the same for all of them.
 */
import { checksumOf } from "@quorumkit/schema";
import type { EngineKind } from "@quorumkit/schema/internal/workloads.ts";

/** Name of the load balancer among the services, and of the certificate that the kit issues for it. */
export const balancerName = "load-balancer";

/** A file of a service. */
export interface ServiceFile {
  /** Name within its directory; may have folders, for example `rules/cluster.yaml`. */
  name: string;
  /** What it holds; `from` names what exists only when the cluster does, for example `join-token`. */
  content: { text: string; secret?: boolean } | { from: string };
}

/** Files that a service reads, in one directory of its own. */
export interface ServiceFiles {
  /** Where the service sees them, read-only. */
  directory: string;
  files: ServiceFile[];
  /** What makes the service take over changed files while it runs; without it a change makes a new container. */
  reload?: ServiceReload;
}

/** How a running service takes over changed files. */
export type ServiceReload =
  /** A signal to its first process. */
  | { kind: "signal"; signal: "SIGHUP" }
  /** It looks by itself. */
  | { kind: "watches" };

/** A port on which a service listens. */
export interface ServicePort {
  /** What it is for: `api`, `metrics`, `http`, `https`, `ui`, … */
  name: string;
  port: number;
  /** Where the host publishes it; without it only other services reach it. */
  publish?: {
    address: string;
    port: number;
    /** The option that sets the port, as in files, for errors: `observability.grafana.port`. */
    option: string;
  };
}

/** A command that says whether a service is well, run in its container; exit code 0 is well. */
export interface ServiceHealthCheck {
  /** Empty where the image has no program that could ask: then running is well. */
  command: string[];
  /** Durations, for example `10s`. */
  interval: string;
  timeout: string;
  startPeriod: string;
  /** Failures in a row after which it is unwell. */
  retries: number;
  /** Name of a port that it listens on as soon as it is well: to connect to it costs less than the command. */
  port?: ServicePort["name"];
}

/** Graphics processors of the host that a service is given. */
export interface ServiceGpus {
  /** Driver of the device request, for example `nvidia`. */
  driver: string;
  /** How many, or certain ones by number or UUID. */
  devices: { count: number } | { ids: string[] };
}

/** A volume: data that outlives the container. */
export interface ServiceVolume {
  name: string;
  path: string;
  keep: boolean;
  /** Another service before this one makes the volume: both have it. */
  shared?: boolean;
  /** It holds backups. */
  backups?: boolean;
}

/** One program of a cluster. */
export interface PlannedService {
  /** Host name by which other services reach it; a DNS label, different for every service of a cluster. */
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
    /** The option that sets it, as in files, for errors: `target.compose.image`. */
    option: string;
  };
  /** Takes the place of the image's own entry point. */
  entryPoint?: string[];
  /** Arguments, given to the entry point. */
  command: string[];
  environment: Record<string, { text: string; secret?: boolean }>;
  /** Account in the container; never root. */
  user: { uid: number; gid: number };
  files: ServiceFiles[];
  /** Files and directories of the host that the spec or the service names: seen under the same or another path, read-only. */
  hostPaths: { host: string; path: string }[];
  /** Directories of the host that it writes to, seen under the same path. They have to be there. */
  writtenPaths?: string[];
  /** Data that outlives the container. */
  volumes: ServiceVolume[];
  /** Directories in memory; everything else is read-only. Sizes as `64m`. */
  temporary: { path: string; size: string }[];
  ports: ServicePort[];
  healthCheck: ServiceHealthCheck;
  /** As in Kubernetes: `500m`, `1Gi`. */
  limits: { cpu: string; memory: string };
  /** What it is given in any case, where the spec says so for the service itself. */
  requests?: { cpu: string; memory: string };
  gpus?: ServiceGpus;
  /** Files that it may have open. */
  openFiles?: number;
  /** How long it may take to stop before it is killed. */
  stopTimeout: string;
  /** Names of services that have to be there before it starts. */
  after: string[];
  /** Further names by which other services reach it. */
  aliases: string[];
  /**
   * Takes part in rolling: changes when a running container can't take over what is new. For nodes it is the checksum of
   * what is not hot, otherwise one of everything that the container is made from.
   */
  checksum: string;
  labels: Record<string, string>;
}

/** Everything that runs for a cluster on one network. */
export interface ServicePlan {
  /** Name of the cluster. */
  cluster: string;
  /** In an order in which they can start. */
  services: PlannedService[];
  /** Network of the services; Docker chooses where none is given. */
  subnet?: string;
}

/**
 * Covers everything that a container is made from: not what it waits for at its start, and of files that it reloads only
 * where they are. Secret texts are left out, since a checksum of a short one could be guessed: whoever writes the files
 * has a better one of them.
 */
export function fixedChecksum({ after: _order, files, ...made }: Omit<PlannedService, "checksum">): string {
  const fixed = files.map(({ directory, files: held, reload }) => {
    if (reload !== undefined) return { directory };
    const shown = held.map(({ name, content }) =>
      "text" in content && content.secret !== true ? { name, text: content.text } : { name },
    );
    return { directory, held: shown };
  });
  return checksumOf({ ...made, files: fixed });
}
