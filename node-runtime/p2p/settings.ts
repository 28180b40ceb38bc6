/** Derives the worker's settings from the config. Pure. */
import { join } from "node:path";
import type { NodeConfig } from "@quorumkit/schema";
import type { KnownNode, Member } from "./protocol.ts";

/** Timeouts and delays, in milliseconds. */
export const defaultTimings = {
  /** Timeout for a peer to prove that it has the join token. */
  hello: 5_000,
  dial: 10_000,
  /** Initial and maximum backoff between attempts to dial a peer. */
  redialFirst: 500,
  redialLongest: 30_000,
  /** A transfer that receives no data for this long is aborted. */
  stall: 15_000,
};

/** Overrides for tests. */
export interface SettingOverrides {
  /** Overrides the port in `p2p.listen_addr`. 0 selects a free port. */
  port?: number;
}

export interface WorkerSettings extends ReturnType<typeof workerSettings> {
  /** Undefined until the membership is known. */
  members: readonly Member[] | undefined;
  /** The workload's own blocks, for requests that name a folder. */
  sharedBlockDirectory?: string | undefined;
}

/** Addresses are multiaddrs. */
export function workerSettings(config: NodeConfig, joinToken: string | undefined, overrides: SettingOverrides = {}) {
  const { node, cluster, p2p, storage } = config;
  const listen = listenAddresses(p2p, overrides.port);
  return {
    nodeId: node.id,
    cluster: cluster.name,
    identityFile: p2p.identityFile ?? join(storage.dataDir, "p2p.key"),
    listen,
    /** If empty, the listen addresses are announced. */
    announce: announcedAddresses(config),
    joinToken,
    bootstrap: p2p.bootstrapPeers,
    peers: knownNodes(cluster.peers),
    allowedPeers: p2p.allowedPeers,
    // Multicasting a loopback-only address would only mislead other hosts.
    mdns: p2p.discovery.mdns.enabled && !listen.every(isLoopbackMultiaddr),
    dht: p2p.discovery.dht.enabled ? (p2p.discovery.dht.mode ?? (node.role === "member" ? "server" : "client")) : "off",
    blockDirectory: getBlockDirectory(storage),
    timings: defaultTimings,
  } as const;
}

export function knownNodes(peers: NodeConfig["cluster"]["peers"]): KnownNode[] {
  return peers.map(({ id, host, p2pPort }) => ({ nodeId: id, address: tcpMultiaddr(host, p2pPort) }));
}

function listenAddresses({ listenAddr, discovery }: NodeConfig["p2p"], port: number | undefined): string[] {
  const first = port === undefined ? listenAddr : withPort(listenAddr, port);
  return discovery.port === undefined ? [first] : [first, withPort(listenAddr, discovery.port)];
}

function withPort(address: string, port: number): string {
  return address.replace(/\d+$/, String(port));
}

/** Announces `node.address` if it is set, because a wildcard listen address would announce every interface. */
function announcedAddresses({ node, p2p }: NodeConfig): string[] {
  if (p2p.announceAddrs.length > 0) return p2p.announceAddrs;
  if (node.address === undefined || !/^\/(?:ip4\/0\.0\.0\.0|ip6\/::)\//.test(p2p.listenAddr)) return [];
  return [tcpMultiaddr(node.address, Number(/\d+$/.exec(p2p.listenAddr)?.[0]))];
}

export function tcpMultiaddr(host: string, port: number): string {
  const kind = /^\d{1,3}(?:\.\d{1,3}){3}$/.test(host) ? "ip4" : host.includes(":") ? "ip6" : "dns";
  return `/${kind}/${host}/tcp/${port}`;
}

function isLoopbackMultiaddr(address: string): boolean {
  return /^\/(?:ip4\/127\.|ip6\/::1\/)/.test(address);
}

/** Returns the directory for blocks that are served to peers or being fetched. */
export function getBlockDirectory({ dataDir }: { dataDir: string }): string {
  return join(dataDir, "blocks");
}
