/**
 * A single node on the embedded engine, presented as a one-member cluster. It is always the leader and its membership is
 * fixed.
 */
import type { Redundancy } from "@quorumkit/schema/internal/redundancy.ts";
import { engineOfNode } from "@quorumkit/schema";
import type { Logger } from "pino";
import type { LiveConfig } from "../config/live-config.ts";
import { ApiProblem } from "../http/problem.ts";
import type { Store, StoreStatus } from "../store/store.ts";
import type { Cluster, ClusterStats, RaftStatus } from "./cluster.ts";
import type { ClusterEvent, NumberedEvent } from "./events/event.ts";
import { EventLog, type EventQuery } from "./events/event-log.ts";
import { computeSingleNodeStats } from "./stats.ts";
import type { IntegrityReport } from "./integrity.ts";
import type { Member } from "./membership/members.ts";
import type { MembershipChanges } from "./membership/membership.ts";
import type { MemberReport, MemberStatusPoll } from "./membership/member-status-poll.ts";
import { createPresenceRecord } from "./presence/publisher.ts";
import type { NodeEntry, ReportingNode } from "./presence/node-table.ts";
import { quorumCheck } from "./membership/quorum.ts";

interface SingleNodeClusterOptions {
  identity: { nodeId: string; cluster: string; version: string; startedAt: Date };
  config: Pick<LiveConfig, "current">;
  /** Number of times the node has started on this data. */
  term: () => number;
  store: Pick<Store, "status" | "checksum" | "get" | "range" | "txn">;
  log: Pick<Logger, "warn">;
  state: { readonly phase: string };
  redundancy: () => Redundancy | undefined;
  now: () => number;
}

export class SingleNodeCluster implements Cluster {
  readonly engine = "embedded";
  readonly integrity: Cluster["integrity"];
  readonly membership: MembershipChanges;
  readonly #options: SingleNodeClusterOptions;
  readonly #events: EventLog;

  constructor(options: SingleNodeClusterOptions) {
    this.#options = options;
    this.#events = new EventLog({ store: options.store });
    this.membership = createRejectingMembership(options);
    this.integrity = createSingleNodeIntegrity(options);
  }

  raftStatus(): RaftStatus {
    const { identity, term } = this.#options;
    return {
      clusterId: identity.cluster,
      role: "leader",
      leader: identity.nodeId,
      term: term(),
      raftIndex: null,
      appliedIndex: null,
    };
  }

  nodes(): readonly NodeEntry[] {
    const { identity, config, state } = this.#options;
    const ready = state.phase === "ready";
    const presence = createPresenceRecord({
      identity,
      config: config.current,
      memberId: null,
      peer: null,
      ready,
      keys: {},
      stopping: false,
    });
    const status = ready ? "ready" : "not-ready";
    const { nodeId } = identity;
    return [{ nodeId, status, consensusRole: "leader", member: this.#member(), presence, admission: null }];
  }

  nodesWithRedundancy(): readonly ReportingNode[] {
    return this.nodes().map((entry) => ({ ...entry, redundancy: this.#options.redundancy() }));
  }

  async pollMembers(): Promise<MemberStatusPoll> {
    const { identity, store, term, now } = this.#options;
    const report = toMemberReport(this.#member(), await store.status(), identity.version, term());
    const healthy = report.healthy ? 1 : 0;
    return {
      at: new Date(now()),
      clusterId: identity.cluster,
      reports: [{ ...report, redundancy: this.#options.redundancy() }],
      leaderId: singleNodeMemberId,
      term: term(),
      quorum: { voters: 1, healthy, needed: 1, ok: report.healthy, spare: 0 },
    };
  }

  events(query: EventQuery): Promise<readonly NumberedEvent[]> {
    return this.#events.list(query);
  }

  enqueueEvent(event: ClusterEvent): void {
    this.#events.append([event]).catch((error: unknown) => {
      this.#options.log.warn({ err: error, event: event.id }, "cannot record an event");
    });
  }

  recordEvents(events: readonly ClusterEvent[]): Promise<void> {
    return this.#events.appendAll(events);
  }

  stats(): ClusterStats {
    return computeSingleNodeStats({ leads: this.#options.state.phase === "ready", term: this.#options.term() });
  }

  refreshPresence(): void {
    // No other node reads the presence record.
  }

  quorumCheck() {
    return quorumCheck(this.raftStatus(), undefined);
  }

  clockOffset(): number {
    return 0;
  }

  #member(): Member {
    const { nodeId } = this.#options.identity;
    return { id: singleNodeMemberId, nodeId, started: true, learner: false, peerUrls: [], clientUrls: [] };
  }
}

/** A single node can hash its state but has no replica to compare it with. */
function createSingleNodeIntegrity({ identity, store, now }: SingleNodeClusterOptions): Cluster["integrity"] {
  const integrity = {
    last: null as IntegrityReport | null,
    check: async (): Promise<IntegrityReport> => {
      const { revision, checksum } = await store.checksum();
      const hash = Number.parseInt(checksum.slice(0, 8), 16);
      const member = { name: identity.nodeId, memberId: singleNodeMemberId, hash, state: "equal" } as const;
      integrity.last = {
        status: "consistent",
        checkedAt: new Date(now()),
        revision,
        differing: [],
        members: [{ ...member, compactRevision: null, missing: null, error: null }],
        reason: "a single node has no other copy to compare with",
      };
      return integrity.last;
    },
  };
  return integrity;
}

const singleNodeMemberId = "1";

function toMemberReport(member: Member, status: StoreStatus, version: string, term: number): MemberReport {
  return {
    member,
    reachable: true,
    healthy: status.healthy,
    leaderId: member.id,
    term,
    raftIndex: status.revision,
    appliedIndex: status.revision,
    revision: status.revision,
    sizeBytes: status.sizeBytes,
    version,
    errors: status.lastError === null || status.healthy ? [] : [status.lastError.message],
    roundTripMilliseconds: 0,
    error: null,
  };
}

function createRejectingMembership({ identity, config }: SingleNodeClusterOptions): MembershipChanges {
  const reject = (): Promise<never> => {
    const engine = engineOfNode(config.current);
    const detail = `${identity.nodeId} is a single node (engine ${engine}), so it has no membership to change. A cluster has 3, 5 or 7 members and consensus.engine: etcd`;
    return Promise.reject(new ApiProblem("lone-node", detail));
  };
  return { addNode: reject, removeNode: reject, leave: reject, replaceNode: reject, transferLeadership: reject };
}
