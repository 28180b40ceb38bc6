/** Turns a cluster spec into a plan: what has to exist, as plain data. Same spec, same plan; nothing is read or written. */
import {
  chosenValues,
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
import { deriveNodeConfig, type NodeIdentity, type Place } from "./derive.ts";
import { listEndpoints, type Endpoint } from "./endpoints.ts";
import { splitSecrets, type ConfigParts } from "./secrets.ts";

/** A file that a node needs. */
export interface PlannedFile {
  /** Name within the node's config directory. */
  name: string;
  /** Permissions, as in chmod. */
  mode: number;
  /** Which content it has. */
  holds: "config";
}

/** One node. */
export interface PlannedNode {
  id: string;
  role: "member" | "gateway";
  config: NodeConfig;
  /** Checksum of the whole config, as the node answers it. */
  checksum: string;
  /** Checksum without hot options: where it changes, the node restarts. */
  coldChecksum: string;
  dataDirectory: string;
  endpoints: Endpoint[];
  /** The config as files have it (snake_case), secrets apart. */
  content: ConfigParts;
  files: PlannedFile[];
}

/** Everything that a spec asks for. */
export interface Plan {
  /** Name of the cluster. */
  name: string;
  system: ClusterSpec["system"];
  /** Members first, then gateways, in the order of their numbers. */
  nodes: PlannedNode[];
}

/** Plans a cluster. `place` says what the target decides for its nodes; see {@link Place}. */
export function planCluster(spec: ClusterSpec, place: Place = {}): Plan {
  const members = Array.from({ length: spec.members }, (_, index) => identityOf(spec.name, "member", index + 1));
  const gateways = Array.from({ length: spec.gateways }, (_, index) => identityOf(spec.name, "gateway", index + 1));
  const own = [...members, ...gateways];
  const all = [...own, ...(place.region?.elsewhere ?? [])];
  const derive = (from: ClusterSpec) => own.map((identity) => deriveNodeConfig(from, identity, all, place));
  const nodes = leanestConfigs(spec, derive).map(planNode);
  return { name: place.region?.cluster ?? spec.name, system: spec.system, nodes };
}

/**
 * The configs without options that only write down what is chosen anyway. So files and checksums stay as they were, and no
 * target finds anything to replace.
 */
function leanestConfigs(given: ClusterSpec, derive: (spec: ClusterSpec) => NodeConfig[]): NodeConfig[] {
  let [spec, configs] = [given, derive(given)];
  for (const option of Object.keys(chosenValues)) {
    const path = option.split(".");
    if (valueAt(spec, path) === undefined) continue;
    const leaner = without(spec, path) as ClusterSpec;
    const others = derive(leaner);
    const alike = others.every((other, index) => listChanges(nodeConfigSchema, configs[index], other).length === 0);
    if (alike) [spec, configs] = [leaner, others];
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

function identityOf(cluster: string, role: NodeIdentity["role"], number: number): NodeIdentity {
  return { id: nodeIdOf(cluster, role, number), role };
}

/**
 * The id of a node; numbers of each role count from 1. An id is a DNS label, so a long cluster name is cut to leave room
 * for the number.
 */
export function nodeIdOf(cluster: string, role: NodeIdentity["role"], number: number): string {
  const suffix = role === "member" ? `-${number}` : `-gateway-${number}`;
  return `${cluster.slice(0, 63 - suffix.length).replace(/-+$/, "")}${suffix}`;
}
