/** Which cores a process runs on. Linux only. */
import { readFileSync } from "node:fs";
import { run } from "../support/command.ts";

/** The first and the last of those that this process may use, which Linux lists as `0-3,8`. */
export function twoCores(): { clients: string; servers: string } {
  const list = /Cpus_allowed_list:\s*(\S+)/.exec(readFileSync("/proc/self/status", "utf8"))?.[1] ?? "";
  const cores = list.split(/[,-]/);
  return { servers: cores[0] ?? "", clients: cores.at(-1) ?? "" };
}

/** With all its threads. */
export async function pin(pid: number | undefined, core: string): Promise<void> {
  await run("taskset", ["--all-tasks", "--cpu-list", "--pid", core, String(pid)]);
}
