/** The consensus dashboard: leadership, the Raft log, disk latency and the peer network. */
import { units, type DashboardDefinition, type DashboardContext, type Row } from "../definition.ts";
import { stat, states, timeSeries } from "../kit/panel-kinds.ts";
import { increase, maxBy, maximum, percentiles, quantileBy, rate, sum } from "../kit/query.ts";
import { badAbove, badFrom, neutral, toSeconds, yesOrNo } from "../kit/thresholds.ts";
import { databaseRow, engineRow } from "./engine.ts";

export function consensusDashboard(context: DashboardContext): DashboardDefinition {
  return {
    name: "consensus",
    title: "Consensus",
    description: "Raft leadership and proposals, write latency, and etcd's database and process.",
    rows: [leadershipRow(context), proposalRow(context), latencyRow(context), databaseRow(context), engineRow(context)],
  };
}

function leadershipRow({ metrics: { node, engine }, select: { nodes, selected }, alerts }: DashboardContext): Row {
  const changes = increase(nodes(node.leadershipChanges), "1h");
  return {
    title: "Leadership",
    panels: [
      stat("Leader", {
        description: "The current Raft leader.",
        shows: "name",
        queries: [{ expression: `${maximum(nodes(node.leaderStatus), "instance")} == 1`, legend: "{{instance}}" }],
        alerts: ["NoLeader"],
      }),
      stat("Term", {
        description: "The Raft term, which increases with each election.",
        queries: [{ expression: maximum(nodes(node.term)), legend: "term" }],
        thresholds: neutral(),
      }),
      stat("Leader changes (1h)", {
        description: "Leader changes in the last hour, as the highest count of any member.",
        decimals: 0,
        queries: [{ expression: maximum(changes), legend: "changes" }],
        thresholds: badAbove(alerts.thresholds.leaderChanges, 1),
        alerts: ["LeaderFlapping"],
      }),
      stat("Members by role", {
        description: "Voters form the quorum. Learners replicate the log but do not vote. Gateways have no log.",
        width: 6,
        queries: [maxBy(nodes(node.clusterMembers), "role")],
        thresholds: neutral("text"),
      }),
      stat("Members with a leader", {
        description: "Members that see a leader. A member without a leader rejects writes.",
        width: 6,
        queries: [{ expression: sum(nodes(engine.hasLeader)), legend: "members" }],
        thresholds: neutral("text"),
        alerts: ["NoLeader"],
      }),
      states("Leader history", {
        description: "The role of each member over time.",
        queries: [maxBy(selected(engine.isLeader), "instance")],
        mappings: yesOrNo({ text: "follower", color: "blue" }, { text: "leader", color: "purple" }),
        alerts: ["LeaderFlapping"],
      }),
      timeSeries("Elections", {
        description: "Elections and leader changes per minute, as the highest rate of any member.",
        unit: units.count,
        width: 12,
        height: 6,
        queries: [
          { expression: `60 * ${maximum(rate(selected(node.elections)))}`, legend: "elections" },
          { expression: `60 * ${maximum(rate(selected(node.leadershipChanges)))}`, legend: "leader changes" },
        ],
      }),
    ],
  };
}

function proposalRow({ metrics: { node, engine }, select: { nodes, selected } }: DashboardContext): Row {
  return {
    title: "Proposals",
    panels: [
      timeSeries("Proposals committed", {
        description: "Proposals committed per second. A follower with a lower rate than the leader is lagging.",
        unit: units.perSecond,
        queries: [maxBy(rate(selected(engine.proposalsCommitted)), "instance")],
      }),
      timeSeries("Proposals pending", {
        description: "Proposals that are waiting for a quorum, and committed proposals that are not applied yet.",
        unit: units.count,
        queries: [
          { expression: maximum(selected(engine.proposalsPending), "instance"), legend: "{{instance}} pending" },
          {
            expression: `clamp_min(${maximum(`${selected(engine.proposalsCommitted)} - ${selected(engine.proposalsApplied)}`, "instance")}, 0)`,
            legend: "{{instance}} unapplied",
          },
        ],
        alerts: ["SlowFsync"],
      }),
      timeSeries("Proposals failed", {
        description: "Proposals per second that failed because there was no leader or no quorum in time.",
        unit: units.perSecond,
        queries: [maxBy(rate(selected(engine.proposalsFailed)), "instance")],
        alerts: ["NoLeader"],
      }),
      timeSeries("Transactions and commits", {
        description:
          "Client transactions are batched into commits. A wider gap between the lines means larger batches.",
        unit: units.perSecond,
        queries: [
          { expression: sum(rate(nodes(`${node.writeDuration}_count`))), legend: "transactions" },
          { expression: sum(rate(nodes(node.commits))), legend: "commits" },
        ],
      }),
      timeSeries("Retained revisions", {
        description: "Revisions since the latest compaction. Watches can resume from any of them.",
        unit: units.count,
        queries: [maxBy(selected(node.logEntries), "instance")],
      }),
      timeSeries("Learner lag", {
        description: "Log entries that a learner must still replicate before it can be promoted.",
        unit: units.count,
        mayBeEmpty: "no member is a learner",
        queries: [maxBy(nodes(node.learnerLag), "node_id")],
        alerts: ["LearnerStuck"],
      }),
    ],
  };
}

function latencyRow({
  metrics: { node, engine },
  select: { nodes, selected },
  alerts: { thresholds },
}: DashboardContext): Row {
  return {
    title: "Latency",
    panels: [
      timeSeries("Write latency", {
        description: "Time until a transaction is durable on a majority of members, including the wait for its batch.",
        unit: units.seconds,
        queries: percentiles(node.writeDuration, nodes),
      }),
      timeSeries("WAL fsync latency (p99)", {
        description: "A slow disk slows down every write and causes missed heartbeats.",
        unit: units.seconds,
        queries: [quantileBy(0.99, engine.fsync, selected, "instance")],
        thresholds: badFrom(toSeconds(thresholds.fsync)),
        alerts: ["SlowFsync"],
      }),
      timeSeries("Backend commit latency (p99)", {
        description: "Time that etcd takes to commit applied changes to its database file.",
        unit: units.seconds,
        queries: [quantileBy(0.99, engine.commit, selected, "instance")],
        thresholds: badFrom(toSeconds(thresholds.commit)),
        alerts: ["SlowCommit"],
      }),
      timeSeries("Peer round-trip time (p99)", {
        description: "Round-trip time between members. The election timeout must be at least ten times as long.",
        unit: units.seconds,
        queries: [quantileBy(0.99, engine.peerRoundTrip, selected, "instance")],
      }),
      timeSeries("Commit latency seen by nodes", {
        description: "Median, p99 and maximum of the last 1024 durable commits.",
        unit: units.seconds,
        queries: [{ expression: maximum(nodes(node.commitDuration), "quantile"), legend: "quantile {{quantile}}" }],
      }),
      timeSeries("Clock skew", {
        description: "The largest offset that each node measures between its clock and another node's.",
        unit: units.seconds,
        queries: [maxBy(`abs(${selected(node.clockSkew)})`, "instance")],
        thresholds: badFrom(toSeconds(thresholds.clockSkew)),
        alerts: ["ClockSkew"],
      }),
    ],
  };
}
