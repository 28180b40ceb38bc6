/** Metrics for backups, restore drills and checkpoints, common to all workloads. */
import { counter, gauge } from "./definition.ts";

/** Part of the node metrics. Every node reports the cluster's backup state, regardless of which node took the backups. */
export const backupMetrics = {
  backupEnabled: gauge("backup_enabled", "1 where the config asks for backups, else 0."),
  backupLastSuccess: gauge(
    "backup_last_success_timestamp_seconds",
    "When the latest full backup that was finished began, in seconds since the epoch; 0 before the first, absent while not known.",
  ),
  backupCoveredUntil: gauge(
    "backup_covered_until_timestamp_seconds",
    "Changes up to this time are in the storage, by full backups or backups of changes, in seconds since the epoch; 0 before the first, absent while not known.",
  ),
  backupLastVerified: gauge(
    "backup_last_verified_timestamp_seconds",
    "When a backup was last restored to check it, in seconds since the epoch; 0 before the first, absent while not known.",
  ),
  backupTimelineConflict: gauge(
    "backup_timeline_conflict",
    "1 if the backup location holds another timeline, so that the cluster writes no backups; 0 if not; absent while not known.",
  ),
  backupSize: gauge(
    "backup_size_bytes",
    "Size of the latest backup as it is stored, by kind (full, delta); absent before the first.",
    ["kind"],
  ),
  backupDuration: gauge(
    "backup_duration_seconds",
    "Time that the latest backup took, by kind (full, delta); absent before the first.",
    ["kind"],
  ),
  backupCount: gauge(
    "backup_stored",
    "Backups in the storage when they were last listed, by kind (full, delta); absent before.",
    ["kind"],
  ),
  backupFailures: counter(
    "backup_failures_total",
    "What failed on this node, by operation (full, delta, retention, drill, checkpoint).",
    ["operation"],
  ),
  drillLastRun: gauge(
    "backup_drill_last_run_timestamp_seconds",
    "When the latest restore drill began, in seconds since the epoch; 0 before the first, absent while not known.",
  ),
  drillSucceeded: gauge(
    "backup_drill_succeeded",
    "1 if the latest restore drill gave back the same state, 0 if it failed; absent before the first.",
  ),
  drillRecoveryPoint: gauge(
    "backup_drill_recovery_point_seconds",
    "RPO that the latest drill measured: how old the state was that it gave back; absent before the first.",
  ),
  drillRecoveryTime: gauge(
    "backup_drill_recovery_time_seconds",
    "RTO that the latest drill measured: from its start until the restored node was ready; absent before the first.",
  ),
  checkpoints: gauge("recovery_checkpoints", "Checkpoints that this node keeps; absent where it keeps none."),
} as const;
