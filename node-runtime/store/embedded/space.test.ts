import assert from "node:assert/strict";
import { rm } from "node:fs/promises";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { test, type TestContext } from "node:test";
import { until } from "../../../test/support/until.ts";
import { put, run, startWatch } from "../testing/contract/harness.ts";
import { RevisionCompactedError, StoreFullError } from "../errors.ts";
import type { Store } from "../store.ts";
import { openEmbeddedStore } from "./embedded-store.ts";
import { createMemoryDirectory } from "./testing/memory-directory.ts";

const large = "x".repeat(100_000);
const megabyte = 1_000_000;

/** Returns a fixture that can reopen the store in one directory repeatedly. */
async function createFixture(t: TestContext) {
  const directory = await createMemoryDirectory();
  let store: Awaited<ReturnType<typeof openEmbeddedStore>> | undefined;
  t.after(async () => {
    await store?.close();
    await rm(directory, { recursive: true });
  });
  const open = async (options: Omit<Parameters<typeof openEmbeddedStore>[0], "directory">) => {
    await store?.close();
    store = await openEmbeddedStore({ directory, ...options });
    return store;
  };
  return { open, file: join(directory, "store.sqlite") };
}

async function fill(store: Store, count: number, getKey: (index: number) => string): Promise<void> {
  for (let index = 0; index < count; index += 1) await put(store, getKey(index), large);
}

async function waitForSizeBelow(store: Store, bytes: number): Promise<void> {
  await until("the files have shrunk", 90_000, async () => {
    const { sizeBytes, walBytes } = await store.status();
    return Number(sizeBytes) + Number(walBytes) < bytes || undefined;
  });
}

test("retains fewer large revisions: a watch that keeps up misses none and a late watch gets a compaction error", async (t) => {
  const store = await (await createFixture(t)).open({ historyLimit: 100 });
  const watch = await startWatch(store, { key: "one" });
  const watched = watch.readThrough(51);
  await fill(store, 50, () => "one");
  assert.equal((await watched).length, 50);
  await watch.close();
  const { revision, compactRevision } = await store.status();
  // A budget of 1 MB at 200 kB per revision.
  assert.ok(revision - compactRevision >= 3 && revision - compactRevision <= 5, `compacted at ${compactRevision}`);
  const late = store.watch({ key: "one", fromRevision: compactRevision - 1 })[Symbol.asyncIterator]();
  await assert.rejects(late.next(), RevisionCompactedError);
});

test("shrinks the file and the WAL after a large deletion", async (t) => {
  const store = await (await createFixture(t)).open({ historyLimit: 100 });
  await fill(store, 100, (index) => `gone/${index}`);
  await put(store, "stays", large);
  await run(store, { operation: "deleteRange", prefix: "gone/" });
  await put(store, "later", "1");
  await waitForSizeBelow(store, 2 * megabyte);
  assert.equal((await store.get("stays"))?.value, large);
});

test("at the limit, trims the history and then rejects growing writes, even after a restart, until space is freed", async (t) => {
  const { open } = await createFixture(t);
  const healthChanges: boolean[] = [];
  const options = {
    maximumBytes: 3 * megabyte,
    additions: { keys: ["kv/", "task/"], values: ["kv/"] },
    onHealthChange: (healthy: boolean) => healthChanges.push(healthy),
  };
  let store = await open(options);
  await put(store, "task/1", "waits");
  await fill(store, 50, () => "kv/0");
  await assert.rejects(
    fill(store, 50, (index) => `kv/${index}`),
    { outcome: "not-applied", message: /storage\.max_size/ },
  );
  store = await open(options);
  const { keys, healthy, lastError, sizeBytes } = await store.status();
  assert.deepEqual([healthy, lastError?.code, healthChanges], [false, "no_space", [false, false]]);
  assert.ok(keys > 25 && Number(sizeBytes) < 3.5 * megabyte, `${keys} keys in ${String(sizeBytes)} bytes`);

  const before = await store.checksum();
  await assert.rejects(put(store, "task/2", ""), StoreFullError);
  const longer = { operation: "put", key: "kv/0", value: `${large}x` } as const;
  await assert.rejects(run(store, { operation: "delete", key: "task/1" }, longer), StoreFullError);
  assert.deepEqual(await store.checksum(), before);

  await put(store, "kv/0", large);
  await put(store, "task/1", "has ended well");
  await run(store, { operation: "put", key: "own", value: "1", lease: (await store.grantLease(60_000)).id });
  store.setSizeLimit(4 * megabyte);
  await put(store, "kv/more", large);
  store.setSizeLimit(3 * megabyte);
  await assert.rejects(put(store, "kv/new", "1"), StoreFullError);
  await run(store, { operation: "deleteRange", prefix: "kv/1" });
  await put(store, "kv/new", "1");
  assert.deepEqual(healthChanges.slice(2), [true, false, true]);
});

test("vacuums a non-shrinkable file from an earlier release and keeps all its data", async (t) => {
  const { open, file } = await createFixture(t);
  let store = await open({});
  await run(store, { operation: "put", key: "leased", value: "1", lease: (await store.grantLease(600_000)).id });
  await fill(store, 50, (index) => `key/${index % 3}`);
  const before = await store.checksum();
  await store.close();
  const earlier = new DatabaseSync(file);
  earlier.exec("PRAGMA auto_vacuum = NONE; VACUUM");
  assert.equal(earlier.prepare("PRAGMA auto_vacuum").get()?.["auto_vacuum"], 0);
  earlier.close();

  store = await open({ historyLimit: 100 });
  assert.ok(store.canShrink);
  assert.deepEqual(await store.checksum(), before);
  await waitForSizeBelow(store, 2 * megabyte);
});
