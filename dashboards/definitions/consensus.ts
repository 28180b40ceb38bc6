/** The consensus dashboard: leadership, the Raft log, disk latency and the peer network. */
import { units, type DashboardDefinition, type DashboardContext, type Row } from "../definition.ts";
import { stat, states, timeSeries } from "../kit/panel-kinds.ts";
import { increase, maximum, percentiles, quantile, rate, sum } from "../kit/query.ts";
import { databaseRow, engineRow } from "./engine.ts";
import { badAbove, badFrom, neutral, toSeconds, yesOrNo } from "../kit/thresholds.ts";

export function consensusDashboard(context: DashboardContext): DashboardDefinition {
  return {
    name: "consensus",
    title: "Consensus",
    description: "Do the members agree, and how long does it take them?",
    rows: [leadershipRow(context), proposalRow(context), latencyRow(context), databaseRow(context), engineRow(context)],
  };
}

function leadershipRow({ metrics: { node, engine }, select: { nodes, chosen }, alerts }: DashboardContext): Row {
  const changes = increase(nodes(node.leadershipChanges), "1h");
  return {
    title: "Leadership",
    panels: [
      stat("Leader", {
        description: "The member that leads.",
        shows: "name",
        queries: [{ expression: `${maximum(nodes(node.leaderStatus), "instance")} == 1`, legend: "{{instance}}" }],
        alerts: ["NoLeader"],
      }),
      stat("Term", {
        description: "Rises with each election.",
        queries: [{ expression: maximum(nodes(node.term)), legend: "term" }],
        thresholds: neutral(),
      }),
      stat("Changes of the leader", {
        description: "Within the last hour, as the member sees it that has seen most.",
        decimals: 0,
        queries: [{ expression: maximum(changes), legend: "changes" }],
        thresholds: badAbove(alerts.thresholds.leaderChanges, 1),
        alerts: ["LeaderFlapping"],
      }),
      stat("Members by role", {
        description: "Voters decide, learners get the log only, gateways have none.",
        width: 6,
        queries: [{ expression: maximum(nodes(node.clusterMembers), "role"), legend: "{{role}}" }],
        thresholds: neutral("text"),
      }),
      stat("Members that know a leader", {
        description: "A member that knows none takes no writes.",
        width: 6,
        queries: [{ expression: sum(nodes(engine.hasLeader)), legend: "members" }],
        thresholds: neutral("text"),
        alerts: ["NoLeader"],
      }),
      states("Who leads", {
        description: "Each band is a member.",
        queries: [{ expression: maximum(chosen(engine.isLeader), "instance"), legend: "{{instance}}" }],
        meanings: yesOrNo({ text: "follower", color: "blue" }, { text: "leader", color: "purple" }),
        alerts: ["LeaderFlapping"],
      }),
      timeSeries("Elections", {
        description: "Elections and changes of the leader per minute, as the member sees it that has seen most.",
        unit: units.count,
        width: 12,
        height: 6,
        queries: [
          { expression: `60 * ${maximum(rate(chosen(node.elections)))}`, legend: "elections" },
          { expression: `60 * ${maximum(rate(chosen(node.leadershipChanges)))}`, legend: "changes of the leader" },
        ],
      }),
    ],
  };
}

function proposalRow({ metrics: { node, engine }, select: { nodes, chosen } }: DashboardContext): Row {
  return {
    title: "Proposals",
    panels: [
      timeSeries("Proposals committed", {
        description: "Changes per second that a majority has. Followers show the same as the leader, or they lag.",
        unit: units.perSecond,
        queries: [{ expression: maximum(rate(chosen(engine.proposalsCommitted)), "instance"), legend: "{{instance}}" }],
      }),
      timeSeries("Proposals waiting", {
        description: "Changes that wait for a majority, and those that have one and are not carried out yet.",
        unit: units.count,
        queries: [
          { expression: maximum(chosen(engine.proposalsPending), "instance"), legend: "{{instance}} for a majority" },
          {
            expression: `clamp_min(${maximum(`${chosen(engine.proposalsCommitted)} - ${chosen(engine.proposalsApplied)}`, "instance")}, 0)`,
            legend: "{{instance}} to be applied",
          },
        ],
        alerts: ["SlowFsync"],
      }),
      timeSeries("Proposals failed", {
        description: "Changes per second that came to nothing: no leader, or no majority in time.",
        unit: units.perSecond,
        queries: [{ expression: maximum(rate(chosen(engine.proposalsFailed)), "instance"), legend: "{{instance}}" }],
        alerts: ["NoLeader"],
      }),
      timeSeries("Transactions and commits", {
        description: "Transactions of clients share commits: the further the lines are apart, the better they group.",
        unit: units.perSecond,
        queries: [
          { expression: sum(rate(nodes(`${node.writeDuration}_count`))), legend: "transactions" },
          { expression: sum(rate(nodes(node.commits))), legend: "commits" },
        ],
      }),
      timeSeries("Log kept for watches", {
        description: "Revisions between the latest compaction and now.",
        unit: units.count,
        queries: [{ expression: maximum(chosen(node.logEntries), "instance"), legend: "{{instance}}" }],
      }),
      timeSeries("Lag of learners", {
        description: "Log entries that a learner lacks before it can vote.",
        unit: units.count,
        mayBeEmpty: "no member is a learner",
        queries: [{ expression: maximum(nodes(node.learnerLag), "node_id"), legend: "{{node_id}}" }],
        alerts: ["LearnerStuck"],
      }),
    ],
  };
}

function latencyRow({
  metrics: { node, engine },
  select: { nodes, chosen },
  alerts: { thresholds },
}: DashboardContext): Row {
  return {
    title: "Time",
    panels: [
      timeSeries("Time of a write", {
        description: "Until a transaction is durable on a majority, waiting for its group included.",
        unit: units.seconds,
        queries: percentiles(node.writeDuration, nodes),
      }),
      timeSeries("Time of an fsync of the log (p99)", {
        description: "A slow disk makes every write slow, and beats get lost.",
        unit: units.seconds,
        queries: [{ expression: quantile(0.99, engine.fsync, chosen, "instance"), legend: "{{instance}}" }],
        thresholds: badFrom(toSeconds(thresholds.fsync)),
        alerts: ["SlowFsync"],
      }),
      timeSeries("Time of a commit of the database (p99)", {
        description: "Writing what the log has to the database file.",
        unit: units.seconds,
        queries: [{ expression: quantile(0.99, engine.commit, chosen, "instance"), legend: "{{instance}}" }],
        thresholds: badFrom(toSeconds(thresholds.commit)),
        alerts: ["SlowCommit"],
      }),
      timeSeries("Round trip between members (p99)", {
        description: "A message to another member and back. The election timeout has to be ten times as long.",
        unit: units.seconds,
        queries: [{ expression: quantile(0.99, engine.peerRoundTrip, chosen, "instance"), legend: "{{instance}}" }],
      }),
      timeSeries("Commits as the node sees them", {
        description: "Over the latest 1024 durable commits: the median, the 99th percentile, the longest.",
        unit: units.seconds,
        queries: [{ expression: maximum(nodes(node.commitDuration), "quantile"), legend: "quantile {{quantile}}" }],
      }),
      timeSeries("Differences of the clocks", {
        description: "The largest difference that a node sees to another's clock.",
        unit: units.seconds,
        queries: [{ expression: maximum(`abs(${chosen(node.clockSkew)})`, "instance"), legend: "{{instance}}" }],
        thresholds: badFrom(toSeconds(thresholds.clockSkew)),
        alerts: ["ClockSkew"],
      }),
    ],
  };
}
