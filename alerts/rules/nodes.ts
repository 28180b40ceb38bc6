/** Alerts for nodes that are down, not ready, restarting or on different versions. */
import type { RuleContext } from "../input.ts";
import type { AlertDefinitions } from "../rule.ts";

export function nodeAlerts({ node, metrics, input, window }: RuleContext) {
  const expected = input.members + input.gateways;
  // Only the nodes report how many members other regions have.
  const stretched = input.regions?.mode === "stretched";
  const voters = `max by (cluster) (${node(metrics.node.clusterMembers, { role: "voter" })})`;
  return {
    "NodeDown/critical": {
      expression: `${node(metrics.exporter.up)} == 0`,
      for: "1m",
      summary: "Node {{ $labels.instance }} of {{ $labels.cluster }} is down",
      description: "Prometheus has been unable to scrape node {{ $labels.instance }} for more than a minute.",
    },
    "NodeNotReady/warning": {
      expression: `${node(metrics.node.nodeStatus)} == 0`,
      for: "2m",
      summary: "Node {{ $labels.instance }} of {{ $labels.cluster }} is not ready",
      description: "Node {{ $labels.instance }} is running, but has not been ready for more than two minutes.",
    },
    "NodeRestarting/warning": {
      expression: `changes(${node(metrics.process.startTime, {}, window("30m"))}) > 2`,
      summary: "Node {{ $labels.instance }} of {{ $labels.cluster }} keeps restarting",
      description: "Node {{ $labels.instance }} restarted {{ $value }} times in the last 30 minutes.",
      keepFiringFor: "10m",
    },
    "ClusterSizeReduced/warning": {
      expression: `max by (cluster) (${node(metrics.node.clusterSize)}) < ${stretched ? `${voters} + ${input.gateways}` : expected}`,
      for: "2m",
      summary: "Cluster {{ $labels.cluster }} has lost nodes",
      description: `Cluster {{ $labels.cluster }} has {{ $value }} of ${stretched ? "its" : expected} nodes.`,
      when: expected > 1,
    },
    "VersionsDiffer/warning": {
      expression: `count by (cluster) (count by (cluster, version) (${node(metrics.node.buildInfo)})) > 1`,
      for: "1h",
      summary: "The nodes of {{ $labels.cluster }} are running different versions",
      description:
        "The nodes of {{ $labels.cluster }} have been running {{ $value }} different versions for more than an hour.",
      when: expected > 1,
    },
  } satisfies AlertDefinitions;
}
