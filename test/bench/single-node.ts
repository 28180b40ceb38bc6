/** Benchmarks a single node with the embedded engine against bare fastify in the same run. */
import { createNodeSetup, spawnNode, type NodeSetup } from "../support/running-cluster.ts";
import { startBareServer } from "./bare-server.ts";
import { fillThroughApi } from "./fill.ts";
import { type Kind, percentile, readRssMegabytes } from "./measure.ts";
import { describeRounds, runRounds, manyClients, medianRatio, type Rounds, type Scenario, warmUp } from "./rounds.ts";

/** Targets: 10,000 writes and 15,000 reads for every 30,000 responses of bare fastify. */
const aims = { write: 0.33, read: 0.5, rssMegabytes: 140, readyMilliseconds: 1_000 } as const;

export interface SingleNodeReport {
  loads: Rounds[];
  /** Throughput with many clients, as a fraction of bare fastify's. */
  ratio: Record<Kind, number>;
  /** Milliseconds. */
  ready: { first: number; later: number };
  rss_megabytes: { at_start: number; after: number };
  aims: typeof aims;
}

/**
 * Measures startup time, load and memory.
 * @param command the node executable
 */
export async function measureSingleNode(seconds: number, command: string): Promise<SingleNodeReport> {
  const location = { ...(await createNodeSetup()), command };
  const bare = await startBareServer();
  try {
    const ready = await measureStartup(location);
    const node = await spawnNode(location);
    try {
      const { pid = 0 } = node.process;
      const atStart = await readRssMegabytes(pid);
      await fillThroughApi(location.url);
      const own = { generator: "load.ts", addresses: [location.url], pids: [pid] } as const;
      const sides: Scenario[] = [
        { ...own, name: "bare fastify", kind: "read", addresses: [bare.url], pids: [bare.pid] },
        { ...own, name: "write", kind: "write" },
        { ...own, name: "read", kind: "read" },
      ];
      await warmUp(sides);
      const many = await runRounds(sides, manyClients, seconds, 5);
      const after = await readRssMegabytes(pid);
      const ratio = (kind: Kind): number => medianRatio(many, "perSecond", kind, "bare fastify");
      return {
        loads: [await runRounds(sides, 1, seconds, 1), many],
        ratio: { write: ratio("write"), read: ratio("read") },
        ready,
        rss_megabytes: { at_start: atStart, after },
        aims,
      };
    } finally {
      node.process.kill("SIGTERM");
      await node.ended;
    }
  } finally {
    bare.stop();
    await location.remove();
  }
}

/** Returns the first startup time, which fills the caches, and the median of the later ones. */
async function measureStartup(location: NodeSetup): Promise<{ first: number; later: number }> {
  const times: number[] = [];
  for (let start = 0; start < 4; start += 1) {
    const node = await spawnNode(location);
    times.push(node.readyAfter);
    node.process.kill("SIGTERM");
    await node.ended;
  }
  const [first = 0, ...rest] = times;
  return { first: Math.round(first), later: Math.round(percentile(rest, 0.5)) };
}

export function describeSingleNode({ loads, ratio, ready, rss_megabytes: rss }: SingleNodeReport): string {
  return [
    "one node, durable writes and linearizable reads through HTTP:",
    describeRounds(loads),
    `of bare fastify's rate: writes ${ratio.write} (aim ${aims.write}), reads ${ratio.read} (aim ${aims.read})`,
    `ready after ${ready.later} ms (first start ${ready.first} ms; aim < ${aims.readyMilliseconds} ms)`,
    `resident memory ${rss.at_start} MB at start, ${rss.after} MB after the load (aim ${aims.rssMegabytes} MB)`,
  ].join("\n");
}
