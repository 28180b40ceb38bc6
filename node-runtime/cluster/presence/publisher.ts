/** Publishes this node's presence record under a lease, which expires automatically when the node goes down. */
import { type Redundancy, toRedundancyReport } from "@quorumkit/schema/internal/redundancy.ts";
import { type NodeConfig, tlsPortOf } from "@quorumkit/schema";
import { LeasePublisher, type LeasePublisherOptions } from "../lease-publisher.ts";
import { nodesPrefix } from "../keys.ts";
import type { PresenceRecord } from "./records.ts";

interface PresencePublisherOptions extends Pick<LeasePublisherOptions, "store" | "log"> {
  nodeId: string;
  getPresence: () => PresenceRecord;
  ttlMilliseconds: number;
}

/** Other nodes decide on the published redundancy whether they may stop, so it cannot wait for a regular heartbeat. */
const redundancyMilliseconds = 500;

const messages = {
  expired: "the presence lease expired: the node was partitioned or stalled for longer than the lease TTL",
  publishFailed: "cannot renew the presence lease; other nodes will consider this node down",
  revokeFailed: "cannot revoke the presence lease; it will expire",
};

export class PresencePublisher extends LeasePublisher {
  constructor({ nodeId, getPresence, ...options }: PresencePublisherOptions) {
    let presence: PresenceRecord | undefined;
    super({
      ...options,
      messages,
      getValues: (leaving) => {
        presence = getPresence();
        return new Map([[nodesPrefix + nodeId, JSON.stringify(leaving ? { ...presence, leaving } : presence)]]);
      },
      getMaxInterval: () => (presence?.redundancy === undefined ? Infinity : redundancyMilliseconds),
    });
  }
}

interface PresenceSources {
  identity: { nodeId: string; version: string; startedAt: Date };
  config: Pick<NodeConfig, "node" | "api">;
  /** etcd member id in decimal, or null for a node without its own member. */
  memberId: string | null;
  /** The libp2p host, or null if it is disabled. */
  peer: { peerId: string; addresses: readonly string[] } | null;
  ready: boolean;
  redundancy?: Redundancy | undefined;
  formatVersion?: number | undefined;
  keys: NonNullable<PresenceRecord["keys"]>;
  /** Whether the node has been notified of an upcoming stop. */
  stopping: boolean;
  problems?: string[];
}

export function createPresenceRecord({
  identity,
  config: { node, api },
  memberId,
  peer,
  ready,
  redundancy,
  formatVersion,
  keys,
  stopping,
  problems = [],
}: PresenceSources): PresenceRecord {
  const host = node.address ?? api.host;
  const port = tlsPortOf(api) ?? api.port;
  return {
    node_id: identity.nodeId,
    name: node.name ?? identity.nodeId,
    role: node.role,
    address: `${host.includes(":") ? `[${host}]` : host}:${port}`,
    peer_id: peer?.peerId ?? null,
    p2p_addresses: [...(peer?.addresses ?? [])],
    member_id: memberId,
    region: node.region ?? null,
    zone: node.zone ?? null,
    rack: node.rack ?? null,
    labels: node.labels,
    version: identity.version,
    ...(formatVersion !== undefined && { format_version: formatVersion }),
    started_at: identity.startedAt.toISOString(),
    ready,
    ...(redundancy && { redundancy: toRedundancyReport(redundancy) }),
    keys,
    ...(problems.length > 0 ? { problems } : {}),
    ...(stopping ? { stopping } : {}),
  };
}
