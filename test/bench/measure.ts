/** One measurement of load, made by a process of its own. */
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const run = promisify(execFile);

/** Keys that are written and read. */
export const keyCount = 10_000;

/** What is written: about 100 bytes of JSON. */
export const sampleValue = JSON.stringify({ name: "benchmark", numbers: [1, 2, 3], text: "x".repeat(64) });

export type Kind = "write" | "read";

/** What a generator says of its run. */
export interface Load {
  answered: number;
  refused: number;
  seconds: number;
  /** What the generator took during the load, and in all its life. */
  processorSeconds: number;
  lifeSeconds: number;
  p50Milliseconds: number;
  p99Milliseconds: number;
}

export interface Measurement extends Load {
  perSecond: number;
  /** Processor time that the clients took for an answered request. */
  clientMicroseconds: number;
}

/** What makes the load: `load.ts` speaks to the API, `raw-load.ts` to etcd itself. */
export type Generator = "load.ts" | "raw-load.ts";

/**
 * Loads one or several addresses, the clients spread over them.
 * @param kind `unique` are writes with a new value each, which only `load.ts` makes
 * @param core the one that the clients run on; without it any
 */
export async function measure(
  generator: Generator,
  addresses: readonly string[],
  kind: Kind | "unique",
  clients: number,
  seconds: number,
  core?: string,
): Promise<Measurement> {
  const file = fileURLToPath(new URL(generator, import.meta.url));
  const args = [file, addresses.join(","), kind, String(clients), String(seconds)];
  const { stdout } = await (core === undefined
    ? run(process.execPath, args)
    : run("taskset", ["--cpu-list", core, process.execPath, ...args]));
  const load = JSON.parse(stdout) as Load;
  return {
    ...load,
    perSecond: Math.round(load.answered / load.seconds),
    clientMicroseconds: Number(((1e6 * load.processorSeconds) / Math.max(1, load.answered)).toFixed(1)),
  };
}

/** Resident memory of a process, in megabytes. */
export async function rssOf(pid: number | undefined): Promise<number> {
  const status = await readFile(`/proc/${pid ?? 0}/status`, "utf8");
  return Math.round(Number(/VmRSS:\s+(\d+) kB/.exec(status)?.[1] ?? 0) / 1024);
}

/** Processes that a process has started. */
export async function childrenOf(pid: number): Promise<number[]> {
  const children = await readFile(`/proc/${pid}/task/${pid}/children`, "utf8");
  return children.split(" ").filter(Boolean).map(Number);
}

/** The value below which a share of the values lies. */
export function percentile(values: readonly number[], share: number): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] ?? 0;
}
