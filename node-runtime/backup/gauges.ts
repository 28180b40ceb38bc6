/** Backup metrics: the cluster-wide status, regardless of which node wrote it, and this node's failures. */
import { nodeMetrics } from "@quorumkit/schema";
import { type DefinitionOf, type TypedGauge, type LabelOf, type Metrics, oncePerScrape } from "../metrics/metrics.ts";
import type { Store } from "../store/store.ts";
import { getCopyStatuses, readBackupStatus, type BackupStatus } from "./status.ts";
import { backupOperations, type BackupOperation } from "./writer/failures.ts";
import type { BackupKind } from "./types.ts";

interface BackupGaugeSources {
  enabled: () => boolean;
  copies: () => readonly { name: string }[];
  /** Undefined until the store is open. */
  store: () => Store | undefined;
  /** Number of checkpoints on this node; undefined if unknown. */
  checkpoints: () => number | undefined;
}

/**
 * Registers the gauges. Timestamps are absent until the first successful read, because 0 means "no backup".
 * @returns a function that counts a failure
 */
export function registerBackupGauges(
  metrics: Metrics,
  { enabled, copies, store, checkpoints }: BackupGaugeSources,
): (operation: BackupOperation) => void {
  metrics.gauge(nodeMetrics.backupEnabled, (gauge) => {
    gauge.set(enabled() ? 1 : 0);
  });
  const latest = oncePerScrape(async () => {
    const opened = store();
    return opened === undefined ? undefined : readBackupStatus(opened).catch(() => undefined);
  });
  /** These gauges are absent until they have a value. A null value removes them. */
  const recordGauge = <Definition extends DefinitionOf<"gauge">>(
    definition: Definition,
    set: (gauge: TypedGauge<LabelOf<Definition>>, record: BackupStatus) => void,
  ): TypedGauge<LabelOf<Definition>> =>
    metrics.gauge(definition, async (gauge) => {
      const record = await latest();
      if (record !== undefined) set(gauge, record);
    });
  const singleGauge = (
    definition: DefinitionOf<"gauge"> & { labels: readonly [] },
    getValue: (record: BackupStatus) => number | null,
  ): void => {
    recordGauge(definition, (gauge, record) => {
      const value = getValue(record);
      if (value === null) gauge.remove();
      else gauge.set(value);
    }).remove();
  };
  const gaugeByKind = (
    definition: DefinitionOf<"gauge"> & { labels: readonly ["kind"] },
    getValue: (record: BackupStatus, kind: BackupKind) => number | null,
  ): void => {
    recordGauge(definition, (gauge, record) => {
      for (const kind of ["full", "delta"] as const) {
        const value = getValue(record, kind);
        if (value === null) gauge.remove({ kind });
        else gauge.set({ kind }, value);
      }
    });
  };
  const gaugeByCopy = (
    definition: DefinitionOf<"gauge"> & { labels: readonly ["copy"] },
    getValue: (copy: ReturnType<typeof getCopyStatuses>[number]) => number,
  ): void => {
    recordGauge(definition, (gauge, record) => {
      gauge.reset();
      for (const copy of getCopyStatuses(record, copies())) gauge.set({ copy: copy.name }, getValue(copy));
    });
  };
  gaugeByCopy(nodeMetrics.backupCopyCoveredUntil, (copy) => toEpochSeconds(copy.covered_until));
  gaugeByCopy(nodeMetrics.backupCopyFailing, ({ failure }) => (failure === null ? 0 : 1));
  singleGauge(nodeMetrics.backupLastSuccess, (record) => toEpochSeconds(record.last_success));
  singleGauge(nodeMetrics.backupCoveredUntil, (record) => toEpochSeconds(record.covered_until));
  singleGauge(nodeMetrics.backupLastVerified, (record) => toEpochSeconds(record.last_verified));
  singleGauge(nodeMetrics.backupTimelineConflict, ({ conflict, missing }) => ((conflict ?? missing) === null ? 0 : 1));
  gaugeByKind(nodeMetrics.backupSize, (record, kind) => record.size_bytes[kind]);
  gaugeByKind(nodeMetrics.backupDuration, ({ took_ms: took }, kind) =>
    took[kind] === null ? null : took[kind] / 1000,
  );
  gaugeByKind(nodeMetrics.backupCount, (record, kind) => record.stored[kind]);
  singleGauge(nodeMetrics.drillLastRun, ({ drill }) => toEpochSeconds(drill?.at ?? null));
  singleGauge(nodeMetrics.drillSucceeded, ({ drill }) => (drill === null ? null : drill.succeeded ? 1 : 0));
  singleGauge(nodeMetrics.drillRecoveryPoint, ({ drill }) => drill?.rpo_seconds ?? null);
  singleGauge(nodeMetrics.drillRecoveryTime, ({ drill }) => drill?.rto_seconds ?? null);
  metrics
    .gauge(nodeMetrics.checkpoints, (gauge) => {
      const kept = checkpoints();
      if (kept === undefined) gauge.remove();
      else gauge.set(kept);
    })
    .remove();
  const failures = metrics.counter(nodeMetrics.backupFailures);
  for (const operation of backupOperations) failures.inc({ operation }, 0);
  return (operation) => {
    failures.inc({ operation });
  };
}

function toEpochSeconds(time: string | null): number {
  return time === null ? 0 : Date.parse(time) / 1000;
}
