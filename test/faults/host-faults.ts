/** Unhealthy hosts: clock steps, memory pressure, a stalling node and a flapping member. */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { setTimeout as delay } from "node:timers/promises";
import { anyMember, type VictimSelector, type Fault, follower, leader } from "./faults.ts";
import { stepClock } from "./clock-step.ts";
import type { Cluster } from "./cluster.ts";
import type { Member } from "./configs.ts";
import type { MemoryGroup } from "./memory-group.ts";

/** Steps the clocks of one member's node and etcd only. */
function clockStep(name: string, choose: VictimSelector, sign: 1 | -1): Fault {
  return {
    name,
    seconds: 5,
    inject: async (cluster, random) => {
      const victim = await choose(cluster, random);
      const step = sign * (600 + random.below(3_000));
      const processes = await cluster.processes(victim);
      const undo = await Promise.all(processes.map((pid) => stepClock(pid, step)));
      cluster.notes.push(`clocks of ${processes.length} processes of ${victim.id} went ${step} s`);
      return async () => {
        await Promise.all(undo.map((restore) => restore()));
      };
    },
  };
}

export const clockAhead = clockStep("clock of leader jumps ahead", leader, 1);
export const clockBack = clockStep("clock of follower jumps back", follower, -1);

/** Limits memory so that code and files are repeatedly reread from disk. At worst, only the member is killed. */
export const memoryPressure: Fault = {
  name: "little memory",
  seconds: 5,
  inject: async (cluster, random) => {
    const victim = await follower(cluster, random);
    const group = requireMemoryGroup(victim);
    const held = await group.unreclaimableBytes();
    await group.setLimit(held + 16 * megabyte);
    return async () => {
      await group.removeLimit();
      const killed = await restartIfKilled(cluster, victim);
      cluster.notes.push(`${victim.id} had ${toMegabytes(held)} + 16 MB${killed}`);
    };
  },
};

/** A noisy neighbour in the member's cgroup allocates memory until the OOM killer acts. */
export const outOfMemory: Fault = {
  name: "no memory left",
  seconds: 3,
  inject: async (cluster, random) => {
    const victim = await anyMember(cluster, random);
    const group = requireMemoryGroup(victim);
    const before = await group.countOomKills();
    const held = await group.unreclaimableBytes();
    // With little headroom the node is the largest process; with more, the neighbour is.
    await group.setLimit(held + (96 + random.below(128)) * megabyte);
    const neighbour = await startNeighbour(group);
    return async () => {
      neighbour.kill("SIGKILL");
      await group.removeLimit();
      const kills = (await group.countOomKills()) - before;
      const killed = await restartIfKilled(cluster, victim);
      cluster.notes.push(`${victim.id} had ${toMegabytes(held)} MB, the kernel killed ${kills} processes${killed}`);
    };
  },
};

const megabyte = 1 << 20;

function toMegabytes(bytes: number): number {
  return Math.round(bytes / megabyte);
}

function requireMemoryGroup({ id, group }: Member): MemoryGroup {
  if (group === undefined) throw new Error(`${id} has no group that bounds its memory`);
  return group;
}

/** Allocates 4 MB every 20 ms and never frees it. */
const memoryHogScript = `const all = []; setInterval(() => all.push(Buffer.alloc(4 << 20, 1)), 20); process.stdout.write("takes");`;

async function startNeighbour(group: MemoryGroup): Promise<{ kill: (signal: NodeJS.Signals) => boolean }> {
  const join = `echo $$ > ${group.processesFile} && exec "$@"`;
  const child = spawn("sh", ["-c", join, "sh", process.execPath, "-e", memoryHogScript], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const ended = once(child, "exit").then(() => {
    throw new Error("what takes the memory ended before it began");
  });
  await Promise.race([once(child.stdout, "data"), ended]);
  ended.catch(() => undefined);
  return child;
}

/**
 * Restarts a killed node, like a service supervisor.
 * @returns a phrase for the notes
 */
async function restartIfKilled(cluster: Cluster, member: Member): Promise<string> {
  if ((await cluster.processes(member, "node")).length > 0) return ", the node lived on";
  await cluster.launch(member);
  return ", the node among them";
}

/** Pauses the node repeatedly, like long garbage collections, while its etcd keeps running. */
export const stalls: Fault = {
  name: "stalls of the node of the leader",
  seconds: 0,
  inject: async (cluster, random) => {
    const victim = await leader(cluster, random);
    const lengths: number[] = [];
    try {
      for (let stall = 0; stall < 6; stall += 1) {
        lengths.push(200 + random.below(1_300));
        await cluster.signal(victim, "SIGSTOP", "node");
        await delay(lengths.at(-1));
        await cluster.signal(victim, "SIGCONT", "node");
        await delay(100 + random.below(300));
      }
    } finally {
      await cluster.signal(victim, "SIGCONT", "node");
    }
    cluster.notes.push(`${victim.id} stood still for ${lengths.join(", ")} ms`);
    return () => Promise.resolve();
  },
};

/** A member is partitioned or paused about once a second, and returns each time. */
export const flapping: Fault = {
  name: "flapping member",
  seconds: 0,
  inject: async (cluster, random) => {
    const victim = await anyMember(cluster, random);
    for (let time = 0; time < 8; time += 1) {
      const downtime = 200 + random.below(1_000);
      if (random.number() < 0.5) {
        await cluster.partition([victim], cluster.others(victim));
        await delay(downtime);
        await cluster.healNetwork();
      } else {
        await cluster.signal(victim, "SIGSTOP");
        await delay(downtime);
        await cluster.signal(victim, "SIGCONT");
      }
      await delay(100 + random.below(400));
    }
    cluster.notes.push(`${victim.id} was away 8 times for up to 1.2 s`);
    return () => Promise.resolve();
  },
};
