/** Full and slow disks. */
import { fillDisk, slowSyncs } from "../support/disk.ts";
import { until } from "../support/until.ts";
import { requestJson } from "../support/json-request.ts";
import { type VictimSelector, type Fault, follower, leader } from "./faults.ts";
import { credentials, type Member } from "./configs.ts";

/**
 * Needs a cluster with per-member disks. The member must report why it is unready, and recover automatically once there is
 * space.
 */
function fullDisk(name: string, choose: VictimSelector): Fault {
  return {
    name,
    seconds: 2,
    inject: async (cluster, random) => {
      const victim = await choose(cluster, random);
      const freeSpace = await fillDisk(victim.dataDirectory);
      cluster.notes.push(`${victim.id} says: ${await waitForDiskFull(victim)}`);
      return async () => {
        await freeSpace();
        const begin = performance.now();
        await cluster.waitUntilReady([victim]);
        cluster.notes.push(`${victim.id} was ready ${seconds(begin)} s after there was room`);
      };
    },
  };
}

export const fullDiskOfLeader = fullDisk("full disk of leader", leader);
export const fullDiskOfFollower = fullDisk("full disk of follower", follower);

/** Small writes fit into the space that etcd preallocated, but eventually a write fails. */
function waitForDiskFull(member: Member): Promise<string> {
  return until(`${member.id} says that its disk is full`, 90_000, async () => {
    const { body } = await requestJson(`${member.url}/api/v1/ready`, { headers: credentials });
    const { reasons } = body as { reasons: string[] };
    return reasons.find((reason) => reason.includes("etcd-disk-full"));
  });
}

/** Added latency per fsync in ms, like a busy shared disk. */
const fsyncDelay = 250;

function slowDisk(name: string, choose: VictimSelector): Fault {
  return {
    name,
    seconds: 5,
    inject: async (cluster, random) => {
      const victim = await choose(cluster, random);
      const [engine] = await cluster.processes(victim, "engine");
      if (engine === undefined) throw new Error(`${victim.id} runs no etcd`);
      const end = await slowSyncs(engine, fsyncDelay);
      return async () => {
        await end();
        cluster.notes.push(`each fsync of ${victim.id} took ${fsyncDelay} ms longer`);
      };
    },
  };
}

export const slowDiskOfLeader = slowDisk("slow disk of leader", leader);
export const slowDiskOfFollower = slowDisk("slow disk of follower", follower);

function seconds(begin: number): string {
  return ((performance.now() - begin) / 1000).toFixed(1);
}
