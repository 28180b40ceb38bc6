import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { QdrantVectorStore } from "@langchain/qdrant";
import { VectorClient } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { readSteps } from "../support/markdown.ts";
import { batchOf, dimension, documentOf } from "../vectors/grape-cluster.ts";
import { apiKey, connect } from "./cluster.ts";
import { deploy, prepare } from "./deployment.ts";
import { defineLocalTests } from "./suite.ts";
import { LocalStack } from "./targets/local-cluster.ts";

defineLocalTests("grape");

test("one collection is restored from a clone, and the others keep their later writes", async () => {
  await using cleanup = new AsyncDisposableStack();
  const deployment = await prepare(cleanup, LocalStack.createEnvironment(), "grape");
  const { stack, load } = deployment;
  await deploy(deployment);
  const client = new VectorClient(stack.first.url, apiKey);
  await client.post("collections", { name: "docs", dimension });
  await client.post("documents/batch", { collection: "docs", ...batchOf(0, 300) });
  const list = () => client.post("documents/list", { collection: "docs", limit: 1_000, include_vector: true });
  const before = await list();
  const { from, revision } = await stack.waitForBackup();
  assert.equal((await client.send("DELETE", "collections/docs")).status, 200);
  await load.write(5);

  const clone = cleanup.use(await stack.initClone());
  await clone.edit({ restore: { from, revision }, security: undefined });
  const steps = readSteps("docs/restore.md").filter(({ heading }) => heading === "Restore one Grape collection");
  // LangChain.js creates its collection again, and lists the collections before each search.
  const embed = () => Promise.resolve(documentOf(7).vector);
  const embeddings = { embedQuery: embed, embedDocuments: () => Promise.resolve([]) };
  const langChain = new QdrantVectorStore(embeddings, { url: stack.first.url, apiKey, collectionName: "docs" });
  const procedure = { isRunning: true };
  const search = async (): Promise<void> => {
    while (procedure.isRunning) {
      await langChain.similaritySearch("", 1);
      await delay(100);
    }
  };
  const restore = stack.shell(steps.map(({ commands }) => commands).join(""));
  await Promise.all([search(), restore.finally(() => (procedure.isRunning = false))]);
  assert.equal((await langChain.similaritySearch("", 1)).length, 1);

  assert.deepEqual((await list())["documents"], before["documents"]);
  assert.deepEqual(await client.searchIds({ collection: "docs", vector: documentOf(7).vector, top_k: 1 }), ["d7"]);
  await load.verify(stack.members.map(connect));
});
