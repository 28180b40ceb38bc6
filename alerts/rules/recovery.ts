/** Alerts for recovery conditions that the nodes detect. */
import type { RuleContext } from "../input.ts";
import type { AlertDefinitions } from "../rule.ts";

/** Conditions that endanger data or stop the cluster permanently. */
const severe = [
  "quorum-lost",
  "split-brain",
  "database-corruption",
  "log-corruption",
  "state-divergence",
  "term-divergence",
  "deadlock",
] as const;

/** Conditions that the cluster tolerates for a while. */
const tolerable = [
  "process-crash",
  "network-partition",
  "resource-exhaustion",
  "missing-copies",
  "slow-follower",
] as const;

/** These alerts are inhibited while a more specific alert is firing. */
export function recoveryAlerts({ node, metrics }: RuleContext) {
  const detected = (conditions: readonly string[]) => ({
    expression: `max by (cluster, condition) (${node(metrics.node.recoveryConditions, { condition: { matches: conditions.join("|") } })}) == 1`,
    summary: "Cluster {{ $labels.cluster }}: {{ $labels.condition }}",
    keepFiringFor: "5m",
  });
  return {
    "RecoveryConditionFound/critical": {
      ...detected(severe),
      for: "1m",
      description:
        "The nodes of {{ $labels.cluster }} have reported the condition {{ $labels.condition }} for more than a minute. The cluster needs recovery.",
    },
    "RecoveryConditionFound/warning": {
      ...detected(tolerable),
      for: "5m",
      description:
        "The nodes of {{ $labels.cluster }} have reported the condition {{ $labels.condition }} for more than five minutes, and self-healing has not fixed it.",
    },
  } satisfies AlertDefinitions;
}
