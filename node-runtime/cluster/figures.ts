/** Cluster metrics from this node's point of view. */
import { nodeMetrics } from "@quorumkit/schema";
import type { Metrics, Unlabelled } from "../metrics/metrics.ts";
import type { ClusterFigures, Standing } from "./cluster.ts";
import { nameOf } from "./membership/members.ts";
import type { RollCall } from "./membership/roll-call.ts";
import type { NodeEntry } from "./presence/node-table.ts";

interface ClusterGaugeSources {
  nodeId: string;
  /** Undefined until the node has joined its cluster. */
  figures: () => ClusterFigures | undefined;
}

/** Registers the gauges. They are 0 until the node has joined, except where 0 would fire an alert. */
export function registerClusterGauges(metrics: Metrics, { nodeId, figures }: ClusterGaugeSources): void {
  const gaugeOf = (definition: Unlabelled<"gauge">, value: (figures: ClusterFigures) => number, before = 0): void => {
    metrics.gauge(definition, (gauge) => {
      const now = figures();
      gauge.set(now === undefined ? before : value(now));
    });
  };
  gaugeOf(nodeMetrics.clusterSize, ({ size }) => size);
  gaugeOf(nodeMetrics.nodesConnected, ({ connected }) => connected);
  gaugeOf(nodeMetrics.term, ({ term }) => term);
  gaugeOf(nodeMetrics.quorumOk, ({ quorumOk }) => Number(quorumOk));
  gaugeOf(nodeMetrics.integrityOk, ({ integrityOk }) => Number(integrityOk), 1);
  metrics.gauge(nodeMetrics.leaderStatus, (gauge) => {
    gauge.set({ node_id: nodeId }, figures()?.leads === true ? 1 : 0);
  });
  metrics.gauge(nodeMetrics.clusterMembers, (gauge) => {
    for (const [role, count] of Object.entries(figures()?.members ?? {})) gauge.set({ role }, count);
  });
  metrics.gauge(nodeMetrics.learnerLag, (gauge) => {
    // Drop the series of learners that have been promoted.
    gauge.reset();
    for (const [learner, lag] of figures()?.learnerLag ?? []) gauge.set({ node_id: learner }, lag);
  });
  metrics.gauge(nodeMetrics.clockSkew, (gauge) => {
    gauge.reset();
    for (const [peer, seconds] of figures()?.clockSkew ?? []) gauge.set({ peer }, seconds);
  });
  counterOf(metrics, nodeMetrics.elections, () => figures()?.elections);
  counterOf(metrics, nodeMetrics.leadershipChanges, () => figures()?.leadershipChanges);
  counterOf(metrics, nodeMetrics.nodeFailures, () => figures()?.nodeFailures);
}

/** Registers a counter that tracks a monotonically increasing value. */
function counterOf(metrics: Metrics, definition: Unlabelled<"counter">, read: () => number | undefined): void {
  let counted = 0;
  metrics.counter(definition, (counter) => {
    const now = read() ?? counted;
    counter.inc(Math.max(0, now - counted));
    counted = Math.max(counted, now);
  });
}

interface FigureSources {
  standing: Standing;
  nodes: readonly NodeEntry[];
  selfId: string;
  call: RollCall | undefined;
  elections: number;
  leadershipChanges: number;
  clockSkew: ReadonlyMap<string, number>;
  nodeFailures: number;
  integrityOk: boolean;
}

/** Computes the stats for metrics. Pure. */
export function figuresOf(sources: FigureSources): ClusterFigures {
  const { standing, nodes, selfId, call } = sources;
  const up = nodes.filter(({ status }) => status === "ready" || status === "not-ready" || status === "learner");
  const members = call?.reports ?? [];
  const learners = members.filter(({ member }) => member.learner);
  return {
    size: up.length,
    connected: up.filter(({ nodeId }) => nodeId !== selfId).length,
    leads: standing.role === "leader",
    term: standing.term,
    elections: sources.elections,
    leadershipChanges: sources.leadershipChanges,
    members: {
      voter: members.length - learners.length,
      learner: learners.length,
      gateway: nodes.filter(({ consensusRole }) => consensusRole === "gateway").length,
    },
    learnerLag: new Map(
      learners.flatMap(({ member, raftIndex }) => {
        const lag = lagOf(call, raftIndex);
        return lag === null ? [] : [[nameOf(member), lag] as const];
      }),
    ),
    clockSkew: sources.clockSkew,
    nodeFailures: sources.nodeFailures,
    quorumOk: standing.leader !== null && call?.quorum.ok !== false,
    integrityOk: sources.integrityOk,
  };
}

/** A single node is its own leader and counts one election, at startup. */
export function loneFigures({ leads, term }: Pick<ClusterFigures, "leads" | "term">): ClusterFigures {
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
export function lagOf(call: Pick<RollCall, "reports"> | undefined, raftIndex: number | null): number | null {
  if (raftIndex === null || call === undefined) return null;
  return Math.max(0, ...call.reports.map((report) => (report.raftIndex ?? 0) - raftIndex));
}
