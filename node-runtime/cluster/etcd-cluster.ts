/** The `Cluster` implementation for a node that uses etcd. */
import { hasAlarm } from "../store/etcd/alarms.ts";
import type { Cluster, ClusterStats, RaftStatus } from "./cluster.ts";
import type { ClusterEvent, NumberedEvent } from "./events/event.ts";
import type { EventQuery } from "./events/event-log.ts";
import { computeClusterStats } from "./stats.ts";
import { createNoLeaderError, formatEtcdId } from "./membership/members.ts";
import type { MemberStatusPoll } from "./membership/member-status-poll.ts";
import { buildNodeTable, findRedundancy, type NodeEntry, type ReportingNode } from "./presence/node-table.ts";
import { quorumCheck } from "./membership/quorum.ts";
import { createClusterComponents, type ClusterComponents, type EtcdClusterOptions } from "./cluster-components.ts";

const leadershipTransferTimeoutMilliseconds = 5_000;

/** Timeout for reading the peers' clocks during startup. */
const initialClockPollTimeoutMilliseconds = 1_000;

export class EtcdCluster implements Cluster {
  readonly engine = "etcd";
  readonly #options: EtcdClusterOptions;
  readonly #components: ClusterComponents;

  /** Starts the presence heartbeat and the background tasks. The store must be open. */
  constructor(options: EtcdClusterOptions) {
    this.#options = options;
    this.#components = createClusterComponents(options);
  }

  /** Starts and waits until the nodes and members are known. */
  static async start(options: EtcdClusterOptions): Promise<EtcdCluster> {
    const cluster = new EtcdCluster(options);
    const { presence, admitted } = cluster.#components;
    await Promise.all([presence.ready, admitted.ready, cluster.#components.poller.poll().catch(() => undefined)]);
    // Time-dependent work starts after this.
    await cluster.#components.clocks?.measure(AbortSignal.timeout(initialClockPollTimeoutMilliseconds));
    return cluster;
  }

  get membership() {
    return this.#components.membership;
  }

  /** Handles members that have lost their data. */
  get lostMembers() {
    return this.#components.lost;
  }

  get integrity() {
    return this.#components.integrity;
  }

  get hasNoSpaceAlarm(): boolean {
    return hasAlarm(this.#options.monitor.current?.errors ?? [], "NOSPACE");
  }

  raftStatus(): RaftStatus {
    const { monitor, kind, clusterName } = this.#options;
    const view = monitor.current;
    const leaderId = view?.leaderId ?? null;
    return {
      clusterId: view === undefined ? clusterName : formatEtcdId(view.clusterId),
      role: kind === "member" ? getRaftRole(view) : "gateway",
      leader: leaderId === null ? null : this.#components.nodeOf(leaderId),
      term: view?.term ?? 0,
      raftIndex: view?.raftIndex ?? null,
      appliedIndex: view?.appliedIndex ?? null,
    };
  }

  nodes(): readonly NodeEntry[] {
    const { directory, presence, admitted, poller } = this.#components;
    const { nodeId, kind, monitor } = this.#options;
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
    const own = this.#options.getPresence();
    return this.nodes().map((entry) => ({ ...entry, ...findRedundancy(entry, own) }));
  }

  /** The cached result of the latest poll, or undefined before the first. */
  get latestPoll(): MemberStatusPoll | undefined {
    return this.#components.poller.latest;
  }

  async pollMembers(): Promise<MemberStatusPoll> {
    const poll = await this.#components.poller.poll().catch(() => {
      throw createNoLeaderError("the members are not known yet");
    });
    const reported = new Map(this.nodesWithRedundancy().map(({ member, redundancy }) => [member?.id, redundancy]));
    const reports = poll.reports.map((report) => ({ ...report, redundancy: reported.get(report.member.id) }));
    return { ...poll, reports };
  }

  events(query: EventQuery): Promise<readonly NumberedEvent[]> {
    return this.#components.events.list(query);
  }

  enqueueEvent(event: ClusterEvent): void {
    this.#components.recorder.enqueue({ id: event.id, build: () => Promise.resolve({ event }) });
  }

  recordEvents(events: readonly ClusterEvent[]): Promise<void> {
    return this.#components.events.appendAll(events);
  }

  stats(): ClusterStats {
    const { poller, elections, integrity, clocks, failures } = this.#components;
    return computeClusterStats({
      raftStatus: this.raftStatus(),
      nodes: this.nodes(),
      selfId: this.#options.nodeId,
      poll: poller.latest,
      elections: elections.elections,
      leadershipChanges: elections.leadershipChanges,
      clockSkew: clocks?.skews ?? new Map(),
      nodeFailures: failures.count,
      integrityOk: integrity.last?.status !== "divergent",
    });
  }

  quorumCheck() {
    return quorumCheck(this.raftStatus(), this.#components.poller.latest);
  }

  clockOffset(): number {
    return this.#components.clocks?.offset() ?? 0;
  }

  /** Recreates the clients after a certificate change. */
  renewClients(): void {
    this.#components.clients.renew();
  }

  /** Publishes the presence record immediately, when the node becomes ready or is about to stop. */
  refreshPresence(): void {
    this.#components.publisher.refresh();
  }

  /** Transfers leadership before a leader shuts down. Never throws, because etcd elects a new leader in any case. */
  async stepDown(): Promise<void> {
    const { leadership, clients } = this.#components;
    const { logger, kind } = this.#options;
    if (kind !== "member" || this.raftStatus().role !== "leader" || this.stats().members.voter < 2) return;
    const limit = AbortSignal.timeout(leadershipTransferTimeoutMilliseconds);
    const timedOut = new Promise<never>((_resolve, reject) => {
      limit.addEventListener("abort", () => {
        reject(new Error(`timed out after ${leadershipTransferTimeoutMilliseconds} ms`));
      });
    });
    try {
      await Promise.race([leadership.transfer({ kind: "leader-stopped" }), timedOut]);
    } catch (error) {
      logger.warn(
        { err: error, open_clients: clients.size },
        "leadership transfer failed; the other members will elect a leader",
      );
    }
  }

  /** Withdraws the presence record and stops all background tasks. The store must still be open. */
  async close(): Promise<void> {
    await this.#components.close();
  }
}

function getRaftRole(view: EtcdClusterOptions["monitor"]["current"]): RaftStatus["role"] {
  if (view?.learner === true) return "learner";
  if (view === undefined || view.leaderId === null) return "candidate";
  return view.leaderId === view.memberId ? "leader" : "follower";
}
