import assert from "node:assert/strict";
import { once } from "node:events";
import { readdir, rename, truncate, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { until } from "../../../test/support/until.ts";
import { startTestNode, temporaryDirectory } from "../../node/testing/in-process-node.ts";
import { openEmbeddedStore } from "../../store/embedded/embedded-store.ts";
import { documentsPrefix } from "./layout.ts";
import { indexVersion } from "./local-index/database.ts";
import { seededVector, VectorClient } from "./testing/client.ts";
import { testLargeCollection } from "./testing/large-contract.ts";
import { testAgainstModel } from "./testing/model-contract.ts";

async function start(t: TestContext, vectors: object, dataDirectory?: string) {
  const config = { system: "grape", vectors };
  const node = await startTestNode(t, config, dataDirectory === undefined ? {} : { dataDirectory });
  return { node, client: new VectorClient(node.url) };
}

testAgainstModel(start);
testLargeCollection(start);

test("a node rebuilds a truncated graph and a corrupted index from the store", async (t) => {
  const directory = await temporaryDirectory(t);
  const inIndex = async (suffix: string) =>
    join(
      directory,
      "vector-index",
      (await readdir(join(directory, "vector-index"))).find((file) => file.endsWith(suffix)) ?? "",
    );
  const documents = Array.from({ length: 200 }, (_, at) => ({ id: `d${at}`, vector: seededVector(at, 8) }));
  for (const [corrupt, message] of [
    [() => Promise.resolve(), /caught up/],
    [async () => truncate(await inIndex(".usearch"), 500), /checksum .* does not match/],
    [async () => writeFile(await inIndex(".db"), "garbage".repeat(2_000)), /corrupted, so it is rebuilt/],
  ] as const) {
    await corrupt();
    const { node, client } = await start(t, { dimension: 8, search: { threads: 2 } }, directory);
    if (message.source === "caught up") await client.post("documents/batch", { documents });
    const found = await Promise.all(documents.map(({ vector }) => client.searchIds({ vector, top_k: 1 })));
    assert.deepEqual(
      found.flat(),
      documents.map(({ id }) => id),
    );
    assert.match(node.records.map(({ msg }) => String(msg)).join("\n"), message);
    await node.stop();
  }
});

test("a node replaces the index of an earlier version, and keeps duplicates over a restart", async (t) => {
  const directory = await temporaryDirectory(t);
  const index = join(directory, "vector-index");
  const documents = Array.from({ length: 300 }, (_, at) => ({ id: `d${at}`, vector: seededVector(at % 150, 8) }));
  for (const step of ["write", "upgrade", "restart"]) {
    if (step === "upgrade") await rename(join(index, `index-v${indexVersion}.db`), join(index, "index-v1.db"));
    const oldFiles = step === "upgrade" ? await readdir(index) : [];
    const { node, client } = await start(t, { dimension: 8 }, directory);
    if (step === "write") await client.post("documents/batch", { documents });
    await until("the graph is complete", 90_000, async () => {
      return (await client.send("GET", "collections/default")).body["status"] === "ready" || undefined;
    });
    for (const [at, { id, vector }] of documents.slice(0, 150).entries()) {
      assert.deepEqual((await client.searchIds({ vector, top_k: 2 })).sort(), [id, `d${at + 150}`].sort());
    }
    await node.stop();
    assert.ok((await readdir(index)).every((file) => !oldFiles.includes(file)));
  }
});

test("a cached search result expires after query_ttl", async (t) => {
  const { node, client } = await start(t, { cache: { query_ttl: "1s" } });
  await client.post("documents", { id: "a", content: "cat" });
  let hits = "0";
  const isCached = async (): Promise<boolean> => {
    const before = hits;
    await client.search({ query: "cat" });
    const metrics = await (await fetch(`http://127.0.0.1:${node.metricsPort}/metrics`)).text();
    hits = /^grape_search_cache_hits_total (\d+)$/m.exec(metrics)?.[1] ?? assert.fail();
    return hits !== before;
  };
  await until("the result is cached", 90_000, async () => (await isCached()) || undefined);
  await until("the result has expired", 90_000, async () => !(await isCached()) || undefined);
});

test("an embedding endpoint that does not respond runs into the search's timeout or its own", async (t) => {
  const server = createServer((request, response) => {
    void text(request).then((body) => body.includes("hang") || response.end('{"data":[{"embedding":[1,0]}]}'));
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.close().closeAllConnections();
  });
  const endpoint = { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`, model: "m" };
  // With the default timeouts, the other limit of each node would apply first.
  const searcher = await start(t, { embedding: { ...endpoint, timeout: "8s" }, search: { timeout: "100ms" } });
  await searcher.client.post("documents", { id: "a", content: "cat" });
  assert.match(
    String((await searcher.client.send("POST", "search", { query: "hang" })).body["detail"]),
    /vectors\.search\.timeout/,
  );
  const embedder = await start(t, { embedding: { ...endpoint, timeout: "2s" } });
  await embedder.client.post("documents", { id: "a", content: "cat" });
  assert.match(
    String((await embedder.client.send("POST", "search", { query: "hang" })).body["detail"]),
    /vectors\.embedding\.timeout/,
  );
});

test("stores a batch in transactions of batch_size documents, compressed unless compression is off", async (t) => {
  const documents = ["a", "b", "c", "d", "e"].map((id) => ({ id, content: "word ".repeat(1_000) }));
  const write = async (vectors: object) => {
    const { node, client } = await start(t, vectors);
    await client.post("documents/batch", { documents });
    await node.stop();
    const store = await openEmbeddedStore({ directory: join(node.dataDirectory, "store") });
    const { entries } = await store.range({ prefix: documentsPrefix });
    await store.close();
    const transactions = new Set(entries.map(({ modRevision }) => modRevision)).size;
    return { transactions, isCompressed: entries.every(({ value }) => value.length < 1_000) };
  };
  assert.deepEqual(await write({ writes: { batch_size: 2 } }), { transactions: 3, isCompressed: true });
  assert.deepEqual(await write({ compression: false }), { transactions: 1, isCompressed: false });
});
