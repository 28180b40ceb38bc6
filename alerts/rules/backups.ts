/** Alerts for missing, old or unverified backups. They fire only if backups are enabled. */
import { parseDuration } from "@quorumkit/schema";
import type { RuleContext } from "../input.ts";
import { decimal, toPromDuration, seconds } from "../promql.ts";
import type { AlertDefinitions } from "../rule.ts";

/** A backup has shrunk if it is below this fraction of the largest size in the last two days. */
const shrinkRatio = 0.5;
const minComparableBytes = 1_048_576;
/** Failures per hour at which a frequent operation alerts. */
const repeatedFailures = 3;
/** Seconds by which a backup may be dated ahead of the Prometheus clock. */
const clockTolerance = 300;

export function backupAlerts({ node, nodeIncrease, metrics, input, window }: RuleContext) {
  const { backupAge, verificationAge } = input.thresholds;
  const { changesAge } = input.backups;
  const { backupEnabled, backupLastSuccess, backupLastVerified, backupCoveredUntil, backupFailures, backupSize } =
    metrics.node;
  const { backupTimelineConflict } = metrics.node;
  // One node takes the backup for the whole cluster.
  const latest = (metric: string, condition: string) => `max by (cluster) (${node(metric)}) ${condition}`;
  const ifEnabled = `and on (cluster) ${latest(backupEnabled, "== 1")}`;
  const olderThan = (metric: string, age: string, times: number) =>
    `time() - (${latest(metric, "> 0")}) > ${decimal((parseDuration(age) * times) / 1_000)} ${ifEnabled}`;
  const old = {
    for: "10m",
    summary: "The latest backup of {{ $labels.cluster }} is old",
    description: `The latest backup of {{ $labels.cluster }} began {{ $value | humanizeDuration }} ago (limit ${toPromDuration(backupAge)}).`,
  };
  const failing = (operations: string, times: number, reason: string) => ({
    expression: `sum by (cluster, operation) (${nodeIncrease(backupFailures, { operation: { matches: operations } }, window("1h"))}) >= ${times}`,
    keepFiringFor: "10m",
    labels: { reason },
  });
  const size = `max by (cluster) (${node(backupSize, { kind: "full" })})`;
  const largest = `max by (cluster) (max_over_time(${node(backupSize, { kind: "full" }, "2d")}))`;
  const ahead = [backupLastSuccess, backupCoveredUntil, backupLastVerified]
    .map((metric) => latest(metric, `- time() > ${clockTolerance}`))
    .join(" or ");
  return {
    "BackupTimelineConflict/critical": {
      expression: `${latest(backupTimelineConflict, "== 1")} ${ifEnabled}`,
      for: "1m",
      summary: "Cluster {{ $labels.cluster }} writes no backups: its backup location holds another timeline",
      description:
        "Cluster {{ $labels.cluster }} was not restored from the backups at its backup location and may have lost its data. Restore them, or start a new history with an unused backup.storage.prefix.",
    },
    // The alerts on the age of backups cannot fire while a timestamp is in the future.
    "BackupClockAhead/warning": {
      expression: `(${ahead}) ${ifEnabled}`,
      for: "5m",
      summary: "Backups of {{ $labels.cluster }} are dated in the future",
      description:
        "A backup or drill of {{ $labels.cluster }} is dated {{ $value | humanizeDuration }} ahead, so its real age is unknown.",
    },
    "BackupMissing/critical": {
      expression: `${latest(backupLastSuccess, "== 0")} ${ifEnabled}`,
      for: toPromDuration(backupAge),
      summary: "Cluster {{ $labels.cluster }} has no backup",
      description: `Cluster {{ $labels.cluster }} is to be backed up, and has had no backup for ${toPromDuration(backupAge)}.`,
    },
    // A missing series does not mean healthy (cloudnative-pg/charts#331).
    "BackupMissing/warning": {
      expression: `${latest(backupEnabled, "== 1")} unless on (cluster) ${latest(backupLastSuccess, ">= 0")}`,
      for: "1h",
      summary: "Nobody knows whether cluster {{ $labels.cluster }} has a backup",
      description:
        "Cluster {{ $labels.cluster }} is to be backed up, and no node has known of its backups for an hour.",
    },
    "BackupTooOld/warning": { ...old, expression: olderThan(backupLastSuccess, backupAge, 1) },
    "BackupTooOld/critical": { ...old, expression: olderThan(backupLastSuccess, backupAge, 2) },
    "BackupUnverified/warning/old": {
      expression: olderThan(backupLastVerified, verificationAge, 1),
      for: "10m",
      labels: { reason: "old" },
      summary: "No backup of {{ $labels.cluster }} has been tried of late",
      description: `A backup of {{ $labels.cluster }} was last restored to check it {{ $value | humanizeDuration }} ago (limit ${toPromDuration(verificationAge)}).`,
    },
    "BackupUnverified/warning/never": {
      expression: `${latest(backupLastVerified, "== 0")} ${ifEnabled} and on (cluster) ${latest(backupLastSuccess, "> 0")}`,
      for: toPromDuration(verificationAge),
      labels: { reason: "never" },
      summary: "No backup of {{ $labels.cluster }} was ever tried",
      description: `Cluster {{ $labels.cluster }} has backups, and none was restored to check it within ${toPromDuration(verificationAge)}.`,
    },
    "BackupChangesLate/warning": {
      expression: olderThan(backupCoveredUntil, changesAge ?? backupAge, 1),
      for: "5m",
      summary: "Changes of {{ $labels.cluster }} are not backed up",
      description: `The latest changes of {{ $labels.cluster }} that are backed up were made {{ $value | humanizeDuration }} ago (limit ${changesAge ?? toPromDuration(backupAge)}).`,
      when: changesAge !== null,
    },
    // Full backups are infrequent, so a single failure counts.
    "BackupFailing/warning/full": {
      ...failing("full", 1, "failed"),
      summary: "A backup of {{ $labels.cluster }} failed",
      description: 'A full backup of {{ $labels.cluster }} failed {{ $value | printf "%.0f" }} times within an hour.',
    },
    "BackupFailing/warning/repeated": {
      ...failing("delta|retention|checkpoint", repeatedFailures, "repeated"),
      summary: "Backups of {{ $labels.cluster }} keep failing ({{ $labels.operation }})",
      description:
        'Operation {{ $labels.operation }} of the backups of {{ $labels.cluster }} failed {{ $value | printf "%.0f" }} times within an hour.',
    },
    "BackupShrunk/warning": {
      expression: `${size} / on (cluster) (${largest} > ${minComparableBytes}) < ${shrinkRatio}`,
      for: "10m",
      summary: "Backups of {{ $labels.cluster }} have become much smaller",
      description:
        "The latest full backup of {{ $labels.cluster }} has {{ $value | humanizePercentage }} of the size of the largest of the last two days.",
    },
  } satisfies AlertDefinitions;
}

/** Alerts for restore drills that fail or miss their targets. An overdue drill is reported by BackupUnverified. */
export function drillAlerts({ node, metrics, input }: RuleContext) {
  const { backupEnabled, drillSucceeded, drillRecoveryPoint, drillRecoveryTime } = metrics.node;
  const { recoveryPoint, recoveryTime } = input.backups;
  // Every node exports the result stored in the cluster, but a node may lag briefly.
  const result = (metric: string) => `max by (cluster) (${node(metric)})`;
  const ifEnabled = `and on (cluster) ${result(backupEnabled)} == 1`;
  const exceeds = (metric: string, limit: string, reason: string) => ({
    expression: `${result(metric)} > ${seconds(limit)} ${ifEnabled}`,
    for: "5m",
    labels: { reason },
  });
  return {
    "DrillFailed/critical": {
      expression: `${result(drillSucceeded)} == 0 ${ifEnabled}`,
      for: "5m",
      summary: "A backup of {{ $labels.cluster }} could not be restored",
      description: "The latest restore drill of {{ $labels.cluster }} did not give back the state that was backed up.",
    },
    "DrillOverTarget/warning/point": {
      ...exceeds(drillRecoveryPoint, recoveryPoint, "point"),
      summary: "A restore of {{ $labels.cluster }} would lose too much",
      description: `The state that the latest drill of {{ $labels.cluster }} gave back was {{ $value | humanizeDuration }} old (limit ${toPromDuration(recoveryPoint)}).`,
    },
    "DrillOverTarget/warning/time": {
      ...exceeds(drillRecoveryTime, recoveryTime, "time"),
      summary: "A restore of {{ $labels.cluster }} takes long",
      description: `The latest drill of {{ $labels.cluster }} took {{ $value | humanizeDuration }} until the restored node was ready (limit ${toPromDuration(recoveryTime)}).`,
    },
  } satisfies AlertDefinitions;
}
