/** Runs one load measurement in a separate process. */
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";

const run = promisify(execFile);

/** Number of keys that are written and read. */
export const keyCount = 10_000;

/** About 100 bytes of JSON. */
export const sampleValue = JSON.stringify({ name: "benchmark", numbers: [1, 2, 3], text: "x".repeat(64) });

export type Kind = "write" | "read";

/** The result that a load generator prints. */
export interface Load {
  answered: number;
  refused: number;
  seconds: number;
  /** The generator's CPU time during the load, and over its whole lifetime. */
  processorSeconds: number;
  lifeSeconds: number;
  p50Milliseconds: number;
  p99Milliseconds: number;
}

export interface Measurement extends Load {
  perSecond: number;
  /** Client CPU time per successful request. */
  clientMicroseconds: number;
  /** The servers' CPU time, if the generator measures it to exclude its own setup. */
  serverSeconds?: number;
}

/** `load.ts` calls the API; `raw-load.ts` calls etcd directly. */
export type Generator = "load.ts" | "raw-load.ts";

/**
 * Runs a load with the clients spread over the addresses.
 * @param kind `unique` writes a new value each time (only `load.ts`)
 * @param core the core to pin the clients to, if any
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

export async function readRssMegabytes(pid: number | undefined): Promise<number> {
  const status = await readFile(`/proc/${pid ?? 0}/status`, "utf8");
  return Math.round(Number(/VmRSS:\s+(\d+) kB/.exec(status)?.[1] ?? 0) / 1024);
}

export async function getChildPids(pid: number): Promise<number[]> {
  const children = await readFile(`/proc/${pid}/task/${pid}/children`, "utf8");
  return children.split(" ").filter(Boolean).map(Number);
}

/** Returns the nearest-rank percentile; `share` is between 0 and 1. */
export function percentile(values: readonly number[], share: number): number {
  const sorted = [...values].sort((a, b) => a - b);
  return sorted[Math.max(0, Math.ceil(share * sorted.length) - 1)] ?? 0;
}
