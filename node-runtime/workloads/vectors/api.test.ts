import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { json } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { weaviate } from "@quorumkit/schema/internal/workloads/vectors/engine.ts";
import { startTestNode, temporaryDirectory, testConfig } from "../../node/testing/in-process-node.ts";
import { writeTestCertificate } from "../../tls/testing/certificates.ts";
import { allowsStale } from "./read-barrier.ts";
import { WriteAdmission } from "./routes/write-admission.ts";
import { vectorSettings } from "./settings.ts";
import { testApiContract } from "./testing/api-contract.ts";
import { VectorClient } from "./testing/client.ts";
import { testOperations } from "./testing/operations-contract.ts";
import { testQdrantApi } from "./testing/qdrant-contract.ts";
import { testSearchFeatures } from "./testing/search-contract.ts";
import { testTenants } from "./testing/tenant-contract.ts";
import type { Collection } from "./types.ts";
import { describeLaunch } from "./weaviate/environment.ts";
import { defineClass } from "./weaviate/classes.ts";

async function start(t: TestContext, vectors: object, sections = {}) {
  const node = await startTestNode(t, { system: "grape", vectors: { dimension: 3, ...vectors }, ...sections });
  return { client: new VectorClient(node.url) };
}

testApiContract(start);
testOperations(start);
testTenants(start);
testQdrantApi(start);
testSearchFeatures(start, "usearch");

test("text is embedded, and a failing endpoint changes nothing and reveals no key", async (t) => {
  const { certFile, keyFile } = await writeTestCertificate(await temporaryDirectory(t));
  const [cert, key] = await Promise.all([readFile(certFile, "utf8"), readFile(keyFile, "utf8")]);
  const batches: number[] = [];
  const server = createServer({ cert, key }, (request, response) => {
    void json(request).then((body) => {
      const { input } = body as { input: string[] };
      batches.push(input.length);
      if (input.includes("fail"))
        response.writeHead(401).end(JSON.stringify({ error: `bad ${request.headers.authorization}` }));
      else
        response.end(
          JSON.stringify({
            data: input.map((text, index) => ({ index, embedding: [/cat|kitten/.test(text) ? 1 : -1, 1] })).reverse(),
          }),
        );
    });
  }).listen(0, "127.0.0.1");
  t.after(() => server.close());
  await once(server, "listening");
  const url = `https://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
  const embedding = { url, model: "m", api_key: "embedding-secret", batch_size: 2, ca_certificate: cert };
  const { client } = await start(t, { embedding });
  await client.post("documents/batch", { documents: ["car", "cat", "bus"].map((id) => ({ id, content: id })) });
  assert.deepEqual(batches.slice(-2), [2, 1]);
  assert.deepEqual(await client.searchIds({ query: "kitten", top_k: 1 }), ["cat"]);
  const failed = await client.send("POST", "documents/batch", {
    documents: ["a", "b", "fail"].map((id) => ({ id, content: id })),
  });
  assert.deepEqual(
    [failed.status, failed.body["detail"]],
    [
      502,
      'body documents[2].content (ID "fail"): cannot embed text with model m: the endpoint responded with 401: bad Bearer (hidden)',
    ],
  );
  const { body } = await client.send("GET", "collections/default");
  assert.deepEqual([body["documents"], body["dimension"], body["embedding_model"]], [3, 2, "m"]);
});

test("applies the configured distance and the limits of a request", async (t) => {
  const vectors = { distance: "l2", max_collections: 1, writes: { max_batch_size: 2 }, search: { max_results: 5 } };
  const { client } = await start(t, vectors);
  const documents = [9, 1, 5].map((x) => ({ id: `d${x}`, vector: [x, 0, 0] }));
  const tooMany = await client.send("POST", "documents/batch", { documents });
  assert.match(String(tooMany.body["detail"]), /vectors\.writes\.max_batch_size/);
  await client.post("documents/batch", { documents: documents.slice(0, 2) });
  const results = await client.search({ vector: [2, 0, 0], top_k: 5 });
  assert.deepEqual(
    results.map(({ distance }) => distance),
    [1, 7],
  );
  const tooDeep = await client.send("POST", "search", { vector: [2, 0, 0], top_k: 5, offset: 1 });
  assert.match(String(tooDeep.body["detail"]), /more than vectors\.search\.max_results \(5\)/);
  const second = await client.send("POST", "collections", { name: "second" });
  assert.match(String(second.body["detail"]), /vectors\.max_collections/);
});

const mebibyte = 1024 * 1024;
const configure = (vectors: object) => testConfig("/unused", { system: "grape", vectors });

test("a write waits while max_concurrent batches run or the buffer is full", () => {
  const settings = vectorSettings(configure({ writes: { max_concurrent: 2, buffer_size: "3Mi" } }));
  const admission = new WriteAdmission(() => settings);
  const admitted: string[] = [];
  const enqueue = (name: string, isBatch: boolean, bytes: number) =>
    admission.enqueue({ bytes, isBatch, admit: () => admitted.push(name) });
  const [finishFirst] = ["first", "second", "third"].map((name) => enqueue(name, true, 1));
  const finishLarge = enqueue("large", false, 2 * mebibyte);
  enqueue("overflowing", false, mebibyte);
  assert.deepEqual(admitted.splice(0), ["first", "second", "large"]);
  finishFirst?.();
  assert.deepEqual(admitted.splice(0), ["third"]);
  finishLarge();
  assert.deepEqual(admitted, ["overflowing"]);
});

test("read_consistency applies to reads that specify none", () => {
  const vectors = { read_consistency: "one" };
  const settings = vectorSettings(configure(vectors));
  assert.deepEqual([allowsStale(undefined, settings), allowsStale("quorum", settings)], [true, false]);
  assert.equal(allowsStale(undefined, vectorSettings(configure({}))), false);
});

test("the caches together stay within cache.size", () => {
  const getMebibytes = (vectors: object) => {
    const { index, resultCache } = vectorSettings(configure(vectors));
    return [index.pageCacheBytes / mebibyte, resultCache && resultCache.bytes / mebibyte];
  };
  assert.deepEqual(getMebibytes({ cache: { size: "40Mi" } }), [10, 10]);
  assert.deepEqual(getMebibytes({ cache: { metadata: "3Mi", queries: "5Mi" } }), [3, 5]);
  assert.deepEqual(getMebibytes({ cache: { size: "40Mi", queries: "36Mi" } }), [4, 36]);
  assert.deepEqual(getMebibytes({ cache: { size: "40Mi", metadata: "40Mi" } }), [40, null]);
  assert.deepEqual(getMebibytes({ cache: { query_results: false } }), [32, null]);
});

test("the index options reach the local index and Weaviate's class", () => {
  const index = {
    quantization: "binary",
    rebuild_threshold: 1_234,
    hnsw: { m: 12, ef_construction: 34, ef_search: 56 },
  };
  const settings = vectorSettings(configure({ index, search: { threads: 11 }, shards: { count: 7 } }));
  const { shape, rebuildThreshold, searchThreads } = settings.index;
  assert.deepEqual([shape, rebuildThreshold, searchThreads], [{ m: 12, efConstruction: 34, binary: true }, 1_234, 11]);
  const collection = { uid: "0123456789abcdef", distance: "dot" } as Collection;
  const define = ({ index, weaviate, search }: typeof settings) =>
    defineClass(
      collection,
      { generation: 1, shape: index.shape, shards: weaviate.shards },
      { factor: 1, ef: search.ef },
    );
  assert.partialDeepStrictEqual(define(settings), {
    vectorIndexConfig: { maxConnections: 12, efConstruction: 34, ef: 56, bq: { enabled: true } },
    shardingConfig: { desiredCount: 7 },
  });
  const flat = vectorSettings(configure({ index: { type: "flat" } }));
  assert.partialDeepStrictEqual(define(flat), { vectorIndexType: "flat" });
});

test("the Weaviate options reach its process and its supervisor", () => {
  const config = configure({ weaviate: { raft_port: 9100, binary: "/opt/weaviate", start_timeout: "7m" } });
  const launch = { name: "a", address: "127.0.0.1", directory: "/unused", secret: "", memoryLimit: 1, peers: [] };
  assert.partialDeepStrictEqual(describeLaunch({ ...launch, mode: "bootstrap" }, config).env, {
    RAFT_PORT: "9100",
    RAFT_INTERNAL_RPC_PORT: "9101",
    RAFT_JOIN: "a:9100",
  });
  assert.partialDeepStrictEqual(weaviate.settings(config), { binary: "/opt/weaviate", startTimeout: "7m" });
});
