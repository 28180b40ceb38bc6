/** Publishes this node's presence record under a lease, which expires automatically when the node goes down. */
import { type Redundancy, toRedundancyReport } from "@quorumkit/schema/internal/redundancy.ts";
import { type NodeConfig, tlsPortOf } from "@quorumkit/schema";
import type { Logger } from "pino";
import { Loop } from "../../common/loop.ts";
import type { Store } from "../../store/store.ts";
import { RenewableLease } from "../renewable-lease.ts";
import { nodesPrefix } from "../keys.ts";
import type { PresenceRecord } from "./records.ts";

interface PresencePublisherOptions {
  store: Pick<Store, "grantLease" | "keepAliveLease" | "revokeLease" | "txn">;
  nodeId: string;
  getPresence: () => PresenceRecord;
  log: Pick<Logger, "warn" | "info">;
  /** How long other nodes consider this one up after its last heartbeat. Default 10 s. */
  ttlMilliseconds?: number;
}

/** Other nodes decide on the published redundancy whether they may stop, so it cannot wait for a regular heartbeat. */
const redundancyMilliseconds = 500;

export class PresencePublisher {
  readonly #options: PresencePublisherOptions;
  readonly #ttl: number;
  #loop: Loop | undefined;
  readonly #lease: RenewableLease;
  #written: string | undefined;

  constructor(options: PresencePublisherOptions) {
    this.#options = options;
    this.#ttl = options.ttlMilliseconds ?? 10_000;
    const { store, log } = options;
    const onLost = (): void => {
      this.#written = undefined;
      log.warn("the presence lease expired: the node was partitioned or stalled for longer than the lease TTL");
    };
    this.#lease = new RenewableLease({ store, ttlMilliseconds: this.#ttl, onLost });
  }

  start(): void {
    const { log } = this.#options;
    this.#loop ??= new Loop({
      round: () => this.#round(),
      onError: (error, consecutiveFailures) => {
        if (consecutiveFailures === 1)
          log.warn({ err: error }, "cannot renew the presence lease; other nodes will consider this node down");
      },
    });
  }

  /** Publishes changes now instead of at the next heartbeat. */
  refresh(): void {
    this.#loop?.wake();
  }

  /** Marks the shutdown as graceful and deletes the record. `start` publishes it again. */
  async withdraw(): Promise<void> {
    await this.#loop?.close();
    this.#loop = undefined;
    this.#written = undefined;
    const { store, nodeId, getPresence, log } = this.#options;
    try {
      await this.#lease.release(async (lease) => {
        const value = JSON.stringify({ ...getPresence(), leaving: true });
        await store.txn({ then: [{ operation: "put", key: nodesPrefix + nodeId, value, lease }] });
      });
    } catch (error) {
      log.info({ err: error }, "cannot revoke the presence lease; it will expire");
    }
  }

  async #round(): Promise<number> {
    const { store, nodeId, getPresence } = this.#options;
    const { id: lease, isNew } = await this.#lease.renew();
    if (isNew) this.#written = undefined;
    const presence = getPresence();
    const value = JSON.stringify(presence);
    if (value !== this.#written) {
      await store.txn({ then: [{ operation: "put", key: nodesPrefix + nodeId, value, lease }] });
      this.#written = value;
    }
    return Math.min(this.#ttl / 3, presence.redundancy === undefined ? Infinity : redundancyMilliseconds);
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
    started_at: identity.startedAt.toISOString(),
    ready,
    ...(redundancy && { redundancy: toRedundancyReport(redundancy) }),
    keys,
    ...(problems.length > 0 ? { problems } : {}),
    ...(stopping ? { stopping } : {}),
  };
}
