import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { StoreFullError, StoreUnavailableError } from "../errors.ts";
import { TestCluster } from "./testing/etcd-cluster.ts";
import { eventually } from "./testing/eventually.ts";
import { openTestStore } from "./testing/store.ts";

test("a full etcd rejects writes with a quota error but still allows deletes", { timeout: 300_000 }, async (t) => {
  const cluster = await TestCluster.start({ flags: ["--quota-backend-bytes=8388608"] });
  t.after(() => cluster.stop());
  const opened = await openTestStore(cluster.endpoints);
  t.after(() => opened.close());
  const { store, monitor, client } = opened;
  const value = "v".repeat(1024 * 1024);
  const put = (key: string, text: string) => store.txn({ then: [{ operation: "put", key, value: text }] });
  const fill = async (): Promise<void> => {
    for (let count = 0; count < 20; count += 1) await put(`k${count}`, value);
  };
  const full = await fill().catch((error: unknown) => error);
  assert.ok(full instanceof StoreUnavailableError, String(full));
  // etcd checks the quota again after applying a write, and returns the same error.
  assert.equal(full.outcome, "unknown");
  assert.match(full.message, /quota/);
  await eventually("etcd complains", () => (monitor.current?.errors.length ?? 0) > 0);
  const status = await store.status();
  assert.deepEqual([status.healthy, status.lastError?.code], [false, "no_space"]);

  const results = await Promise.allSettled([
    put("small", "1"),
    store.txn({ then: [{ operation: "deleteRange", prefix: "k" }] }),
    put("other", "1"),
  ]);
  assert.deepEqual(
    results.map((result) => result.status),
    ["rejected", "fulfilled", "rejected"],
  );
  assert.deepEqual((await store.range({ prefix: "" })).entries, []);

  await store.compact((await store.status()).revision);
  await client.defragment();
  await client.disarmAlarm(monitor.current?.memberId ?? "0", "NOSPACE");
  await monitor.poll();
  assert.equal((await store.status()).healthy, true);
  await put("small", "1");
});

test("a burst of new keys stops before the alarm, and other writes continue", { timeout: 300_000 }, async (t) => {
  const cluster = await TestCluster.start({ flags: ["--quota-backend-bytes=33554432"] });
  t.after(() => cluster.stop());
  const additions = { keys: ["kv/", "task/"], values: ["kv/"] };
  const opened = await openTestStore(cluster.endpoints, { additions, requestTimeoutMilliseconds: 60_000 });
  t.after(() => opened.close());
  const { store, monitor } = opened;
  const value = "v".repeat(100_000);
  const put = (key: string, text: string) => ({ then: [{ operation: "put", key, value: text }] }) as const;
  await store.txn(put("task/1", ""));
  const results = await Promise.allSettled(
    Array.from({ length: 500 }, (_, index) => store.txn(put(`kv/${index}`, value))),
  );
  assert.ok(results.every((result) => result.status === "fulfilled" || result.reason instanceof StoreFullError));
  assert.deepEqual((await monitor.poll())?.errors, []);
  for (let index = 0; (monitor.current?.sizeInUseBytes ?? 0) < 0.9 * 33554432; index += 1) {
    await delay(200);
    await store.txn({ ...put(`kv/replicated-${index}`, value), ignoresSizeLimit: true });
  }
  await assert.rejects(store.txn(put("kv/0", `${value}v`)), StoreFullError);
  assert.equal((await store.status()).lastError?.code, "size_limit");
  await store.txn(put("kv/0", "smaller"));
  await assert.rejects(store.txn(put("task/1", value)), StoreFullError);
  await store.txn(put("task/1", "cancelled"));
  await store.txn(put("internal", "1"));
});
