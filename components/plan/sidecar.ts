/** Target-independent planning of a workload's engine and volumes. Pure. */
import type { ClusterSpec, NodeConfig } from "@quorumkit/schema";
import {
  type Engine,
  type EngineDeployment,
  type EngineKind,
  type EngineLocation,
  type EngineProgram,
  engines,
  engineUrl,
  getWorkload,
  isDeployed,
  volumePath,
  type VolumeSpec,
} from "@quorumkit/schema/internal/workloads.ts";

type Role = NodeConfig["node"]["role"];

/** An engine that the target deploys beside each member. */
export interface Sidecar extends EngineDeployment {
  engine: Engine;
}

/** How a target runs a sidecar: as a child process of the node, or as a container that the node reaches at a host. */
export type SidecarPlacement = "process" | { host: string } | Pick<EngineLocation, "url" | "volumePaths">;

/** A declared volume of a member. */
export interface PlannedVolume extends Pick<VolumeSpec, "name" | "options"> {
  /** Its mount path in containers. */
  path: string;
  size: string;
  keep: boolean;
}

/** Returns the sidecar of the nodes with this role, if any. */
export function findSidecar(spec: ClusterSpec, role: Role = "member"): Sidecar | undefined {
  const { engine } = getWorkload(spec.system);
  if (role !== "member" || engine === undefined || !isDeployed(engine, spec)) return undefined;
  return { ...engine.deployment(spec), engine };
}

/** The engine that a node with this config runs as its child process, if any. */
export function findManagedEngine(config: NodeConfig): EngineProgram | undefined {
  const { engine, clusterEngine } = getWorkload(config.system);
  return [engine, clusterEngine].find((each) => each?.settings(config).managed);
}

export function isEngineKind(kind: string): kind is EngineKind {
  return engines.some((engine) => engine.kind === kind);
}

/** Finds the sidecar of a node among the services of a Docker host. */
export function findSidecarService<Service extends { kind: string; after: readonly string[] }>(
  services: readonly Service[],
  nodeId: string,
): Service | undefined {
  return services.find(({ kind, after }) => isEngineKind(kind) && after.includes(nodeId));
}

/** The name of a sidecar's container on a Docker host, which is also its host name. */
export function sidecarName({ name }: Engine, nodeId: string): string {
  return `${nodeId}-${name}`;
}

export function planVolume(spec: ClusterSpec, volume: VolumeSpec): PlannedVolume {
  return { name: volume.name, options: volume.options, path: volumePath(volume), ...volume.claim(spec) };
}

/** The volumes that the nodes of a role mount in addition to their data volume. */
export function planVolumes(spec: ClusterSpec, role: Role = "member"): PlannedVolume[] {
  if (role !== "member") return [];
  const { volumes = [] } = getWorkload(spec.system);
  return [...volumes, ...(findSidecar(spec)?.engine.volumes ?? [])].map((volume) => planVolume(spec, volume));
}

/** Configures whether a node runs its engine and where the engine listens. `portShift` separates nodes on one host. */
export function withEngine(
  spec: ClusterSpec,
  config: NodeConfig,
  placement: SidecarPlacement | undefined,
  portShift: number,
): NodeConfig {
  const { engine, clusterEngine } = getWorkload(spec.system);
  if (engine === undefined) return clusterEngine?.shiftPorts(config, portShift) ?? config;
  const sidecar = findSidecar(spec, config.node.role) === undefined ? undefined : placement;
  const { managed, port } = engine.settings(config);
  if (managed || sidecar === "process") {
    return engine.configure(config, { managed: true, port: port + portShift, url: engineUrl(port + portShift) }, spec);
  }
  const container = sidecar && "host" in sidecar ? { url: engineUrl(engine.port, sidecar.host) } : sidecar;
  return engine.configure(config, { managed, port, url: undefined, ...container }, spec);
}
