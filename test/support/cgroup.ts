/** Limits the memory or CPU of processes, as a container does. Needs root. */
import { existsSync, mkdtempSync, readFileSync, rmdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";

const root = "/sys/fs/cgroup";
const isUnified = existsSync(join(root, "cgroup.controllers"));
const periodMicroseconds = 20_000;

/** Disposing it moves the remaining processes back. */
function confine(pids: readonly number[], controller: string, settings: Record<string, number | string>): Disposable {
  const own = new RegExp(`:(?:\\w+,)*${controller}(?:,\\w+)*:(.*)`).exec(
    readFileSync("/proc/self/cgroup", "utf8"),
  )?.[1];
  // Version 2 allows no limited group below one that has processes.
  const parents = isUnified ? [root] : [join(root, controller, own ?? ""), join(root, controller)];
  const parent = parents.find((path) => existsSync(path)) ?? root;
  const group = mkdtempSync(join(parent, "quorumkit-"));
  for (const [file, value] of Object.entries(settings)) writeFileSync(join(group, file), String(value));
  for (const pid of pids) writeFileSync(join(group, "cgroup.procs"), String(pid));
  return {
    [Symbol.dispose]: () => {
      for (const pid of readFileSync(join(group, "cgroup.procs"), "utf8").split("\n").filter(Boolean))
        writeFileSync(join(parent, "cgroup.procs"), pid);
      rmdirSync(group);
    },
  };
}

/** Memory that the processes have allocated before does not count. */
export function limitMemory(pids: readonly number[], bytes: number): Disposable {
  return confine(pids, "memory", { [isUnified ? "memory.max" : "memory.limit_in_bytes"]: bytes });
}

export function limitCpu(pids: readonly number[], cores: number): Disposable {
  const quota = Math.round(cores * periodMicroseconds);
  const separate = { "cpu.cfs_period_us": periodMicroseconds, "cpu.cfs_quota_us": quota };
  return confine(pids, "cpu", isUnified ? { "cpu.max": `${quota} ${periodMicroseconds}` } : separate);
}
