/** The backups dashboard: whether backups exist, their age, and whether they can be restored. */
import { units, type DashboardDefinition, type DashboardContext, type Row, type Threshold } from "../definition.ts";
import { stat, table, timeSeries } from "../kit/panel-kinds.ts";
import { maximum, minBy } from "../kit/query.ts";
import { badFrom, neutral, toSeconds, yesOrNo } from "../kit/thresholds.ts";
import { drillRow, storageRow } from "./backup-storage.ts";

/** Sentinel age for a backup that was never taken. */
const never = -1;

export function backupsDashboard(context: DashboardContext): DashboardDefinition {
  return {
    name: "backups",
    title: "Backups",
    description: "Backup age, size and failures, and the results of restore drills (RPO and RTO).",
    rows: [stateRow(context), storageRow(context), drillRow(context), ageRow(context)],
  };
}

/** Returns the age of a Unix timestamp in seconds, or `never` if the timestamp is 0. */
function ageExpression(time: string): string {
  return `(time() - (${time} > 0)) or (0 * ${time} + ${never})`;
}

/** Green, then yellow from half the limit; red above the limit or for `never`. */
function ageThresholds(limit: number): Threshold[] {
  return [
    { from: null, color: "red" },
    { from: 0, color: "green" },
    { from: limit / 2, color: "yellow" },
    { from: limit, color: "red" },
  ];
}

const neverMapping = { [never]: { text: "never", color: "red" } } as const;

function stateRow({ metrics: { node }, select: { nodes }, alerts: { thresholds } }: DashboardContext): Row {
  const limit = toSeconds(thresholds.backupAge);
  // A backup by any node counts for the cluster.
  const latest = maximum(nodes(node.backupLastSuccess));
  const verified = maximum(nodes(node.backupLastVerified));
  const enabled = maximum(nodes(node.backupEnabled));
  const conflict = maximum(nodes(node.backupTimelineConflict));
  return {
    title: "Status",
    panels: [
      stat("Backups", {
        description:
          "Whether backups are enabled, and whether their location contains a different timeline or lacks earlier backups.",
        width: 5,
        queries: [{ expression: `${enabled} * (1 + ${conflict}) or ${enabled}`, legend: "backups" }],
        mappings: {
          ...yesOrNo({ text: "off", color: "orange" }, { text: "on", color: "green" }),
          2: { text: "conflict", color: "red" },
        },
        alerts: ["BackupMissing", "BackupTimelineConflict"],
      }),
      stat("Latest backup age", {
        description: "Time since the latest successful backup started.",
        unit: units.seconds,
        width: 5,
        queries: [{ expression: ageExpression(latest), legend: "age" }],
        mappings: neverMapping,
        thresholds: ageThresholds(limit),
        alerts: ["BackupTooOld"],
      }),
      stat("Latest verified restore", {
        description: "Time since a restore drill last verified a backup.",
        unit: units.seconds,
        width: 5,
        queries: [{ expression: ageExpression(verified), legend: "age" }],
        mappings: neverMapping,
        thresholds: ageThresholds(toSeconds(thresholds.verificationAge)),
        alerts: ["BackupUnverified"],
      }),
      stat("Recovery point age", {
        description: "Age of the latest backed-up change. Newer writes would be lost if the cluster were lost now.",
        unit: units.seconds,
        width: 5,
        queries: [{ expression: ageExpression(maximum(nodes(node.backupCoveredUntil))), legend: "age" }],
        mappings: neverMapping,
        thresholds: ageThresholds(limit),
        alerts: ["BackupChangesLate", "BackupClockAhead"],
      }),
      stat("Database size", {
        description: "Size of the largest node's database.",
        unit: units.bytes,
        queries: [{ expression: maximum(nodes(node.storeSize, { file: "=database" })), legend: "database" }],
        thresholds: neutral(),
      }),
    ],
  };
}

function ageRow({ metrics: { node }, select: { nodes, selected }, alerts: { thresholds } }: DashboardContext): Row {
  const age = (time: string): string => `clamp_min(${ageExpression(maximum(nodes(time)))}, 0)`;
  const perNode = (time: string): string => ageExpression(maximum(selected(time), "instance"));
  return {
    title: "History",
    panels: [
      timeSeries("Latest backup age", {
        description: "Resets with each backup. It is 0 before the first backup.",
        unit: units.seconds,
        queries: [{ expression: age(node.backupLastSuccess), legend: "age" }],
        thresholds: badFrom(toSeconds(thresholds.backupAge)),
        alerts: ["BackupTooOld"],
      }),
      timeSeries("Free disk space", {
        description: "Free space on each node's data disk. A backup is staged there before it is uploaded.",
        unit: units.bytes,
        queries: [minBy(selected(node.diskFree), "instance")],
        alerts: ["DiskSpace"],
      }),
      table("Backups by node", {
        description: "Whether backups are enabled on each node, and the age of its latest and latest verified backup.",
        width: 8,
        labels: [{ name: "instance", title: "Node" }],
        columns: [
          { title: "Enabled", expression: maximum(selected(node.backupEnabled), "instance") },
          {
            title: "Latest",
            expression: perNode(node.backupLastSuccess),
            unit: units.seconds,
            mappings: neverMapping,
            thresholds: ageThresholds(toSeconds(thresholds.backupAge)),
          },
          {
            title: "Verified",
            expression: perNode(node.backupLastVerified),
            unit: units.seconds,
            mappings: neverMapping,
            thresholds: ageThresholds(toSeconds(thresholds.verificationAge)),
          },
        ],
      }),
    ],
  };
}
