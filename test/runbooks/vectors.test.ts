/** Runbooks of the vectors workload, on three members with Weaviate. */
import { rename } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { VectorClient } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { MockOllama } from "../support/mock-ollama/server.ts";
import { assertFound, batchOf, dimension, seedsOf } from "../vectors/grape-cluster.ts";
import { readPage } from "./page.ts";
import { RunbookRunner } from "./runbook-runner.ts";

test("vectors", async (t) => {
  const endpoint = await MockOllama.start();
  t.after(() => endpoint.refuse());
  endpoint.set({ models: [{ name: "embedder:latest" }] });
  const runner = await RunbookRunner.start(t, {
    system: "grape",
    nodes: {
      vectors: {
        max_documents: 101,
        weaviate: { offload_after: "1s" },
        cache: { query_results: false },
        embedding: { url: `${endpoint.url}/v1`, model: "embedder" },
      },
    },
  });
  const { cluster } = runner.observed;
  const client = new VectorClient(cluster.setup("node-1").url);
  await client.post("collections", { name: "default", dimension, embed: false });
  await client.post("collections", { name: "texts" });
  await client.post("documents/batch", batchOf(0, 100));

  await runner.follow({
    alert: "VectorCapacity",
    cause: () => client.post("documents/batch", batchOf(100, 1)),
    actions: { "delete documents": () => client.post("documents/delete", { ids: ["d100"] }) },
  });

  const searching = setInterval(() => {
    client.send("POST", "search?collection=texts", { query: "text" }).catch(() => undefined);
  }, 200);
  t.after(() => {
    clearInterval(searching);
  });
  await runner.follow({
    alert: "EmbeddingFailing",
    cause: () => endpoint.refuse(),
    actions: { "load the model": () => endpoint.accept() },
  });

  await runner.follow({
    alert: "VectorReplicasDegraded",
    cause: () => cluster.kill("node-3"),
    actions: {
      "move `vector-store/` out": async () => {
        const { dataDirectory } = cluster.setup("node-3");
        await rename(join(dataDirectory, "vector-store"), `${dataDirectory}.corrupted`);
        cluster.launch("node-3");
        await cluster.ready();
      },
    },
  });
  await assertFound(new VectorClient(cluster.setup("node-3").url), seedsOf(0, 100));

  await t.test("the commands of runbooks whose scenario is not reproduced", async () => {
    for (const alert of ["VectorIndexDown", "HighSearchLatency"]) {
      for (const block of (await readPage(alert)).blocks) await runner.take(block, { alert });
    }
  });
});
