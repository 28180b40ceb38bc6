/** The `Cluster` implementation for a node that uses etcd. */
import type { Cluster, ClusterFigures, Standing } from "./cluster.ts";
import type { ClusterEvent, NumberedEvent } from "./events/event.ts";
import type { EventQuery } from "./events/event-log.ts";
import { figuresOf } from "./figures.ts";
import { noLeader, shownId } from "./membership/members.ts";
import type { RollCall } from "./membership/roll-call.ts";
import { nodeTable, type NodeEntry } from "./presence/node-table.ts";
import { quorumCheck } from "./membership/quorum.ts";
import { makeClusterParts, type ClusterParts, type EtcdClusterOptions } from "./parts.ts";

/** Timeout for the leadership transfer during shutdown. */
const handOverLimitMilliseconds = 5_000;

/** Timeout for reading the peers' clocks during startup. */
const firstClocksMilliseconds = 1_000;

export class EtcdCluster implements Cluster {
  readonly engine = "etcd";
  readonly #options: EtcdClusterOptions;
  readonly #parts: ClusterParts;

  /** Starts the presence heartbeat and the background tasks. The store must be open. */
  constructor(options: EtcdClusterOptions) {
    this.#options = options;
    this.#parts = makeClusterParts(options);
  }

  /** Starts and waits until the nodes and members are known. */
  static async start(options: EtcdClusterOptions): Promise<EtcdCluster> {
    const cluster = new EtcdCluster(options);
    const { presence, admitted } = cluster.#parts;
    await Promise.all([presence.ready, admitted.ready, cluster.#parts.rollCaller.take().catch(() => undefined)]);
    // Time-dependent work starts after this.
    await cluster.#parts.clocks?.measure(AbortSignal.timeout(firstClocksMilliseconds));
    return cluster;
  }

  get membership() {
    return this.#parts.membership;
  }

  /** Handles members that have lost their data. */
  get lost() {
    return this.#parts.lost;
  }

  get integrity() {
    return this.#parts.integrity;
  }

  standing(): Standing {
    const { monitor, kind, clusterName } = this.#options;
    const view = monitor.current;
    const leaderId = view?.leaderId ?? null;
    return {
      clusterId: view === undefined ? clusterName : shownId(view.clusterId),
      role: kind === "member" ? roleOf(view) : "gateway",
      leader: leaderId === null ? null : this.#parts.nodeOf(leaderId),
      term: view?.term ?? 0,
      raftIndex: view?.raftIndex ?? null,
      appliedIndex: view?.appliedIndex ?? null,
    };
  }

  nodes(): readonly NodeEntry[] {
    const { directory, presence, admitted, rollCaller } = this.#parts;
    const { nodeId, kind, monitor } = this.#options;
    const reports = rollCaller.latest?.reports ?? [];
    const entries = nodeTable({
      // Members of an external etcd are not quorumkit nodes.
      members: kind === "external" ? [] : (directory.current?.members ?? []),
      leaderId: monitor.current?.leaderId ?? null,
      presence: new Map([...presence.values].map(([id, { value }]) => [id, value])),
      admitted: new Map([...admitted.values].map(([id, { value }]) => [id, value])),
      silent: new Set(reports.filter(({ reachable }) => !reachable).map(({ member }) => member.id)),
    });
    return entries.sort((left, right) => Number(right.nodeId === nodeId) - Number(left.nodeId === nodeId));
  }

  /** The cached result of the latest poll, or undefined before the first. */
  get latestCall(): RollCall | undefined {
    return this.#parts.rollCaller.latest;
  }

  async rollCall(): Promise<RollCall> {
    try {
      return await this.#parts.rollCaller.take();
    } catch {
      throw noLeader("the members are not known yet");
    }
  }

  events(query: EventQuery): Promise<readonly NumberedEvent[]> {
    return this.#parts.events.list(query);
  }

  note(event: ClusterEvent): void {
    this.#parts.chronicle.note({ id: event.id, build: () => Promise.resolve({ event }) });
  }

  record(events: readonly ClusterEvent[]): Promise<void> {
    return this.#parts.events.appendAll(events);
  }

  figures(): ClusterFigures {
    const { rollCaller, elections, integrity, clocks, failures } = this.#parts;
    return figuresOf({
      standing: this.standing(),
      nodes: this.nodes(),
      selfId: this.#options.nodeId,
      call: rollCaller.latest,
      elections: elections.elections,
      leadershipChanges: elections.leadershipChanges,
      clockSkew: clocks?.skews ?? new Map(),
      nodeFailures: failures.count,
      integrityOk: integrity.last?.status !== "divergent",
    });
  }

  quorumCheck() {
    return quorumCheck(this.standing(), this.#parts.rollCaller.latest);
  }

  clockLead(): number {
    return this.#parts.clocks?.lead() ?? 0;
  }

  /** Recreates the clients after a certificate change. */
  renewClients(): void {
    this.#parts.clients.renew();
  }

  /** Publishes the presence record immediately, when the node becomes ready or is about to stop. */
  refreshPresence(): void {
    this.#parts.keeper.refresh();
  }

  /** Transfers leadership before a leader shuts down. Never throws, because etcd elects a new leader in any case. */
  async handOver(): Promise<void> {
    const { leadership, clients } = this.#parts;
    const { logger, kind } = this.#options;
    if (kind !== "member" || this.standing().role !== "leader" || this.figures().members.voter < 2) return;
    const limit = AbortSignal.timeout(handOverLimitMilliseconds);
    const late = new Promise<never>((_resolve, reject) => {
      limit.addEventListener("abort", () => {
        reject(new Error(`it took longer than ${handOverLimitMilliseconds} ms`));
      });
    });
    try {
      await Promise.race([leadership.move({ kind: "leader-stopped" }), late]);
    } catch (error) {
      logger.warn(
        { err: error, open_clients: clients.size },
        "the leadership was not handed over; the others elect a leader",
      );
    }
  }

  /** Withdraws the presence record and stops all background tasks. The store must still be open. */
  async close(): Promise<void> {
    await this.#parts.close();
  }
}

function roleOf(view: EtcdClusterOptions["monitor"]["current"]): Standing["role"] {
  if (view?.learner === true) return "learner";
  if (view === undefined || view.leaderId === null) return "candidate";
  return view.leaderId === view.memberId ? "leader" : "follower";
}
