/** The values that a node uses for unset options that have no static default. Setting them explicitly changes nothing. */
import { tlsPortOf } from "./concerns/api.ts";
import { defaultMinimumBackups } from "./concerns/backup.ts";
import { defaultEnginePorts, engineOf } from "./concerns/consensus.ts";
import { parseSize } from "./kit/size.ts";
import type { NodeConfig } from "./node-config.ts";
import { systems } from "./presets/systems.ts";
import { hasCredential } from "./rules/security.ts";
import { workloads } from "./workloads/index.ts";

/** Whether the nodes need libp2p: their workload transfers models or files with it, or the config sets peers or a port. */
export function usesP2p({ system, p2p }: Pick<NodeConfig, "system" | "p2p">): boolean {
  return (
    p2p.enabled ?? (systems[system].movesFiles || p2p.bootstrapPeers.length > 0 || p2p.discovery.port !== undefined)
  );
}

/** Whether the libp2p host runs. It takes about 50 MB, so a single node runs it only if explicitly enabled. */
export function p2pRuns(config: Pick<NodeConfig, "system" | "p2p" | "cluster">): boolean {
  const { p2p, cluster } = config;
  return p2p.enabled ?? (usesP2p(config) && (cluster.peers.length > 0 || cluster.joinAddress !== undefined));
}

/** Returns the size in bytes at which etcd rejects writes: the smaller of the two limits. */
export function quotaOf({ consensus, storage }: Pick<NodeConfig, "consensus" | "storage">): number {
  return Math.min(parseSize(consensus.quota), parseSize(storage.maxSize));
}

/** Returns the engine implied by a node's config, counting the node, its peers and the node that it joins through. */
export function engineOfNode({ consensus, cluster }: Pick<NodeConfig, "consensus" | "cluster">): "embedded" | "etcd" {
  return engineOf(consensus, 1 + cluster.peers.length + (cluster.joinAddress === undefined ? 0 : 1));
}

export function countMembers({ node, cluster }: NodeConfig): number {
  return [node, ...cluster.peers].filter(({ role }) => role === "member").length;
}

function fromDataDir({ storage }: NodeConfig, suffix: string): string {
  return `${storage.dataDir.replace(/\/+$/, "")}${suffix}`;
}

/** Functions that compute the implicit values, by camelCase option path. Each is called only if the option is unset. */
export const implicitDefaults: Readonly<Record<string, (config: NodeConfig) => unknown>> = {
  "node.name": ({ node }) => node.id,
  "node.address": ({ api }) => api.host,
  "api.tlsPort": ({ api }) => tlsPortOf(api),
  "p2p.enabled": p2pRuns,
  "p2p.identityFile": (config) => fromDataDir(config, "/p2p.key"),
  "p2p.discovery.dht.mode": ({ node }) => (node.role === "member" ? "server" : "client"),
  "consensus.engine": engineOfNode,
  "consensus.clientPort": () => defaultEnginePorts.client,
  "consensus.peerPort": () => defaultEnginePorts.peer,
  "consensus.clusterSize": countMembers,
  "storage.database.path": (config) => fromDataDir(config, "/store/store.sqlite"),
  "replication.minReplicas": (config) => Math.min(2, countMembers(config)),
  "security.localAdmin": ({ security }) => !hasCredential(security),
  "security.addressRateLimit.burstSize": ({ security: { addressRateLimit } }) =>
    addressRateLimit.requestsPerSecond && 2 * addressRateLimit.requestsPerSecond,
  "monitoring.metricsHost": ({ api }) => api.host,
  "tasks.retention.failedTasks": ({ tasks }) => tasks.retention.finishedTasks,
  "tasks.retention.maxFailedTasks": ({ tasks }) => tasks.retention.maxFinishedTasks,
  "artifacts.garbageCollection.undeleteWindow": ({ artifacts }) => artifacts.garbageCollection.gracePeriod,
  "backup.keep.minimum": () => defaultMinimumBackups,
  "backup.storage.path": (config) => fromDataDir(config, "-backups"),
  "backup.storage.prefix": ({ cluster }) => cluster.name,
  "recovery.dir": (config) => fromDataDir(config, "/recovery"),
  ...Object.fromEntries(
    workloads
      .flatMap(({ implicitValues = {} }) => Object.entries(implicitValues))
      .map(([path, select]) => [
        path,
        (config: NodeConfig) => select({ members: countMembers(config), dataDir: fromDataDir(config, "") }),
      ]),
  ),
};
