/** Which alerts keep others back: what follows from something that is told already is not told again. */
import type { AlertName } from "./alert-rules.ts";
import { oneOf } from "./rule.ts";
import { workloadAlerts } from "./workloads/index.ts";

/** While a source fires, its targets with the same values of `equal` are not told of. */
export interface Inhibition {
  /** Matchers of Alertmanager. */
  sources: readonly string[];
  targets: readonly string[];
  equal: readonly string[];
}

/**
 * What a cluster that can't decide does to its nodes and to what stands in front of them. What may be the cause (a full
 * disk, memory, clocks, certificates) is still told, and so is what clients see.
 */
const ofLostQuorum = [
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

/** A condition that recovery knows, and the alerts that tell of it more exactly. */
const conditions: readonly { condition: string; toldBy: readonly AlertName[] }[] = [
  // A cluster that can't decide finds little else of itself, and nothing that could be mended before.
  {
    condition: "quorum-lost|process-crash|network-partition|slow-follower|deadlock",
    toldBy: ["QuorumLost", "NoLeader"],
  },
  { condition: "split-brain", toldBy: ["MultipleLeaders"] },
  { condition: "state-divergence", toldBy: ["StateDiffers"] },
  { condition: "process-crash|slow-follower", toldBy: ["NodeDown", "NodeRestarting", "EngineDown"] },
  { condition: "resource-exhaustion", toldBy: ["DiskSpace", "MemoryUsage", "QuotaUsage", "OpenFiles"] },
];

/** A signal of predictions, and the alerts that tell of the same when it has come. */
const signals: readonly { signal: string; toldBy: readonly AlertName[] }[] = [
  { signal: "disk_used_share", toldBy: ["DiskSpace", "DiskFillingUp"] },
  { signal: "memory_used_share", toldBy: ["MemoryUsage", "MemoryFillingUp"] },
  { signal: "quota_used_share", toldBy: ["QuotaUsage"] },
  { signal: "commit_p99_ms", toldBy: ["SlowCommit", "SlowFsync"] },
];

/** The same of the requests of the whole cluster. */
const requestSignals: readonly { signal: string; toldBy: readonly AlertName[] }[] = [
  { signal: "latency_p95_ms", toldBy: ["HighLatency", "LatencyBudgetBurn"] },
  { signal: "error_share", toldBy: ["AvailabilityBudgetBurn"] },
];

/** The inhibitions of every cluster. */
export const inhibitions: readonly Inhibition[] = [
  {
    // One thing of which the worse is told. Alerts without one of the labels are equal in it.
    sources: ['severity="critical"'],
    targets: ['severity=~"warning|info"'],
    equal: ["cluster", "alertname", "instance", "use"],
  },
  { sources: [oneOf("QuorumLost", "NoLeader")], targets: [oneOf(...ofLostQuorum)], equal: ["cluster"] },
  // Both fire where the majority is gone.
  { sources: [oneOf("QuorumLost")], targets: [oneOf("NoLeader")], equal: ["cluster"] },
  {
    sources: [oneOf("NodeDown")],
    targets: ['alertname!="NodeDown"', 'instance=~".+"'],
    equal: ["cluster", "instance"],
  },
  {
    sources: [oneOf("LoadBalancerDown")],
    targets: [oneOf("NginxDown", "LoadBalancerNoBackend", "LoadBalancerNoLeader", "LoadBalancerBackendOut")],
    equal: ["cluster"],
  },
  ...Object.values(workloadAlerts).flatMap((workload) => workload.inhibitions ?? []),
  // The drill that failed says more than that no drill succeeded of late.
  {
    sources: [oneOf("DrillFailed")],
    targets: [oneOf("BackupUnverified", "DrillOverTarget")],
    equal: ["cluster"],
  },
  // The conflict is why every attempt fails.
  { sources: [oneOf("BackupTimelineConflict")], targets: [oneOf("BackupFailing")], equal: ["cluster"] },
  // What can't be backed up at all isn't backed up in parts either.
  {
    sources: [oneOf("BackupChangesLate")],
    targets: [oneOf("BackupFailing"), 'operation="delta"'],
    equal: ["cluster"],
  },
  {
    sources: [oneOf("BackupMissing", "BackupTooOld")],
    targets: [oneOf("BackupFailing"), 'operation="full"'],
    equal: ["cluster"],
  },
  // A part that is healed in vain is told of as such.
  { sources: [oneOf("FaultToleranceFailure")], targets: [oneOf("HealingRepeating")], equal: ["cluster"] },
  {
    sources: [oneOf("EngineRestarting", "NodeRestarting")],
    targets: [oneOf("HealingRepeating")],
    equal: ["cluster", "instance"],
  },
  {
    sources: [oneOf("ClusterSizeReduced", "LearnerStuck")],
    targets: [oneOf("RedundancyReduced")],
    equal: ["cluster"],
  },
  {
    sources: [oneOf("RecoveryConditionFound"), 'condition="network-partition"'],
    targets: [oneOf("NodeSuspected")],
    equal: ["cluster"],
  },
  ...conditions.map(({ condition, toldBy }): Inhibition => ({
    sources: [oneOf(...toldBy)],
    targets: [oneOf("RecoveryConditionFound"), `condition=~"${condition}"`],
    equal: ["cluster"],
  })),
  ...signals.map(({ signal, toldBy }): Inhibition => ({
    sources: [oneOf(...toldBy)],
    targets: [oneOf("TroublePredicted"), `signal="${signal}"`],
    equal: ["cluster", "instance"],
  })),
  ...requestSignals.map(({ signal, toldBy }): Inhibition => ({
    sources: [oneOf(...toldBy)],
    targets: [oneOf("TroublePredicted"), `signal="${signal}"`],
    equal: ["cluster"],
  })),
];
