/** Memory usage and limit of the node and its consensus engine process. */
import { readFile } from "node:fs/promises";
import { totalmem } from "node:os";
import { dirname, join } from "node:path";
import { nodeMetrics } from "@quorumkit/schema";
import { tryReadText } from "../common/files.ts";
import type { Metrics } from "./metrics.ts";

// Reads this process's cgroup memory limit, from its container, its systemd unit or any parent group.

/** Values from here up mean unlimited: cgroup v1 reports that as the maximum number of pages. */
const unlimitedBytes = 2 ** 60;

/**
 * Returns the limit files of the process's cgroup and all its ancestors (the smallest limit applies), given the text of
 * `/proc/self/cgroup`. In a container the cgroup may have its host path, and only the root file exists.
 */
export function getCgroupLimitFiles(ownGroups: string, root = "/sys/fs/cgroup"): string[] {
  const files: string[] = [];
  for (const line of ownGroups.split("\n")) {
    const [, controllers, path] = /^\d+:([^:]*):(\/.*)$/.exec(line) ?? [];
    if (controllers === undefined || path === undefined) continue;
    if (controllers === "") files.push(...getSelfAndAncestors(path).map((group) => join(root, group, "memory.max")));
    if (!controllers.split(",").includes("memory")) continue;
    files.push(...getSelfAndAncestors(path).map((group) => join(root, "memory", group, "memory.limit_in_bytes")));
  }
  return files;
}

/** Parses a limit file. Returns undefined if it sets no limit. */
export function parseCgroupLimit(text: string): number | undefined {
  if (!/^\d+\s*$/.test(text)) return undefined;
  const bytes = Number(text);
  return bytes > 0 && bytes < unlimitedBytes ? bytes : undefined;
}

/** Returns the smallest limit in bytes, or undefined if there is none or the system has no cgroups. */
export async function readMemoryLimit(
  read: (file: string) => Promise<string | undefined> = tryReadText,
): Promise<number | undefined> {
  const files = getCgroupLimitFiles((await read("/proc/self/cgroup")) ?? "");
  const limits = (await Promise.all(files.map(read))).flatMap((text) => parseCgroupLimit(text ?? "") ?? []);
  return limits.length === 0 ? undefined : Math.min(...limits);
}

function getSelfAndAncestors(path: string): string[] {
  const groups = [path];
  for (let group = path; group !== "/"; group = dirname(group)) groups.push(dirname(group));
  return groups;
}

/**
 * Registers the gauges.
 * @param enginePid returns the engine's PID, or undefined while it is not running
 */
export function registerMemoryGauges(metrics: Metrics, enginePid: () => number | undefined): void {
  metrics.gauge(nodeMetrics.memoryUsage, async (gauge) => {
    const pid = enginePid();
    gauge.set(process.memoryUsage.rss() + (pid === undefined ? 0 : await readResidentBytes(pid)));
  });
  metrics.gauge(nodeMetrics.memoryLimit, async (gauge) => {
    gauge.set(Math.min((await readMemoryLimit()) ?? Infinity, totalmem()));
  });
}

/** Parses the RSS from `/proc/<pid>/status`. Returns 0 for a process that has just exited. */
export function parseResidentBytes(status: string): number {
  const kibibytes = /^VmRSS:\s+(\d+) kB$/m.exec(status)?.[1];
  return kibibytes === undefined ? 0 : Number(kibibytes) * 1024;
}

export async function readResidentBytes(pid: number): Promise<number> {
  return parseResidentBytes(await readFile(`/proc/${pid}/status`, "utf8").catch(() => ""));
}
