/** Test helpers: grape members with Weaviate from the bundle, and writers that remember what was acknowledged. */
import assert from "node:assert/strict";
import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { EtcdClient } from "../../node-runtime/store/etcd/client.ts";
import { toChunks } from "../../node-runtime/workloads/vectors/chunks.ts";
import { type Result, seededVector, VectorClient } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { WeaviateClient } from "../../node-runtime/workloads/vectors/weaviate/client.ts";
import { RunningCluster } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";

export const dimension = 16;

export const documentOf = (seed: number) => ({
  id: `d${seed}`,
  content: `document ${seed}`,
  metadata: { seed },
  vector: seededVector(seed, dimension),
});

export const seedsOf = (first: number, count: number) => Array.from({ length: count }, (_, at) => first + at);

export const batchOf = (first: number, count: number) => ({
  documents: seedsOf(first, count).map(documentOf),
});

type Config = Record<string, object>;

export interface ShardReport {
  pending_moves: number;
  shard_distribution: Record<string, { shards: number }>;
  shards: { replicas: string[]; status: string; documents: number }[];
}

export class GrapeCluster {
  readonly running: RunningCluster;

  private constructor(running: RunningCluster) {
    this.running = running;
  }

  /** Documents are offloaded after a second, so that the tests read them from Weaviate. A narrow search speeds up inserts. */
  static async create(
    t: Pick<TestContext, "after">,
    members: number,
    { vectors, ...config }: Config = {},
  ): Promise<GrapeCluster> {
    const options = {
      dimension,
      weaviate: { offload_after: "1s" },
      index: { hnsw: { ef_construction: 64 } },
      ...vectors,
    };
    return new GrapeCluster(await RunningCluster.create(t, members, { system: "grape", vectors: options, ...config }));
  }

  static async start(t: TestContext, members: number, config?: Config): Promise<GrapeCluster> {
    const cluster = await GrapeCluster.create(t, members, config);
    await cluster.launch(...cluster.running.others());
    return cluster;
  }

  async launch(...ids: string[]): Promise<void> {
    for (const id of ids) this.running.launch(id);
    await this.running.ready(ids);
  }

  client(id: string): VectorClient {
    return new VectorClient(this.running.setup(id).url);
  }

  async shards(id: string): Promise<ShardReport> {
    return (await this.running.expectOk(id, "/admin/stats/shards")) as unknown as ShardReport;
  }

  /** Waits until every shard has this many ready replicas, and nothing moves. */
  untilPlaced(id: string, replicas: number): Promise<ShardReport> {
    return until(`every shard has ${replicas} replicas`, 600_000, async () => {
      const report = await this.shards(id);
      const isPlaced = report.shards.every((shard) => shard.status === "ready" && shard.replicas.length === replicas);
      return isPlaced && report.pending_moves === 0 ? report : assert.fail(JSON.stringify(report));
    });
  }

  /** Waits until all replicas are up, and those that have crashed are repaired. The repair searches for every document. */
  async untilRepaired(id: string, documents = 0): Promise<void> {
    await until("the replicas are healthy", 180_000 + 60 * documents, async () => {
      const health = JSON.stringify((await this.running.request(id, "/api/v1/health/detailed")).body);
      assert.match(health, /"vector_replicas","status":"healthy"/);
      return true;
    });
  }

  /** Reads keys directly from a member's etcd. */
  async readEtcd(id: string, prefix: string): Promise<string[]> {
    const client = new EtcdClient({ endpoints: [this.running.setup(id).engineUrl], timeoutMilliseconds: 5_000 });
    try {
      return (await client.range({ key: prefix, range_end: `${prefix}\u00ff` })).kvs.map(({ value }) =>
        value.toString(),
      );
    } finally {
      client.close();
    }
  }

  /** Waits until etcd has only references, so that Weaviate has the only copies. */
  async untilOffloaded(id: string): Promise<void> {
    await until("all documents are offloaded", 360_000, async () => {
      const values = await this.readEtcd(id, "vectors/documents/");
      return (values.length > 0 && values.every((value) => value.startsWith("@"))) || undefined;
    });
  }

  /** @param password default: the cluster's */
  async connectWeaviate(id: string, password?: string): Promise<WeaviateClient> {
    const port = this.running.setup(id).ports.weaviate;
    const [secret = ""] = await this.readEtcd(id, "vectors/weaviate/secret");
    return new WeaviateClient({ host: `127.1.${port >> 8}.${port & 255}`, port }, password ?? secret);
  }

  async weaviatePid(id: string): Promise<number> {
    const text = await readFile(join(this.running.setup(id).dataDirectory, "vector-store", "server.pid"), "utf8");
    return Number(/\d+/.exec(text)?.[0]);
  }

  async weaviateDirectory(id: string): Promise<string> {
    const home = join(this.running.setup(id).dataDirectory, "vector-store");
    return join(home, (await readdir(home)).find((name) => name.startsWith(id)) ?? "");
  }

  async repair(id: string): Promise<{ state: string; checked?: number; repaired?: number; error?: string }> {
    await this.running.expectOk(id, "/admin/cluster/repair", { method: "POST", body: { repair_type: "full_sync" } });
    return until("the repair ends", 360_000, async () => {
      const index = (await this.running.expectOk(id, "/admin/cluster/repair-status"))["index"] as { state: string };
      return index.state === "running" ? undefined : index;
    });
  }
}

/** Clients that write batches to any of the nodes until they are stopped. */
export class Writers {
  readonly acknowledged: number[] = [];
  readonly #stop = new AbortController();
  readonly #loops: Promise<void>[];
  #next: number;

  constructor(t: TestContext, clients: () => VectorClient[], count: number, pause: number, first = 1_000_000) {
    this.#next = first;
    this.#loops = Array.from({ length: count }, (_, writer) => this.#write(clients, writer, pause));
    t.after(() => {
      this.#stop.abort();
    });
  }

  /** Waits for this many further documents. */
  async untilWritten(count: number): Promise<void> {
    const goal = this.acknowledged.length + count;
    await until(`${count} documents are acknowledged`, 360_000, () =>
      Promise.resolve(this.acknowledged.length >= goal || undefined),
    );
  }

  async stop(): Promise<number[]> {
    this.#stop.abort();
    await Promise.all(this.#loops);
    return this.acknowledged;
  }

  async #write(clients: () => VectorClient[], writer: number, pause: number): Promise<void> {
    for (let round = writer; !this.#stop.signal.aborted; round += 1) {
      const size = writer === 0 ? 20 : 2;
      const batch = batchOf((this.#next += size) - size, size);
      const all = clients();
      const response = await all[round % all.length]?.send("POST", "documents/batch", batch).catch(() => undefined);
      if (response?.status === 200) this.acknowledged.push(...batch.documents.map(({ metadata }) => metadata.seed));
      await delay(pause);
    }
  }
}

/** Waits until this many members report that they have all their copies and accept writes. */
export async function untilRedundant(client: VectorClient, members: number): Promise<void> {
  await until(`${members} members have all their copies`, 360_000, async () => {
    const report = JSON.stringify((await client.send("GET", "cluster/members")).body);
    assert.equal(report.match(/"missing_copies":0,"accepts_writes":true\}/g)?.length, members, report);
    return true;
  });
}

/** Repeats a request only while a load balancer limits the rate. */
async function sendAdmitted(client: VectorClient, ...request: Parameters<VectorClient["send"]>) {
  for (let attempts = 1; ; attempts += 1) {
    const response = await client.send(...request);
    if (response.status !== 429 || attempts === 900) return response;
    await delay(100);
  }
}

/** Returns the documents that a search for their own vector does not find, with its response. */
async function findMissing(client: VectorClient, seeds: readonly number[]): Promise<Map<number, string>> {
  const missing = new Map<number, string>();
  const search = async (seed: number): Promise<void> => {
    const { body } = await sendAdmitted(client, "POST", "search", { vector: documentOf(seed).vector, top_k: 1 });
    if ((body["results"] as Result[] | undefined)?.[0]?.id !== `d${seed}`) missing.set(seed, JSON.stringify(body));
  };
  for (const chunk of toChunks(seeds, 8)) await Promise.all(chunk.map(search));
  return missing;
}

function assertNoneMissing(missing: ReadonlyMap<number, string>): true {
  assert.equal(missing.size, 0, `${missing.size} documents are missing: ${[...missing].slice(0, 3).join("; ")}`);
  return true;
}

async function assertReadable(client: VectorClient, seeds: readonly number[]): Promise<void> {
  for (const seed of seeds.filter((_, at) => at % 50 === 0)) {
    const { body } = await sendAdmitted(client, "GET", `documents/d${seed}`);
    assert.equal(body["content"], `document ${seed}`, JSON.stringify(body));
  }
}

/** The first search for each document's own vector must find it. */
export async function assertFound(client: VectorClient, seeds: readonly number[]): Promise<void> {
  assertNoneMissing(await findMissing(client, seeds));
  await assertReadable(client, seeds);
}

/** Like {@link assertFound}, for the time after a fault, while an election or the repair of the graphs may still run. */
export async function untilFound(client: VectorClient, seeds: readonly number[]): Promise<void> {
  let remaining = seeds;
  await until("every document is found by its own vector", 180_000, async () => {
    const missing = await findMissing(client, remaining);
    remaining = [...missing.keys()];
    return assertNoneMissing(missing);
  });
  await assertReadable(client, seeds);
}

/** Writes a point through the Qdrant API, and finds it through both APIs. */
export async function assertQdrantApi(client: VectorClient, seed: number): Promise<void> {
  const { vector } = documentOf(seed);
  const path = "/collections/default/points";
  const payload = { page_content: `point${seed}` };
  assert.equal((await client.sendQdrant("PUT", path, { points: [{ id: seed, vector, payload }] })).status, 200);
  const { body } = await client.sendQdrant("POST", `${path}/query`, { query: vector, limit: 1, with_payload: true });
  assert.partialDeepStrictEqual(body, { result: { points: [{ id: seed, payload }] } });
  assert.deepEqual(await client.searchIds({ query: payload.page_content }), [`${seed}`]);
}

interface ListedDocument {
  id: string;
  vector: number[];
  metadata: { seed: number };
}

/** Follows the cursor to the end. */
export async function listAll(client: VectorClient, filter: object = {}): Promise<ListedDocument[]> {
  const documents: ListedDocument[] = [];
  const path = `documents?limit=700&include_vector=true&filter=${encodeURIComponent(JSON.stringify(filter))}`;
  for (let cursor: string | null = ""; cursor !== null;) {
    const { status, body } = await client.send("GET", `${path}&cursor=${cursor}`);
    assert.equal(status, 200, JSON.stringify(body));
    documents.push(...(body["documents"] as typeof documents));
    cursor = body["next_cursor"] as string | null;
  }
  return documents;
}
