/** The part of a config that bootstrap depends on: the members and their addresses. */
import { checksumOf, defaultEnginePorts, engineOfNode, isLoopback, type NodeConfig } from "@quorumkit/schema";
import { formatUrl, type InitialMember } from "../../etcd/plan.ts";
import { getPeerApiUrl } from "../peer-auth/peer-tls.ts";

/** Version of the cluster formation protocol. */
export const formationProtocol = 1;

export interface ConfiguredMember {
  id: string;
  /** Peer URL of its etcd, for example `https://node-1:2380`. */
  peerUrl: string;
}

export interface FormationView {
  nodeId: string;
  cluster: string;
  system: string;
  /** This node and the peers that are members, sorted by id. */
  members: readonly ConfiguredMember[];
  /** API URLs of the peers that are members. */
  peers: readonly { id: string; apiUrl: string }[];
  joinAddress: string | undefined;
}

/** Returns true if the node runs a managed etcd member. Only such nodes bootstrap or join. */
export function isManagedMember(config: NodeConfig): boolean {
  return engineOfNode(config) === "etcd" && config.consensus.mode === "managed" && config.node.role === "member";
}

export function getFormationView(config: NodeConfig): FormationView {
  const { node, cluster, system } = config;
  const peers = cluster.peers.filter(({ role }) => role === "member");
  const scheme = getPeerScheme(config);
  const members = [
    ...(node.role === "member" ? [{ id: node.id, peerUrl: ownPeerUrl(config) }] : []),
    ...peers.map(({ id, host, peerPort }) => ({ id, peerUrl: formatUrl(scheme, host, peerPort) })),
  ];
  return {
    nodeId: node.id,
    cluster: cluster.name,
    system,
    members: members.sort((left, right) => (left.id < right.id ? -1 : left.id > right.id ? 1 : 0)),
    peers: peers.map((peer) => ({ id: peer.id, apiUrl: getPeerApiUrl(config, peer) })),
    joinAddress: cluster.joinAddress,
  };
}

/** Returns the peer URL that this node's etcd advertises (see etcd/plan.ts). */
export function ownPeerUrl(config: NodeConfig): string {
  const { node, api, consensus, p2p } = config;
  const listenHost = p2p.tls.enabled || isLoopback(api.host) ? api.host : "127.0.0.1";
  return formatUrl(getPeerScheme(config), node.address ?? listenHost, consensus.peerPort ?? defaultEnginePorts.peer);
}

/** Identifies a bootstrap. Two ids are equal if and only if the cluster, the system and all members are. */
export function computeFormationId({
  cluster,
  system,
  members,
}: Pick<FormationView, "cluster" | "system" | "members">): string {
  const list = members.map(({ id, peerUrl }) => [id, peerUrl]).sort();
  return checksumOf({ cluster, system, members: list });
}

export function toInitialCluster(members: readonly ConfiguredMember[]): InitialMember[] {
  return members.map(({ id, peerUrl }) => ({ name: id, peerUrl }));
}

function getPeerScheme({ p2p }: NodeConfig): "http" | "https" {
  return p2p.tls.enabled ? "https" : "http";
}
