/** Sends searches from 16 clients in this process, and measures the server's recall, CPU time and latency. */
import { Agent, request } from "node:http";
import { setTimeout as delay } from "node:timers/promises";
import { percentile } from "../measure.ts";
import { cpuSeconds } from "../processes.ts";

const clients = 16;
/** V8 optimizes a function only after many calls, and three members share the searches. */
const warmUpMilliseconds = 15_000;
const agent = new Agent({ keepAlive: true, timeout: 2_000 });

/** Runs one query, which it has encoded in advance. The result decodes the IDs, so that the load does not have to. */
export type Search = () => Promise<() => string[]>;

export interface SearchReport {
  recall: number;
  per_cpu_second: number;
  p95_ms: number | null;
}

export function post(url: string, body: string | Buffer): Promise<string> {
  return new Promise((resolve, reject) => {
    const sent = request(
      url,
      { method: "POST", agent, headers: { "content-type": "application/json" } },
      (response) => {
        let received = "";
        response.setEncoding("utf8").on("data", (chunk: string) => (received += chunk));
        response.on("end", () => {
          if ((response.statusCode ?? 500) < 300) resolve(received);
          else reject(new Error(`${url}: ${received}`));
        });
      },
    );
    sent.on("error", reject).end(body);
  });
}

/** @returns the latencies, in milliseconds */
export async function runLoad(searches: readonly Search[], until: Promise<unknown>): Promise<number[]> {
  const stop = new AbortController();
  const latencies: number[] = [];
  const loops = Array.from({ length: clients }, async (_, client) => {
    for (let at = client; !stop.signal.aborted; at += clients) {
      const start = performance.now();
      await searches[at % searches.length]?.();
      latencies.push(performance.now() - start);
    }
  });
  await Promise.all([...loops, until.finally(stop.abort.bind(stop))]);
  return latencies;
}

/** @param pids the processes of the server. Their children count too. */
export async function measureSearches(
  searches: readonly Search[],
  pids: readonly number[],
  { seconds, recallOf }: { seconds: number; recallOf: (found: string[][]) => number },
): Promise<SearchReport> {
  const found: string[][] = [];
  for (const search of searches) found.push((await search())());
  await runLoad(searches, delay(warmUpMilliseconds));
  const readCpu = async (): Promise<number> =>
    (await Promise.all(pids.map(cpuSeconds))).reduce((sum, each) => sum + each, 0);
  const before = await readCpu();
  const latencies = await runLoad(searches, delay(1000 * seconds));
  const perCpuSecond = latencies.length / ((await readCpu()) - before);
  return { recall: recallOf(found), per_cpu_second: perCpuSecond, p95_ms: percentile(latencies, 0.95) };
}
