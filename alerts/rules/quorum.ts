/** Alerts for the quorum, the leader and the members. */
import { toPromDuration, seconds } from "../promql.ts";
import type { RuleContext } from "../input.ts";
import type { AlertDefinitions } from "../rule.ts";

export function quorumAlerts(context: RuleContext) {
  const { node, metrics, input, window } = context;
  const { thresholds } = input;
  const leaders = node(metrics.node.leaderStatus);
  return {
    "QuorumLost/critical": {
      // If no node exports the metric, falls back to the number of nodes that are up.
      expression: `(max by (cluster) (${node(metrics.node.quorumOk)}) or sum by (cluster) (${node(metrics.exporter.up)})) == 0`,
      for: "30s",
      summary: "Cluster {{ $labels.cluster }} has lost quorum",
      description:
        "No node of {{ $labels.cluster }} sees a leader and a healthy majority of members. Writes are rejected.",
    },
    "QuorumAtRisk/critical": {
      expression: `${spareVoters(context)} == 0`,
      for: "2m",
      summary: "Cluster {{ $labels.cluster }} will lose quorum if one more member fails",
      description:
        "Cluster {{ $labels.cluster }} has just enough healthy members for a quorum. It can tolerate {{ $value }} more failures.",
      when: input.members > 2 && input.engine === "managed",
    },
    "NoLeader/critical": {
      expression: `max by (cluster) (${leaders}) == 0`,
      for: "30s",
      summary: "Cluster {{ $labels.cluster }} has no leader",
      description: "Cluster {{ $labels.cluster }} has had no leader for more than 30 seconds. Writes are rejected.",
      // In a stretched cluster the leader may be in another region. QuorumLost fires if no node sees a leader.
      when: input.regions?.mode !== "stretched",
    },
    "MultipleLeaders/critical": {
      expression: `sum by (cluster) (${leaders}) > 1`,
      for: "1m",
      summary: "Cluster {{ $labels.cluster }} has multiple leaders",
      description:
        "{{ $value }} nodes report that they are the leader of {{ $labels.cluster }}. Two clusters may be running under the same name (split brain).",
    },
    // An occasional election needs no action.
    "LeaderFlapping/warning": {
      expression: `max by (cluster) (increase(${node(metrics.node.leadershipChanges, {}, window("1h"))})) >= ${thresholds.leaderChanges}`,
      summary: "The leader of {{ $labels.cluster }} keeps changing",
      description: `The leader of {{ $labels.cluster }} changed {{ $value | printf "%.0f" }} times in the last hour.`,
      keepFiringFor: "10m",
    },
    "LearnerStuck/warning": {
      expression: `max by (cluster) (${node(metrics.node.clusterMembers, { role: "learner" })}) > 0`,
      for: "15m",
      summary: "A learner in {{ $labels.cluster }} is not catching up",
      description:
        "Cluster {{ $labels.cluster }} has had a learner that is not promoted for more than 15 minutes (learners: {{ $value }}).",
    },
    "StateDiffers/critical": {
      expression: `min by (cluster) (${node(metrics.node.integrityOk)}) == 0`,
      summary: "The members of {{ $labels.cluster }} have inconsistent data",
      description:
        "An integrity check found that the members of {{ $labels.cluster }} have different hashes at the same revision.",
    },
    "ClockSkew/warning": {
      expression: `max by (cluster, peer) (abs(${node(metrics.node.clockSkew)})) > ${seconds(thresholds.clockSkew)}`,
      for: "5m",
      keepFiringFor: "5m",
      summary: "The clocks in {{ $labels.cluster }} are out of sync",
      description: `The clock of node {{ $labels.peer }} differs from another node's by {{ $value | humanizeDuration }} (threshold ${toPromDuration(thresholds.clockSkew)}).`,
    },
  } satisfies AlertDefinitions;
}

/** Returns how many more voters may fail. Only members run etcd, so gateways do not count. */
function spareVoters({ node, metrics, input }: RuleContext): string {
  const { hasLeader, isLearner } = metrics.engine;
  const others = node(metrics.node.clusterMembers, { role: { matches: "gateway|learner" } });
  // Members in other regions are visible only through the metrics of local nodes.
  const healthy =
    input.regions?.mode === "stretched"
      ? `max by (cluster) (${node(metrics.node.clusterSize)} - on (cluster, instance) sum by (cluster, instance) (${others}))`
      : `count by (cluster) (${node(hasLeader)} == 1 and on (cluster, instance) ${node(isLearner)} == 0)`;
  const voters = `max by (cluster) (${node(metrics.node.clusterMembers, { role: "voter" })})`;
  return `${healthy} - (floor(${voters} / 2) + 1)`;
}
