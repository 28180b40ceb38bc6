/** Runbooks for alerts about backups. */
import { randomBytes } from "node:crypto";
import { readdir, readFile, rm, truncate, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { parse, stringify } from "yaml";
import { openRepository } from "../../node-runtime/backup/repository/open.ts";
import { folderSettings, createImage, testWriter } from "../../node-runtime/backup/repository/testing/fixtures.ts";
import { stepClock, type Undo } from "../faults/clock-step.ts";
import { tryRun } from "../support/command.ts";
import { nodeCommand, nodeEnvironment } from "../support/running-cluster.ts";
import { folderFor } from "../support/temporary.ts";
import { until } from "../support/until.ts";
import { RunbookRunner } from "./runbook-runner.ts";

test("backups", async (t) => {
  const folder = folderFor(t);
  const storage = join(folder, "storage");
  const passwordFile = join(folder, "password");
  await writeFile(passwordFile, "a password of backups\n");
  // Put a file where the folder should be.
  await writeFile(storage, "");
  const backup = { enabled: true, storage: { path: storage, password_file: passwordFile }, drill: { enabled: false } };
  const runner = await RunbookRunner.start(t, {
    nodes: { backup },
    spec: { backup, observability: { alerts: { thresholds: { backup_age: "30s", certificate_expiry: "1h" } } } },
  });
  const { cluster } = runner.observed;
  const command = (...args: string[]) =>
    tryRun(nodeCommand, [...args, "--config", cluster.setup("node-1").file], { env: nodeEnvironment() });

  await runner.follow({
    alert: "BackupFailing",
    labels: { operation: "full" },
    cause: () => command("backup-data"),
    stays: true,
  });
  await runner.follow({
    alert: "BackupMissing",
    labels: { severity: "critical" },
    cause: () => undefined,
    actions: { "Correct `backup.storage`": () => rm(storage) },
  });
  await runner.follow({ alert: "BackupUnverified", labels: { reason: "never" }, cause: () => undefined });
  await runner.follow({
    alert: "BackupShrunk",
    cause: async () => {
      const keys = Array.from({ length: 20 }, (_, index) => `large-${index}`);
      for (const key of keys) await cluster.put("node-1", key, randomBytes(100_000).toString("base64"));
      await command("backup-data");
      for (const key of keys) await cluster.expectOk("node-1", `/api/v1/kv/${key}`, { method: "DELETE" });
      await command("backup-data");
    },
  });
  await runner.follow({ alert: "BackupTooOld", labels: { severity: "warning" }, cause: () => undefined });
  await runner.follow({
    alert: "DrillFailed",
    cause: async () => {
      const files = await readdir(storage, { recursive: true, withFileTypes: true });
      for (const file of files) {
        if (file.isFile() && file.name.endsWith(".data")) await truncate(join(file.parentPath, file.name), 10);
      }
      await command("drill");
    },
  });
});

test("timelines and clocks", async (t) => {
  const path = folderFor(t);
  const backupIn = (prefix: string) => ({
    enabled: true,
    storage: { path, prefix, encryption: false },
    drill: { enabled: false },
  });
  const backup = backupIn("first");
  const runner = await RunbookRunner.start(t, { nodes: { backup }, spec: { backup } });
  const { cluster, clusterName } = runner.observed;
  const setPrefix = async (prefix: string) => {
    for (const id of cluster.others()) {
      const { file } = cluster.setup(id);
      await writeFile(
        file,
        stringify({ ...(parse(await readFile(file, "utf8")) as object), backup: backupIn(prefix) }),
      );
      cluster.process(id).kill("SIGHUP");
    }
  };

  await runner.follow({
    alert: "BackupTimelineConflict",
    cause: async () => {
      const settings = { storage: { encryption: false, prefix: "lost" }, password: undefined };
      const repository = await openRepository(folderSettings(path, settings));
      const writer = { ...testWriter, cluster: clusterName };
      await repository.writeFull(createImage(new Map([["kv/a", "1"]]), 10, new Date()), writer);
      await repository.close();
      await setPrefix("lost");
    },
    actions: { "set `backup.storage.prefix` to an unused prefix": () => setPrefix("unused") },
  });

  let undos: Undo[] = [];
  await runner.follow({
    alert: "BackupClockAhead",
    cause: async () => {
      // Backups use the cluster's clock, so one member with a wrong clock is not enough.
      undos = await Promise.all(cluster.others().map((id) => stepClock(Number(cluster.process(id).pid), 3_600)));
      await until("a backup is dated in the future", 60_000, async () => {
        const backup = await cluster.expectOk("node-1", "/api/v1/backups", { method: "POST", headers: runner.admin });
        return Date.parse(String(backup["to_time"])) > Date.now() + 3_000_000 || undefined;
      });
    },
    actions: { "Correct the clock": () => Promise.all(undos.map((undo) => undo())) },
  });
});
