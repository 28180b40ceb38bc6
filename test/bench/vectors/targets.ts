/** Loads a dataset into each server, and measures its searches. All servers use the same graph options. */
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { Collection } from "../../../node-runtime/workloads/vectors/types.ts";
import { toBytes } from "../../../node-runtime/workloads/vectors/layout.ts";
import { defineClass } from "../../../node-runtime/workloads/vectors/weaviate/classes.ts";
import type { WeaviateClient } from "../../../node-runtime/workloads/vectors/weaviate/client.ts";
import { encodeId } from "../../../node-runtime/workloads/vectors/weaviate/filters.ts";
import type { SearchRequest } from "../../../node-runtime/workloads/vectors/weaviate/generated/messages.ts";
import {
  batchObjects,
  search as searchMethod,
} from "../../../node-runtime/workloads/vectors/weaviate/generated/methods.ts";
import { readVersion, toUuid } from "../../../node-runtime/workloads/vectors/weaviate/objects.ts";
import { ensureNeeds } from "../../../toolchain/testing/needs.mjs";
import { freePorts } from "../../support/ports.ts";
import { createNodeSetup, spawnNode } from "../../support/running-cluster.ts";
import { temporaryFolder, toCleanupScope } from "../../support/temporary.ts";
import { until } from "../../support/until.ts";
import { GrapeCluster } from "../../vectors/grape-cluster.ts";
import { percentile, readRssMegabytes } from "../measure.ts";
import { cpuSeconds, startProgram } from "../processes.ts";
import { providePython } from "../../support/toolchain.ts";
import { batchSize, type Dataset, getVectors, requirements } from "./datasets.ts";
import { measureSearches, post, runLoad, type Search, type SearchReport } from "./load.ts";

/** The defaults of usearch. With the kit's own defaults, loading all servers would take hours. */
export const graph = { m: 16, efConstruction: 128 };

export interface Trial {
  readonly dataset: Dataset;
  readonly queries: readonly Float32Array[];
  readonly ef: number;
  readonly seconds: number;
  /** The executable of the node. */
  readonly program: string;
  readonly recallOf: (found: string[][]) => number;
}

/** By server. */
export type Reports = Record<string, SearchReport & Record<string, number | null>>;

const toOptions = ({ dataset, ef }: Trial, quantization = "none") => ({
  dimension: dataset.dimension,
  cache: { query_results: false },
  index: { quantization, hnsw: { m: graph.m, ef_construction: graph.efConstruction, ef_search: ef } },
});

export function toBatch(dataset: Dataset, first: number): string {
  const documents = getVectors(dataset, first, batchSize).map((vector, at) => ({
    id: `${first + at}`,
    vector: [...vector],
  }));
  return JSON.stringify({ documents });
}

/** Encodes in advance, because usearch's ingestion has no client whose time could count. */
function encodeBatches({ count }: Dataset, encode: (first: number) => string): (first: number) => Buffer {
  const bodies = Array.from({ length: count / batchSize }, (_, at) => Buffer.from(encode(at * batchSize)));
  return (first) => bodies[first / batchSize] as Buffer;
}

/** @returns the vectors per second */
export async function ingest({ count }: Dataset, write: (first: number) => Promise<unknown>): Promise<number> {
  const began = performance.now();
  for (let first = 0; first < count; first += batchSize) await write(first);
  return (1000 * count) / (performance.now() - began);
}

function toNodeSearches({ queries }: Trial, urls: readonly string[], consistency?: string): Search[] {
  return queries.map((query, at) => {
    const body = JSON.stringify({ vector: [...query], consistency });
    return async () => {
      const response = await post(`${urls[at % urls.length]}/api/v1/vectors/search`, body);
      return () => (JSON.parse(response) as { results: { id: string }[] }).results.map(({ id }) => id);
    };
  });
}

export async function measureNode(trial: Trial, quantization: "none" | "bfloat16" | "binary"): Promise<Reports> {
  const { dataset, program } = trial;
  const config = { system: "grape", vectors: toOptions(trial, quantization) };
  const setup = { ...(await createNodeSetup(config)), command: program };
  let node = await spawnNode(setup);
  try {
    const write = (body: string | Buffer): Promise<string> => post(`${setup.url}/api/v1/documents/batch`, body);
    const healthLatencies: number[] = [];
    const bodies = encodeBatches(dataset, (first) => toBatch(dataset, first));
    const startCpu = await cpuSeconds(node.process.pid ?? 0);
    const perSecond = await ingest(dataset, async (first) => {
      const written = write(bodies(first));
      while ((await Promise.race([written, delay(20)])) === undefined) {
        const start = performance.now();
        await (await fetch(`${setup.url}/health`)).text();
        healthLatencies.push(performance.now() - start);
      }
    });
    const perCpuSecond = dataset.count / ((await cpuSeconds(node.process.pid ?? 0)) - startCpu);
    // The node saves its graph and ends its parser thread when it is idle.
    await delay(13_000);
    const searches = toNodeSearches(trial, [setup.url]);
    const report = await measureSearches(searches, [node.process.pid ?? 0], trial);
    const resident = await readRssMegabytes(node.process.pid);
    const stats = await fetch(`${setup.url}/admin/stats`);
    const { activity } = (await stats.json()) as { activity: { index_memory_bytes: number } };
    const duringIngest = await runLoad(searches, write(toBatch(dataset, dataset.count)));
    node.process.kill();
    await node.ended;
    node = await spawnNode(setup);
    return {
      [quantization === "none" ? "one node" : `one node, ${quantization}`]: {
        ...report,
        p95_ms_during_ingest: percentile(duringIngest, 0.95),
        ingested_per_second: perSecond,
        ingested_per_cpu_second: perCpuSecond,
        max_health_ms_during_ingest: percentile(healthLatencies, 1),
        resident_mib: resident,
        index_mib: activity.index_memory_bytes / 2 ** 20,
        restart_seconds: node.readyAfter / 1000,
      },
    };
  } finally {
    node.process.kill();
    await node.ended;
    await setup.remove();
  }
}

export async function measureChroma(trial: Trial): Promise<Reports> {
  const { dataset, queries, ef } = trial;
  using folder = temporaryFolder();
  const [port = 0] = await freePorts(1);
  const command = [await providePython(requirements), "-c", "from chromadb.cli.cli import app; app()", "run"];
  const server = startProgram([...command, "--host", "127.0.0.1", "--port", `${port}`, "--path", folder.path], {
    log: join(folder.path, "log"),
    environment: { ANONYMIZED_TELEMETRY: "False" },
  });
  try {
    const collections = `http://127.0.0.1:${port}/api/v2/tenants/default_tenant/databases/default_database/collections`;
    const hnsw = { space: "ip", max_neighbors: graph.m, ef_construction: graph.efConstruction, ef_search: ef };
    const definition = JSON.stringify({ name: "bench", configuration: { hnsw } });
    const { id } = JSON.parse(await until("Chroma responds", 180_000, () => post(collections, definition))) as {
      id: string;
    };
    const bodies = encodeBatches(dataset, (first) => {
      const embeddings = getVectors(dataset, first, batchSize).map((vector) => [...vector]);
      const ids = embeddings.map((_, at) => `${first + at}`);
      return JSON.stringify({ ids, embeddings });
    });
    const perSecond = await ingest(dataset, (first) => post(`${collections}/${id}/add`, bodies(first)));
    const searches = queries.map((query): Search => {
      const include = ["distances", "documents", "metadatas"];
      const body = JSON.stringify({ query_embeddings: [[...query]], n_results: 10, include });
      return async () => {
        const response = await post(`${collections}/${id}/query`, body);
        return () => (JSON.parse(response) as { ids: string[][] }).ids.flat();
      };
    });
    return {
      Chroma: {
        ...(await measureSearches(searches, [server.process.pid ?? 0], trial)),
        ingested_per_second: perSecond,
      },
    };
  } finally {
    await server.stop();
  }
}

/** Writes only IDs and vectors to a second class with the same graph, and waits for all three replicas. */
async function ingestDirectly(client: WeaviateClient, { dataset, ef }: Trial): Promise<number> {
  const collection = { uid: "", distance: "cosine" } as Collection;
  const settings = { generation: 0, shape: { ...graph, binary: false }, shards: 1 };
  await client.rest("POST", "schema", { ...defineClass(collection, settings, { factor: 3, ef }), class: "Direct" });
  return ingest(dataset, async (first) => {
    const objects = getVectors(dataset, first, batchSize).map((vector, at) => ({
      collection: "Direct",
      uuid: toUuid({ id: `${first + at}`, revision: 1 }),
      vector_bytes: toBytes(vector),
      properties: {
        non_ref_properties: { fields: [{ key: "key", value: { string_value: encodeId(`${first + at}`) } }] },
      },
    }));
    const [failure] = (await client.call(batchObjects, { objects, consistency_level: "ALL" }, 300_000)).errors;
    if (failure !== undefined) throw new Error(failure.error);
  });
}

/** Starts three members, and writes the dataset. */
async function loadCluster(trial: Trial, resources: AsyncDisposableStack, weaviate: object) {
  const { dataset, program } = trial;
  Object.assign(process.env, await ensureNeeds(["etcd", "weaviate"]));
  const vectors = { ...toOptions(trial), weaviate };
  const cluster = await GrapeCluster.create(toCleanupScope(resources), 3, { vectors });
  const { running } = cluster;
  const ids = running.others();
  for (const id of ids) running.setup(id).command = program;
  await cluster.launch(...ids);
  const urls = ids.map((id) => running.setup(id).url);
  const perSecond = await ingest(dataset, (first) =>
    post(`${urls[0]}/api/v1/documents/batch`, toBatch(dataset, first)),
  );
  return { cluster, ids, urls, perSecond, pids: ids.map((id) => running.process(id).pid ?? 0) };
}

/** Measures three members without Weaviate. */
export async function measureReplicas(trial: Trial): Promise<Reports> {
  await using resources = new AsyncDisposableStack();
  const { urls, pids, perSecond } = await loadCluster(trial, resources, { enabled: false });
  // The members save their graphs when they are idle.
  await delay(13_000);
  const report = await measureSearches(toNodeSearches(trial, urls), pids, trial);
  return { "three replicas": { ...report, ingested_per_second: perSecond } };
}

/** Kills all members, and returns the seconds from their readiness to the first search that succeeds. */
async function measureRecovery(cluster: GrapeCluster, [search]: readonly Search[]): Promise<number> {
  const ids = cluster.running.others();
  await Promise.all(ids.map((id) => cluster.running.kill(id)));
  await cluster.launch(...ids);
  const readyAt = performance.now();
  await until("a search succeeds", 3_600_000, async () => search?.());
  return (performance.now() - readyAt) / 1000;
}

/**
 * Measures three members, and then their Weaviate instances directly over gRPC. Each instance has all vectors.
 * @param comparesIngestion whether to write the dataset a second time, directly to Weaviate
 */
export async function measureCluster(trial: Trial, comparesIngestion = true): Promise<Reports> {
  const { queries } = trial;
  await using resources = new AsyncDisposableStack();
  const options = { enabled: true, offload_after: "1s" };
  const { cluster, ids, urls, pids, perSecond } = await loadCluster(trial, resources, options);
  // Weaviate flushes its memtables after a minute, and the offloading ends before that.
  await delay(75_000);
  const clients = await Promise.all(ids.map((id) => cluster.connectWeaviate(id)));
  for (const client of clients) {
    resources.defer(() => {
      client.disconnect("the benchmark has ended");
    });
  }
  const schema = await clients[0]?.rest<{ classes: { class: string }[] }>("GET", "schema");
  const direct = queries.map((query, at): Search => {
    const request: SearchRequest = {
      collection: schema?.classes[0]?.class ?? "",
      limit: 10,
      consistency_level: "ONE",
      uses_127_api: true,
      near_vector: { vector_bytes: toBytes(query) },
      properties: { non_ref_properties: ["key", "head"] },
      metadata: { uuid: true, distance: true },
    };
    return async () => {
      const response = await clients[at % clients.length]?.call(searchMethod, request, 30_000);
      return () => response?.results.map((result) => readVersion(result).id) ?? [];
    };
  });
  const searches = toNodeSearches(trial, urls);
  const quorum = await measureSearches(searches, pids, trial);
  const one = await measureSearches(toNodeSearches(trial, urls, "one"), pids, trial);
  const alone = await measureSearches(direct, await Promise.all(ids.map((id) => cluster.weaviatePid(id))), trial);
  const directPerSecond = comparesIngestion ? await ingestDirectly(clients[0] as WeaviateClient, trial) : null;
  const recoverySeconds = await measureRecovery(cluster, searches);
  return {
    "three members": { ...quorum, ingested_per_second: perSecond, crash_to_search_seconds: recoverySeconds },
    "three members, consistency one": { ...one },
    Weaviate: { ...alone, ingested_per_second: directPerSecond },
  };
}
