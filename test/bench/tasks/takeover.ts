/** How soon a new owner serves after an election, and how much memory it needs for that. */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { setTimeout as delay } from "node:timers/promises";
import { requestJson } from "../../support/json-request.ts";
import { queueName } from "./queue-client.ts";
import { startCluster, submitMany } from "./servers.ts";

export interface Takeover {
  /** From the moment at which a member reports the new leader. */
  milliseconds: number;
  addedMegabytes: number;
}

export const openTasks = { pending: 90_000, running: 10_000 };

async function readResidentMegabytes(pid: number | undefined): Promise<number> {
  return Number(/VmRSS:\s*(\d+)/.exec(await readFile(`/proc/${pid ?? 0}/status`, "utf8"))?.[1]) / 1024;
}

export async function measureTakeover(program: string): Promise<Takeover> {
  await using resources = new AsyncDisposableStack();
  const { addresses, pids } = await startCluster(resources, program);
  const claim = (address: string | undefined, limit: number) => {
    const body = { worker_id: "worker", types: [queueName], limit, lease_seconds: 3_600 };
    return requestJson(`${address ?? ""}/api/v1/tasks/claim`, { method: "POST", body });
  };
  await submitMany(addresses[0], openTasks.pending + openTasks.running);
  for (let count = 0; count < openTasks.running; count += 100) await claim(addresses[0], 100);
  const before = await Promise.all(pids.map(readResidentMegabytes));
  process.kill(pids[0] ?? 0, "SIGKILL");
  for (let index = 1; ; index = 3 - index) {
    await delay(10);
    const { body } = await requestJson(`${addresses[index] ?? ""}/api/v1/cluster/leader`);
    if ((body as { is_self?: boolean }).is_self !== true) continue;
    const electedAt = performance.now();
    while ((await claim(addresses[index], 1)).status !== 200) assert.ok(performance.now() - electedAt < 60_000);
    const milliseconds = Math.round(performance.now() - electedAt);
    return {
      milliseconds,
      addedMegabytes: Math.round((await readResidentMegabytes(pids[index])) - (before[index] ?? 0)),
    };
  }
}
