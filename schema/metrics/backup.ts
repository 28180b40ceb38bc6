/** Metrics for backups, restore drills and checkpoints, common to all workloads. */
import { counter, gauge } from "./definition.ts";

/** Part of the node metrics. Every node reports the cluster's backup state, regardless of which node took the backups. */
export const backupMetrics = {
  backupEnabled: gauge("backup_enabled", "1 if backups are enabled, otherwise 0."),
  backupLastSuccess: gauge(
    "backup_last_success_timestamp_seconds",
    "Unix time at which the latest completed full backup started; 0 before the first, absent if unknown.",
  ),
  backupCoveredUntil: gauge(
    "backup_covered_until_timestamp_seconds",
    "Unix time up to which full and incremental backups cover all changes; 0 before the first backup, absent if unknown.",
  ),
  backupLastVerified: gauge(
    "backup_last_verified_timestamp_seconds",
    "Unix time at which a backup was last verified by a restore; 0 before the first verification, absent if unknown.",
  ),
  backupTimelineConflict: gauge(
    "backup_timeline_conflict",
    "1 if the backup location holds another timeline, which stops backups, or lacks the cluster's earlier backups, otherwise 0; absent if unknown.",
  ),
  backupCopyCoveredUntil: gauge(
    "backup_copy_covered_until_timestamp_seconds",
    "Unix time up to which a copy (backup.copies) covers all changes, by copy; 0 before its first backup; absent without copies.",
    ["copy"],
  ),
  backupCopyFailing: gauge(
    "backup_copy_failing",
    "1 if the latest attempt to update a copy (backup.copies) failed, otherwise 0, by copy; absent without copies.",
    ["copy"],
  ),
  backupSize: gauge(
    "backup_size_bytes",
    "Stored size of the latest backup, by kind (full, delta); absent before the first backup.",
    ["kind"],
  ),
  backupDuration: gauge(
    "backup_duration_seconds",
    "Duration of the latest backup, by kind (full, delta); absent before the first backup.",
    ["kind"],
  ),
  backupCount: gauge(
    "backup_stored",
    "Number of stored backups at the last listing, by kind (full, delta); absent before the first listing.",
    ["kind"],
  ),
  backupFailures: counter(
    "backup_failures_total",
    "Failed backup operations on this node, by operation (full, delta, retention, drill, checkpoint).",
    ["operation"],
  ),
  drillLastRun: gauge(
    "backup_drill_last_run_timestamp_seconds",
    "Unix time at which the latest restore drill started; 0 before the first, absent if unknown.",
  ),
  drillSucceeded: gauge(
    "backup_drill_succeeded",
    "1 if the latest restore drill reproduced the backed-up state, 0 if it failed; absent before the first drill.",
  ),
  drillRecoveryPoint: gauge(
    "backup_drill_recovery_point_seconds",
    "RPO measured by the latest restore drill: the age of the restored state; absent before the first drill.",
  ),
  drillRecoveryTime: gauge(
    "backup_drill_recovery_time_seconds",
    "RTO measured by the latest restore drill: the time until the restored node was ready; absent before the first drill.",
  ),
  checkpoints: gauge("recovery_checkpoints", "Number of recovery checkpoints on this node; absent if it keeps none."),
} as const;
