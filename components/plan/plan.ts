/** Turns a cluster spec into a plan: the desired state as plain data. Deterministic, and does no I/O. */
import {
  implicitDefaults,
  configChecksum,
  listChanges,
  nodeConfigSchema,
  restartChecksum,
  toWire,
  valueAt,
  without,
  type ClusterSpec,
  type NodeConfig,
} from "@quorumkit/schema";
import { deriveNodeConfig, type NodeIdentity, type Placement } from "./derive.ts";
import { listEndpoints, type Endpoint } from "./endpoints.ts";
import { splitSecrets, type ConfigParts } from "./secrets.ts";

/** A file that a node needs. */
export interface PlannedFile {
  /** Name within the node's config directory. */
  name: string;
  /** Permissions, as in chmod. */
  mode: number;
  /** The kind of content. */
  holds: "config";
}

/** The plan of one node. */
export interface PlannedNode {
  id: string;
  role: "member" | "gateway";
  config: NodeConfig;
  /** Checksum of the full config, as reported by the node. */
  checksum: string;
  /** Checksum without the hot-reloadable options. The node restarts if it changes. */
  coldChecksum: string;
  dataDirectory: string;
  endpoints: Endpoint[];
  /** The config in file format (snake_case), with secrets split off. */
  content: ConfigParts;
  files: PlannedFile[];
}

/** The plan of a cluster. */
export interface Plan {
  /** Name of the cluster. */
  name: string;
  system: ClusterSpec["system"];
  /** Members first, then gateways, each in numeric order. */
  nodes: PlannedNode[];
}

/** Plans a cluster. `placement` contains the settings that the target decides; see {@link Placement}. */
export function planCluster(spec: ClusterSpec, placement: Placement = {}): Plan {
  const members = Array.from({ length: spec.members }, (_, index) => createIdentity(spec.name, "member", index + 1));
  const gateways = Array.from({ length: spec.gateways }, (_, index) => createIdentity(spec.name, "gateway", index + 1));
  const own = placement.nodes ?? [...members, ...gateways];
  const all = [...own, ...(placement.region?.elsewhere ?? [])];
  const derive = (from: ClusterSpec) => own.map((identity) => deriveNodeConfig(from, identity, all, placement));
  const nodes = deriveMinimalConfigs(spec, derive).map(planNode);
  return { name: placement.region?.cluster ?? spec.name, system: spec.system, nodes };
}

/**
 * Derives the configs without options that are explicitly set to their derived value. Files and checksums then stay the
 * same, so no target replaces anything.
 */
function deriveMinimalConfigs(given: ClusterSpec, derive: (spec: ClusterSpec) => NodeConfig[]): NodeConfig[] {
  let spec = given;
  let configs = derive(given);
  for (const option of Object.keys(implicitDefaults)) {
    const path = option.split(".");
    if (valueAt(spec, path) === undefined) continue;
    const leaner = without(spec, path) as ClusterSpec;
    const others = derive(leaner);
    const unchanged = others.every((other, index) => listChanges(nodeConfigSchema, configs[index], other).length === 0);
    if (unchanged) {
      spec = leaner;
      configs = others;
    }
  }
  return configs;
}

function planNode(config: NodeConfig): PlannedNode {
  const content = splitSecrets(toWire(nodeConfigSchema, config) as Record<string, unknown>);
  return {
    id: config.node.id,
    role: config.node.role,
    config,
    checksum: configChecksum(config),
    coldChecksum: restartChecksum(config),
    dataDirectory: config.storage.dataDir,
    endpoints: listEndpoints(config),
    content,
    files: [{ name: "node.yaml", mode: 0o600, holds: "config" }],
  };
}

function createIdentity(cluster: string, role: NodeIdentity["role"], number: number): NodeIdentity {
  return { id: formatNodeId(cluster, role, number), role };
}

/** Numbers start at 1 for each role. An id is a DNS label, so a long cluster name is truncated to fit the number. */
export function formatNodeId(cluster: string, role: NodeIdentity["role"], number: number): string {
  const suffix = role === "member" ? `-${number}` : `-gateway-${number}`;
  return `${cluster.slice(0, 63 - suffix.length).replace(/-+$/, "")}${suffix}`;
}
