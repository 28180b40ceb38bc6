/** The CPU time of a search through the Qdrant API and through the native one, on the same servers and documents. */
import { randomUUID } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { ensureNeeds } from "../../../toolchain/testing/needs.mjs";
import { createNodeSetup, spawnNode } from "../../support/running-cluster.ts";
import { toCleanupScope } from "../../support/temporary.ts";
import { GrapeCluster } from "../../vectors/grape-cluster.ts";
import { cpuSeconds } from "../processes.ts";
import { batchSize, type Dataset, generateVectors, getVectors, queryCount } from "./datasets.ts";
import { post, runLoad, type Search } from "./load.ts";
import { graph, ingest } from "./targets.ts";

type Servers = Record<string, Record<string, number>>;

/** The APIs take turns, so that a change of the host's speed affects both. The first round is the warm-up. */
const rounds = 5;

async function compareApis(
  name: string,
  urls: string[],
  pids: number[],
  dataset: Dataset,
  seconds: number,
): Promise<Servers> {
  await ingest(dataset, (first) => {
    const documents = getVectors(dataset, first, batchSize).map((vector, at) => ({
      id: randomUUID(),
      content: `chunk ${first + at} of a text `.repeat(25),
      metadata: { _content_field: "page_content", metadata: { source: "docs/grape.md", page: at } },
      vector: [...vector],
    }));
    return post(`${urls[0]}/api/v1/documents/batch`, JSON.stringify({ documents }));
  });
  // The node saves its graph, and Weaviate flushes its memtables.
  await delay(urls.length === 1 ? 13_000 : 75_000);
  const toSearches = (path: string, toBody: (vector: number[]) => object): Search[] =>
    getVectors(dataset, dataset.count + batchSize, queryCount).map((query, at) => {
      const body = JSON.stringify(toBody([...query]));
      return () => post(`${urls[at % urls.length]}${path}`, body).then(() => () => []);
    });
  const apis = [
    { name, searches: toSearches("/api/v1/search", (vector) => ({ vector })) },
    {
      name: `${name}, Qdrant API`,
      searches: toSearches("/collections/default/points/query", (nearest) => ({
        query: { nearest },
        with_payload: true,
      })),
    },
  ].map((api) => ({ ...api, count: 0, cpu: 0 }));
  const readCpu = async (): Promise<number> =>
    (await Promise.all(pids.map(cpuSeconds))).reduce((sum, each) => sum + each);
  for (let round = 0; round < rounds; round += 1) {
    for (const api of apis) {
      const before = await readCpu();
      const { length } = await runLoad(api.searches, delay(1000 * seconds));
      if (round > 0) {
        api.count = api.count + length;
        api.cpu = api.cpu + (await readCpu()) - before;
      }
    }
  }
  return Object.fromEntries(apis.map((api) => [api.name, { per_cpu_second: api.count / api.cpu }]));
}

export async function measureQdrantApi(
  program: string,
  seconds: number,
): Promise<{ dataset: string; servers: Servers }> {
  Object.assign(process.env, await ensureNeeds(["etcd", "weaviate"]));
  const dataset = generateVectors(10_000, 200, 384);
  const hnsw = { m: graph.m, ef_construction: graph.efConstruction, ef_search: 64 };
  const vectors = { dimension: dataset.dimension, cache: { query_results: false }, index: { hnsw } };
  await using resources = new AsyncDisposableStack();
  const setup = { ...(await createNodeSetup({ system: "grape", vectors })), command: program };
  resources.defer(setup.remove);
  const node = await spawnNode(setup);
  const single = await compareApis("one node", [setup.url], [node.process.pid ?? 0], dataset, seconds);
  await setup.remove();
  const cluster = await GrapeCluster.create(toCleanupScope(resources), 3, { vectors });
  const { running } = cluster;
  const ids = running.others();
  for (const id of ids) running.setup(id).command = program;
  await cluster.launch(...ids);
  const urls = ids.map((id) => running.setup(id).url);
  const pids = ids.map((id) => running.process(id).pid ?? 0);
  const three = await compareApis("three members", urls, pids, dataset, seconds);
  return { dataset: `Qdrant API, ${dataset.count} x ${dataset.dimension}`, servers: { ...single, ...three } };
}
