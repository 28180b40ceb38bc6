import type { CasesOf } from "../case.ts";

export const backupCases: CasesOf<"backups"> = ({ node, metrics }) => {
  const { backupEnabled, backupLastSuccess, backupLastVerified, backupCoveredUntil, backupFailures, backupSize } =
    metrics.node;
  const interval = "30m";
  /** Series that span `hours`. Timestamps are seconds since the first sample. */
  const during = (hours: number, enabled: 0 | 1, lastSuccess: string, verified = "0") => ({
    [node(backupEnabled)]: `${enabled}x${hours * 2}`,
    [node(backupLastSuccess)]: lastSuccess,
    // A second node has taken no backup.
    [node(backupLastSuccess, { instance: "orders-2" })]: `0x${hours * 2}`,
    [node(backupLastVerified)]: verified,
  });
  const enabled = (value: 0 | 1) => ({ [node(backupEnabled)]: `${value}x25` });
  const ahead = (metric: string) =>
    ({
      about: `${metric} is 40 days ahead`,
      series: { ...enabled(1), [node(metric)]: `${40 * 86_400}+60x25` },
      at: "10m",
      alerts: [{ value: "40d 0h 0m 0s" }],
    }) as const;
  const conflict = (value: 0 | 1) => ({ [node(metrics.node.backupTimelineConflict)]: `${value}x25` });
  /** The copy `local` is up to date. */
  const copies = (covered: string, failing: string, isEnabled: 0 | 1 = 1) => ({
    [node(backupEnabled)]: `${isEnabled}x40`,
    [node(metrics.node.backupCopyCoveredUntil, { copy: "local" })]: "0+60x40",
    [node(metrics.node.backupCopyFailing, { copy: "local" })]: "0x40",
    [node(metrics.node.backupCopyCoveredUntil, { copy: "offsite" })]: covered,
    [node(metrics.node.backupCopyFailing, { copy: "offsite" })]: failing,
  });
  const offsite = [{ labels: { copy: "offsite" } }] as const;
  return {
    "BackupCopyBehind/warning": {
      fires: [
        { about: "a copy is unreachable", series: copies("1x40", "1x40"), at: "17m", alerts: offsite },
        { about: "a copy hangs", series: copies("1x40", "0x40"), at: "28m", alerts: offsite },
      ],
      silent: [
        { about: "a copy lags by one backup", series: copies("0 0+60x39", "0x40"), at: "30m" },
        { about: "a copy has caught up", series: copies("1x9 600+60x30", "1x9 0x30"), at: "17m" },
        { about: "backups were turned off", series: copies("1x40", "1x40", 0), at: "30m" },
      ],
    },
    "BackupTimelineConflict/critical": {
      fires: [
        {
          about: "the location holds another timeline",
          series: { ...enabled(1), ...conflict(1) },
          at: "3m",
          alerts: [{}],
        },
      ],
      silent: [
        { about: "the location is the cluster's own", series: { ...enabled(1), ...conflict(0) }, at: "3m" },
        { about: "backups were turned off", series: { ...enabled(0), ...conflict(1) }, at: "3m" },
      ],
    },
    "BackupClockAhead/warning": {
      fires: [ahead(backupLastSuccess), ahead(backupCoveredUntil), ahead(backupLastVerified)],
      silent: [
        {
          about: "a clock is a minute ahead",
          series: { ...enabled(1), [node(backupCoveredUntil)]: "60+60x25" },
          at: "10m",
        },
      ],
    },
    "BackupMissing/critical": {
      fires: [{ about: "none for 26 hours", series: during(27, 1, "0x54"), interval, at: "26h30m", alerts: [{}] }],
      silent: [
        { about: "the first after 25 hours", series: during(27, 1, "0x49 90000x4"), interval, at: "26h30m" },
        { about: "backups are not asked for", series: during(27, 0, "0x54"), interval, at: "26h30m" },
      ],
    },
    "BackupMissing/warning": {
      fires: [{ about: "no node knows", series: { [node(backupEnabled)]: "1x80" }, at: "70m", alerts: [{}] }],
      silent: [
        {
          about: "one node knows that there is none",
          series: { [node(backupEnabled)]: "1x80", [node(backupLastSuccess)]: "0x80" },
          at: "70m",
        },
        { about: "backups are not asked for", series: { [node(backupEnabled)]: "0x80" }, at: "70m" },
      ],
    },
    "BackupTooOld/warning": {
      fires: [
        {
          about: "one an hour after the start, and no further",
          series: during(29, 1, "3600x58"),
          interval,
          at: "28h",
          alerts: [{ value: "1d 3h 0m 0s" }],
        },
      ],
      silent: [
        { about: "it is 26 hours old", series: during(29, 1, "3600x58"), interval, at: "27h" },
        { about: "backups are no longer asked for", series: during(29, 0, "3600x58"), interval, at: "28h" },
        { about: "there is none yet", series: during(29, 1, "0x58"), interval, at: "28h" },
      ],
    },
    "BackupTooOld/critical": {
      fires: [
        {
          about: "one an hour after the start, and no further",
          series: during(55, 1, "3600x110"),
          interval,
          at: "54h",
          alerts: [{ value: "2d 5h 0m 0s" }],
        },
      ],
      silent: [{ about: "it is 52 hours old", series: during(55, 1, "3600x110"), interval, at: "53h" }],
    },
    "BackupUnverified/warning/old": {
      fires: [
        {
          about: "one was tried an hour after the start",
          series: during(195, 1, "3600x390", "3600x390"),
          interval,
          at: "194h",
          alerts: [{ value: "8d 1h 0m 0s" }],
        },
      ],
      silent: [
        {
          about: "one was tried 8 days ago",
          series: during(195, 1, "3600x390", "3600x390"),
          interval,
          at: "193h",
        },
      ],
    },
    "BackupUnverified/warning/never": {
      fires: [
        {
          about: "there are backups for 8 days, none was tried",
          series: during(195, 1, "3600x390", "0x390"),
          interval,
          at: "194h",
          alerts: [{}],
        },
      ],
      silent: [
        {
          about: "the first was tried after 7 days",
          series: during(195, 1, "3600x390", "0x335 600000x54"),
          interval,
          at: "194h",
        },
        {
          about: "there is no backup that could be tried",
          series: during(195, 1, "0x390", "0x390"),
          interval,
          at: "194h",
        },
      ],
    },
    "BackupChangesLate/warning": {
      fires: [
        {
          about: "nothing for 19 minutes",
          series: { [node(backupEnabled)]: "1x25", [node(backupCoveredUntil)]: "60x25" },
          at: "20m",
          alerts: [{ value: "19m 0s" }],
        },
      ],
      silent: [
        {
          about: "every minute",
          series: { [node(backupEnabled)]: "1x25", [node(backupCoveredUntil)]: "0+60x25" },
          at: "20m",
        },
        {
          about: "there is no backup yet",
          series: { [node(backupEnabled)]: "1x25", [node(backupCoveredUntil)]: "0x25" },
          at: "20m",
        },
      ],
    },
    "BackupFailing/warning/full": {
      fires: [
        {
          about: "the first failure there was",
          series: { [node(backupFailures, { operation: "full" })]: "_x5 1x10" },
          at: "10m",
          alerts: [{ labels: { operation: "full" }, value: "1" }],
        },
      ],
      silent: [
        {
          about: "a failure of two hours ago",
          series: { [node(backupFailures, { operation: "full" })]: "0x5 1x130" },
          at: "130m",
        },
        {
          about: "a drill failed, which has an alert of its own",
          series: { [node(backupFailures, { operation: "drill" })]: "_x5 1x10" },
          at: "10m",
        },
      ],
    },
    "BackupFailing/warning/repeated": {
      fires: [
        {
          about: "changes failed three times, on two nodes",
          series: {
            [node(backupFailures, { operation: "delta" })]: "_x5 2x10",
            [node(backupFailures, { operation: "delta", instance: "orders-2" })]: "_x5 1x10",
          },
          at: "10m",
          alerts: [{ labels: { operation: "delta" }, value: "3" }],
        },
      ],
      silent: [
        {
          about: "two failures of changes, one of retention",
          series: {
            [node(backupFailures, { operation: "delta" })]: "_x5 2x10",
            [node(backupFailures, { operation: "retention" })]: "_x5 1x10",
          },
          at: "10m",
        },
      ],
    },
    "BackupShrunk/warning": {
      fires: [
        {
          about: "a quarter of yesterday's",
          series: { [node(backupSize, { kind: "full" })]: "8000000x30 2000000x30" },
          at: "50m",
          alerts: [{ value: "25%" }],
        },
      ],
      silent: [
        {
          about: "two thirds of yesterday's",
          series: { [node(backupSize, { kind: "full" })]: "9000000x30 6000000x30" },
          at: "50m",
        },
        {
          about: "a few keys were deleted of a few",
          series: { [node(backupSize, { kind: "full" })]: "9000x30 1000x30" },
          at: "50m",
        },
      ],
    },
  };
};

export const drillCases: CasesOf<"drills"> = ({ node, metrics }) => {
  const { backupEnabled, drillSucceeded, drillRecoveryPoint, drillRecoveryTime } = metrics.node;
  const during = (metric: string, values: string, enabled: 0 | 1 = 1) => ({
    [node(backupEnabled)]: `${enabled}x20`,
    [node(metric)]: values,
  });
  return {
    "DrillFailed/critical": {
      fires: [{ about: "the latest one failed", series: during(drillSucceeded, "1x5 0x15"), at: "15m", alerts: [{}] }],
      silent: [
        { about: "it succeeded", series: during(drillSucceeded, "0x5 1x15"), at: "15m" },
        { about: "there was none", series: { [node(backupEnabled)]: "1x20" }, at: "15m" },
        { about: "backups are no longer asked for", series: during(drillSucceeded, "0x20", 0), at: "15m" },
      ],
    },
    "DrillOverTarget/warning/point": {
      fires: [
        {
          about: "a state of 20 minutes ago",
          series: during(drillRecoveryPoint, "1200x20"),
          at: "10m",
          alerts: [{ value: "20m 0s" }],
        },
      ],
      silent: [{ about: "a state of 10 minutes ago", series: during(drillRecoveryPoint, "600x20"), at: "10m" }],
    },
    "DrillOverTarget/warning/time": {
      fires: [
        {
          about: "it took 16 minutes",
          series: during(drillRecoveryTime, "960x20"),
          at: "10m",
          alerts: [{ value: "16m 0s" }],
        },
      ],
      silent: [{ about: "it took 15 minutes", series: during(drillRecoveryTime, "900x20"), at: "10m" }],
    },
  };
};
