/** Cluster metrics from this node's point of view. */
import { nodeMetrics } from "@quorumkit/schema";
import type { Metrics, Unlabelled } from "../metrics/metrics.ts";
import type { ClusterStats } from "./cluster.ts";
import type { MemberStatusPoll } from "./membership/member-status-poll.ts";

interface ClusterGaugeSources {
  nodeId: string;
  /** Undefined until the node has joined its cluster. */
  stats: () => ClusterStats | undefined;
}

/** Registers the gauges. They are 0 until the node has joined, except where 0 would fire an alert. */
export function registerClusterGauges(metrics: Metrics, { nodeId, stats }: ClusterGaugeSources): void {
  const registerGauge = (
    definition: Unlabelled<"gauge">,
    value: (stats: ClusterStats) => number,
    initial = 0,
  ): void => {
    metrics.gauge(definition, (gauge) => {
      const now = stats();
      gauge.set(now === undefined ? initial : value(now));
    });
  };
  registerGauge(nodeMetrics.clusterSize, ({ size }) => size);
  registerGauge(nodeMetrics.nodesConnected, ({ connected }) => connected);
  registerGauge(nodeMetrics.term, ({ term }) => term);
  registerGauge(nodeMetrics.leaderElectionCount, ({ elections }) => elections);
  registerGauge(nodeMetrics.quorumOk, ({ quorumOk }) => Number(quorumOk));
  registerGauge(nodeMetrics.integrityOk, ({ integrityOk }) => Number(integrityOk), 1);
  metrics.gauge(nodeMetrics.leaderStatus, (gauge) => {
    gauge.set({ node_id: nodeId }, stats()?.leads === true ? 1 : 0);
  });
  metrics.gauge(nodeMetrics.clusterMembers, (gauge) => {
    for (const [role, count] of Object.entries(stats()?.members ?? {})) gauge.set({ role }, count);
  });
  metrics.gauge(nodeMetrics.learnerLag, (gauge) => {
    // Drop the series of learners that have been promoted.
    gauge.reset();
    for (const [learner, lag] of stats()?.learnerLag ?? []) gauge.set({ node_id: learner }, lag);
  });
  metrics.gauge(nodeMetrics.clockSkew, (gauge) => {
    gauge.reset();
    for (const [peer, seconds] of stats()?.clockSkew ?? []) gauge.set({ peer }, seconds);
  });
  registerCounter(metrics, nodeMetrics.elections, () => stats()?.elections);
  registerCounter(metrics, nodeMetrics.leadershipChanges, () => stats()?.leadershipChanges);
  registerCounter(metrics, nodeMetrics.nodeFailures, () => stats()?.nodeFailures);
}

/** Registers a counter that tracks a monotonically increasing value. */
function registerCounter(metrics: Metrics, definition: Unlabelled<"counter">, read: () => number | undefined): void {
  let counted = 0;
  metrics.counter(definition, (counter) => {
    const now = read() ?? counted;
    counter.inc(Math.max(0, now - counted));
    counted = Math.max(counted, now);
  });
}

/** A single node is its own leader and counts one election, at startup. */
export function computeSingleNodeStats({ leads, term }: Pick<ClusterStats, "leads" | "term">): ClusterStats {
  return {
    size: leads ? 1 : 0,
    connected: 0,
    leads,
    term,
    elections: 1,
    leadershipChanges: 0,
    members: { voter: 1, learner: 0, gateway: 0 },
    learnerLag: new Map(),
    clockSkew: new Map(),
    nodeFailures: 0,
    quorumOk: leads,
    integrityOk: true,
  };
}

/** Returns the number of log entries by which a member lags the most advanced one, or null if it did not respond. */
export function computeRaftLag(
  poll: Pick<MemberStatusPoll, "reports"> | undefined,
  raftIndex: number | null,
): number | null {
  if (raftIndex === null || poll === undefined) return null;
  return Math.max(0, ...poll.reports.map((report) => (report.raftIndex ?? 0) - raftIndex));
}
