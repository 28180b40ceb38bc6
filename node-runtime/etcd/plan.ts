/** What a managed etcd is started with, worked out from the node's config. Pure. */
import { join } from "node:path";
import { defaultEnginePorts, isLoopback, type NodeConfig, parseDuration, quotaOf, writeYaml } from "@quorumkit/schema";
import { EtcdError } from "./errors.ts";

/** A member that the cluster starts with. */
export interface InitialMember {
  name: string;
  /** Where other members reach it, for example `https://node-1:2380`. */
  peerUrl: string;
}

/** How a member without data comes into being; etcd ignores it once there is data. */
export interface EtcdStart {
  /** All members that are there in the beginning, this one among them. Empty only where there is data already. */
  initialCluster: readonly InitialMember[];
  /** `new`: the members found a cluster. `existing`: this one was added to a running cluster. */
  state: "new" | "existing";
}

/** Certificate files, for peers and clients alike. */
interface EtcdPlanTls {
  certFile: string;
  keyFile: string;
  caFile: string;
  minVersion: "TLS1.2" | "TLS1.3";
}

/** A managed etcd. Times are in milliseconds, sizes in bytes. */
export interface EtcdPlan {
  /** Id of the node, and name of the member. */
  name: string;
  clusterName: string;
  system: string;
  /** Directory of the node; etcd's own is `etcdDirectory` in it. */
  dataDirectory: string;
  etcdDirectory: string;
  /** Directory of the write-ahead log, where it has one of its own. */
  walDirectory: string | undefined;
  /** Where the files of the log lie. */
  logDirectory: string;
  configFile: string;
  /** Address to listen on, as the config has it: an IP address or a name of this host. */
  listenHost: string;
  clientPort: number;
  peerPort: number;
  /** Where other nodes reach it. */
  clientUrl: string;
  peerUrl: string;
  /** Where this node reaches it. */
  localUrl: string;
  tls: EtcdPlanTls | undefined;
  start: EtcdStart;
  heartbeat: number;
  election: number;
  quota: number;
  /** Log entries between two snapshots. */
  snapshotCount: number;
  /** Revisions that are kept. */
  keptRevisions: number;
  /** The program, where the config names one. */
  binary: string | undefined;
}

/** Where the files of a node's log lie. */
export function logDirectory({ dataDir, walDir }: Pick<NodeConfig["storage"], "dataDir" | "walDir">): string {
  // A directory in it: etcd renames its log's directory, which it can't do with the root of a disk.
  return walDir === undefined ? join(dataDir, "etcd", "member", "wal") : join(walDir, "etcd");
}

/**
 * The plan for a config with engine etcd in mode managed.
 *
 * Without p2p.tls etcd listens on loopback only, whatever api.host says: it takes orders from whoever connects.
 * @throws EtcdError etcd-config-refused, naming the option
 */
export function planEtcd(config: NodeConfig, start: EtcdStart): EtcdPlan {
  const { node, cluster, api, consensus, storage } = config;
  const tls = tlsOf(config);
  const clientPort = consensus.clientPort ?? defaultEnginePorts.client;
  const peerPort = consensus.peerPort ?? defaultEnginePorts.peer;
  const listenHost = withoutBrackets(tls !== undefined || isLoopback(api.host) ? api.host : "127.0.0.1");
  const address = node.address ?? listenHost;
  if (isWildcard(address)) {
    throw refused(
      `node.address: other nodes can't reach this one at ${address}. Set it to this host's name or address`,
    );
  }
  const scheme = tls === undefined ? "http" : "https";
  const clientUrl = urlOf(scheme, address, clientPort);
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
    peerUrl: urlOf(scheme, address, peerPort),
    // A certificate is made out to the address that others use; without one the address may be no way in.
    localUrl: tls === undefined ? urlOf(scheme, listenHost, clientPort) : clientUrl,
    tls,
    start,
    heartbeat,
    election: Math.max(Math.round(parseDuration(consensus.electionTimeout)), 5 * heartbeat),
    quota: quotaOf(config),
    snapshotCount: consensus.snapshotThreshold,
    keptRevisions: consensus.maxLogSize,
    binary: consensus.binary,
  };
  checkStart(plan);
  return plan;
}

/** URL of an etcd on a host, which may be an IPv6 address. */
export function urlOf(scheme: "http" | "https", host: string, port: number): string {
  const bare = withoutBrackets(host);
  return `${scheme}://${bare.includes(":") ? `[${bare}]` : bare}:${port}`;
}

/** The etcd of each other member. */
export function otherMembers({ cluster, p2p }: Pick<NodeConfig, "cluster" | "p2p">): { id: string; url: string }[] {
  const scheme = p2p.tls.enabled ? "https" : "http";
  return cluster.peers
    .filter(({ role }) => role === "member")
    .map(({ id, host, clientPort }) => ({ id, url: urlOf(scheme, host, clientPort) }));
}

function tlsOf({ p2p: { tls } }: NodeConfig): EtcdPlanTls | undefined {
  if (!tls.enabled) return undefined;
  const { certFile, keyFile, caFile } = tls;
  // Without a ca_file etcd would trust whoever has a certificate of any public authority.
  if (certFile === undefined || keyFile === undefined || caFile === undefined) {
    throw refused("p2p.tls: etcd needs p2p.tls.cert_file, p2p.tls.key_file and p2p.tls.ca_file");
  }
  if (!tls.verifyPeer) {
    throw refused("p2p.tls.verify_peer: false would open etcd to everyone. Set it to true");
  }
  return { certFile, keyFile, caFile, minVersion: tls.minVersion === "TLSv1.3" ? "TLS1.3" : "TLS1.2" };
}

/** etcd wants to find itself in the list, at the address that it tells others. */
function checkStart({ name, peerUrl, start: { initialCluster, state } }: EtcdPlan): void {
  if (initialCluster.length === 0 && state === "existing") return;
  const self = initialCluster.find((member) => member.name === name);
  if (self === undefined) {
    throw refused(`the members to start with (${listOf(initialCluster) || "none"}) don't include this node, ${name}`);
  }
  if (self.peerUrl !== peerUrl) {
    throw refused(
      `the other nodes know this one as ${self.peerUrl}, its own config says ${peerUrl}. ` +
        "Make node.address and consensus.peer_port agree with its entry in the others' cluster.peers",
    );
  }
}

function listOf(members: readonly InitialMember[]): string {
  return members.map(({ name }) => name).join(", ");
}

function isWildcard(host: string): boolean {
  return host === "0.0.0.0" || /^[0:]+$/.test(host);
}

function withoutBrackets(host: string): string {
  return host.replace(/^\[|\]$/g, "");
}

function refused(message: string): EtcdError {
  return new EtcdError("etcd-config-refused", message);
}

// etcd's own config file, from the plan. etcd takes keys that it doesn't know in silence: the tests look at what it made of them.

/**
 * Sockets in the node's directory, which is etcd's working directory. HTTP apart from the client port leaves that to
 * gRPC alone, which etcd serves faster so; the metrics answer before the member has found a majority.
 */
export const sockets = { http: "etcd-http.sock", metrics: "etcd-metrics.sock" } as const;

/** Where every member hashes its state and the leader compares; each pass reads the whole state. */
const corruptCheckMilliseconds = 10 * 60_000;
/** The leader compares hashes at compacted revisions, which cost nothing extra. */
const compactHashCheckMilliseconds = 60_000;
/** How long a quiet watch stays without a sign of the current revision. */
const watchProgressMilliseconds = 5_000;
/** Of log entries for slow followers. */
const mostCatchUpEntries = 5_000;
const fewestCatchUpEntries = 500;
/** Empty pages of a database that are given back when etcd starts, as a share of the quota. */
const worthwhileShare = 0.1;
/** etcd's own limits, which the store counts on. */
const maximumTransactionOperations = 128;
const maximumRequestBytes = 1.5 * 1024 * 1024;

/** What of this machine decides about the file. */
export interface EtcdSurroundings {
  /** IP address in place of the plan's listenHost, since etcd binds no names. */
  listenAddress?: string;
  /** Name that the certificates of all nodes have, where they have one. */
  commonHost?: string | undefined;
}

/** The file's text. It holds paths of keys, never keys. */
export function etcdConfigYaml(plan: EtcdPlan, surroundings: EtcdSurroundings = {}): string {
  const { listenAddress = plan.listenHost, commonHost } = surroundings;
  const { tls, start } = plan;
  const scheme = tls === undefined ? "http" : "https";
  const members = start.initialCluster.length > 0 ? start.initialCluster : [plan];
  const transport = tls === undefined ? undefined : transportSecurity(tls, commonHost);
  const options = {
    name: plan.name,
    "data-dir": plan.etcdDirectory,
    ...(plan.walDirectory === undefined ? {} : { "wal-dir": plan.walDirectory }),
    "listen-client-urls": urlOf(scheme, listenAddress, plan.clientPort),
    "listen-peer-urls": urlOf(scheme, listenAddress, plan.peerPort),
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
          // Without it etcd looks up the names of callers, and turns a member away whose new address DNS doesn't have yet.
          "peer-transport-security": { ...transport, "skip-client-san-verification": commonHost !== undefined },
          "tls-min-version": tls?.minVersion,
        }),
    "heartbeat-interval": plan.heartbeat,
    "election-timeout": plan.election,
    "pre-vote": true,
    "strict-reconfig-check": true,
    "snapshot-count": plan.snapshotCount,
    "snapshot-catchup-entries": catchUpEntries(plan),
    "auto-compaction-mode": "revision",
    "auto-compaction-retention": String(plan.keptRevisions),
    "quota-backend-bytes": plan.quota,
    // A member that was away while the others were defragmented would bring its large file back, and the alarm with it.
    "bootstrap-defrag-threshold-megabytes": Math.max(1, Math.floor((plan.quota * worthwhileShare) / 1024 ** 2)),
    "max-txn-ops": maximumTransactionOperations,
    "max-request-bytes": maximumRequestBytes,
    "feature-gates": "InitialCorruptCheck=true,CompactHashCheck=true",
    "corrupt-check-time": nanoseconds(corruptCheckMilliseconds),
    "compact-hash-check-time": nanoseconds(compactHashCheckMilliseconds),
    "watch-progress-notify-interval": nanoseconds(watchProgressMilliseconds),
    "enable-grpc-gateway": false,
    logger: "zap",
    "log-level": "warn",
    "log-outputs": ["stderr"],
  };
  return writeYaml(options);
}

/**
 * Log entries for slow followers; one that lacks more gets a snapshot. Every member keeps them in memory, and each can be as large
 * as a request: so they take no more than the quota.
 */
function catchUpEntries({ keptRevisions, quota }: EtcdPlan): number {
  const fitting = Math.max(fewestCatchUpEntries, Math.floor(quota / maximumRequestBytes));
  return Math.min(keptRevisions, mostCatchUpEntries, fitting);
}

/** @param host that a caller's certificate has to be good for: others may have certificates of the same authority */
function transportSecurity({ certFile, keyFile, caFile }: EtcdPlanTls, host: string | undefined) {
  const files = { "cert-file": certFile, "key-file": keyFile, "trusted-ca-file": caFile };
  return { ...files, "client-cert-auth": true, ...(host === undefined ? {} : { "allowed-hostname": [host] }) };
}

/** Times of the file are in nanoseconds where they aren't in milliseconds. */
function nanoseconds(milliseconds: number): number {
  return milliseconds * 1e6;
}
