/** A grape node from the bundle: crashes, limits and access. */
import assert from "node:assert/strict";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { seededVector, VectorClient } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { mountDisk, unmountDisk } from "../support/disk.ts";
import { createNodeSetup, type SpawnedNode, spawnNode } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";

async function createNode(t: TestContext, config: object) {
  const setup = await createNodeSetup({ system: "grape", ...config });
  const cleanups = [() => setup.remove()];
  let node: SpawnedNode | undefined;
  const stop = async (signal: NodeJS.Signals) => {
    node?.process.kill(signal);
    await node?.ended;
  };
  t.after(async () => {
    await stop("SIGKILL");
    for (const cleanup of cleanups.reverse()) await cleanup();
  });
  const start = async () => (node = await spawnNode(setup));
  return { setup, start, stop, cleanups, client: new VectorClient(setup.url), data: join(setup.directory, "data") };
}

const batchOf = (first: number, count: number, dimension: number) => ({
  documents: Array.from({ length: count }, (_, at) => ({
    id: `${first + at}`,
    vector: seededVector(first + at, dimension),
  })),
});

test("every acknowledged document is found by its own vector after 20 kills, and after the index is deleted", async (t) => {
  const { start, stop, client, data } = await createNode(t, { vectors: { dimension: 16 } });
  const acknowledged: { id: string; vector: number[] }[] = [];
  let next = 0;
  for (let kill = 0; kill < 20; kill += 1) {
    await start();
    const goal = acknowledged.length + 100;
    const writers = Array.from({ length: 16 }, async (_, writer) => {
      for (;;) {
        const count = writer === 0 ? 150 : 5;
        const batch = batchOf((next += count) - count, count, 16);
        const response = await client.send("POST", "documents/batch", batch).catch(() => undefined);
        if (response === undefined) return;
        if (response.status === 200) acknowledged.push(...batch.documents);
      }
    });
    while (acknowledged.length < goal) await delay(5);
    await delay(3 * kill);
    await stop(kill % 7 === 3 ? "SIGTERM" : "SIGKILL");
    await Promise.all(writers);
    if (kill % 7 === 3) {
      // The next kills then start from a saved graph.
      await start();
      await stop("SIGKILL");
    }
  }
  for (const deleteIndex of [false, true]) {
    if (deleteIndex) await rm(join(data, "vector-index"), { recursive: true });
    await start();
    await until(
      "the graph is complete",
      180_000,
      async () => (await client.send("GET", "collections/default")).body["status"] === "ready" || undefined,
    );
    for (let at = 0; at < acknowledged.length; at += 16) {
      const documents = acknowledged.slice(at, at + 16);
      const found = await Promise.all(documents.map(({ vector }) => client.searchIds({ vector, top_k: 1 })));
      assert.deepEqual(
        found.flat(),
        documents.map(({ id }) => id),
      );
    }
    await stop("SIGTERM");
  }
  t.diagnostic(`${acknowledged.length} documents acknowledged`);
});

test(
  "a full disk rejects writes until space is freed, and searches keep working",
  { skip: process.getuid?.() !== 0 },
  async (t) => {
    const { start, client, data, cleanups } = await createNode(t, { vectors: { dimension: 4 } });
    await mkdir(data);
    await mountDisk(data, "100m");
    cleanups.push(() => unmountDisk(data));
    await start();
    for (const round of [0, 1]) {
      await client.post("documents/batch", batchOf(10 * round, 10, 4));
      await writeFile(join(data, "filler"), Buffer.alloc(91 * 1024 * 1024));
      const { status, body } = await client.send("POST", "documents/batch", batchOf(100, 10, 4));
      assert.deepEqual([status, body["reason"]], [507, "disk"]);
      assert.deepEqual(await client.searchIds({ vector: seededVector(3, 4), top_k: 1 }), ["3"]);
      assert.equal((await client.send("DELETE", `documents/${round}`)).status, 200);
      await rm(join(data, "filler"));
    }
  },
);

test("vectors beyond the memory limit get 507, and large batches are parsed", async (t) => {
  // The graphs get an eighth of this limit, which is about 1,000 vectors of this dimension.
  const resources = { requests: { memory: "256Mi" }, limits: { memory: "512Mi" } };
  const vectors = { dimension: 16_384, index: { hnsw: { m: 4, ef_construction: 16 } } };
  const { start, client } = await createNode(t, {
    vectors,
    resources,
    storage: { database: { memory_limit: "64Mi" } },
  });
  await start();
  const toBatch = (first: number) => ({
    documents: Array.from({ length: 400 }, (_, at) => ({
      id: `${first + at}`,
      vector: Array.from({ length: 16_384 }, (_zero, position) => Number(position === first + at)),
    })),
  });
  for (const first of [0, 400]) await client.post("documents/batch", toBatch(first));
  const { status, body } = await client.send("POST", "documents/batch", toBatch(800));
  assert.deepEqual([status, body["reason"]], [507, "memory"]);
  assert.equal((await client.search({ vector: toBatch(0).documents[0]?.vector })).length, 10);
  assert.equal((await client.send("GET", "collections/default")).body["documents"], 800);
});

test("roles and daily quotas apply, also to cached searches", async (t) => {
  const key = (name: string) => `sk-${name}-0123456789abcdef`;
  const api_keys = [
    { key: key("writer"), name: "writer", permissions: ["writer"], quotas: { documents_per_day: 5 } },
    { key: key("searcher"), name: "searcher", permissions: ["searcher"], quotas: { searches_per_day: 2 } },
    { key: key("stranger"), name: "stranger", permissions: ["metrics:read"] },
  ];
  const { start, setup } = await createNode(t, {
    vectors: { dimension: 4 },
    security: { auth: { enabled: true }, api_keys },
  });
  await start();
  const status = async (name: string | undefined, method: string, path: string, body?: object) =>
    (await new VectorClient(setup.url, name && key(name)).send(method, path, body)).status;
  const statuses = [];
  for (const count of [3, 3, 2]) statuses.push(await status("writer", "POST", "documents/batch", batchOf(0, count, 4)));
  for (const name of ["searcher", "stranger", undefined, "searcher", "searcher"]) {
    statuses.push(await status(name, "POST", "search", { vector: [1, 0, 0, 0] }));
  }
  statuses.push(
    await status("searcher", "GET", "documents/0"),
    await status("searcher", "POST", "documents/delete", { ids: ["0"] }),
  );
  assert.deepEqual(statuses, [200, 429, 200, 200, 403, 401, 200, 429, 403, 403]);
  const scrape = async (name: string) =>
    (await fetch(`${setup.url}/metrics`, { headers: { "x-api-key": key(name) } })).status;
  assert.deepEqual([await scrape("stranger"), await scrape("searcher"), await scrape("unknown")], [200, 403, 401]);
});
