/** The rows of the `backups` dashboard for storage and restore drills. */
import { units, type DashboardContext, type Row } from "../definition.ts";
import { stat, timeSeries } from "../kit/panel-kinds.ts";
import { counterBreakdown, maxBy, maximum, minBy } from "../kit/query.ts";
import { badFrom, neutral, yesOrNo } from "../kit/thresholds.ts";

const noBackup = "no backup has been taken yet";
const noCopies = "backup.copies is not set";
const noDrill = "no restore drill has run yet";

export function storageRow({ metrics: { node }, select: { nodes, selected } }: DashboardContext): Row {
  // Every node reports the cluster-wide value.
  const byKind = (metric: string) => [maxBy(nodes(metric), "kind")];
  const hourlyBy = counterBreakdown(nodes, maximum(nodes(node.backupEnabled)), "1h");
  return {
    title: "Storage",
    panels: [
      timeSeries("Latest backup size", {
        description: "Stored size, after compression and encryption. A sudden drop can indicate data loss.",
        unit: units.bytes,
        queries: byKind(node.backupSize),
        minimum: 0,
        mayBeEmpty: noBackup,
        alerts: ["BackupShrunk"],
      }),
      timeSeries("Latest backup duration", {
        description: "Time from the start of the backup until its record was stored.",
        unit: units.seconds,
        queries: byKind(node.backupDuration),
        minimum: 0,
        mayBeEmpty: noBackup,
      }),
      timeSeries("Stored backups", {
        description: "Full and incremental backups at the last listing. Retention keeps these counts steady.",
        unit: units.count,
        queries: byKind(node.backupCount),
        minimum: 0,
        mayBeEmpty: noBackup,
      }),
      timeSeries("Failures (1h)", {
        description: "Failures in the last hour, by operation. The leader logs the cause of each.",
        unit: units.count,
        queries: hourlyBy(node.backupFailures, "operation", ["full", "delta", "retention", "drill", "checkpoint"]),
        thresholds: badFrom(1),
        alerts: ["BackupFailing"],
      }),
      timeSeries("Copy recovery point age", {
        description: "Age of the latest change in each of backup.copies. A copy without a backup is not shown.",
        unit: units.seconds,
        queries: [
          { expression: `time() - (${maximum(nodes(node.backupCopyCoveredUntil), "copy")} > 0)`, legend: "{{copy}}" },
        ],
        minimum: 0,
        mayBeEmpty: noCopies,
        alerts: ["BackupCopyBehind"],
      }),
      timeSeries("Failing copies", {
        description: "1 while backups cannot be copied to a location. The leader logs the cause.",
        unit: units.count,
        queries: [maxBy(nodes(node.backupCopyFailing), "copy")],
        thresholds: badFrom(1),
        mayBeEmpty: noCopies,
        alerts: ["BackupCopyBehind"],
      }),
      timeSeries("Checkpoints", {
        description: "Full backups that each node keeps locally, in addition to those in the backup storage.",
        unit: units.count,
        queries: [minBy(selected(node.checkpoints), "instance")],
        minimum: 0,
        mayBeEmpty: "recovery.enabled is false",
      }),
    ],
  };
}

export function drillRow({ metrics: { node }, select: { nodes } }: DashboardContext): Row {
  const last = maximum(nodes(node.drillLastRun));
  return {
    title: "Restore drills",
    panels: [
      stat("Latest drill", {
        description: "Whether the latest drill restored the data that was backed up.",
        width: 6,
        queries: [{ expression: maximum(nodes(node.drillSucceeded)), legend: "drill" }],
        mappings: yesOrNo({ text: "failed", color: "red" }, { text: "succeeded", color: "green" }),
        mayBeEmpty: noDrill,
        alerts: ["DrillFailed"],
      }),
      stat("Time since latest drill", {
        description: "Time since the latest drill, whether it succeeded or failed.",
        unit: units.seconds,
        width: 6,
        queries: [{ expression: `time() - (${last} > 0)`, legend: "age" }],
        thresholds: neutral(),
        mayBeEmpty: noDrill,
        alerts: ["BackupUnverified"],
      }),
      timeSeries("Recovery point (RPO)", {
        description: "Age of the data that the drill restored.",
        unit: units.seconds,
        width: 6,
        queries: [{ expression: maximum(nodes(node.drillRecoveryPoint)), legend: "RPO" }],
        minimum: 0,
        mayBeEmpty: noDrill,
        alerts: ["DrillOverTarget"],
      }),
      timeSeries("Recovery time (RTO)", {
        description: "Time from the start of the drill until the restored node was ready.",
        unit: units.seconds,
        width: 6,
        queries: [{ expression: maximum(nodes(node.drillRecoveryTime)), legend: "RTO" }],
        minimum: 0,
        mayBeEmpty: noDrill,
        alerts: ["DrillOverTarget"],
      }),
    ],
  };
}
