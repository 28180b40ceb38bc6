/** The requests of applications that are too large to install, in the order in which their connectors send them. */
import assert from "node:assert/strict";
import { randomUUID } from "node:crypto";
import { QdrantVectorStore } from "@langchain/qdrant";

const { QDRANT_URL: url = "", QDRANT_API_KEY: apiKey = "" } = process.env;

async function send<Result>(method: string, path: string, body?: object): Promise<Result> {
  const headers = { "api-key": apiKey, "content-type": "application/json" };
  const response = await fetch(url + path, { method, headers, body: body === undefined ? null : JSON.stringify(body) });
  assert.equal(response.status, 200, `${method} ${path}: ${await response.clone().text()}`);
  return ((await response.json()) as { result: Result }).result;
}

type Points = { id: string; payload: Record<string, unknown>; vector: number[] }[];

/** It sends a whole file in columns, here about 9 MB. */
async function replayAnythingLlm(): Promise<void> {
  const path = "/collections/my-workspace";
  const ids = Array.from({ length: 300 }, () => randomUUID());
  const vectors = ids.map((_, row) => Array.from({ length: 1_536 }, (_value, at) => Math.sin((row + 1) * (at + 1))));
  const payloads = ids.map((_, row) => ({ title: "manual.pdf", text: `chunk ${row}` }));
  await send("GET", "/cluster");
  await send("PUT", path, { vectors: { size: 1_536, distance: "Cosine" } });
  await send("GET", path);
  await send("PUT", `${path}/points?wait=true`, { batch: { ids, vectors, payloads } });
  assert.deepEqual(await send("POST", `${path}/points/count`, { exact: true }), { count: 300 });
  const found = await send<Points>("POST", `${path}/points/search`, {
    vector: vectors[7],
    limit: 4,
    offset: 0,
    with_payload: true,
  });
  assert.deepEqual(found[0]?.payload, payloads[7]);
  await send("POST", `${path}/points/delete?wait=true`, { points: ids });
  assert.deepEqual(await send("POST", `${path}/points/count`, { exact: true }), { count: 0 });
  await send("DELETE", path);
}

async function replayDify(): Promise<void> {
  const path = "/collections/Vector_index_0b1c_Node";
  const graph = {
    m: 0,
    payload_m: 16,
    ef_construct: 100,
    full_scan_threshold: 10_000,
    max_indexing_threads: 0,
    on_disk: false,
  };
  const replicas = { replication_factor: 1, write_consistency_factor: 1 };
  await send("GET", "/collections");
  await send("PUT", `${path}?timeout=20`, {
    vectors: { size: 2, distance: "Cosine" },
    hnsw_config: graph,
    ...replicas,
  });
  await send("PUT", `${path}/index?wait=true`, { field_name: "group_id", field_schema: "keyword" });
  const schema = { type: "text", tokenizer: "multilingual", min_token_len: 2, max_token_len: 20, lowercase: true };
  await send("PUT", `${path}/index?wait=true`, { field_name: "page_content", field_schema: schema });
  const points = ["Raft elects a Leader", "共识算法选举领导者", "Sourdough"].map((text, at) => {
    const id = randomUUID();
    return { id, vector: [1, at], payload: { page_content: text, metadata: { doc_id: id }, group_id: "dataset" } };
  });
  await send("PUT", `${path}/points?wait=true`, { points });
  const inDataset = { key: "group_id", match: { value: "dataset" } };
  const view = { with_payload: true, with_vector: true, limit: 2 };
  const findText = async (text: string): Promise<string[]> => {
    const filter = { must: [inDataset, { key: "page_content", match: { text } }] };
    return (await send<{ points: Points }>("POST", `${path}/points/scroll`, { filter, ...view })).points.map(
      ({ id }) => id,
    );
  };
  const [raft, chinese] = points.map(({ id }) => id);
  assert.deepEqual([await findText("leader"), await findText("选举")], [[raft], [chinese]]);
  const search = { vector: [1, 0], filter: { must: [inDataset] }, score_threshold: 0.8, ...view };
  assert.deepEqual(
    (await send<Points>("POST", `${path}/points/search`, search)).map(({ id }) => id),
    [raft],
  );
  await send("POST", `${path}/points/delete?wait=true`, {
    filter: { must: [{ key: "metadata.doc_id", match: { any: [raft] } }] },
  });
  assert.deepEqual(await findText("leader"), []);
}

/** Its node wraps LangChain.js, which sends all chunks at once. Without a filter, it passes an empty one. */
async function replayN8n(): Promise<void> {
  const embed = (text: string): number[] => [1, Number(text)];
  const embeddings = {
    embedDocuments: (texts: string[]) => Promise.resolve(texts.map(embed)),
    embedQuery: (text: string) => Promise.resolve(embed(text)),
  };
  const options = { collectionName: "n8n", collectionConfig: { vectors: { size: 2, distance: "Euclid" } } } as const;
  const documents = Array.from({ length: 2_001 }, (_, at) => ({
    pageContent: String(at),
    metadata: { batch: at % 10 },
  }));
  await QdrantVectorStore.fromDocuments(documents, embeddings, options);
  const store = await QdrantVectorStore.fromExistingCollection(embeddings, { collectionName: "n8n" });
  assert.equal((await store.similaritySearch("2000", 1, {}))[0]?.pageContent, "2000");
  const filter = { should: [{ key: "metadata.batch", match: { value: 7 } }] };
  assert.equal((await store.similaritySearch("2000", 1, filter))[0]?.pageContent, "1997");
}

await replayAnythingLlm();
await replayDify();
await replayN8n();
