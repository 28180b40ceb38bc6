/** Weaviate, which stores and indexes the documents of a cluster. */
import { engineOf } from "../../concerns/consensus.ts";
import { isLoopback } from "../../concerns/loopback.ts";
import { parseJson } from "../../kit/json.ts";
import type { NodeConfig } from "../../node-config.ts";
import type { ClusterEngineSpec, EngineLogRecord } from "../engine.ts";

/** Offsets from `vectors.weaviate.port`. */
export const portOffsets = { http: 0, grpc: 1, gossip: 2, data: 3 } as const;

/** Stretched clusters are excluded, because Weaviate's unencrypted traffic would cross regions. */
export function usesWeaviate({ system, vectors, consensus, cluster, multiRegion }: NodeConfig): boolean {
  const nodes = 1 + cluster.peers.length + (cluster.joinAddress === undefined ? 0 : 1);
  const hasManagedEtcd = engineOf(consensus, nodes) === "etcd" && consensus.mode === "managed";
  return system === "grape" && vectors.weaviate.enabled && hasManagedEtcd && multiRegion?.mode !== "stretched";
}

/**
 * Returns the address of a member's Weaviate. Weaviate assumes that all members have the same Raft port, so members that
 * share a host each get their own loopback address.
 */
export function getWeaviateHost({ node, api, cluster, vectors }: NodeConfig): string {
  const address = node.address ?? api.host;
  const sharesHost = cluster.peers.some(({ role, host }) => role === "member" && host === address);
  const { port } = vectors.weaviate;
  return sharesHost || isLoopback(address) || address === "0.0.0.0" ? `127.1.${port >> 8}.${port & 255}` : address;
}

export const weaviate: ClusterEngineSpec = {
  name: "weaviate",
  kind: "vector-store",
  binary: "weaviate",
  installHint: "Install Weaviate 1.39.16 (https://github.com/weaviate/weaviate/releases)",
  probe: { path: "/v1/.well-known/live" },
  options: { settings: "vectors.weaviate" },
  settings: (config) => ({
    ...config.vectors.weaviate,
    managed: usesWeaviate(config) && config.node.role === "member",
  }),
  listeners: (config) => {
    const { port, raftPort } = config.vectors.weaviate;
    const own = getWeaviateHost(config);
    const host = isLoopback(own) ? own : config.api.host;
    const base = { option: "vectors.weaviate.port", host };
    const raft = { option: "vectors.weaviate.raft_port", host };
    const password = "password required, no TLS";
    const nothing = "no authentication, no TLS";
    return [
      { ...base, name: "http", port: port + portOffsets.http, needs: password },
      // Weaviate has no setting for the bind address of these two.
      { ...base, name: "grpc", port: port + portOffsets.grpc, needs: password, host: "0.0.0.0" },
      { ...base, name: "data", port: port + portOffsets.data, needs: password, host: "0.0.0.0" },
      { ...base, name: "gossip", port: port + portOffsets.gossip, needs: nothing, udp: true },
      { ...raft, name: "raft", port: raftPort, needs: nothing },
      { ...raft, name: "raft-rpc", port: raftPort + 1, needs: nothing },
    ];
  },
  shiftPorts: (config, offset) => {
    const { vectors } = config;
    const shifted = { ...vectors.weaviate, port: vectors.weaviate.port + offset };
    return { ...config, vectors: { ...vectors, weaviate: shifted } };
  },
  parseLog,
};

/** Weaviate logs errors for every retry while a peer is down. The node reports that once, so only fatal records stand out. */
function parseLog(line: string): EngineLogRecord {
  const { level, msg = line, error } = (parseJson(line) ?? {}) as { level?: string; msg?: string; error?: string };
  const isFatal = level === "fatal" || level === "panic" || /^(?:panic|fatal error): /.test(line);
  return { level: isFatal ? "error" : "debug", message: error === undefined ? msg : `${msg}: ${error}` };
}
