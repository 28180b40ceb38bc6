import assert from "node:assert/strict";
import { rename, rm } from "node:fs/promises";
import { join, relative } from "node:path";
import { test, type TestContext } from "node:test";
import { until } from "../../../test/support/until.ts";
import { DeletionPause } from "../../cluster/deletion-pause.ts";
import type { ClusterEvent } from "../../cluster/events/event.ts";
import { recordingLog, temporaryDirectory, testConfig } from "../../node/testing/in-process-node.ts";
import { openEmbeddedStore } from "../../store/embedded/embedded-store.ts";
import type { BackupRepository } from "../repository/repository.ts";
import { BackupError } from "../errors.ts";
import { branchTimeline } from "../identity.ts";
import { type DrillResult, readBackupStatus, recordDrill, updateBackupStatus } from "../status.ts";
import { openRepository } from "../repository/open.ts";
import { folderSettings, createImage, testWriter } from "../repository/testing/fixtures.ts";
import { embeddedSource } from "./embedded-source.ts";
import { FailureTracker } from "./failures.ts";
import { recheckMissingBackup } from "./missing-backups.ts";
import { BackupSession } from "./session.ts";

const hour = 3_600_000;
const day = 24 * hour;

/** Sets up backups for a single node with a fake clock. */
async function setUp(t: TestContext, backup: Record<string, unknown> = {}) {
  const directory = await temporaryDirectory(t);
  const store = await openEmbeddedStore({ directory: join(directory, "store") });
  t.after(() => store.close());
  const clock = { now: Date.parse("2026-03-01T01:00:00Z") };
  const now = () => clock.now;
  const config = testConfig(directory, {
    backup: { enabled: true, delta: { enabled: false }, drill: { enabled: false }, ...backup },
    fault_tolerance: { max_retries: 1, retry_backoff: "100ms" },
  });
  const { log, records } = recordingLog();
  const events: ClusterEvent[] = [];
  const enqueueEvent = (event: ClusterEvent) => events.push(event);
  const counted: string[] = [];
  const failures = new FailureTracker({
    nodeId: "n1",
    log,
    count: (operation) => counted.push(operation),
    enqueueEvent,
    now,
  });
  const storage: { broken?: Error } = {};
  const drills: DrillResult[] = [];
  const drill = () => {
    const at = new Date(clock.now).toISOString();
    const result = { at, succeeded: true, backup: "full-1", rpo_seconds: 1, rto_seconds: 2, reason: null };
    drills.push(result);
    return Promise.resolve(result);
  };
  const deletionPause = new DeletionPause({ store, primaryStore: store, now });
  const open = async (path = "backups") => {
    const repository: BackupRepository = await openRepository({
      storage: { type: "filesystem", encryption: false },
      defaults: { path: join(directory, path), prefix: "orders" },
      password: undefined,
      create: true,
    });
    const writeFull = repository.writeFull.bind(repository);
    repository.writeFull = (...args) =>
      storage.broken === undefined ? writeFull(...args) : Promise.reject(storage.broken);
    const session = await BackupSession.open({
      config: () => config,
      store,
      deletionPause,
      repository,
      failures,
      enqueueEvent,
      log,
      drill,
      source: embeddedSource({ store, file: join(directory, "store", "store.sqlite"), now }),
      author: { cluster: "orders", system: "coordinator", nodeId: "n1", version: "1", now },
      recordDrill: (result) => recordDrill({ store, nodeId: "n1", enqueueEvent }, result),
    });
    t.after(() => session.close());
    return session;
  };
  /** Runs the work that is due. */
  const tick = async (session: BackupSession): Promise<void> => {
    session.tick();
    if (session.running !== null) await session.createFull().catch(() => undefined);
    await session.settled();
  };
  const fulls = async (session: BackupSession) =>
    (await session.repository.list()).backups.map(({ toTime }) => toTime.toISOString().slice(5, 16));
  const recheck = (nodeId: string) => {
    const storage = { ...config.backup.storage, path: join(directory, "backups"), prefix: "orders" };
    const located = { ...config, backup: { ...config.backup, storage } };
    return recheckMissingBackup({ config: () => located, store, author: { nodeId }, log });
  };
  return {
    directory,
    store,
    clock,
    open,
    tick,
    recheck,
    fulls,
    events,
    counted,
    records,
    storage,
    drills,
    deletionPause,
  };
}

test("creates the first backup immediately, then follows the schedule and catches up on a missed run once", async (t) => {
  const { clock, open, tick, fulls, store } = await setUp(t);
  const session = await open();
  await tick(session);
  await tick(session);
  assert.deepEqual(await fulls(session), ["03-01T01:00"]);
  clock.now += hour;
  await tick(session);
  assert.deepEqual(await fulls(session), ["03-01T01:00", "03-01T02:00"]);
  await session.close();
  clock.now += 3 * day + hour;
  const next = await open();
  await tick(next);
  await tick(next);
  assert.deepEqual(await fulls(next), ["03-01T01:00", "03-01T02:00", "03-04T03:00"]);
  const latest = await readBackupStatus(store);
  assert.equal(latest.last_success, "2026-03-04T03:00:00.000Z");
  assert.deepEqual(latest.stored, { full: 3, delta: 0 });
});

test("starts with a full backup at a new location, or if the cluster has no backup status", async (t) => {
  const { open, tick, fulls, store, clock } = await setUp(t);
  const first = await open();
  await tick(first);
  const other = await open("elsewhere");
  await tick(other);
  assert.equal((await fulls(other)).length, 1);
  clock.now += 1_000;
  await store.txn({ then: [{ operation: "delete", key: "backups/latest" }] });
  const restored = await open();
  await tick(restored);
  assert.equal((await fulls(restored)).length, 2);
});

test("a session ends if the base of the deltas is missing, and the next one reports it and continues", async (t) => {
  const { directory, open, tick, store, events } = await setUp(t, { delta: { enabled: true } });
  const session = await open();
  const gone = await session.createFull();
  await session.settled();
  await store.txn({ then: [{ operation: "put", key: "kv/a", value: "1" }] });
  await rm(join(directory, "backups", "orders", "full"), { recursive: true });
  session.configChanged();
  await until("the session ends", 60_000, () => Promise.resolve(session.lost || undefined));
  await session.close();
  const [failed] = events.filter(({ type }) => type === "backup-failed");
  assert.match(JSON.stringify(failed), /is missing from .*; starting a full backup/);
  const next = await open();
  await tick(next);
  assert.equal((await next.repository.list()).backups.filter(({ kind }) => kind === "full").length, 1);
  assert.deepEqual((await readBackupStatus(store)).missing, { backup: gone.id, node: "n1" });
});

test("missing backups are reported until the node that missed them sees them beside the latest", async (t) => {
  const { directory, open, tick, store, recheck } = await setUp(t);
  const path = join(directory, "backups");
  const swap = async (): Promise<void> => {
    await rename(path, `${path}.swap`);
    await rename(`${path}.other`, path).catch(() => undefined);
    await rename(`${path}.swap`, `${path}.other`);
  };
  const readMissing = async (node: string) => {
    await recheck(node);
    return (await readBackupStatus(store)).missing;
  };
  const first = await open();
  const missing = { backup: (await first.createFull()).id, node: "n1" };
  await tick(await open());
  assert.equal(await readMissing("n1"), null);
  await swap();
  await assert.rejects(first.createFull(), { code: "backup-gap" });
  await tick(await open());
  assert.deepEqual(await readMissing("n1"), missing);
  await swap();
  assert.deepEqual(await readMissing("n1"), missing, "the latest backup is in the other set");
  await tick(await open());
  assert.deepEqual(await readMissing("n2"), missing, "another node may have its own disk");
  assert.equal(await readMissing("n1"), null);
});

test("a different location or endpoint has no missing backups", async (t) => {
  const { directory, open, tick, store } = await setUp(t);
  const openEmptied = async () => {
    await rm(join(directory, "backups"), { recursive: true });
    await tick(await open());
    return (await readBackupStatus(store)).missing;
  };
  await tick(await open());
  await updateBackupStatus(store, (before) => ({ ...before, endpoint: "https://old.example" }));
  assert.equal(await openEmptied(), null);
  // An earlier release has recorded no endpoint.
  await updateBackupStatus(store, (before) => ({ ...before, endpoint: null }));
  assert.notEqual(await openEmptied(), null);
  await tick(await open("elsewhere"));
  assert.equal((await readBackupStatus(store)).missing, null);
});

test("concurrent calls share one backup", async (t) => {
  const { open, fulls } = await setUp(t);
  const session = await open();
  const [first, second] = await Promise.all([session.createFull(), session.createFull()]);
  assert.equal(first.id, second.id);
  assert.equal((await fulls(session)).length, 1);
});

test("logs consecutive failures once, counts each of them, and backs off", async (t) => {
  const { open, tick, clock, counted, events, records, storage } = await setUp(t);
  const session = await open();
  storage.broken = new BackupError("backup-storage-full", "the storage has no room");
  for (let minute = 0; minute < 60; minute += 1) {
    await tick(session);
    clock.now += 60_000;
  }
  assert.ok(counted.length >= 6 && counted.length <= 30, `${counted.length} attempts in an hour`);
  assert.deepEqual(new Set(counted), new Set(["full"]));
  const messages = () => records.filter(({ operation }) => operation === "full").map(({ msg }) => msg);
  assert.deepEqual(messages(), ["a full backup failed and will be retried"]);
  assert.deepEqual(
    events.map(({ type }) => type),
    ["backup-failed"],
  );
  delete storage.broken;
  clock.now += hour;
  await tick(session);
  assert.deepEqual(messages(), ["a full backup failed and will be retried", "a full backup succeeded again"]);
  assert.deepEqual(
    events.map(({ type }) => type),
    ["backup-failed", "backup-made"],
  );
});

test("removes old backups after each full backup but keeps the verified one", async (t) => {
  const { open, tick, clock, fulls, store, storage } = await setUp(t, {
    retention: "10d",
    keep: { minimum: 1, daily: 2, weekly: 0, monthly: 0 },
    delta: { enabled: false, retention: "1h" },
  });
  const session = await open();
  await tick(session);
  const [oldest] = (await session.repository.list()).backups;
  await updateBackupStatus(store, (before) => ({ ...before, verified: oldest?.id ?? null }));
  for (let passed = 0; passed < 6; passed += 1) {
    clock.now += day;
    await tick(session);
  }
  const kept = await fulls(session);
  assert.equal(kept[0], "03-01T01:00");
  assert.equal(kept.at(-1), "03-07T01:00");
  assert.ok(kept.length <= 4, kept.join(" "));
  assert.equal((await readBackupStatus(store)).stored.full, kept.length);

  // Time without backups does not count as age, so no backups expire while the storage stays full.
  storage.broken = new BackupError("backup-storage-full", "the storage has no room");
  clock.now += 20 * day;
  await tick(session);
  assert.deepEqual(await fulls(session), kept);
});

test("removes no backups while deletion is paused", async (t) => {
  const { open, tick, clock, fulls, deletionPause } = await setUp(t, {
    keep: { minimum: 1, daily: 1, weekly: 0, monthly: 0 },
    delta: { enabled: false, retention: "1h" },
  });
  await deletionPause.extend(3 * day);
  const session = await open();
  for (let passed = 0; passed < 3; passed += 1) {
    await tick(session);
    clock.now += day;
  }
  assert.deepEqual(await fulls(session), ["03-01T01:00", "03-02T01:00", "03-03T01:00"]);
  await tick(session);
  assert.deepEqual(await fulls(session), ["03-03T01:00", "03-04T01:00"]);
});

test("a clock that is 40 days ahead deletes nothing, and its timestamps do not outlast the correction", async (t) => {
  const { open, tick, clock, fulls, store } = await setUp(t, { keep: { minimum: 1 } });
  const session = await open();
  for (let passed = 0; passed < 5; passed += 1) {
    await tick(session);
    clock.now += day;
  }
  const before = await fulls(session);
  clock.now += 40 * day;
  await tick(session);
  await session.createFull();
  clock.now -= 40 * day;
  await tick(session);
  assert.deepEqual((await fulls(session)).slice(0, 5), before);
  const { covered_until: covered, last_success: success } = await readBackupStatus(store);
  assert.deepEqual([covered, success], Array(2).fill(new Date(clock.now).toISOString()));
});

test("a new cluster does not write to another timeline, but a restored cluster continues it", async (t) => {
  const lost = await setUp(t);
  const original = await lost.open();
  const parent = await original.createFull();
  await original.close();
  const next = await setUp(t);
  next.clock.now += hour;
  const location = relative(next.directory, join(lost.directory, "backups"));
  await assert.rejects(next.open(location), {
    code: "backup-other-timeline",
    message: new RegExp(`another timeline, ${parent.timeline}.*restore\\.from.*backup\\.storage\\.prefix`),
  });
  await branchTimeline(next.store, { ancestors: [parent.timeline], backup: parent.id });
  const child = await (await next.open(location)).createFull();
  assert.deepEqual([child.generation, child.ancestors, child.parent], [2, [parent.timeline], parent.id]);
  assert.notEqual(child.timeline, parent.timeline);
});

test("a cluster whose disk was rolled back does not continue its timeline, even once its revision has caught up", async (t) => {
  const { open, store, directory } = await setUp(t);
  const session = await open();
  const { timeline, toRevision } = await session.createFull();
  await session.close();
  const settings = folderSettings(join(directory, "backups"), { storage: { encryption: false } });
  const ahead = createImage(new Map(), toRevision + 20, new Date());
  await (await openRepository(settings)).writeFull(ahead, { ...testWriter, timeline });
  await assert.rejects(open(), /rolled back to revision/);
  for (let count = 0; count < 30; count += 1)
    await store.txn({ then: [{ operation: "put", key: "kv/a", value: "1" }] });
  await assert.rejects(open(), { code: "backup-other-timeline" });
});

test("runs drills on their schedule, counted from the first backup, and records the results", async (t) => {
  const { open, tick, clock, drills, store, events } = await setUp(t, {
    drill: { enabled: true, schedule: "0 4 * * *" },
  });
  const session = await open();
  await tick(session);
  assert.equal(drills.length, 0);
  clock.now += 4 * hour;
  await tick(session);
  await tick(session);
  assert.equal(drills.length, 1);
  const latest = await readBackupStatus(store);
  assert.deepEqual([latest.drill?.rto_seconds, latest.last_verified], [2, "2026-03-01T05:00:00.000Z"]);
  assert.equal(events.filter(({ type }) => type === "drill-passed").length, 1);
});
