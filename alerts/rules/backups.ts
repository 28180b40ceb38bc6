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
  const { backupTimelineConflict, backupCopyCoveredUntil, backupCopyFailing } = metrics.node;
  // One node takes the backup for the whole cluster.
  const latest = (metric: string, condition: string) => `max by (cluster) (${node(metric)}) ${condition}`;
  const ifEnabled = `and on (cluster) ${latest(backupEnabled, "== 1")}`;
  const olderThan = (metric: string, age: string, times: number) =>
    `time() - (${latest(metric, "> 0")}) > ${decimal((parseDuration(age) * times) / 1_000)} ${ifEnabled}`;
  const old = {
    for: "10m",
    summary: "The latest backup of {{ $labels.cluster }} is too old",
    description: `The latest backup of {{ $labels.cluster }} started {{ $value | humanizeDuration }} ago (threshold ${toPromDuration(backupAge)}).`,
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
  const byCopy = (metric: string) => `max by (cluster, copy) (${node(metric)})`;
  const copyAge = changesAge ?? backupAge;
  return {
    "BackupTimelineConflict/critical": {
      expression: `${latest(backupTimelineConflict, "== 1")} ${ifEnabled}`,
      for: "1m",
      summary: "The backup location of {{ $labels.cluster }} contains a different timeline, or lacks its backups",
      description:
        "Cluster {{ $labels.cluster }} was not restored from the backups at its backup location and may have lost its data, or its earlier backups are missing there. Restore or mount them, or set an unused backup.storage.prefix.",
    },
    // The alerts on the age of backups cannot fire while a timestamp is in the future.
    "BackupClockAhead/warning": {
      expression: `(${ahead}) ${ifEnabled}`,
      for: "5m",
      summary: "Backups of {{ $labels.cluster }} are dated in the future",
      description:
        "A backup or restore drill of {{ $labels.cluster }} is dated {{ $value | humanizeDuration }} in the future, so its real age is unknown.",
    },
    "BackupMissing/critical": {
      expression: `${latest(backupLastSuccess, "== 0")} ${ifEnabled}`,
      for: toPromDuration(backupAge),
      summary: "Cluster {{ $labels.cluster }} has no backup",
      description: `Backups are enabled for cluster {{ $labels.cluster }}, but it has had no backup for ${toPromDuration(backupAge)}.`,
    },
    // A missing series does not mean healthy (cloudnative-pg/charts#331).
    "BackupMissing/warning": {
      expression: `${latest(backupEnabled, "== 1")} unless on (cluster) ${latest(backupLastSuccess, ">= 0")}`,
      for: "1h",
      summary: "The backup status of cluster {{ $labels.cluster }} is unknown",
      description:
        "Backups are enabled for cluster {{ $labels.cluster }}, but no node has reported their status for an hour.",
    },
    "BackupTooOld/warning": { ...old, expression: olderThan(backupLastSuccess, backupAge, 1) },
    "BackupTooOld/critical": { ...old, expression: olderThan(backupLastSuccess, backupAge, 2) },
    "BackupUnverified/warning/old": {
      expression: olderThan(backupLastVerified, verificationAge, 1),
      for: "10m",
      labels: { reason: "old" },
      summary: "No backup of {{ $labels.cluster }} has been verified recently",
      description: `The last successful restore drill of {{ $labels.cluster }} was {{ $value | humanizeDuration }} ago (threshold ${toPromDuration(verificationAge)}).`,
    },
    "BackupUnverified/warning/never": {
      expression: `${latest(backupLastVerified, "== 0")} ${ifEnabled} and on (cluster) ${latest(backupLastSuccess, "> 0")}`,
      for: toPromDuration(verificationAge),
      labels: { reason: "never" },
      summary: "No backup of {{ $labels.cluster }} has ever been verified",
      description: `Cluster {{ $labels.cluster }} has backups, but no restore drill has verified one in ${toPromDuration(verificationAge)}.`,
    },
    "BackupChangesLate/warning": {
      expression: olderThan(backupCoveredUntil, changesAge ?? backupAge, 1),
      for: "5m",
      summary: "Incremental backups of {{ $labels.cluster }} are lagging",
      description: `The latest recovery point of {{ $labels.cluster }} is {{ $value | humanizeDuration }} old (threshold ${changesAge ?? toPromDuration(backupAge)}).`,
      when: changesAge !== null,
    },
    // Full backups are infrequent, so a single failure counts.
    "BackupFailing/warning/full": {
      ...failing("full", 1, "failed"),
      summary: "A full backup of {{ $labels.cluster }} failed",
      description: 'Failed full backups of {{ $labels.cluster }} in the last hour: {{ $value | printf "%.0f" }}.',
    },
    "BackupFailing/warning/repeated": {
      ...failing("delta|retention|checkpoint", repeatedFailures, "repeated"),
      summary: "Backups of {{ $labels.cluster }} keep failing ({{ $labels.operation }})",
      description:
        'The backup operation {{ $labels.operation }} of {{ $labels.cluster }} failed {{ $value | printf "%.0f" }} times in the last hour.',
    },
    // A copy that hangs reports no failure, and one that lacks an old backup does not lag.
    "BackupCopyBehind/warning": {
      expression: `(time() - ${byCopy(backupCopyCoveredUntil)} > ${seconds(copyAge)} or ${byCopy(backupCopyFailing)} == 1) ${ifEnabled}`,
      for: "15m",
      summary: "The backup copy {{ $labels.copy }} of {{ $labels.cluster }} is not up to date",
      description: `For 15 minutes, copying the backups of {{ $labels.cluster }} to {{ $labels.copy }} has failed, or its recovery point has been older than ${toPromDuration(copyAge)}.`,
    },
    "BackupShrunk/warning": {
      expression: `${size} / on (cluster) (${largest} > ${minComparableBytes}) < ${shrinkRatio}`,
      for: "10m",
      summary: "The backup size of {{ $labels.cluster }} has dropped sharply",
      description:
        "The latest full backup of {{ $labels.cluster }} is {{ $value | humanizePercentage }} of the size of the largest one in the last two days.",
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
      description: "The latest restore drill of {{ $labels.cluster }} failed to restore the data that was backed up.",
    },
    "DrillOverTarget/warning/point": {
      ...exceeds(drillRecoveryPoint, recoveryPoint, "point"),
      summary: "The restore drill of {{ $labels.cluster }} missed its RPO",
      description: `The latest restore drill of {{ $labels.cluster }} restored data that was {{ $value | humanizeDuration }} old (target ${toPromDuration(recoveryPoint)}).`,
    },
    "DrillOverTarget/warning/time": {
      ...exceeds(drillRecoveryTime, recoveryTime, "time"),
      summary: "The restore drill of {{ $labels.cluster }} missed its RTO",
      description: `In the latest restore drill of {{ $labels.cluster }}, the restored node took {{ $value | humanizeDuration }} to become ready (target ${toPromDuration(recoveryTime)}).`,
    },
  } satisfies AlertDefinitions;
}
