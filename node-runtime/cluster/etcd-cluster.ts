/** The `Cluster` implementation for a node that uses etcd. */
import { hasAlarm } from "../store/etcd/alarms.ts";
import { withTimeout } from "../common/phases.ts";
import type { Cluster, ClusterStats, RaftStatus } from "./cluster.ts";
import type { ClusterEvent, NumberedEvent } from "./events/event.ts";
import type { EventQuery } from "./events/event-log.ts";
import { computeRaftLag } from "./stats.ts";
import { createNoLeaderError, formatEtcdId, getMemberName } from "./membership/members.ts";
import type { MemberStatusPoll } from "./membership/member-status-poll.ts";
import { buildNodeTable, findRedundancy, type NodeEntry, type ReportingNode } from "./presence/node-table.ts";
import { quorumCheck } from "./membership/quorum.ts";
import { type ClusterComponents, startClusterComponents } from "./cluster-components.ts";
import { type ClusterContext, type EtcdClusterOptions, openClusterContext } from "./context.ts";
import { LostMembers } from "./membership/lost-members.ts";
import { Membership } from "./membership/membership.ts";
import { transferLeadership } from "./membership/leadership.ts";

const leadershipTransferTimeoutMilliseconds = 5_000;

/** Timeout for reading the peers' clocks during startup. */
const initialClockPollTimeoutMilliseconds = 1_000;

export class EtcdCluster implements Cluster {
  readonly engine = "etcd";
  readonly membership: Membership;
  /** Handles members that have lost their data. */
  readonly lostMembers: LostMembers;
  readonly #context: ClusterContext;
  readonly #components: ClusterComponents;

  /** Starts the presence heartbeat and the background work. The store must be open. */
  constructor(options: EtcdClusterOptions) {
    this.#context = openClusterContext(options);
    this.#components = startClusterComponents(this.#context);
    this.membership = new Membership(this.#context);
    this.lostMembers = new LostMembers(this.#context);
  }

  /** Starts and waits until the nodes and members are known. */
  static async start(options: EtcdClusterOptions): Promise<EtcdCluster> {
    const cluster = new EtcdCluster(options);
    const { presence, admitted, poller } = cluster.#context;
    await Promise.all([presence.ready, admitted.ready, poller.poll().catch(() => undefined)]);
    // Time-dependent work starts after this.
    await cluster.#components.clocks?.measure(AbortSignal.timeout(initialClockPollTimeoutMilliseconds));
    return cluster;
  }

  get integrity() {
    return this.#components.integrity;
  }

  get hasNoSpaceAlarm(): boolean {
    return hasAlarm(this.#context.monitor.current?.errors ?? [], "NOSPACE");
  }

  raftStatus(): RaftStatus {
    const { monitor, kind, clusterName } = this.#context;
    const view = monitor.current;
    const leaderId = view?.leaderId ?? null;
    return {
      clusterId: view === undefined ? clusterName : formatEtcdId(view.clusterId),
      role: kind === "member" ? getRaftRole(view) : "gateway",
      leader: leaderId === null ? null : this.#context.directory.getNodeId(leaderId),
      term: view?.term ?? 0,
      raftIndex: view?.raftIndex ?? null,
      appliedIndex: view?.appliedIndex ?? null,
    };
  }

  nodes(): readonly NodeEntry[] {
    const { directory, presence, admitted, poller, nodeId, kind, monitor } = this.#context;
    const reports = poller.latest?.reports ?? [];
    const entries = buildNodeTable({
      // Members of an external etcd are not quorumkit nodes.
      members: kind === "external" ? [] : (directory.current?.members ?? []),
      leaderId: monitor.current?.leaderId ?? null,
      presence: new Map([...presence.values].map(([id, { value }]) => [id, value])),
      admitted: new Map([...admitted.values].map(([id, { value }]) => [id, value])),
      unresponsive: new Set(reports.filter(({ reachable }) => !reachable).map(({ member }) => member.id)),
    });
    return entries.sort((left, right) => Number(right.nodeId === nodeId) - Number(left.nodeId === nodeId));
  }

  nodesWithRedundancy(): readonly ReportingNode[] {
    const own = this.#context.getPresence();
    return this.nodes().map((entry) => ({ ...entry, ...findRedundancy(entry, own) }));
  }

  /** The cached result of the latest poll, or undefined before the first. */
  get latestPoll(): MemberStatusPoll | undefined {
    return this.#context.poller.latest;
  }

  async pollMembers(): Promise<MemberStatusPoll> {
    const poll = await this.#context.poller.poll().catch(() => {
      throw createNoLeaderError("the members are not known yet");
    });
    const reported = new Map(this.nodesWithRedundancy().map(({ member, redundancy }) => [member?.id, redundancy]));
    const reports = poll.reports.map((report) => ({ ...report, redundancy: reported.get(report.member.id) }));
    return { ...poll, reports };
  }

  events(query: EventQuery): Promise<readonly NumberedEvent[]> {
    return this.#context.events.list(query);
  }

  enqueueEvent(event: ClusterEvent): void {
    this.#context.recorder.enqueue({ id: event.id, build: () => Promise.resolve({ event }) });
  }

  recordEvents(events: readonly ClusterEvent[]): Promise<void> {
    return this.#context.events.appendAll(events);
  }

  stats(): ClusterStats {
    const { elections, integrity, clocks, failures } = this.#components;
    const raftStatus = this.raftStatus();
    const nodes = this.nodes();
    const poll = this.latestPoll;
    const up = nodes.filter(({ status }) => status === "ready" || status === "not-ready" || status === "learner");
    const members = poll?.reports ?? [];
    const learners = members.filter(({ member }) => member.learner);
    return {
      size: up.length,
      connected: up.filter(({ nodeId }) => nodeId !== this.#context.nodeId).length,
      leads: raftStatus.role === "leader",
      term: raftStatus.term,
      elections: elections.elections,
      leadershipChanges: elections.leadershipChanges,
      members: {
        voter: members.length - learners.length,
        learner: learners.length,
        gateway: nodes.filter(({ consensusRole }) => consensusRole === "gateway").length,
      },
      learnerLag: new Map(
        learners.flatMap(({ member, raftIndex }) => {
          const lag = computeRaftLag(poll, raftIndex);
          return lag === null ? [] : [[getMemberName(member), lag] as const];
        }),
      ),
      clockSkew: clocks?.skews ?? new Map(),
      nodeFailures: failures.count,
      quorumOk: raftStatus.leader !== null && poll?.quorum.ok !== false,
      integrityOk: integrity.last?.status !== "divergent",
    };
  }

  quorumCheck() {
    return quorumCheck(this.raftStatus(), this.#context.poller.latest);
  }

  clockOffset(): number {
    return this.#components.clocks?.offset() ?? 0;
  }

  /** Recreates the clients after a certificate change. */
  renewClients(): void {
    this.#context.clients.renew();
  }

  /** Publishes the presence record immediately, when the node becomes ready or is about to stop. */
  refreshPresence(): void {
    this.#context.publisher.refresh();
  }

  /** Transfers leadership before a leader shuts down. Never throws, because etcd elects a new leader in any case. */
  async stepDown(): Promise<void> {
    const { clients, logger, kind } = this.#context;
    if (kind !== "member" || this.raftStatus().role !== "leader" || this.stats().members.voter < 2) return;
    try {
      await withTimeout(
        transferLeadership(this.#context, { kind: "leader-stopped" }),
        leadershipTransferTimeoutMilliseconds,
      );
    } catch (error) {
      logger.warn(
        { err: error, open_clients: clients.size },
        "leadership transfer failed; the other members will elect a leader",
      );
    }
  }

  /** Withdraws the presence record and stops all background work. The store must still be open. */
  async close(): Promise<void> {
    await this.#components.close();
  }
}

function getRaftRole(view: EtcdClusterOptions["monitor"]["current"]): RaftStatus["role"] {
  if (view?.learner === true) return "learner";
  if (view === undefined || view.leaderId === null) return "candidate";
  return view.leaderId === view.memberId ? "leader" : "follower";
}
