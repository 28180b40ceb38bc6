/** What a node goes by where an option without a default has no value: to write that down changes nothing. */
import { tlsPortOf } from "./concerns/api.ts";
import { defaultMinimumBackups } from "./concerns/backup.ts";
import { defaultEnginePorts, engineOf } from "./concerns/consensus.ts";
import { parseSize } from "./kit/size.ts";
import type { NodeConfig } from "./node-config.ts";
import { systems } from "./presets/systems.ts";
import { hasCredential } from "./rules/security.ts";
import { workloads } from "./workloads/index.ts";

/** Whether nodes have a use for libp2p: their workload moves models or files by it, or the config names peers or a port. */
export function usesP2p({ system, p2p }: Pick<NodeConfig, "system" | "p2p">): boolean {
  return (
    p2p.enabled ?? (systems[system].movesFiles || p2p.bootstrapPeers.length > 0 || p2p.discovery.port !== undefined)
  );
}

/** Whether the libp2p host runs, which takes about 50 MB: a lone node runs it only where it is told to. */
export function p2pRuns(config: Pick<NodeConfig, "system" | "p2p" | "cluster">): boolean {
  const { p2p, cluster } = config;
  return p2p.enabled ?? (usesP2p(config) && (cluster.peers.length > 0 || cluster.joinAddress !== undefined));
}

/** Bytes at which etcd refuses writes: the smaller of the two limits holds. */
export function quotaOf({ consensus, storage }: Pick<NodeConfig, "consensus" | "storage">): number {
  return Math.min(parseSize(consensus.quota), parseSize(storage.maxSize));
}

/** The engine that a node's config means: it knows of itself, of its peers, and of the node that it joins through. */
export function engineOfNode({ consensus, cluster }: Pick<NodeConfig, "consensus" | "cluster">): "embedded" | "etcd" {
  return engineOf(consensus, 1 + cluster.peers.length + (cluster.joinAddress === undefined ? 0 : 1));
}

function membersOf({ node, cluster }: NodeConfig): number {
  return [node, ...cluster.peers].filter(({ role }) => role === "member").length;
}

function byData({ storage }: NodeConfig, ending: string): string {
  return `${storage.dataDir.replace(/\/+$/, "")}${ending}`;
}

/** By the path of the option, in the names of TypeScript. Each is asked of a config that has no value there. */
export const chosenValues: Readonly<Record<string, (config: NodeConfig) => unknown>> = {
  "node.name": ({ node }) => node.id,
  "node.address": ({ api }) => api.host,
  "api.tlsPort": ({ api }) => tlsPortOf(api),
  "p2p.enabled": p2pRuns,
  "p2p.identityFile": (config) => byData(config, "/p2p.key"),
  "p2p.discovery.dht.mode": ({ node }) => (node.role === "member" ? "server" : "client"),
  "consensus.engine": engineOfNode,
  "consensus.clientPort": () => defaultEnginePorts.client,
  "consensus.peerPort": () => defaultEnginePorts.peer,
  "consensus.clusterSize": membersOf,
  "storage.database.path": (config) => byData(config, "/store/store.sqlite"),
  "replication.minReplicas": (config) => Math.min(2, membersOf(config)),
  "security.localAdmin": ({ security }) => !hasCredential(security),
  "security.addressRateLimit.burstSize": ({ security: { addressRateLimit } }) =>
    addressRateLimit.requestsPerSecond && 2 * addressRateLimit.requestsPerSecond,
  "monitoring.metricsHost": ({ api }) => api.host,
  "backup.keep.minimum": () => defaultMinimumBackups,
  "backup.storage.path": (config) => byData(config, "-backups"),
  "backup.storage.prefix": ({ cluster }) => cluster.name,
  "recovery.dir": (config) => byData(config, "/recovery"),
  ...Object.fromEntries(
    workloads
      .flatMap(({ implicitValues = {} }) => Object.entries(implicitValues))
      .map(([path, select]) => [
        path,
        (config: NodeConfig) => select({ members: membersOf(config), dataDir: byData(config, "") }),
      ]),
  ),
};
