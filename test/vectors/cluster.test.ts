/** Members without Weaviate, which keep their documents in etcd. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { seededVector, VectorClient } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { RunningCluster } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";

test("every member finds acknowledged writes at once, also after it was down", async (t) => {
  const running = await RunningCluster.start(t, 3, {
    system: "grape",
    vectors: { dimension: 8, weaviate: { enabled: false } },
  });
  const [first, second, third] = running.cluster.members.map(({ url }) => new VectorClient(url));
  assert.ok(first && second && third);
  const batch = (count: number, content: string) => ({
    documents: Array.from({ length: count }, (_, at) => ({
      id: `d${at}`,
      content,
      metadata: { at },
      vector: seededVector(at, 8),
    })),
  });
  await first.post("documents/batch", batch(300, "old"));
  for (let round = 0; round < 20; round += 1) {
    await (round % 2 === 0 ? first : second).post("documents", { id: "latest", content: `marker ${round}` });
    // The same request each time, which a stale cache would serve.
    assert.equal(((await third.search({ query: "marker" }))[0] as { content?: string }).content, `marker ${round}`);
  }

  // Between these writes, the searches run ahead of the read barrier that they share.
  let acknowledged = 19;
  const searchUntilLast = async (): Promise<void> => {
    for (let expected = 0; expected < 50;) {
      expected = acknowledged;
      const { content = "" } = (await third.search({ query: "marker" }))[0] as { content?: string };
      assert.ok(Number(content.split(" ")[1]) >= expected, `${content} after the write of ${expected}`);
    }
  };
  const writeSlowly = async (): Promise<void> => {
    for (; acknowledged < 50; acknowledged += 1) {
      await delay(150);
      await first.post("documents", { id: "latest", content: `marker ${acknowledged + 1}` });
    }
  };
  await Promise.all([writeSlowly(), ...Array.from({ length: 6 }, searchUntilLast)]);

  await running.kill("node-3");
  await until(
    "a leader",
    90_000,
    async () => (await first.send("DELETE", "documents/latest")).status < 500 || undefined,
  );
  assert.equal((await first.post("documents/delete", { filter: { at: { $lt: 100 } } }))["deleted"], 100);
  await second.post("documents/batch", batch(50, "new"));
  running.launch("node-3");
  await running.ready();
  for (const client of [third, first, second]) {
    assert.equal((await client.searchIds({ query: "new old", filter: { at: { $lt: 100 } }, top_k: 200 })).length, 50);
    assert.deepEqual(await client.searchIds({ vector: seededVector(7, 8), top_k: 1 }), ["d7"]);
    assert.equal((await client.send("GET", "collections/default")).body["documents"], 250);
  }

  await Promise.all([running.kill("node-1"), running.kill("node-2")]);
  const search = { vector: seededVector(7, 8), top_k: 1 };
  assert.ok((await third.send("POST", "search", search)).status >= 503);
  assert.deepEqual(await third.searchIds({ ...search, consistency: "one" }), ["d7"]);
});

test("documents get 507 before etcd reaches its quota", async (t) => {
  const running = await RunningCluster.start(t, 1, {
    system: "grape",
    consensus: { quota: "64Mi" },
    vectors: { compression: false, weaviate: { enabled: false } },
  });
  const client = new VectorClient(running.setup("node-1").url);
  const batch = (first: number) => ({
    documents: Array.from({ length: 40 }, (_, at) => ({ id: `d${first + at}`, content: `word${" ".repeat(500_000)}` })),
  });
  await client.post("documents/batch", batch(0));
  const { status, body } = await client.send("POST", "documents/batch", batch(40));
  assert.deepEqual([status, body["reason"]], [507, "store"]);
  await running.put("node-1", "other", "still writable");
  assert.equal((await client.post("documents/delete", { ids: ["d0"] }))["deleted"], 1);
});
