/** Tests the model records that nodes share through the store: changes, locks and disk space. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { pino } from "pino";
import { openTestStore } from "../../../store/testing/test-store.ts";
import { reservedBytes, DiskSpaceTracker } from "./disk-space.ts";
import { fakeBackend, fakeCopy } from "./testing/fake-fleet.ts";
import { ChangeLocks } from "./change-locks.ts";
import { type ChangeResult, classifyCopy, createRecord } from "./change-record.ts";
import { ModelRecords } from "./records.ts";

const log = pino({ level: "silent" });
const gibibyte = 1024 ** 3;

const reached = fakeBackend("node-1/local");
const absent = fakeBackend("node-2/local");
const past = "2001-01-01T00:00:00Z";
const future = "2040-01-01T00:00:00Z";
const changedAt = Date.parse("2026-01-02T00:00:00Z");

function copy(digest: string, modifiedAt: string) {
  return fakeCopy("tiny:latest", { digest, modifiedAt });
}

function result(digests: string[], seen = [copy("old", future)]): ChangeResult {
  return { digests, pulled: false, seen, reached: [reached], updated: digests.length > 0 ? [reached] : [] };
}

test("clocks decide only about a copy that was never seen, on a backend that missed the change", () => {
  const replaced = createRecord(result(["new"]), createRecord(result(["older"], []), undefined, 0), changedAt);
  const deleted = createRecord(result([]), undefined, changedAt);
  for (const [record, backend, digest, modifiedAt, expected] of [
    [replaced, absent, "new", past, "current"],
    [replaced, reached, "old", future, "superseded"],
    [replaced, absent, "older", future, "superseded"],
    [replaced, reached, "old", past, "later"],
    [replaced, reached, "unknown", past, "later"],
    [replaced, absent, "unknown", past, "superseded"],
    [replaced, absent, "unknown", future, "later"],
    [deleted, absent, "old", future, "superseded"],
    [deleted, absent, "old", "2030-01-01T00:00:00Z", "later"],
    [deleted, reached, "old", past, "later"],
  ] as const) {
    assert.equal(
      classifyCopy(record, backend, { digest, modifiedAt }),
      expected,
      `${backend.id} ${digest} ${modifiedAt}`,
    );
  }
});

async function startRecords(t: TestContext) {
  const store = await openTestStore(t);
  const clock = { now: changedAt };
  const records = new ModelRecords({ store, log, now: () => clock.now });
  const locks = new ChangeLocks({ store, log, onChange: () => undefined, waitMilliseconds: 0 });
  records.start();
  t.after(() => records.stop());
  await records.ready;
  const seen = async (write: () => Promise<unknown>): Promise<void> => {
    await Promise.all([new Promise<void>((resolve) => records.onChange(resolve)), write()]);
  };
  const commit = async (digests: string[]): Promise<void> => {
    const lock = await locks.acquire("tiny", "exclusive", t.signal);
    await seen(() => records.commit("tiny", result(digests), lock));
    await lock.release();
  };
  const keys = async (): Promise<string[]> =>
    (await store.range({ prefix: "inference/" })).entries.map(({ key }) => key);
  return { store, clock, records, locks, seen, commit, keys };
}

test("reads and replaces the tombstones of earlier releases, and writes tombstones that they read", async (t) => {
  const { store, records, seen, commit, keys } = await startRecords(t);
  const value = JSON.stringify({ at: changedAt });
  await seen(() => store.txn({ then: [{ operation: "put", key: "inference/deleted/Tiny:latest", value }] }));
  const { models, superseded } = records.apply({ ...absent, models: [copy("a", past), copy("b", future)] });
  assert.deepEqual([models, superseded], [[copy("b", future)], [{ ...copy("a", past), deleted: true }]]);
  await commit(["new"]);
  assert.deepEqual(await keys(), ["inference/builds/tiny:latest"]);
  await commit([]);
  assert.deepEqual(await keys(), ["inference/deleted/tiny:latest"]);
  assert.match((await store.get("inference/deleted/tiny:latest"))?.value ?? "", new RegExp(`"at":${changedAt}`));
});

test("keeps an updated backend in service until its next health check, but not if its old copy returns", async (t) => {
  const { records, commit } = await startRecords(t);
  const listed = { ...reached, models: [copy("old", future)] };
  records.apply(listed);
  await commit(["new"]);
  assert.equal(records.apply(listed).models[0]?.change?.build, "new");
  assert.deepEqual(records.apply({ ...listed, models: [...listed.models] }).models, []);
});

test("prunes a record after 90 days, unless a backend has its build", async (t) => {
  const { clock, records, commit, keys } = await startRecords(t);
  await commit(["new"]);
  await records.prune(() => false);
  clock.now += 91 * 24 * 3_600_000;
  await records.prune(() => true);
  assert.equal((await keys()).length, 1);
  await records.prune(() => false);
  assert.deepEqual(await keys(), []);
});

test("pulls share a model's lock, other changes do not, and a lost lock commits nothing", async (t) => {
  const { records, locks, keys } = await startRecords(t);
  const pull = await locks.acquire("tiny", "shared", t.signal);
  const others = [
    await locks.acquire("TINY", "shared", t.signal),
    await locks.acquire("tiny:latest2", "exclusive", t.signal),
  ];
  await assert.rejects(locks.acquire("tiny:latest", "exclusive", t.signal), { code: "conflict" });
  for (const lock of [pull, ...others]) await lock.release();
  await assert.rejects(records.commit("tiny", result(["new"]), pull), { code: "conflict" });
  assert.deepEqual(await keys(), []);
});

test("publishes free space in steps and only on change, and treats unknown space as sufficient", async (t) => {
  const store = await openTestStore(t);
  let free = 10.3 * gibibyte;
  const own = [{ id: "node-1/local", name: "local", url: "http://127.0.0.1:1", modelsDirectory: "/models" }];
  const diskSpace = new DiskSpaceTracker({
    store,
    localBackends: () => own,
    log,
    measure: () => Promise.resolve(free),
  });
  await diskSpace.announce();
  const { revision } = await store.range({ prefix: "inference/room/" });
  free -= 1_000;
  await diskSpace.announce();
  const { entries, revision: after } = await store.range({ prefix: "inference/room/" });
  assert.deepEqual(
    [entries.map(({ key, value }) => [key, value]), after],
    [[["inference/room/node-1/local", JSON.stringify({ free_bytes: 10 * gibibyte })]], revision],
  );
  const other = new DiskSpaceTracker({ store, localBackends: () => [], log });
  other.start();
  t.after(() => other.close());
  await other.ready;
  assert.equal(other.fits("node-1/local", 10 * gibibyte - reservedBytes), true);
  assert.equal(other.fits("node-1/local", 10 * gibibyte - reservedBytes + 1), false);
  assert.equal(other.fits("node-2/local", 1_000 * gibibyte), true);
});
