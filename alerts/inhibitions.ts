/** Alertmanager inhibition rules: an alert is muted while the alert for its cause is firing. */
import type { AlertName } from "./alert-rules.ts";
import { inhibit, inhibitIf, matchAlerts } from "./rule.ts";
import { workloadAlerts } from "./workloads/index.ts";

/** While a source alert fires, target alerts with the same values for the `equal` labels are muted. */
export interface Inhibition {
  /** Alertmanager matchers. */
  sources: readonly string[];
  targets: readonly string[];
  equal: readonly string[];
}

/**
 * Effects of quorum loss on the nodes and the load balancer. Possible causes (disk, memory, clocks, certificates) and
 * client-facing alerts are not muted.
 */
const inhibitedByLostQuorum = [
  "NodeDown",
  "NodeNotReady",
  "NodeRestarting",
  "ClusterSizeReduced",
  "QuorumAtRisk",
  "StoreUnhealthy",
  "EngineDown",
  "LearnerStuck",
  "LeaderFlapping",
  "BreakerOpen",
  "FaultToleranceFailure",
  "SlowCommit",
  "HighLatency",
  "LoadBalancerNoBackend",
  "LoadBalancerNoLeader",
  "LoadBalancerRetries",
  ...Object.values(workloadAlerts).flatMap(({ inhibitedByQuorumLoss = [] }) => inhibitedByQuorumLoss),
  "NodeSuspected",
  "RedundancyReduced",
  "HealingRefused",
  "HealingRepeating",
  "TroublePredicted",
  "BackupChangesLate",
  "BackupFailing",
] as const satisfies readonly AlertName[];

/** Recovery conditions, and the alerts that report them more precisely. */
const conditions: readonly { condition: string; reportedBy: readonly AlertName[] }[] = [
  // Without a quorum, few other conditions are detected, and none can be fixed before the quorum is back.
  {
    condition: "quorum-lost|process-crash|network-partition|slow-follower|deadlock|missing-copies",
    reportedBy: ["QuorumLost", "NoLeader"],
  },
  { condition: "split-brain", reportedBy: ["MultipleLeaders"] },
  { condition: "state-divergence", reportedBy: ["StateDiffers"] },
  { condition: "process-crash|slow-follower", reportedBy: ["NodeDown", "NodeRestarting", "EngineDown"] },
  { condition: "resource-exhaustion", reportedBy: ["DiskSpace", "MemoryUsage", "QuotaUsage", "OpenFiles"] },
];

/** Prediction signals, and the alerts that fire once the predicted problem has occurred. */
const signals: readonly { signal: string; reportedBy: readonly AlertName[] }[] = [
  { signal: "disk_used_share", reportedBy: ["DiskSpace", "DiskFillingUp"] },
  { signal: "memory_used_share", reportedBy: ["MemoryUsage", "MemoryFillingUp"] },
  { signal: "quota_used_share", reportedBy: ["QuotaUsage"] },
  { signal: "commit_p99_ms", reportedBy: ["SlowCommit", "SlowFsync"] },
];

/** The same for cluster-wide request signals. */
const requestSignals: readonly { signal: string; reportedBy: readonly AlertName[] }[] = [
  { signal: "latency_p95_ms", reportedBy: ["HighLatency", "LatencyBudgetBurn"] },
  { signal: "error_share", reportedBy: ["AvailabilityBudgetBurn"] },
];

/** The inhibition rules, which are the same for every cluster. */
export const inhibitions: readonly Inhibition[] = [
  {
    // Only the highest severity of an alert is sent. A label that both alerts lack counts as equal.
    sources: ['severity="critical"'],
    targets: ['severity=~"warning|info"'],
    equal: ["cluster", "alertname", "instance", "use", "type"],
  },
  inhibit(["QuorumLost", "NoLeader"], inhibitedByLostQuorum),
  // Both fire if the majority is lost.
  inhibit(["QuorumLost"], ["NoLeader"]),
  {
    sources: [matchAlerts("NodeDown")],
    targets: ['alertname!="NodeDown"', 'instance=~".+"'],
    equal: ["cluster", "instance"],
  },
  inhibit(
    ["LoadBalancerDown"],
    ["NginxDown", "LoadBalancerNoBackend", "LoadBalancerNoLeader", "LoadBalancerBackendOut"],
  ),
  ...Object.values(workloadAlerts).flatMap((workload) => workload.inhibitions ?? []),
  // A failed drill is more informative than the lack of a recent successful one.
  inhibit(["DrillFailed"], ["BackupUnverified", "DrillOverTarget"]),
  // The conflict is the reason why every attempt fails.
  inhibit(["BackupTimelineConflict"], ["BackupFailing"]),
  // Copies are read from the primary location.
  inhibit(["BackupTimelineConflict", "BackupChangesLate", "BackupMissing", "BackupTooOld"], ["BackupCopyBehind"]),
  // If a backup is overdue, the alert about its failed attempts is redundant.
  inhibitIf(["BackupChangesLate"], "BackupFailing", 'operation="delta"'),
  inhibitIf(["BackupMissing", "BackupTooOld"], "BackupFailing", 'operation="full"'),
  // If self-healing does not help a component, the more specific alert is sent.
  inhibit(["FaultToleranceFailure"], ["HealingRepeating"]),
  inhibit(["EngineRestarting", "NodeRestarting"], ["HealingRepeating"], ["cluster", "instance"]),
  inhibit(["ClusterSizeReduced", "LearnerStuck"], ["RedundancyReduced"]),
  {
    sources: [matchAlerts("RecoveryConditionFound"), 'condition="network-partition"'],
    targets: [matchAlerts("NodeSuspected")],
    equal: ["cluster"],
  },
  ...conditions.map(({ condition, reportedBy }) =>
    inhibitIf(reportedBy, "RecoveryConditionFound", `condition=~"${condition}"`),
  ),
  ...signals.map(({ signal, reportedBy }) =>
    inhibitIf(reportedBy, "TroublePredicted", `signal="${signal}"`, ["cluster", "instance"]),
  ),
  ...requestSignals.map(({ signal, reportedBy }) => inhibitIf(reportedBy, "TroublePredicted", `signal="${signal}"`)),
];
