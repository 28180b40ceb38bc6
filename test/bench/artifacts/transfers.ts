/** Pushes and pulls of 64 MiB. curl is the client of both servers. */
import { randomBytes } from "node:crypto";
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { digestOf, manifestType } from "../../artifacts/clients.ts";
import { run } from "../../support/command.ts";
import { temporaryFolder } from "../../support/temporary.ts";
import { percentile } from "../measure.ts";
import { pushImage, startUpload } from "./pulls.ts";
import type { Server } from "./servers.ts";

const mebibytes = 64;
const blobsPerRound = 2;
const roundCount = 5;
const concurrentPulls = 8;
/** Each of the concurrent clients pulls its blob this often in a round. */
const repeats = 3;
const manifestPauseMilliseconds = 5;

type Side = "node" | "registry";

interface Usage {
  mib_per_second: number;
  /** The CPU time of the server and its load balancer, without that of the client and of S3. */
  cpu_ms_per_mib: number;
  main_thread_ms_per_mib: number;
  proxy_ms_per_mib: number;
  cores: number;
}

/** Medians of all rounds. The ratio of the throughputs is computed within each round. */
interface Result extends Record<Side, Usage> {
  ratio: number;
}

export interface Comparison {
  push: Result;
  pull: Result;
  concurrent: Result;
  /** The latency of all manifest pulls during the concurrent pulls. */
  manifests: Record<Side, { count: number; rejected: number; p99_ms: number }>;
}

/** Returns the seconds that curl took for the URLs, one after the other, without the time to start it. */
async function curl(
  { ca }: Server,
  direction: "upload" | "download",
  urls: readonly string[],
  ...options: string[]
): Promise<number> {
  const report = `%{time_total} %{size_${direction}}\n`;
  const targets = urls.flatMap((url) => ["--output", "/dev/null", url]);
  // With TLS, docker-registry would negotiate HTTP/2, which is slower.
  const protocol = ["--http1.1", ...(ca === undefined ? [] : ["--cacert", ca])];
  const output = await run("curl", ["-sS", "--fail", ...protocol, "--write-out", report, ...options, ...targets]);
  let total = 0;
  for (const line of output.trim().split("\n")) {
    const [seconds = NaN, size] = line.split(" ").map(Number);
    if (size !== mebibytes * 2 ** 20) throw new Error(`the ${direction} of ${urls[0]} transferred ${size} bytes`);
    total += seconds;
  }
  return total;
}

async function push(server: Server, digest: string, file: string): Promise<number> {
  const began = performance.now();
  const location = await startUpload(server.url, digest);
  const seconds = (performance.now() - began) / 1000;
  const type = "Content-Type: application/octet-stream";
  return seconds + (await curl(server, "upload", [location], "--header", type, "--upload-file", file));
}

function pull(server: Server, digest: string, times = 1): Promise<number> {
  return curl(
    server,
    "download",
    Array.from({ length: times }, () => `${server.url}/v2/bench/blobs/${digest}`),
  );
}

/** Returns the seconds that all pulls took, and adds the milliseconds of each manifest pull meanwhile to `latencies`. */
async function pullConcurrently(server: Server, digests: readonly string[], latencies: number[]): Promise<number> {
  const done = new AbortController();
  const began = performance.now();
  const pullBlobs = async (): Promise<number> => {
    // Starting a process blocks this one, so all of them start before the first manifest pull.
    await Promise.all(digests.map((digest) => pull(server, digest, repeats))).finally(() => {
      done.abort();
    });
    return (performance.now() - began) / 1000;
  };
  const pullManifests = async (): Promise<void> => {
    while (!done.signal.aborted) {
      const sent = performance.now();
      const response = await fetch(`${server.url}/v2/bench/manifests/probe`, { headers: { accept: manifestType } });
      const text = await response.text();
      if (!response.ok && response.status !== 503) throw new Error(`GET ${response.url}: ${response.status} ${text}`);
      // An overloaded node sheds requests, which must not improve its latency.
      latencies.push(response.ok ? performance.now() - sent : Infinity);
      await delay(manifestPauseMilliseconds);
    }
  };
  const [seconds] = await Promise.all([pullBlobs(), pullManifests()]);
  return seconds;
}

/** Returns the CPU time of each thread in milliseconds. `schedstat` is exact, whereas `stat` counts ticks of 10 ms. */
async function readThreadTimes(pids: readonly number[]): Promise<Map<string, number>> {
  const times = new Map<string, number>();
  for (const pid of pids) {
    for (const thread of await readdir(`/proc/${pid}/task`)) {
      const text = await readFile(`/proc/${pid}/task/${thread}/schedstat`, "utf8").catch(() => undefined);
      if (text !== undefined) times.set(thread, Number(text.split(" ")[0]) / 1e6);
    }
  }
  return times;
}

/** @param work transfers `blobs` blobs, and returns the seconds that this took */
async function measureUsage(
  { pid, proxyPids = [] }: Server,
  blobs: number,
  work: () => Promise<number>,
): Promise<Usage> {
  const before = await readThreadTimes([pid, ...proxyPids]);
  const seconds = await work();
  const after = await readThreadTimes([pid, ...proxyPids]);
  const usedBy = (thread: string): number => (after.get(thread) ?? 0) - (before.get(thread) ?? 0);
  const total = [...after.keys()].reduce((sum, thread) => sum + usedBy(thread), 0);
  return {
    mib_per_second: (blobs * mebibytes) / seconds,
    cpu_ms_per_mib: total / (blobs * mebibytes),
    main_thread_ms_per_mib: usedBy(String(pid)) / (blobs * mebibytes),
    proxy_ms_per_mib: proxyPids.reduce((sum, each) => sum + usedBy(String(each)), 0) / (blobs * mebibytes),
    cores: total / 1000 / seconds,
  };
}

/** The servers take turns going first. */
async function measureRound(round: number, measure: (side: Side) => Promise<Usage>): Promise<Record<Side, Usage>> {
  return round % 2 === 0
    ? { node: await measure("node"), registry: await measure("registry") }
    : { registry: await measure("registry"), node: await measure("node") };
}

/** The first round is the warm-up. */
function summarize([, ...rounds]: readonly Record<Side, Usage>[]): Result {
  const median = (pick: (round: Record<Side, Usage>) => number, digits = 2): number =>
    Number(percentile(rounds.map(pick), 0.5).toFixed(digits));
  const summarizeSide = (side: Side): Usage => ({
    mib_per_second: median((round) => round[side].mib_per_second, 0),
    cpu_ms_per_mib: median((round) => round[side].cpu_ms_per_mib),
    main_thread_ms_per_mib: median((round) => round[side].main_thread_ms_per_mib),
    proxy_ms_per_mib: median((round) => round[side].proxy_ms_per_mib),
    cores: median((round) => round[side].cores),
  });
  const ratio = median(({ node, registry }) => node.mib_per_second / registry.mib_per_second);
  return { node: summarizeSide("node"), registry: summarizeSide("registry"), ratio };
}

/** Each round pushes new random blobs to both servers and pulls each once. Then eight clients pull different blobs. */
export async function compareTransfers(servers: Readonly<Record<Side, Server>>): Promise<Comparison> {
  using folder = temporaryFolder();
  const rounds: Record<"push" | "pull" | "concurrent", Record<Side, Usage>[]> = { push: [], pull: [], concurrent: [] };
  const pushed: string[] = [];
  for (let round = 0; round <= roundCount; round += 1) {
    const files = new Map<string, string>();
    for (let index = 0; index < blobsPerRound; index += 1) {
      const content = randomBytes(mebibytes * 2 ** 20);
      const file = join(folder.path, String(index));
      await writeFile(file, content, { flush: true });
      files.set(digestOf(content), file);
    }
    pushed.push(...files.keys());
    for (const direction of ["push", "pull"] as const) {
      const measure = (side: Side): Promise<Usage> =>
        measureUsage(servers[side], files.size, async () => {
          let seconds = 0;
          for (const [digest, file] of files) {
            seconds += await (direction === "push" ? push(servers[side], digest, file) : pull(servers[side], digest));
          }
          return seconds;
        });
      rounds[direction].push(await measureRound(round, measure));
    }
  }
  for (const { url } of Object.values(servers)) await pushImage(url, "probe");
  const digests = pushed.slice(-concurrentPulls);
  const latencies: Record<Side, number[]> = { node: [], registry: [] };
  for (let round = 0; round <= roundCount; round += 1) {
    const measure = (side: Side): Promise<Usage> =>
      measureUsage(servers[side], repeats * digests.length, () =>
        pullConcurrently(servers[side], digests, round === 0 ? [] : latencies[side]),
      );
    rounds.concurrent.push(await measureRound(round, measure));
  }
  const summarizeLatency = (side: Side): Comparison["manifests"][Side] => ({
    count: latencies[side].length,
    rejected: latencies[side].filter((latency) => latency === Infinity).length,
    p99_ms: Math.round(percentile(latencies[side], 0.99)),
  });
  return {
    push: summarize(rounds.push),
    pull: summarize(rounds.pull),
    concurrent: summarize(rounds.concurrent),
    manifests: { node: summarizeLatency("node"), registry: summarizeLatency("registry") },
  };
}

export function describeTransfers(backend: string, { manifests, ...results }: Comparison): string[] {
  const describe = (name: string, { ratio, node, registry }: Result): string =>
    `    ${name}: ${ratio}x, ${node.mib_per_second} (${registry.mib_per_second}) MiB/s, ` +
    `${node.cores} (${registry.cores}) cores, ${node.cpu_ms_per_mib} (${registry.cpu_ms_per_mib}) ms of CPU per MiB, ` +
    `of which ${node.main_thread_ms_per_mib} on the main thread` +
    (node.proxy_ms_per_mib > 0 ? ` and ${node.proxy_ms_per_mib} (${registry.proxy_ms_per_mib}) in nginx` : "");
  return [
    `  64 MiB blobs, ${backend} (docker-registry in parentheses)`,
    describe("push", results.push),
    describe("pull", results.pull),
    describe("eight pulls", results.concurrent),
    `    manifest p99 meanwhile: ${manifests.node.p99_ms} (${manifests.registry.p99_ms}) ms, ` +
      `of ${manifests.node.count} (${manifests.registry.count}) requests; ${manifests.node.rejected} (${manifests.registry.rejected}) rejected`,
  ];
}
