/** Kills the child processes that an engine leaves behind. */
import { readdir, readFile } from "node:fs/promises";
import { identifyProcess, signalAndWait } from "./process-identity.ts";

/** Contains a random ID of one run of an engine. Its workers inherit the variable, whatever their executable is. */
export const runVariable = "QUORUMKIT_ENGINE_RUN";

/**
 * Kills the members of an engine's process group that have its run ID. The group alone is no proof, because its number can be
 * reused after its last member has exited. Does nothing on systems without /proc.
 */
export async function killWorkers(group: number, runId: string): Promise<void> {
  for (const pid of await listProcessGroup(group)) {
    const worker = await identifyProcess(pid);
    const environment = await readFile(`/proc/${pid}/environ`, "utf8").catch(() => "");
    if (worker === undefined || !environment.split("\0").includes(`${runVariable}=${runId}`)) continue;
    await signalAndWait(worker, "SIGKILL", 5_000);
  }
}

async function listProcessGroup(group: number): Promise<number[]> {
  const pids = (await readdir("/proc").catch(() => [])).map(Number).filter((pid) => pid > 0);
  const stats = await Promise.all(pids.map((pid) => readFile(`/proc/${pid}/stat`, "utf8").catch(() => "")));
  // The fields after the name in parentheses are state, parent and group.
  const groups = stats.map((stat) => Number(stat.slice(stat.lastIndexOf(")") + 2).split(" ")[2]));
  return pids.filter((_, index) => groups[index] === group);
}
