/** Restore drills with the real CLI: their measurements, reports, rejections and cleanup. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { drillResult } from "@quorumkit/schema/internal/node-api/backups.ts";
import pino from "pino";
import { encodedChanges } from "../../node-runtime/backup/repository/testing/fixtures.ts";
import { availableMemory, requireMemory } from "../../node-runtime/backup/restore/drill.ts";
import { runScheduledDrill } from "../../node-runtime/backup/restore/scheduled-drill.ts";
import { throwawayConfig } from "../../node-runtime/backup/restore/throwaway-node.ts";
import { startTestNode, testConfig } from "../../node-runtime/node/testing/in-process-node.ts";
import { requestJson } from "../support/json-request.ts";
import {
  createNodeSetup,
  nodeCommand,
  spawnNode,
  type NodeSetup,
  nodeEnvironment,
} from "../support/running-cluster.ts";
import { folderFor } from "../support/temporary.ts";
import { until } from "../support/until.ts";
import {
  backUpMap,
  createBackupFolder,
  createWriter,
  runProcess,
  mountSmallDisk,
  type BackupFolder,
} from "./restore-support.ts";

const keys = 500;

function state(): Map<string, string> {
  return new Map(Array.from({ length: keys }, (_, index) => [`kv/key-${index}`, JSON.stringify({ index })]));
}

async function createSetup(
  t: TestContext,
  folder: BackupFolder,
  { engine = "embedded", enabled = false } = {},
): Promise<NodeSetup> {
  const backup = { ...folder.config["backup"], enabled, drill: { enabled: false } };
  const created = await createNodeSetup({ cluster: { name: "test" }, backup, consensus: { engine } });
  t.after(() => created.remove());
  return created;
}

interface DrillReport {
  ok: boolean;
  result: unknown;
  keys: number;
  deltas: number;
  reported: boolean;
}

async function drill(...words: readonly string[]) {
  const { code, out, errors } = await runProcess("drill", ...words, "--json");
  const document = JSON.parse(out) as DrillReport;
  return { code, errors, document, result: drillResult.parse(document.result) };
}

for (const engine of ["embedded", "etcd"]) {
  test(`a drill with engine ${engine} restores the newest state and leaves nothing behind`, async (t) => {
    const folder = await createBackupFolder(t);
    const { file } = await createSetup(t, folder, { engine });
    const spare = folderFor(t);
    const at = new Date(Date.now() - 90_000);
    const full = await backUpMap(folder, state(), { at });
    const repository = await folder.open();
    const changes = [{ revision: 101, at: at.getTime() + 30_000, changes: [{ key: "kv/key-1", value: null }] }];
    const toTime = new Date(at.getTime() + 30_000);
    await repository.writeDelta(
      {
        fromRevision: 101,
        toRevision: 101,
        fromTime: at,
        toTime,
        recordedAt: toTime,
        parent: full.id,
        changes: [encodedChanges(changes)],
      },
      createWriter(),
    );
    await repository.close();
    const { code, errors, document, result } = await drill("--config", file, "--dir", spare);
    assert.equal(code, 0, errors);
    assert.deepEqual([result.succeeded, result.backup, result.reason], [true, full.id, null]);
    assert.deepEqual([document.keys, document.deltas, document.reported], [keys - 1, 1, false]);
    assert.ok((result.rpo_seconds ?? 0) >= 60 && (result.rpo_seconds ?? 0) < 120, String(result.rpo_seconds));
    assert.ok((result.rto_seconds ?? 0) > 0);
    assert.match(errors, /the result was not reported to the cluster: cannot reach the node/);
    assert.deepEqual(await readdir(spare), []);
    t.diagnostic(`${engine}: RPO ${String(result.rpo_seconds)} s, RTO ${String(result.rto_seconds)} s`);
  });
}

test("reports to the running cluster, except for a scheduled drill, whose caller does that", async (t) => {
  const folder = await createBackupFolder(t);
  const running = await createSetup(t, folder, { enabled: true });
  const node = await spawnNode(running);
  // The node has to stop before its directories are removed.
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(async () => {
    node.process.kill("SIGKILL");
    await node.ended;
  });
  // A reported drill accepts only the cluster's own timeline.
  await until("the node has made a backup", 90_000, async () => {
    const { body: listed } = await requestJson(`${running.url}/api/v1/backups`);
    return (listed as { latest: { last_full: string | null } | null }).latest?.last_full ?? undefined;
  });
  const { document, result, errors } = await drill("--config", running.file);
  assert.equal(document.reported, true, errors);
  const { body } = await requestJson(`${running.url}/api/v1/backups`);
  assert.deepEqual((body as { latest?: { drill: unknown } }).latest?.drill, result, JSON.stringify(body));

  const log = pino({ level: "silent" });
  const options = { configFiles: [running.file], environment: nodeEnvironment(), log };
  const scheduled = await runScheduledDrill({
    ...options,
    timeoutMilliseconds: 120_000,
    signal: new AbortController().signal,
  });
  assert.deepEqual([scheduled.succeeded, scheduled.reason], [true, null]);
  const late = await runScheduledDrill({ ...options, timeoutMilliseconds: 50, signal: new AbortController().signal });
  assert.match(late.reason ?? "", /it made no progress within backup\.drill\.timeout/);
  assert.deepEqual(
    (await readdir(join(running.directory, "data", "recovery"))).filter((name) => name.startsWith("drill-")),
    [],
  );
});

test("a corrupted backup fails the drill, with the reason", async (t) => {
  const folder = await createBackupFolder(t);
  const { file } = await createSetup(t, folder);
  const spare = folderFor(t);
  const { id } = await backUpMap(folder, state());
  const content = join(folder.path, "test", "full", `${id}.data`);
  await writeFile(content, (await readFile(content)).subarray(0, -20));
  const { code, result, errors } = await drill("--config", file, "--dir", spare);
  assert.equal(code, 1);
  assert.match(errors, /the drill failed: .*/);
  assert.deepEqual([result.succeeded, result.rto_seconds], [false, null]);
  assert.match(result.reason ?? "", new RegExp(id));
  assert.deepEqual(await readdir(spare), []);
});

test("a drill reports missing backups, disk space or memory, and leaves nothing behind", async (t) => {
  const folder = await createBackupFolder(t);
  const { file } = await createSetup(t, folder);
  const none = await drill("--config", file);
  assert.equal(none.code, 1);
  assert.match(none.result.reason ?? "", /there are no backups in/);
  await assert.rejects(
    requireMemory("embedded", () => Promise.resolve(10 * 1024 * 1024)),
    {
      code: "restore-no-room",
      message: /requires about 200 MiB of memory, but only 10 MiB is free; raise the memory limit/,
    },
  );
  assert.ok((await availableMemory()) > 0);
  if (process.getuid?.() !== 0) return;
  await backUpMap(folder, state());
  const disk = await mountSmallDisk(t, "2m");
  const { code, result } = await drill("--config", file, "--dir", disk);
  assert.equal(code, 1);
  assert.match(
    result.reason ?? "",
    /has \d+ MiB free, but about \d+ MiB is required; free disk space, or choose a different/,
  );
  assert.deepEqual(await readdir(disk), []);
});

test("on SIGTERM, a drill stops its node and removes its folder", async (t) => {
  const folder = await createBackupFolder(t);
  const { file } = await createSetup(t, folder);
  const spare = folderFor(t);
  await backUpMap(folder, state());
  const child = spawn(nodeCommand, ["drill", "--config", file, "--dir", spare], {
    env: nodeEnvironment(),
    stdio: ["ignore", "ignore", "pipe"],
  });
  let output = "";
  let signalled = false;
  child.stderr.on("data", (chunk: Buffer) => {
    output += chunk.toString();
    // Only once: a second signal terminates it immediately.
    if (!signalled && output.includes("starting a node")) signalled = child.kill("SIGTERM");
  });
  const [code] = (await once(child, "close")) as [number | null];
  assert.equal(code, 1);
  assert.match(output, /the drill failed: stopped by SIGTERM/);
  assert.deepEqual(await readdir(spare), []);
});

test("the throwaway node's config is valid for every system", (t) => {
  const directory = folderFor(t);
  const config = testConfig(join(directory, "data"));
  for (const system of ["ollamamax", "coordinator", "grape", "maif"]) {
    const ports = { api: 1, client: 2, peer: 3 };
    const created = throwawayConfig(config, { cluster: "test", system }, directory, ports);
    assert.equal(created.config.system, system);
    assert.deepEqual([created.config.p2p.enabled, created.config.backup.enabled], [false, false]);
  }
});

test("a scheduled drill fails after backup.drill.timeout", async (t) => {
  // The shortest timeout is a minute, so the test makes this one expire immediately.
  const schedule = setTimeout;
  t.mock.method(
    globalThis,
    "setTimeout",
    (callback: (...args: unknown[]) => void, milliseconds: number, ...args: unknown[]) =>
      schedule(callback, milliseconds === 420_000 ? 0 : milliseconds, ...args),
  );
  let skipped = 0;
  const backup = { enabled: true, storage: { encryption: false }, drill: { schedule: "* * * * *", timeout: "7m" } };
  const options = { configFile: join(folderFor(t), "unread.yaml"), now: () => Date.now() + skipped };
  const { url } = await startTestNode(t, { backup }, options);
  const reason = await until("a drill has ended", 180_000, async () => {
    skipped += 10_000;
    const { latest } = (await requestJson(`${url}/api/v1/backups`)).body as {
      latest: { drill: { reason: string } | null };
    };
    return latest.drill?.reason;
  });
  assert.equal(reason, "it made no progress within backup.drill.timeout (420 s)");
});
