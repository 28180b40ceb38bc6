/** CPU affinity of processes. Linux only. */
import { readFileSync } from "node:fs";
import { run } from "../support/command.ts";

/** Returns the first and last core that this process may use. Linux lists them as `0-3,8`. */
export function pickTwoCores(): { clients: string; servers: string } {
  const list = /Cpus_allowed_list:\s*(\S+)/.exec(readFileSync("/proc/self/status", "utf8"))?.[1] ?? "";
  const cores = list.split(/[,-]/);
  return { servers: cores[0] ?? "", clients: cores.at(-1) ?? "" };
}

/** Pins all threads of a process to a core. */
export async function pinToCore(pid: number | undefined, core: string): Promise<void> {
  await run("taskset", ["--all-tasks", "--cpu-list", "--pid", core, String(pid)]);
}
