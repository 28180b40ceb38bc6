import { readdir, readFile } from "node:fs/promises";
import { until } from "./until.ts";

/**
 * Stops a process and waits until all its threads have stopped: the thread that takes the signal may wait for a CPU while
 * the others keep running.
 */
export async function freeze(pid: number): Promise<void> {
  process.kill(pid, "SIGSTOP");
  const tasks = `/proc/${pid}/task`;
  await until("every thread is stopped", 90_000, async () => {
    const threads = await readdir(tasks);
    const states = await Promise.all(threads.map((thread) => readFile(`${tasks}/${thread}/stat`, "utf8")));
    return states.every((state) => /\) T /.test(state)) ? true : undefined;
  });
}
