import assert from "node:assert/strict";
import { test } from "node:test";
import { Metrics } from "../metrics/metrics.ts";
import { temporaryDirectory } from "../node/testing/in-process-node.ts";
import { openEmbeddedStore } from "../store/embedded/embedded-store.ts";
import type { Store } from "../store/store.ts";
import { registerBackupGauges } from "./gauges.ts";
import { backupStatusKey, emptyBackupStatus, type BackupStatus } from "./status.ts";

const failures = ["full", "delta", "retention", "drill", "checkpoint"].map(
  (operation) => `test_backup_failures_total{operation="${operation}"} 0`,
);

test("report the backup status: 0 if there is no backup, and no value if the status is unknown", async (t) => {
  const opened = await openEmbeddedStore({ directory: await temporaryDirectory(t), historyLimit: 100 });
  const metrics = new Metrics("test_");
  const node: { store?: Store; backup: boolean; checkpoints?: number } = { backup: false };
  const count = registerBackupGauges(metrics, {
    enabled: () => node.backup,
    copies: () => [],
    store: () => node.store,
    checkpoints: () => node.checkpoints,
  });
  const lines = async () =>
    (await metrics.text()).split("\n").filter((line) => line.startsWith("test_") && !failures.includes(line));
  const write = (record: BackupStatus) =>
    opened.txn({ then: [{ operation: "put", key: backupStatusKey, value: JSON.stringify(record) }] });

  assert.deepEqual(await lines(), ["test_backup_enabled 0"]);
  node.store = opened;
  node.backup = true;
  assert.deepEqual(await lines(), [
    "test_backup_enabled 1",
    "test_backup_last_success_timestamp_seconds 0",
    "test_backup_covered_until_timestamp_seconds 0",
    "test_backup_last_verified_timestamp_seconds 0",
    "test_backup_timeline_conflict 0",
    "test_backup_drill_last_run_timestamp_seconds 0",
  ]);
  await write({
    ...emptyBackupStatus,
    last_success: "2026-02-01T02:00:00.500Z",
    covered_until: "2026-02-01T02:30:00.000Z",
    last_verified: "2026-02-01T03:00:00.000Z",
    size_bytes: { full: 4096, delta: null },
    took_ms: { full: 1500, delta: 20 },
    stored: { full: 3, delta: 40 },
    drill: {
      at: "2026-02-01T03:00:00.000Z",
      succeeded: true,
      backup: "full-1",
      rpo_seconds: 12.5,
      rto_seconds: 3.25,
      reason: null,
    },
  });
  node.checkpoints = 7;
  count("delta");
  const known = [
    "test_backup_enabled 1",
    "test_backup_last_success_timestamp_seconds 1769911200.5",
    "test_backup_covered_until_timestamp_seconds 1769913000",
    "test_backup_last_verified_timestamp_seconds 1769914800",
    "test_backup_timeline_conflict 0",
    'test_backup_size_bytes{kind="full"} 4096',
    'test_backup_duration_seconds{kind="full"} 1.5',
    'test_backup_duration_seconds{kind="delta"} 0.02',
    'test_backup_stored{kind="full"} 3',
    'test_backup_stored{kind="delta"} 40',
    "test_backup_drill_last_run_timestamp_seconds 1769914800",
    "test_backup_drill_succeeded 1",
    "test_backup_drill_recovery_point_seconds 12.5",
    "test_backup_drill_recovery_time_seconds 3.25",
    "test_recovery_checkpoints 7",
    'test_backup_failures_total{operation="delta"} 1',
  ];
  assert.deepEqual(await lines(), known);
  await opened.close();
  assert.deepEqual(await lines(), known, "the last known ones, while the store is down");
});

test("ignore an invalid record and report the available fields of an older release's record", async (t) => {
  const store = await openEmbeddedStore({ directory: await temporaryDirectory(t), historyLimit: 100 });
  t.after(() => store.close());
  const scrapeWith = async (value: string) => {
    await store.txn({ then: [{ operation: "put", key: backupStatusKey, value }] });
    const metrics = new Metrics("test_");
    registerBackupGauges(metrics, {
      enabled: () => true,
      copies: () => [],
      store: () => store,
      checkpoints: () => undefined,
    });
    return metrics.text();
  };
  for (const value of ["{", '{"last_success":"yesterday","last_verified":null}']) {
    assert.match(await scrapeWith(value), /^test_backup_last_success_timestamp_seconds 0$/m);
  }
  const older = await scrapeWith('{"last_success":"2026-02-01T02:00:00.500Z","last_verified":null,"drill":{"at":3}}');
  assert.match(older, /^test_backup_last_success_timestamp_seconds 1769911200.5$/m);
  assert.match(older, /^test_backup_drill_last_run_timestamp_seconds 0$/m);
});
