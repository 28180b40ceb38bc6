/** Host and network faults. Faults are data: more are defined in *-faults.ts, and scenarios.ts lists them. */
import type { Random } from "../support/random.ts";
import type { Cluster } from "./cluster.ts";
import type { Member } from "./configs.ts";

/** Selects the member that a fault hits. */
export type VictimSelector = (cluster: Cluster, random: Random) => Promise<Member>;

export const leader: VictimSelector = (cluster) => cluster.leader();
export const follower: VictimSelector = async (cluster, random) => random.pick(await cluster.followers());
export const anyMember: VictimSelector = (cluster, random) => Promise.resolve(random.pick(cluster.members));

/** Returns how many members may be down at once. */
function toleratedFailures(cluster: Cluster): number {
  return Math.floor((cluster.members.length - 1) / 2);
}

/** Reverts a fault. */
export type Heal = () => Promise<unknown>;

/** A fault that leaves the cluster with a quorum. */
export interface Fault {
  name: string;
  /** Duration in seconds; 0 if `inject` runs the whole fault. */
  seconds: number;
  inject: (cluster: Cluster, random: Random) => Promise<Heal>;
}

function killFault(name: string, choose: VictimSelector): Fault {
  return {
    name,
    seconds: 4,
    inject: async (cluster, random) => {
      const victim = await choose(cluster, random);
      await cluster.kill(victim);
      return () => cluster.launch(victim);
    },
  };
}

/** Simulates a power loss. */
export const killLeader = killFault("kill leader", leader);
export const killFollower = killFault("kill follower", follower);

/** Kills as many members at once as the cluster tolerates, including the leader. */
export const killMinority: Fault = {
  name: "kill minority",
  seconds: 4,
  inject: async (cluster, random) => {
    const first = await cluster.leader();
    const victims = [first, ...random.shuffle(cluster.others(first))].slice(0, toleratedFailures(cluster));
    await Promise.all(victims.map((victim) => cluster.kill(victim)));
    return async () => {
      await Promise.all(victims.map((victim) => cluster.launch(victim)));
    };
  },
};

/** The node dies and orphans its etcd; the next start must handle that. */
export const killNodeOnly: Fault = {
  name: "kill node, not its etcd",
  seconds: 3,
  inject: async (cluster) => {
    const victim = await cluster.leader();
    await cluster.signal(victim, "SIGKILL", "node");
    return () => cluster.launch(victim);
  },
};

/** The node must restart its etcd automatically. */
export const killEngine: Fault = {
  name: "kill etcd of leader",
  seconds: 4,
  inject: async (cluster) => {
    await cluster.signal(await cluster.leader(), "SIGKILL", "engine");
    return () => Promise.resolve();
  },
};

function pauseFault(name: string, choose: VictimSelector): Fault {
  return {
    name,
    seconds: 5,
    inject: async (cluster, random) => {
      const victim = await choose(cluster, random);
      await cluster.signal(victim, "SIGSTOP");
      return () => cluster.signal(victim, "SIGCONT");
    },
  };
}

/** Simulates a host that freezes and then resumes. */
export const pauseLeader = pauseFault("pause leader", leader);
export const pauseFollower = pauseFault("pause follower", follower);

function partition(name: string, cut: (cluster: Cluster, random: Random) => Promise<void>): Fault {
  return {
    name,
    seconds: 5,
    inject: async (cluster, random) => {
      await cut(cluster, random);
      return () => cluster.healNetwork();
    },
  };
}

export const isolateLeader = partition("isolate leader", async (cluster) => {
  const alone = await cluster.leader();
  await cluster.partition([alone], cluster.others(alone));
});

export const isolateFollower = partition("isolate follower", async (cluster, random) => {
  const alone = await follower(cluster, random);
  await cluster.partition([alone], cluster.others(alone));
});

/** Partitions off the largest possible minority, including the leader. */
export const split = partition("split in majority and minority", async (cluster, random) => {
  const first = await cluster.leader();
  const minority = [first, ...random.shuffle(cluster.others(first))].slice(0, toleratedFailures(cluster));
  await cluster.partition(
    minority,
    cluster.members.filter((member) => !minority.includes(member)),
  );
});

/** The leader can send but not receive. */
export const deafLeader = partition("leader hears nobody", async (cluster) => {
  const deaf = await cluster.leader();
  await cluster.dropTraffic(cluster.others(deaf), [deaf]);
});

/** The leader can receive but not send. */
export const muteLeader = partition("nobody hears leader", async (cluster) => {
  const mute = await cluster.leader();
  await cluster.dropTraffic([mute], cluster.others(mute));
});

/** Two sides that are connected only through one member. */
export const bridge = partition("two sides and one between", async (cluster, random) => {
  const [, ...others] = random.shuffle(cluster.members);
  const half = Math.ceil(others.length / 2);
  await cluster.partition(others.slice(0, half), others.slice(half));
});

/** Simulates an upgrade: restarts each member once the previous one is ready. */
export const rollingRestart: Fault = {
  name: "rolling restart",
  seconds: 0,
  inject: async (cluster, random) => {
    for (const member of random.shuffle(cluster.members)) {
      await cluster.stop(member);
      await cluster.launch(member);
      await cluster.waitUntilReady([member]);
    }
    return () => Promise.resolve();
  },
};

/** Removes a member and replaces it with one that has an empty disk. */
export const replaceMember: Fault = {
  name: "replace member",
  seconds: 0,
  inject: async (cluster, random) => {
    const member = random.pick(cluster.members);
    await cluster.replace(member);
    await cluster.waitUntilReady([member]);
    return () => Promise.resolve();
  },
};
