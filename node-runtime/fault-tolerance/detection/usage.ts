/** Measures the resource usage of the node and its engine process. */
import { readFile, statfs } from "node:fs/promises";
import { availableParallelism, totalmem } from "node:os";
import { readMemoryLimit, parseResidentBytes } from "../../metrics/memory.ts";

/** Unit of the CPU times in `/proc/<pid>/stat` on all supported Linux platforms. */
const ticksPerSecond = 100;

export const cores = availableParallelism();

/** Parses a process's CPU time in milliseconds from `/proc/<pid>/stat`. Returns null if the text is invalid. */
export function parseCpuTime(stat: string): number | null {
  // The process name in parentheses may contain anything. The relevant fields follow it.
  const fields = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
  const user = Number(fields[11]);
  const system = Number(fields[12]);
  return fields.length < 13 || Number.isNaN(user + system) ? null : ((user + system) * 1000) / ticksPerSecond;
}

/** Returns the CPU time of this process and the engine, in milliseconds. */
export async function readCpuTime(enginePid: number | undefined): Promise<number> {
  const { user, system } = process.cpuUsage();
  const engine = enginePid === undefined ? null : parseCpuTime(await readOrEmpty(`/proc/${enginePid}/stat`));
  return (user + system) / 1000 + (engine ?? 0);
}

/** Resident memory of this process and the engine, in bytes. */
export async function residentMemory(enginePid: number | undefined): Promise<number> {
  const engine = enginePid === undefined ? 0 : parseResidentBytes(await readOrEmpty(`/proc/${enginePid}/status`));
  return process.memoryUsage.rss() + engine;
}

/** Returns the tightest memory limit on this process, or else the total memory. */
export async function allowedMemory(): Promise<number> {
  return Math.min((await readMemoryLimit()) ?? Infinity, totalmem());
}

/** Returns the used fraction of a directory's disk like df, excluding root's reserve. Null if it is unknown. */
export async function readDiskUsage(directory: string): Promise<number | null> {
  const disk = await statfs(directory).catch(() => undefined);
  if (disk === undefined) return null;
  const used = disk.blocks - disk.bfree;
  return used + disk.bavail === 0 ? null : used / (used + disk.bavail);
}

function readOrEmpty(file: string): Promise<string> {
  return readFile(file, "utf8").catch(() => "");
}

interface Usage {
  /** Since the previous read. 100 is one full core. */
  readonly cpuPercent: number | null;
  readonly memoryBytes: number;
}

export class UsageMeter {
  readonly #enginePid: () => number | undefined;
  #before: { pid: number | undefined; cpu: number; at: number } | undefined;

  constructor(enginePid: () => number | undefined) {
    this.#enginePid = enginePid;
  }

  async read(): Promise<Usage> {
    const pid = this.#enginePid();
    const [cpu, memoryBytes] = await Promise.all([readCpuTime(pid), residentMemory(pid)]);
    const at = performance.now();
    const before = this.#before;
    this.#before = { pid, cpu, at };
    // A new engine process starts counting from zero.
    if (before === undefined || before.pid !== pid || at <= before.at) return { cpuPercent: null, memoryBytes };
    return { cpuPercent: Math.max(0, ((cpu - before.cpu) / (at - before.at)) * 100), memoryBytes };
  }
}
