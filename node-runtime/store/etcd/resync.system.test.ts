import assert from "node:assert/strict";
import { after, before, test, type TestContext } from "node:test";
import { RevisionCompactedError } from "../errors.ts";
import type { Store, WatchBatch } from "../store.ts";
import { startWatch, type WatchReader } from "../testing/contract/harness.ts";
import { TestCluster } from "./testing/etcd-cluster.ts";
import { eventually } from "./testing/eventually.ts";
import { TcpProxy } from "./testing/tcp-proxy.ts";
import { openTestStore, type TestStore } from "./testing/store.ts";
import type { EtcdStoreOptions } from "./etcd-store.ts";

const timeout = 300_000;

let cluster: TestCluster;
before(async () => {
  cluster = await TestCluster.start();
});
after(() => cluster.stop());

/** Opens an empty store behind a proxy, and a second store with a direct connection. */
async function openStorePair(
  t: TestContext,
  options: Partial<EtcdStoreOptions> = {},
): Promise<{ proxy: TcpProxy; opened: TestStore; direct: Store }> {
  const proxy = await TcpProxy.start(cluster.member(0).clientUrl);
  const beside = await openTestStore(cluster.endpoints);
  await beside.store.txn({ then: [{ operation: "deleteRange", prefix: "" }] });
  const opened = await openTestStore([proxy.url], options);
  t.after(async () => {
    await opened.close();
    await beside.close();
    await proxy.close();
  });
  return { proxy, opened, direct: beside.store };
}

async function putMany(store: Store, count: number, value = ""): Promise<number> {
  let last = 0;
  for (let index = 0; index < count; index += 1) {
    const key = `r/${index % 10}`;
    ({ revision: last } = await store.txn({ then: [{ operation: "put", key, value: `${index}${value}` }] }));
  }
  return last;
}

async function waitForDisconnect({ monitor }: TestStore): Promise<void> {
  await eventually("the cut is noticed", () => monitor.current === undefined);
}

function getRevisions(batches: readonly WatchBatch[]): number[] {
  return batches.map(({ revision }) => revision);
}

function assertWithoutGap(batches: readonly WatchBatch[], first: number, last: number): void {
  assert.deepEqual(
    getRevisions(batches),
    Array.from({ length: last - first + 1 }, (_, index) => first + index),
  );
}

test("the cache and the watches resume without a gap after a disconnect", { timeout }, async (t) => {
  const { proxy, opened, direct } = await openStorePair(t);
  const watch = await startWatch(opened.store, { prefix: "r/", previousValue: true });
  const first = (await putMany(direct, 5)) - 4;
  for (let cut = 0; cut < 3; cut += 1) {
    proxy.cut();
    await putMany(direct, 50);
    proxy.restore();
    await putMany(direct, 5);
  }
  proxy.cut();
  await waitForDisconnect(opened);
  const last = await putMany(direct, 5);
  assert.notEqual((await opened.store.get("r/4", { consistency: "stale" }))?.modRevision, last);
  proxy.restore();
  const batches = await watch.readThrough(last);
  assertWithoutGap(batches, first, last);
  // By then each of the ten keys has been written.
  for (const event of batches.slice(15).flatMap(({ events }) => events))
    assert.equal(event.previous?.key.slice(0, 2), "r/");
  await eventually("it is connected", () => opened.monitor.current !== undefined);
  assert.deepEqual(await opened.store.range({ prefix: "" }), await direct.range({ prefix: "" }));
  await watch.close();
});

/** Returns the error that ends the watch. */
async function getFailure(watch: WatchReader): Promise<unknown> {
  return watch.readThrough(Number.MAX_SAFE_INTEGER).catch((error: unknown) => error);
}

for (const cacheBytes of [64 * 1024 * 1024, 0]) {
  const name = cacheBytes === 0 ? "a store without a cache" : "the cache";
  test(
    `after a compaction during a disconnect, ${name} is correct and watches get an error`,
    { timeout },
    async (t) => {
      const { proxy, opened, direct } = await openStorePair(t, { cacheBytes });
      await putMany(direct, 20);
      const watch = await startWatch(opened.store, { prefix: "r/" });
      const before = await opened.store.get("r/0");
      proxy.cut();
      await waitForDisconnect(opened);
      const last = await putMany(direct, 100);
      await direct.txn({ then: [{ operation: "delete", key: "r/1" }] });
      await direct.compact(last);
      if (cacheBytes > 0) assert.deepEqual(await opened.store.get("r/0", { consistency: "stale" }), before);
      const failed = getFailure(watch);
      proxy.restore();
      await eventually("it is connected", () => opened.monitor.current !== undefined);
      const wanted = await direct.range({ prefix: "" });
      assert.deepEqual(await opened.store.range({ prefix: "" }), wanted);
      assert.deepEqual(await opened.store.range({ prefix: "", consistency: "stale" }), wanted);
      const error = await failed;
      assert.ok(error instanceof RevisionCompactedError, String(error));
      assert.equal(error.compactRevision, last);
      const again = await startWatch(opened.store, { prefix: "r/", fromRevision: last });
      assert.deepEqual(getRevisions(await again.readThrough(last + 1)), [last, last + 1]);
      await again.close();
      assert.partialDeepStrictEqual(await opened.store.status(), {
        compactRevision: last,
        keys: wanted.entries.length,
      });
    },
  );
}

test("evicts a prefix that is too large and restores it when it fits", { timeout }, async (t) => {
  const { opened, direct } = await openStorePair(t, { cacheBytes: 200_000 });
  const { store } = opened;
  const watch = await startWatch(store, { prefix: "", previousValue: true });
  const first = (await store.status()).revision + 1;
  const putLarge = async (count: number, text: string): Promise<void> => {
    for (let index = 0; index < count; index += 1) {
      await store.txn({ then: [{ operation: "put", key: `c/${index}`, value: text.repeat(1000) }] });
      const entry = await store.get(`c/${index}`);
      assert.equal(entry?.value[0], text);
    }
  };
  assert.equal(store.cached, true);
  await putLarge(300, "a");
  await eventually("the prefix is evicted", () => !store.cached);
  assert.deepEqual(await store.range({ prefix: "c/" }), await direct.range({ prefix: "c/" }));
  assert.deepEqual(
    await store.range({ prefix: "c/", limit: 3, order: "descending", consistency: "stale" }),
    await direct.range({ prefix: "c/", limit: 3, order: "descending" }),
  );
  assert.equal((await store.status()).keys, 300);
  await putLarge(20, "b");
  for (let index = 50; index < 300; index += 1) {
    await store.txn({ then: [{ operation: "delete", key: `c/${index}` }] });
  }
  await eventually("the prefix is restored", () => store.cached);
  await putLarge(50, "c");
  assert.equal(store.cached, true);
  assert.deepEqual(await store.range({ prefix: "" }), await direct.range({ prefix: "" }));
  const last = (await store.status()).revision;
  const batches = await watch.readThrough(last);
  assertWithoutGap(batches, first, last);
  for (const { events } of batches) {
    for (const event of events) {
      const created = event.type === "put" && event.entry.version === 1;
      assert.equal(event.previous === null, created, "every change tells what was there before");
    }
  }
  await watch.close();
});

test("small prefixes stay cached under load, after a restart and after a resync", { timeout }, async (t) => {
  const options = { cacheBytes: 100_000 };
  const { proxy, opened, direct } = await openStorePair(t, options);
  const put = (key: string, value: string) => direct.txn({ then: [{ operation: "put", key, value }] });
  const smallKeys = ["kv/a", "tasks/queue/a"];
  for (const key of smallKeys) await put(key, "small");
  await Promise.all(Array.from({ length: 500 }, (_, index) => put(`tasks/log/${index}`, "v".repeat(1000))));

  const assertCachedUnderLoad = async ({ store, client }: TestStore): Promise<void> => {
    await store.get("kv/a");
    const range = t.mock.method(client, "range");
    const workers = smallKeys.map(async (key) => {
      for (let round = 0; round < 25; round += 1) {
        await put(key, `${round}`);
        const log = await store.range({ prefix: "tasks/log/1", limit: 1 });
        const stale = await store.range({ prefix: key, consistency: "stale" });
        assert.ok(stale.revision >= log.revision);
        assert.equal(stale.entries[0]?.value, `${round}`);
        await put(key, "latest");
        assert.equal((await store.get(key))?.value, "latest");
      }
    });
    await Promise.all(workers);
    const fetched = range.mock.calls.map((call) => String(call.arguments[0].key));
    range.mock.restore();
    assert.ok(fetched.includes("tasks/log/1"));
    // On a busy host, the feed may occasionally lag for longer than a stale read waits.
    assert.ok(fetched.filter((key) => smallKeys.includes(key)).length <= 2);
    assert.equal((await store.status()).keys, 502);
  };
  await assertCachedUnderLoad(opened);

  const restarted = await openTestStore(cluster.endpoints, options);
  t.after(() => restarted.close());
  await assertCachedUnderLoad(restarted);

  proxy.cut();
  await waitForDisconnect(opened);
  await put("kv/a", "missed");
  await direct.compact((await put("kv/a", "missed again")).revision);
  proxy.restore();
  await eventually("it is connected", () => opened.monitor.current !== undefined);
  await assertCachedUnderLoad(opened);

  await direct.txn({ then: [{ operation: "deleteRange", start: "tasks/log/10", end: "tasks/log/9" }] });
  for (const { store } of [opened, restarted]) {
    await eventually("the prefix is restored", () => store.cached);
    assert.deepEqual(await store.range({ prefix: "" }), await direct.range({ prefix: "" }));
  }
});

test("a watch from an old revision receives large revisions intact, then live events", { timeout }, async (t) => {
  const { opened, direct } = await openStorePair(t);
  const value = "v".repeat(100 * 1024);
  const count = 8;
  const first = (await direct.range({ prefix: "", limit: 1 })).revision + 1;
  for (let index = 0; index < count; index += 1) {
    await direct.txn({
      then: Array.from({ length: 12 }, (_, number) => ({ operation: "put", key: `large/${number}`, value })),
    });
  }
  // This store is opened after the writes, so it must fetch them from etcd.
  const late = await openTestStore(cluster.endpoints);
  t.after(() => late.close());
  const watch = await startWatch(late.store, { prefix: "large/", fromRevision: first, previousValue: true });
  const last = (await direct.txn({ then: [{ operation: "put", key: "large/0", value: "" }] })).revision;
  const batches = await watch.readThrough(last);
  assertWithoutGap(batches, first, last);
  assert.deepEqual(
    batches.map(({ events }) => events.length),
    [...Array.from({ length: count }, () => 12), 1],
  );
  await watch.close();
  assert.equal(opened.store.cached, true);
});

test("a consumer that stalls for thousands of revisions receives them all", { timeout }, async (t) => {
  const { opened } = await openStorePair(t);
  const watch = await startWatch(opened.store, { prefix: "r/", previousValue: true });
  const last = await putMany(opened.store, 3000);
  const first = last - 2999;
  const firstBatch = await watch.nextEvents();
  const more = await putMany(opened.store, 500);
  assertWithoutGap([firstBatch, ...(await watch.readThrough(more))], first, more);
  await watch.close();
});
