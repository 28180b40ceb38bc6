/** Metrics of a cluster with standby regions. Other clusters do not export them. */
import { gauge } from "./definition.ts";

/** Part of the node metrics. */
export const regionMetrics = {
  regionPrimary: gauge("region_primary", "1 while this node's region takes writes, else 0."),
  regionEpoch: gauge("region_epoch", "Number of the latest primary that this node knows of; each switch adds one."),
  regionWitnessed: gauge("region_witnessed", "1 while the witnesses answer this node, else 0."),
  regionWitnessUp: gauge(
    "region_witness_up",
    "1 if this node's latest probe read the primary's lease through this witness (its URL), else 0.",
    ["witness"],
  ),
  regionPrimaries: gauge(
    "region_primaries",
    "Number of regions that accept writes, among this node's own and those that responded to its latest probe.",
  ),
  regionPrimaryAlive: gauge(
    "region_primary_alive",
    "1 while this node sees that some region renews the lease of the primary, else 0.",
  ),
  regionLag: gauge(
    "region_lag_seconds",
    "Age of this region's copy: 0 in the primary, +Inf where a standby has no whole copy.",
  ),
  regionLagThreshold: gauge("region_lag_threshold_seconds", "replication_lag_threshold of the config."),
  regionRtoTarget: gauge("region_rto_target_seconds", "rto_target of the config."),
  regionRpoTarget: gauge("region_rpo_target_seconds", "rpo_target of the config."),
  regionSetAside: gauge(
    "region_set_aside_writes",
    "Writes that a failover left behind in this region, until they are cleared.",
  ),
  regionDrillLastRun: gauge(
    "region_drill_last_run_timestamp_seconds",
    "When the latest drill of a failover began, in seconds since the epoch; absent before the first.",
  ),
  regionDrillSucceeded: gauge(
    "region_drill_succeeded",
    "1 if in the latest drill another region took over and gave the primary back, else 0; absent before the first.",
  ),
  regionDrillRecoveryTime: gauge(
    "region_drill_recovery_time_seconds",
    "RTO that the latest drill measured; absent where it measured none.",
  ),
  regionDrillRecoveryPoint: gauge(
    "region_drill_recovery_point_seconds",
    "RPO that the latest drill measured; absent where it measured none.",
  ),
} as const;
