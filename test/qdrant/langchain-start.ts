/** The steps of the getting-started page for Qdrant of LangChain.js. The connector reads QDRANT_URL and QDRANT_API_KEY. */
import assert from "node:assert/strict";
import type { DocumentInterface } from "@langchain/core/documents";
import { QdrantVectorStore } from "@langchain/qdrant";

const words = ["raft", "leader", "paxos", "sourdough"];
const embed = (text: string) => [...words.map((word) => Number(text.toLowerCase().includes(word))), 0.1];
const embeddings = {
  embedDocuments: (texts: string[]) => Promise.resolve(texts.map(embed)),
  embedQuery: (text: string) => Promise.resolve(embed(text)),
};
const getSources = (documents: DocumentInterface[]) => documents.map(({ metadata }) => metadata["source"] as string);

const store = await QdrantVectorStore.fromExistingCollection(embeddings, { collectionName: "langchain-js" });
const documents = [
  { pageContent: "Raft elects a leader", metadata: { source: "paper" } },
  { pageContent: "The leader in Raft sends heartbeats, unlike in Paxos", metadata: { source: "blog" } },
  { pageContent: "A leader can step down", metadata: { source: "wiki" } },
  { pageContent: "Sourdough rises overnight", metadata: { source: "book" } },
];
await store.addDocuments(documents);

const [[best, score] = assert.fail()] = await store.similaritySearchWithScore("raft leader", 1);
assert.deepEqual(
  [best.pageContent, best.metadata, score.toFixed(4)],
  ["Raft elects a leader", { source: "paper" }, "1.0000"],
);
const filter = { must: [{ key: "metadata.source", match: { value: "wiki" } }] };
assert.deepEqual(getSources(await store.asRetriever({ k: 2, filter }).invoke("raft")), ["wiki"]);
assert.deepEqual(getSources(await store.maxMarginalRelevanceSearch("raft leader", { k: 2, lambda: 0.9 })), [
  "paper",
  "book",
]);
await store.delete({ ids: [best.id ?? ""] });
await store.delete({ filter });
assert.deepEqual(getSources(await store.similaritySearch("raft leader", 10)), ["blog", "book"]);
