/** Memory that the node and the process of its consensus engine use, and may use. */
import { readFile } from "node:fs/promises";
import { totalmem } from "node:os";
import { dirname, join } from "node:path";
import { nodeMetrics } from "@quorumkit/schema";
import { tryReadText } from "../common/files.ts";
import type { Metrics } from "./metrics.ts";

// Reads the memory limit that the system sets on this process: of its container, its unit, or anything around them.

/** From here on a limit is none: cgroup v1 has no word for that, and gives the largest number of pages. */
const unlimitedBytes = 2 ** 60;

/**
 * Files that may hold a limit, from the text of `/proc/self/cgroup`: the one of its own group and those of all groups
 * around it, since the smallest counts. In a container the group may be called as on the host, where only the outermost
 * file is there.
 */
export function limitFiles(ownGroups: string, root = "/sys/fs/cgroup"): string[] {
  const files: string[] = [];
  for (const line of ownGroups.split("\n")) {
    const [, controllers, path] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? [];
    if (controllers === undefined || path === undefined) continue;
    if (controllers === "") files.push(...upwards(path).map((group) => join(root, group, "memory.max")));
    if (!controllers.split(",").includes("memory")) continue;
    files.push(...upwards(path).map((group) => join(root, "memory", group, "memory.limit_in_bytes")));
  }
  return files;
}

/** The limit in a file's text; undefined where there is none. */
export function limitIn(text: string): number | undefined {
  if (!/^\d+\s*$/.test(text)) return undefined;
  const bytes = Number(text);
  return bytes > 0 && bytes < unlimitedBytes ? bytes : undefined;
}

/** The smallest limit in bytes; undefined without any, and where the system has no cgroups. */
export async function memoryLimit(
  read: (file: string) => Promise<string | undefined> = tryReadText,
): Promise<number | undefined> {
  const files = limitFiles((await read("/proc/self/cgroup")) ?? "");
  const limits = (await Promise.all(files.map(read))).flatMap((text) => limitIn(text ?? "") ?? []);
  return limits.length === 0 ? undefined : Math.min(...limits);
}

function upwards(path: string): string[] {
  const groups = [path];
  for (let group = path; group !== "/"; group = dirname(group)) groups.push(dirname(group));
  return groups;
}

/** Declares the gauges. @param enginePid the process of the engine; undefined while there is none */
export function registerMemoryGauges(metrics: Metrics, enginePid: () => number | undefined): void {
  metrics.gauge(nodeMetrics.memoryUsage, async (gauge) => {
    const pid = enginePid();
    gauge.set(process.memoryUsage.rss() + (pid === undefined ? 0 : await residentBytes(pid)));
  });
  metrics.gauge(nodeMetrics.memoryLimit, async (gauge) => {
    gauge.set(Math.min((await memoryLimit()) ?? Infinity, totalmem()));
  });
}

/** Resident memory in the text of `/proc/<pid>/status`; 0 for a process that has just ended. */
export function residentIn(status: string): number {
  const kibibytes = /^VmRSS:\s+(\d+) kB$/m.exec(status)?.[1];
  return kibibytes === undefined ? 0 : Number(kibibytes) * 1024;
}

async function residentBytes(pid: number): Promise<number> {
  return residentIn(await readFile(`/proc/${pid}/status`, "utf8").catch(() => ""));
}
