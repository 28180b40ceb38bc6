/** The rows of the `backups` dashboard for storage and restore drills. */
import { units, type DashboardContext, type Row } from "../definition.ts";
import { stat, timeSeries } from "../kit/panel-kinds.ts";
import { increase, maximum, minimum, orZero, sum } from "../kit/query.ts";
import { badFrom, neutral, yesOrNo } from "../kit/thresholds.ts";

const noBackup = "there was no backup yet";
const noDrill = "there was no drill yet";

export function storageRow({ metrics: { node }, select: { nodes, chosen } }: DashboardContext): Row {
  // Every node reports the cluster-wide value.
  const byKind = (metric: string) => [{ expression: maximum(nodes(metric), "kind"), legend: "{{kind}}" }];
  return {
    title: "Storage",
    panels: [
      timeSeries("Size of the latest backup", {
        description: "As it is stored, compressed and encrypted. One that is suddenly small has lost something.",
        unit: units.bytes,
        queries: byKind(node.backupSize),
        minimum: 0,
        mayBeEmpty: noBackup,
        alerts: ["BackupShrunk"],
      }),
      timeSeries("Duration of the latest backup", {
        description: "From its beginning until its record was stored.",
        unit: units.seconds,
        queries: byKind(node.backupDuration),
        minimum: 0,
        mayBeEmpty: noBackup,
      }),
      timeSeries("Backups in the storage", {
        description: "Full ones and those of changes, when they were last listed. Retention keeps the lines level.",
        unit: units.count,
        queries: byKind(node.backupCount),
        minimum: 0,
        mayBeEmpty: noBackup,
      }),
      timeSeries("Failures within an hour", {
        description: "By operation. The log of the leader has the reason of each.",
        unit: units.count,
        queries: ["full", "delta", "retention", "drill", "checkpoint"].map((operation) => ({
          expression: orZero(
            sum(increase(nodes(node.backupFailures, { operation: `=${operation}` }), "1h")),
            maximum(nodes(node.backupEnabled)),
          ),
          legend: operation,
        })),
        thresholds: badFrom(1),
        alerts: ["BackupFailing"],
      }),
      timeSeries("Checkpoints", {
        description: "Full backups that each node keeps for itself, beside those in the storage.",
        unit: units.count,
        queries: [{ expression: minimum(chosen(node.checkpoints), "instance"), legend: "{{instance}}" }],
        minimum: 0,
        mayBeEmpty: "recovery.enabled is off",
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
        description: "Whether it gave back the state that was backed up.",
        width: 6,
        queries: [{ expression: maximum(nodes(node.drillSucceeded)), legend: "drill" }],
        meanings: yesOrNo({ text: "failed", color: "red" }, { text: "succeeded", color: "green" }),
        mayBeEmpty: noDrill,
        alerts: ["DrillFailed"],
      }),
      stat("Since the latest drill", {
        description: "Whatever came of it.",
        unit: units.seconds,
        width: 6,
        queries: [{ expression: `time() - (${last} > 0)`, legend: "age" }],
        thresholds: neutral(),
        mayBeEmpty: noDrill,
        alerts: ["BackupUnverified"],
      }),
      timeSeries("Recovery point (RPO)", {
        description: "How old the state was that a drill gave back.",
        unit: units.seconds,
        width: 6,
        queries: [{ expression: maximum(nodes(node.drillRecoveryPoint)), legend: "point" }],
        minimum: 0,
        mayBeEmpty: noDrill,
        alerts: ["DrillOverTarget"],
      }),
      timeSeries("Recovery time (RTO)", {
        description: "From the start of a drill until the restored node was ready.",
        unit: units.seconds,
        width: 6,
        queries: [{ expression: maximum(nodes(node.drillRecoveryTime)), legend: "time" }],
        minimum: 0,
        mayBeEmpty: noDrill,
        alerts: ["DrillOverTarget"],
      }),
    ],
  };
}
