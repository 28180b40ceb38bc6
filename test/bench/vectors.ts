/** Vector search on one node over HTTP, compared with usearch in this process. Both have the same graph settings and recall. */
import { readFileSync } from "node:fs";
import { Agent, request } from "node:http";
import { text } from "node:stream/consumers";
import { setImmediate, setTimeout as delay } from "node:timers/promises";
import { exactSearch, Index, MetricKind, ScalarKind } from "usearch";
import { parseCpuTime } from "../../node-runtime/fault-tolerance/detection/usage.ts";
import { seededVector } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { Random } from "../support/random.ts";
import { createNodeSetup, spawnNode } from "../support/running-cluster.ts";
import { percentile, readRssMegabytes } from "./measure.ts";

const [count, dimension, clusters, queryCount, clients, batchSize] = [100_000, 128, 200, 300, 16, 2_000];
const targetRecall = 0.98;

/** Returns a unit vector near one of the cluster centers. */
function createVector(seed: number): Float32Array {
  const center = seededVector(-1 - new Random(seed).below(clusters), dimension);
  const sum = seededVector(seed, dimension).map((noise, at) => noise + (center[at] ?? 0));
  const norm = Math.hypot(...sum);
  return Float32Array.from(sum, (value) => value / norm);
}

function readCpuSeconds(pid: number | undefined): number {
  return (parseCpuTime(readFileSync(`/proc/${pid}/stat`, "utf8")) ?? NaN) / 1000;
}

export async function measureVectors(seconds: number, program: string): Promise<Record<string, unknown>> {
  const data = Array.from({ length: count }, (_, at) => createVector(at));
  const queries = Array.from({ length: queryCount }, (_, at) => createVector(10 * count + at));
  const flat = new Float32Array(count * dimension);
  for (const [at, vector] of data.entries()) flat.set(vector, at * dimension);
  const truth = queries.map(
    (query) => new Set(Array.from(exactSearch(flat, query, dimension, 10, MetricKind.IP, 1).keys, String)),
  );
  const recallOf = (found: string[][]): number =>
    found.flatMap((ids, at) => ids.filter((id) => truth[at]?.has(id))).length / (10 * queryCount);

  const config = { system: "grape", vectors: { dimension, cache: { query_results: false } } };
  const setup = { ...(await createNodeSetup(config)), command: program };
  const agent = new Agent({ keepAlive: true });
  const post = (path: string, body: string): Promise<string> =>
    new Promise((resolve, reject) => {
      const options = { method: "POST", agent, headers: { "content-type": "application/json" } };
      const sent = request(`${setup.url}/api/v1/${path}`, options, (response) => {
        text(response).then((received) => {
          if (response.statusCode === 200) resolve(received);
          else reject(new Error(received));
        }, reject);
      });
      sent.on("error", reject).end(body);
    });
  const toBatch = (first: number): string => {
    const ids = Array.from({ length: batchSize }, (_, at) => first + at);
    return JSON.stringify({
      documents: ids.map((id) => ({ id: `${id}`, vector: [...(data[id] ?? createVector(id))] })),
    });
  };
  let node = await spawnNode(setup);
  try {
    const shape = { connectivity: 32, expansion_add: 400, expansion_search: 1, multi: false };
    const peer = new Index({ dimensions: dimension, metric: MetricKind.IP, quantization: ScalarKind.F32, ...shape });
    const building = (async (): Promise<void> => {
      for (const [at, vector] of data.entries()) {
        peer.add(BigInt(at), vector, 1);
        if (at % 20 === 0) await setImmediate();
      }
    })();
    const began = performance.now();
    for (let first = 0; first < count; first += batchSize) await post("documents/batch", toBatch(first));
    const ingestSeconds = (performance.now() - began) / 1000;
    await building;
    // The node saves its graph and ends its parser thread when it is idle.
    await delay(13_000);

    const load = async (bodies: string[], until: Promise<unknown>): Promise<number[]> => {
      const stop = new AbortController();
      const latencies: number[] = [];
      const loops = Array.from({ length: clients }, async (_, client) => {
        for (let at = client; !stop.signal.aborted; at += clients) {
          const start = performance.now();
          await post("vectors/search", bodies[at % queryCount] ?? "");
          latencies.push(performance.now() - start);
        }
      });
      await Promise.all([...loops, until.finally(stop.abort.bind(stop))]);
      return latencies;
    };
    const searchPeer = (ef: number): string[][] =>
      queries.map((query) => Array.from(peer.search(query, ef, 1).keys.subarray(0, 10), String));
    const toBodies = (ef: number): string[] => queries.map((query) => JSON.stringify({ vector: [...query], ef }));
    const lowest = [16, 24, 32, 48, 64, 96].find((ef) => recallOf(searchPeer(ef)) >= targetRecall) ?? 128;
    const searches = [];
    for (const ef of new Set([lowest, 128])) {
      const bodies = toBodies(ef);
      const responses = await Promise.all(bodies.map((body) => post("vectors/search", body)));
      const found = responses.map((body) =>
        (JSON.parse(body) as { results: { id: string }[] }).results.map(({ id }) => id),
      );
      await load(bodies, delay(2_000));
      const cpuBefore = readCpuSeconds(node.process.pid);
      const latencies = await load(bodies, delay(1000 * seconds));
      const perCpuSecond = latencies.length / (readCpuSeconds(node.process.pid) - cpuBefore);
      const peerBefore = process.cpuUsage();
      for (let round = 0; round < 20; round += 1) for (const query of queries) peer.search(query, ef, 1);
      const { user, system } = process.cpuUsage(peerBefore);
      const peerPerCpuSecond = (20 * queryCount * 1e6) / (user + system);
      searches.push({
        ...{ ef, recall: recallOf(found), per_cpu_second: perCpuSecond, p95_ms: percentile(latencies, 0.95) },
        ...{ usearch_recall: recallOf(searchPeer(ef)), usearch_per_cpu_second: peerPerCpuSecond },
        ratio: perCpuSecond / peerPerCpuSecond,
      });
    }
    const memory = await readRssMegabytes(node.process.pid);
    const stats = (await (await fetch(`${setup.url}/admin/stats`)).json()) as {
      activity: { index_memory_bytes: number };
    };
    const duringIngest = await load(toBodies(lowest), post("documents/batch", toBatch(count)));
    node.process.kill();
    await node.ended;
    node = await spawnNode(setup);
    return {
      searches,
      ingested_per_second: count / ingestSeconds,
      p95_ms_during_ingest: percentile(duringIngest, 0.95),
      resident_mib: memory,
      index_mib: stats.activity.index_memory_bytes / 2 ** 20,
      restart_seconds: node.readyAfter / 1000,
    };
  } finally {
    agent.destroy();
    node.process.kill();
    await node.ended;
    await setup.remove();
  }
}

export function describeVectors(report: Record<string, unknown>): string {
  const format = (_name: string, value: unknown): unknown =>
    typeof value === "number" ? Number(value.toPrecision(3)) : value;
  return `Vector search, ${count} x ${dimension} clustered, ${clients} clients\n${JSON.stringify(report, format, 2)}`;
}
