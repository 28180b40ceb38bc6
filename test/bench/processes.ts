/** Starts the benchmark's processes, pins them to cores and reads their resource usage. */
import { spawn, spawnSync, type ChildProcess } from "node:child_process";
import { once } from "node:events";
import { createWriteStream } from "node:fs";
import { readFile } from "node:fs/promises";
import { availableParallelism } from "node:os";
import { getChildPids, readRssMegabytes } from "./measure.ts";

/** Core assignment. Without taskset, or with one core, nothing is pinned. */
export interface Pinning {
  /** Command prefixes that pin the command that follows. */
  proxy: readonly string[];
  others: readonly string[];
  description: string;
}

export function planPinning(): Pinning {
  const cores = availableParallelism();
  if (cores < 2 || spawnSync("taskset", ["--version"]).status !== 0) {
    const description = `nothing is pinned (${cores} core${cores === 1 ? "" : "s"}, no taskset): the proxy, the model server and the load generator share the cores`;
    return { proxy: [], others: [], description };
  }
  return {
    proxy: ["taskset", "--cpu-list", String(cores - 1)],
    others: ["taskset", "--cpu-list", cores === 2 ? "0" : `0-${cores - 2}`],
    description: `the proxy alone is pinned to core ${cores - 1}; the mock model server and the load generator share core${cores === 2 ? " 0" : `s 0 to ${cores - 2}`}. Other programs of this machine aren't kept away`,
  };
}

export interface Program {
  process: ChildProcess;
  /** Its exit code, or the name of the signal that killed it. */
  ended: Promise<number | string>;
  stop: () => Promise<void>;
}

/** Starts a program and writes its output to a log file. */
export function startProgram(
  [command = "", ...args]: readonly string[],
  { log, environment = {} }: { log: string; environment?: Readonly<Record<string, string>> },
): Program {
  const child = spawn(command, args, {
    stdio: ["ignore", "pipe", "pipe"],
    env: { PATH: process.env["PATH"] ?? "", HOME: process.env["HOME"] ?? "", ...environment },
  });
  const file = createWriteStream(log);
  child.stdout.pipe(file, { end: false });
  child.stderr.pipe(file, { end: false });
  const ended = once(child, "close").then(([code, signal]: unknown[]) =>
    typeof code === "number" ? code : String(signal),
  );
  return {
    process: child,
    ended,
    stop: async () => {
      child.kill("SIGTERM");
      const timer = setTimeout(() => child.kill("SIGKILL"), 10_000);
      await ended;
      clearTimeout(timer);
      file.end();
    },
  };
}

/** Returns a process and all its descendants. */
export async function getProcessTree(pid: number): Promise<number[]> {
  const children = await getChildPids(pid).catch(() => []);
  return [pid, ...(await Promise.all(children.map(getProcessTree))).flat()];
}

/** Resident memory of a process and its children, in megabytes. */
export async function readTreeRss(pid: number): Promise<number> {
  const sizes = await Promise.all((await getProcessTree(pid)).map(readRssMegabytes));
  return sizes.reduce((sum, size) => sum + size, 0);
}

const ticksPerSecond = 100;

/** Returns the CPU time of a process and its children, including those that have exited. */
export async function cpuSeconds(pid: number): Promise<number> {
  const times = await Promise.all(
    (await getProcessTree(pid)).map(async (member) => {
      const stat = await readFile(`/proc/${member}/stat`, "utf8").catch(() => "");
      // The program name may contain spaces.
      const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
      return fields.slice(11, 15).reduce((sum, ticks) => sum + Number(ticks), 0) / ticksPerSecond;
    }),
  );
  return times.reduce((sum, time) => sum + time, 0);
}
