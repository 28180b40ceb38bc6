/** Metrics for backups, restore drills and checkpoints, common to all workloads. */
import type { MetricDefinition } from "./definition.ts";

/** Part of the node metrics. Every node reports the cluster's backup state, regardless of which node took the backups. */
export const backupMetrics = {
  backupEnabled: {
    name: "backup_enabled",
    type: "gauge",
    help: "1 where the config asks for backups, else 0.",
    labels: [],
  },
  backupLastSuccess: {
    name: "backup_last_success_timestamp_seconds",
    type: "gauge",
    help: "When the latest full backup that was finished began, in seconds since the epoch; 0 before the first, absent while not known.",
    labels: [],
  },
  backupCoveredUntil: {
    name: "backup_covered_until_timestamp_seconds",
    type: "gauge",
    help: "Changes up to this time are in the storage, by full backups or backups of changes, in seconds since the epoch; 0 before the first, absent while not known.",
    labels: [],
  },
  backupLastVerified: {
    name: "backup_last_verified_timestamp_seconds",
    type: "gauge",
    help: "When a backup was last restored to check it, in seconds since the epoch; 0 before the first, absent while not known.",
    labels: [],
  },
  backupTimelineConflict: {
    name: "backup_timeline_conflict",
    type: "gauge",
    help: "1 if the backup location holds another timeline, so that the cluster writes no backups; 0 if not; absent while not known.",
    labels: [],
  },
  backupSize: {
    name: "backup_size_bytes",
    type: "gauge",
    help: "Size of the latest backup as it is stored, by kind (full, delta); absent before the first.",
    labels: ["kind"],
  },
  backupDuration: {
    name: "backup_duration_seconds",
    type: "gauge",
    help: "Time that the latest backup took, by kind (full, delta); absent before the first.",
    labels: ["kind"],
  },
  backupCount: {
    name: "backup_stored",
    type: "gauge",
    help: "Backups in the storage when they were last listed, by kind (full, delta); absent before.",
    labels: ["kind"],
  },
  backupFailures: {
    name: "backup_failures_total",
    type: "counter",
    help: "What failed on this node, by operation (full, delta, retention, drill, checkpoint).",
    labels: ["operation"],
  },
  drillLastRun: {
    name: "backup_drill_last_run_timestamp_seconds",
    type: "gauge",
    help: "When the latest restore drill began, in seconds since the epoch; 0 before the first, absent while not known.",
    labels: [],
  },
  drillSucceeded: {
    name: "backup_drill_succeeded",
    type: "gauge",
    help: "1 if the latest restore drill gave back the same state, 0 if it failed; absent before the first.",
    labels: [],
  },
  drillRecoveryPoint: {
    name: "backup_drill_recovery_point_seconds",
    type: "gauge",
    help: "RPO that the latest drill measured: how old the state was that it gave back; absent before the first.",
    labels: [],
  },
  drillRecoveryTime: {
    name: "backup_drill_recovery_time_seconds",
    type: "gauge",
    help: "RTO that the latest drill measured: from its start until the restored node was ready; absent before the first.",
    labels: [],
  },
  checkpoints: {
    name: "recovery_checkpoints",
    type: "gauge",
    help: "Checkpoints that this node keeps; absent where it keeps none.",
    labels: [],
  },
} as const satisfies Record<string, MetricDefinition>;
