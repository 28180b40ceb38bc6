/**
 * Alerts for a cluster with standby regions, as seen from one region. Thresholds are metrics because they can change at
 * runtime.
 */
import type { RuleContext } from "../input.ts";
import type { AlertDefinitions } from "../rule.ts";

export function regionAlerts({ node, metrics: { node: metrics }, input }: RuleContext) {
  const when = input.regions?.mode === "standby";
  // A single node may be partitioned or lagging, so the healthiest node represents the region.
  const max = (metric: string) => `max by (cluster) (${node(metric)})`;
  const lag = `(min by (cluster) (${node(metrics.regionLag)}) < +Inf)`;
  const late = `${lag} > ${max(metrics.regionLagThreshold)}`;
  const lagging = { for: "1m", when, summary: "A standby of {{ $labels.cluster }} is behind" };
  const exceeds = (measured: string, target: string, reason: string) => ({
    expression: `${max(measured)} > ${max(target)}`,
    for: "5m",
    labels: { reason },
    when,
  });
  return {
    // The lease cannot be read without the witnesses. The next alert covers that case.
    "RegionNoPrimary/critical": {
      expression: `${max(metrics.regionPrimaryAlive)} == 0 and ${max(metrics.regionWitnessed)} == 1`,
      for: "1m",
      summary: "No region of {{ $labels.cluster }} takes writes",
      description: "No region of {{ $labels.cluster }} has renewed the lease of the primary for more than a minute.",
      when,
    },
    "RegionWitnessesUnreachable/critical": {
      expression: `${max(metrics.regionWitnessed)} == 0`,
      for: "1m",
      summary: "A region of {{ $labels.cluster }} can't reach the witnesses",
      description:
        "No majority of the witnesses of {{ $labels.cluster }} has answered this region for more than a minute: it can neither take writes nor take over.",
      when,
    },
    // Without a quorum every witness fails the probe, and the previous alert fires instead.
    "RegionWitnessDown/warning": {
      expression: `max by (cluster, witness) (${node(metrics.regionWitnessUp)}) == 0 and on (cluster) ${max(metrics.regionWitnessed)} == 1`,
      for: "5m",
      summary: "A witness of {{ $labels.cluster }} is down",
      description:
        "No node of this region has reached the witness {{ $labels.witness }} of {{ $labels.cluster }} for five minutes. If another witness fails, writes stop.",
      when,
    },
    // A probe during a switchover can see both the old and the new primary, but only once.
    "RegionMultiplePrimaries/critical": {
      expression: `${max(metrics.regionPrimaries)} > 1`,
      for: "1m",
      summary: "More than one region of {{ $labels.cluster }} is the primary",
      description:
        "{{ $value }} regions of {{ $labels.cluster }} accept writes as the primary, and their data diverges.",
      when,
    },
    "RegionLagging/warning": {
      ...lagging,
      expression: late,
      description:
        "This region's copy of {{ $labels.cluster }} is {{ $value | humanizeDuration }} old, more than replication_lag_threshold.",
    },
    "RegionLagging/critical": {
      ...lagging,
      expression: `${late} > ${max(metrics.regionRpoTarget)}`,
      description:
        "This region's copy of {{ $labels.cluster }} is {{ $value | humanizeDuration }} old, more than rpo_target: it won't take over by itself.",
    },
    // A missing series does not mean healthy.
    "RegionLagUnknown/critical": {
      expression: `${max(metrics.nodeStatus)} == 1 unless ${lag}`,
      for: "5m",
      summary: "Nobody knows how far a standby of {{ $labels.cluster }} is behind",
      description:
        "This region has had no whole copy of {{ $labels.cluster }} for more than five minutes, or doesn't say so: it won't take over by itself.",
      when,
    },
    "RegionWritesSetAside/warning": {
      expression: `${max(metrics.regionSetAside)} > 0`,
      for: "1m",
      summary: "A failover of {{ $labels.cluster }} has left writes behind",
      description:
        "This region lists {{ $value }} writes that may not have reached the new primary of {{ $labels.cluster }}.",
      when,
    },
    "RegionDrillFailed/critical": {
      expression: `${max(metrics.regionDrillSucceeded)} == 0`,
      for: "5m",
      summary: "A drill of a failover of {{ $labels.cluster }} failed",
      description: "In the latest drill of {{ $labels.cluster }} no other region took over and gave the primary back.",
      when,
    },
    "RegionDrillOverTarget/warning/point": {
      ...exceeds(metrics.regionDrillRecoveryPoint, metrics.regionRpoTarget, "point"),
      summary: "A failover of {{ $labels.cluster }} would lose too much",
      description:
        "The latest drill of {{ $labels.cluster }} measured an RPO of {{ $value | humanizeDuration }}, more than rpo_target.",
    },
    "RegionDrillOverTarget/warning/time": {
      ...exceeds(metrics.regionDrillRecoveryTime, metrics.regionRtoTarget, "time"),
      summary: "A failover of {{ $labels.cluster }} takes too long",
      description:
        "The latest drill of {{ $labels.cluster }} measured an RTO of {{ $value | humanizeDuration }}, more than rto_target.",
    },
  } satisfies AlertDefinitions;
}
