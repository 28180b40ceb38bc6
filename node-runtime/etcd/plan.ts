/** Derives the settings of a managed etcd from the node's config. Pure. */
import { join } from "node:path";
import {
  defaultEnginePorts,
  isLoopback,
  type NodeConfig,
  parseDuration,
  parseSize,
  quotaOf,
  writeYaml,
} from "@quorumkit/schema";
import { maxHashedBytes } from "./database-file.ts";
import { EtcdError } from "./errors.ts";

/** An entry of etcd's `initial-cluster`. */
export interface InitialMember {
  name: string;
  /** For example `https://node-1:2380`. */
  peerUrl: string;
}

/** Bootstrap settings for a member without data. etcd ignores them once it has data. */
export interface EtcdStart {
  /** All initial members, including this one. May be empty only if the member already has data. */
  initialCluster: readonly InitialMember[];
  /** `new`: the members bootstrap a cluster. `existing`: this member was added to a running cluster. */
  state: "new" | "existing";
}

/** Certificate files for both peers and clients. */
interface EtcdPlanTls {
  certFile: string;
  keyFile: string;
  caFile: string;
  minVersion: "TLS1.2" | "TLS1.3";
}

/** A managed etcd. Times are in milliseconds, sizes in bytes. */
export interface EtcdPlan {
  /** The node ID, which is also the member name. */
  name: string;
  clusterName: string;
  system: string;
  /** The node's data directory, which contains `etcdDirectory`. */
  dataDirectory: string;
  etcdDirectory: string;
  /** The WAL directory, if it is separate. */
  walDirectory: string | undefined;
  /** The directory that contains the WAL files. */
  logDirectory: string;
  configFile: string;
  /** The configured listen address: an IP address or a name of this host. */
  listenHost: string;
  clientPort: number;
  peerPort: number;
  /** Advertised to other nodes. */
  clientUrl: string;
  peerUrl: string;
  /** The URL that this node connects to. */
  localUrl: string;
  tls: EtcdPlanTls | undefined;
  start: EtcdStart;
  heartbeat: number;
  election: number;
  quota: number;
  /** Number of log entries between snapshots. */
  snapshotCount: number;
  /** Number of log entries that stay in memory for slow followers. */
  catchUpEntries: number;
  /** Number of revisions that compaction retains. */
  keptRevisions: number;
  /** Path of the etcd binary, if configured. */
  binary: string | undefined;
  logRaftEvents: boolean;
}

/** Returns the directory that contains a node's WAL files. */
export function logDirectory({ dataDir, walDir }: Pick<NodeConfig["storage"], "dataDir" | "walDir">): string {
  // Uses a subdirectory, because etcd renames its WAL directory and cannot rename a mount point.
  return walDir === undefined ? join(dataDir, "etcd", "member", "wal") : join(walDir, "etcd");
}

/**
 * Plans a managed etcd. Without p2p.tls, etcd is unauthenticated, so it listens only on loopback regardless of api.host.
 * @throws EtcdError etcd-config-refused, naming the option
 */
export function planEtcd(config: NodeConfig, start: EtcdStart): EtcdPlan {
  const { node, cluster, api, consensus, storage } = config;
  const tls = getPlanTls(config);
  const clientPort = consensus.clientPort ?? defaultEnginePorts.client;
  const peerPort = consensus.peerPort ?? defaultEnginePorts.peer;
  const listenHost = withoutBrackets(tls !== undefined || isLoopback(api.host) ? api.host : "127.0.0.1");
  const address = node.address ?? listenHost;
  if (isWildcard(address)) {
    throw configError(
      `node.address: other nodes cannot reach this node at ${address}. Set it to this host's name or IP address`,
    );
  }
  const scheme = tls === undefined ? "http" : "https";
  const clientUrl = formatUrl(scheme, address, clientPort);
  const heartbeat = Math.max(1, Math.round(parseDuration(consensus.heartbeatInterval)));
  const plan: EtcdPlan = {
    name: node.id,
    clusterName: cluster.name,
    system: config.system,
    dataDirectory: storage.dataDir,
    etcdDirectory: join(storage.dataDir, "etcd"),
    walDirectory: storage.walDir === undefined ? undefined : logDirectory(storage),
    logDirectory: logDirectory(storage),
    configFile: join(storage.dataDir, "etcd.yaml"),
    listenHost,
    clientPort,
    peerPort,
    clientUrl,
    peerUrl: formatUrl(scheme, address, peerPort),
    // The certificate is issued for the advertised address. Without TLS, etcd may not listen on that address.
    localUrl: tls === undefined ? formatUrl(scheme, listenHost, clientPort) : clientUrl,
    tls,
    start,
    heartbeat,
    election: Math.max(Math.round(parseDuration(consensus.electionTimeout)), 5 * heartbeat),
    quota: quotaOf(config),
    snapshotCount: consensus.snapshotThreshold,
    catchUpEntries: countCatchUpEntries(config),
    keptRevisions: consensus.maxLogSize,
    binary: consensus.binary,
    logRaftEvents: config.monitoring.logRaftEvents,
  };
  checkStart(plan);
  return plan;
}

/** Formats a URL. The host may be an IPv6 address. */
export function formatUrl(scheme: "http" | "https", host: string, port: number): string {
  const bare = withoutBrackets(host);
  return `${scheme}://${bare.includes(":") ? `[${bare}]` : bare}:${port}`;
}

/** Returns the etcd client URL of every other member. */
export function otherMembers({ cluster, p2p }: Pick<NodeConfig, "cluster" | "p2p">): { id: string; url: string }[] {
  const scheme = p2p.tls.enabled ? "https" : "http";
  return cluster.peers
    .filter(({ role }) => role === "member")
    .map(({ id, host, clientPort }) => ({ id, url: formatUrl(scheme, host, clientPort) }));
}

function getPlanTls({ p2p: { tls } }: NodeConfig): EtcdPlanTls | undefined {
  if (!tls.enabled) return undefined;
  const { certFile, keyFile, caFile } = tls;
  // Without a ca_file, etcd would trust any certificate from a public CA.
  if (certFile === undefined || keyFile === undefined || caFile === undefined) {
    throw configError("p2p.tls: etcd requires p2p.tls.cert_file, p2p.tls.key_file and p2p.tls.ca_file");
  }
  if (!tls.verifyPeer) {
    throw configError("p2p.tls.verify_peer: false would allow unauthenticated access to etcd. Set it to true");
  }
  return { certFile, keyFile, caFile, minVersion: tls.minVersion === "TLSv1.3" ? "TLS1.3" : "TLS1.2" };
}

/** etcd requires its own entry in the list, with its advertised peer URL. */
function checkStart({ name, peerUrl, start: { initialCluster, state } }: EtcdPlan): void {
  if (initialCluster.length === 0 && state === "existing") return;
  const self = initialCluster.find((member) => member.name === name);
  if (self === undefined) {
    throw configError(
      `the initial members (${formatNames(initialCluster) || "none"}) do not include this node, ${name}`,
    );
  }
  if (self.peerUrl !== peerUrl) {
    throw configError(
      `the other nodes know this node as ${self.peerUrl}, but its own config has ${peerUrl}. ` +
        "Set node.address and consensus.peer_port to match its entry in their cluster.peers",
    );
  }
}

function formatNames(members: readonly InitialMember[]): string {
  return members.map(({ name }) => name).join(", ");
}

function isWildcard(host: string): boolean {
  return host === "0.0.0.0" || /^[0:]+$/.test(host);
}

function withoutBrackets(host: string): string {
  return host.replace(/^\[|\]$/g, "");
}

function configError(message: string): EtcdError {
  return new EtcdError("etcd-config-refused", message);
}

// etcd's config file. etcd silently ignores unknown keys, so the tests check how it parses the file.

/**
 * Sockets in the node's data directory, which is etcd's working directory. Moving HTTP off the client port speeds up gRPC.
 * The metrics socket responds even before the member has a quorum.
 */
export const sockets = { http: "etcd-http.sock", metrics: "etcd-metrics.sock" } as const;

/** Interval at which every member hashes its whole state and the leader compares the hashes. */
const corruptCheckMilliseconds = 10 * 60_000;
/** Interval at which the leader compares compaction hashes, which cost nothing extra. */
const compactHashCheckMilliseconds = 60_000;
/** Interval of progress notifications on an idle watch. */
const watchProgressMilliseconds = 5_000;
/** Bounds for the number of log entries kept for slow followers. */
const maxCatchUpEntries = 5_000;
const minCatchUpEntries = 500;
/** etcd defragments at startup if free pages exceed this fraction of the quota. */
const defragThresholdRatio = 0.1;
/** etcd's limits, which the store relies on. */
const maximumTransactionOperations = 128;
const maximumRequestBytes = 1.5 * 1024 * 1024;

export interface EtcdHostInfo {
  /** The resolved IP address of the plan's listenHost, because etcd does not bind host names. */
  listenAddress?: string;
  /** The host name shared by all nodes' certificates, if any. */
  commonHost?: string | undefined;
  /** Whether the database is too large to hash at startup, which blocks the other members too. */
  isLarge?: boolean;
}

/** Renders the config file. It contains key paths, never keys. */
export function etcdConfigYaml(plan: EtcdPlan, hostInfo: EtcdHostInfo = {}): string {
  const { listenAddress = plan.listenHost, commonHost, isLarge = false } = hostInfo;
  const { tls, start } = plan;
  const scheme = tls === undefined ? "http" : "https";
  const members = start.initialCluster.length > 0 ? start.initialCluster : [plan];
  const transport = tls === undefined ? undefined : transportSecurity(tls, commonHost);
  const options = {
    name: plan.name,
    "data-dir": plan.etcdDirectory,
    ...(plan.walDirectory === undefined ? {} : { "wal-dir": plan.walDirectory }),
    "listen-client-urls": formatUrl(scheme, listenAddress, plan.clientPort),
    "listen-peer-urls": formatUrl(scheme, listenAddress, plan.peerPort),
    "listen-client-http-urls": `unix://${sockets.http}`,
    "listen-metrics-urls": `unix://${sockets.metrics}`,
    "advertise-client-urls": plan.clientUrl,
    "initial-advertise-peer-urls": plan.peerUrl,
    "initial-cluster": members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(","),
    "initial-cluster-state": start.state,
    "initial-cluster-token": plan.clusterName,
    ...(transport === undefined
      ? {}
      : {
          "client-transport-security": transport,
          // Otherwise etcd resolves the caller's names and rejects a member whose new address is not yet in DNS.
          "peer-transport-security": { ...transport, "skip-client-san-verification": commonHost !== undefined },
          "tls-min-version": tls?.minVersion,
        }),
    "heartbeat-interval": plan.heartbeat,
    "election-timeout": plan.election,
    "pre-vote": true,
    "strict-reconfig-check": true,
    "snapshot-count": plan.snapshotCount,
    "snapshot-catchup-entries": plan.catchUpEntries,
    "auto-compaction-mode": "revision",
    "auto-compaction-retention": String(plan.keptRevisions),
    "quota-backend-bytes": plan.quota,
    // A member that was down during defragmentation would otherwise bring back its large file and the alarm.
    "bootstrap-defrag-threshold-megabytes": Math.max(1, Math.floor((plan.quota * defragThresholdRatio) / 1024 ** 2)),
    "max-txn-ops": maximumTransactionOperations,
    "max-request-bytes": maximumRequestBytes,
    "feature-gates": `InitialCorruptCheck=${!isLarge},CompactHashCheck=true`,
    // The database can grow too large while etcd runs. Until it has, the node's own integrity check compares the members.
    "corrupt-check-time": plan.quota > maxHashedBytes ? 0 : nanoseconds(corruptCheckMilliseconds),
    "compact-hash-check-time": nanoseconds(compactHashCheckMilliseconds),
    "watch-progress-notify-interval": nanoseconds(watchProgressMilliseconds),
    "enable-grpc-gateway": false,
    logger: "zap",
    "log-level": plan.logRaftEvents ? "info" : "warn",
    "log-outputs": ["stderr"],
  };
  return writeYaml(options);
}

/**
 * Returns the number of log entries kept for slow followers; a follower that is further behind gets a snapshot. Every member
 * holds them in memory and each can be as large as a request, so they are limited by the quota and the memory limit.
 */
function countCatchUpEntries(config: NodeConfig): number {
  const bytes = Math.min(quotaOf(config), parseSize(config.resources.limits.memory) / 4);
  const fitting = Math.max(minCatchUpEntries, Math.floor(bytes / maximumRequestBytes));
  return Math.min(config.consensus.maxLogSize, maxCatchUpEntries, fitting);
}

/** @param host a caller's certificate must be valid for this name, because the CA may also issue certificates to others */
function transportSecurity({ certFile, keyFile, caFile }: EtcdPlanTls, host: string | undefined) {
  const files = { "cert-file": certFile, "key-file": keyFile, "trusted-ca-file": caFile };
  return { ...files, "client-cert-auth": true, ...(host === undefined ? {} : { "allowed-hostname": [host] }) };
}

/** Durations in etcd's config file are in nanoseconds, except for the settings that take milliseconds. */
function nanoseconds(milliseconds: number): number {
  return milliseconds * 1e6;
}
