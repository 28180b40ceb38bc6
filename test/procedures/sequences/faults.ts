/** Faults that lose no acknowledged write. Each one ends when the processes run again, which is before they have caught up. */
import { setTimeout as delay } from "node:timers/promises";
import { signalProcess } from "../../../components/provider/process/process-table.ts";
import { crash, destroyDisks, listProcesses, type ProcessMember, start } from "../processes.ts";
import type { LocalStack } from "../targets/local-cluster.ts";

/** In ms. Longer than an election, so that the other members acknowledge writes in the meantime. */
const outage = 15_000;

export const faults: Readonly<Record<string, (cluster: LocalStack, member: ProcessMember) => Promise<void>>> = {
  "crash a member": async (cluster, member) => {
    await crash([member]);
    await delay(outage);
    await start(cluster, [member]);
  },
  "crash all members": (cluster) => cluster.restart(),
  "kill a member's engines": async (_cluster, member) => {
    for (const engine of (await listProcesses(member)).slice(1)) await signalProcess(engine, "SIGKILL");
    await delay(outage);
  },
  "freeze a member": async (_cluster, member) => {
    const processes = await listProcesses(member);
    for (const process of processes) await signalProcess(process, "SIGSTOP");
    await delay(outage);
    for (const process of processes) await signalProcess(process, "SIGCONT");
  },
  "restart a member with an empty disk": async (cluster, member) => {
    await destroyDisks([member]);
    await start(cluster, [member]);
  },
};
