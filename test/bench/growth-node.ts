/** A node of the growth benchmark: starts it, sends it requests and reads its CPU time. */
import { readdir, readFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import { join } from "node:path";
import type { Store } from "../../node-runtime/store/store.ts";
import { openTestStore } from "../../node-runtime/store/etcd/testing/store.ts";
import { openEmbeddedStore } from "../../node-runtime/store/embedded/embedded-store.ts";
import { requestJson, type JsonRequestOptions } from "../support/json-request.ts";
import {
  createCluster,
  createNodeSetup,
  type MemberSetup,
  type NodeSetup,
  type SpawnedNode,
  spawnNode,
} from "../support/running-cluster.ts";
import { getProcessTree } from "./processes.ts";
import { sampleValue } from "./measure.ts";

export const engines = ["embedded", "etcd", "etcd without cache"] as const;

export type Engine = (typeof engines)[number];

/** Capacity for the largest size, and claims that outlast the measurement. */
const tasks = { max_queued: 1_000_000, heartbeat_timeout: "1h" };

/** Keeps the read path the same for all sizes. With the default cache, only the largest would be read from etcd. */
const cacheSizes = { etcd: "1Gi", "etcd without cache": "0B" };

export interface GrowthNode {
  readonly url: string;
  /** @throws if the request is rejected */
  readonly request: <Body>(path: string, options?: JsonRequestOptions) => Promise<Body>;
  /** Total CPU time of all threads of the node and its engines. */
  readonly cpuMicroseconds: () => Promise<number>;
  readonly stop: () => Promise<void>;
}

const configs = {
  coordinator: { tasks },
  grape: { system: "grape", vectors: { dimension: 8 } },
  maif: { system: "maif", artifacts: { garbage_collection: { enabled: false } } },
};
export type System = keyof typeof configs;

/** @param seed writes directly to the node's store */
export async function startNode(
  system: System,
  engine: Engine,
  command: string,
  seed?: (store: Store) => Promise<void>,
): Promise<GrowthNode> {
  const { place: location, remove } = await prepareNode(system, engine);
  if (seed !== undefined && engine === "embedded") {
    // The node must have claimed its store first.
    await stop(await spawnNode({ ...location, command }));
    const store = await openEmbeddedStore({ directory: join(location.directory, "data", "store") });
    await seed(store).finally(() => store.close());
  }
  const node = await spawnNode({ ...location, command }).catch(async (error: unknown) => {
    await remove();
    throw error;
  });
  if (seed !== undefined && engine !== "embedded") {
    const direct = await openTestStore([(location as MemberSetup).engineUrl], {
      cacheBytes: 0,
      requestTimeoutMilliseconds: 60_000,
    });
    await seed(direct.store).finally(() => direct.close());
  }
  const family = await getProcessTree(node.process.pid ?? 0);
  return {
    url: location.url,
    request: async <Body>(path: string, options?: JsonRequestOptions) =>
      (await requestWithRetry(location.url + path, options)) as Body,
    cpuMicroseconds: () => readCpuMicroseconds(family),
    stop: async () => {
      await stop(node);
      await remove();
    },
  };
}

async function stop(node: SpawnedNode): Promise<void> {
  node.process.kill("SIGTERM");
  await node.ended;
}

async function prepareNode(system: System, engine: Engine): Promise<{ place: NodeSetup; remove: () => Promise<void> }> {
  if (engine === "embedded") {
    const location = await createNodeSetup(configs[system]);
    return { place: location, remove: location.remove };
  }
  const { members, remove } = await createCluster(1, {
    ...configs[system],
    consensus: { cache_size: cacheSizes[engine] },
  });
  return { place: members[0] as NodeSetup, remove };
}

/** Retries if an overloaded node responds with 503. */
async function requestWithRetry(url: string, options: JsonRequestOptions = {}): Promise<unknown> {
  for (let tries = 1; ; tries += 1) {
    const { status, body } = await requestJson(url, { timeout: 60_000, ...options });
    if (status < 300) return body;
    if (status !== 503 || tries === 20) throw new Error(`${url}: ${status} ${JSON.stringify(body)}`);
    await delay(250);
  }
}

/** schedstat counts nanoseconds, whereas stat counts hundredths of a second. */
async function readCpuMicroseconds(pids: readonly number[]): Promise<number> {
  let sum = 0;
  for (const pid of pids) {
    const threads = await readdir(`/proc/${pid}/task`);
    const stats = await Promise.all(
      threads.map((id) => readFile(`/proc/${pid}/task/${id}/schedstat`, "utf8").catch(() => "0")),
    );
    for (const stat of stats) sum += Number.parseInt(stat) / 1000;
  }
  return sum;
}

/** Runs `work` the given number of times with limited concurrency. */
export async function repeat(
  times: number,
  concurrency: number,
  work: (index: number) => Promise<unknown>,
): Promise<void> {
  let next = 0;
  await Promise.all(
    Array.from({ length: concurrency }, async () => {
      while (next < times) await work(next++);
    }),
  );
}

/** Used for both task payloads and values. */
export const sample: unknown = JSON.parse(sampleValue);
