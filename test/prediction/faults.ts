/** Real faults that develop gradually. */
import { appendFile, readdir, readlink, rm } from "node:fs/promises";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { slowSyncs } from "../support/disk.ts";
import type { Random } from "../support/random.ts";
import { Cgroup, type PacedLoad, signal, type RecordedNode } from "./subject.ts";

export interface FaultContext {
  random: Random;
  /** The recorded node; in a cluster, the leader. */
  subject: RecordedNode;
  /** The other nodes of a cluster. */
  followers: readonly RecordedNode[];
  load: PacedLoad;
  /** Registers cleanup that always runs at the end, in reverse order. */
  atEnd: (work: () => Promise<void>) => void;
}

/** Injects a fault and resolves when it is over. */
export type FaultInjector = (context: FaultContext) => Promise<void>;

/** Repeats `step` for the given time, passing the progress from 0 to 1. */
async function repeatFor(seconds: number, step: (share: number) => Promise<void> | void): Promise<void> {
  const begin = performance.now();
  for (;;) {
    const share = (performance.now() - begin) / 1000 / seconds;
    if (share >= 1) return;
    await step(share);
  }
}

const mebibyte = 2 ** 20;

/** A noisy neighbour fills the data disk. */
export function fillDisk(seconds: number, mebibytes: number, uneven: boolean): FaultInjector {
  return async ({ subject, random }) => {
    const file = join(subject.place.directory, "data", "neighbour.log");
    const chunk = Buffer.alloc(Math.round((mebibytes * mebibyte) / seconds / 2));
    let full = false;
    await repeatFor(seconds, async () => {
      const factor = uneven ? 2 * random.number() : 1;
      const part = chunk.subarray(0, Math.round(chunk.length * Math.min(1, factor)));
      if (!full) await appendFile(file, part).catch(() => (full = true));
      await delay(500);
    });
    await rm(file);
  };
}

/** Stalls a follower's WAL fsyncs while clients write at the given rate per second. */
export function stallWal(seconds: number, rate: (random: Random) => number): FaultInjector {
  return async ({ followers, load, random }) => {
    const pid = followers[0]?.enginePid ?? 0;
    const folder = `/proc/${pid}/fd`;
    const open = await Promise.all((await readdir(folder)).map((file) => readlink(join(folder, file)).catch(() => "")));
    const end = await slowSyncs(
      pid,
      2 * seconds * 1_000,
      open.find((file) => file.endsWith(".wal")),
    );
    load.writes = 1;
    await repeatFor(seconds, async () => {
      load.rate = rate(random);
      await delay(1_000);
    });
    await end();
  };
}

/** The node leaks memory in a cgroup with a limit. */
export function leak(seconds: number, mebibytes: number, uneven: boolean): FaultInjector {
  return async ({ subject, random }) => {
    await repeatFor(seconds, async () => {
      const factor = uneven ? 2 * random.number() : 1;
      subject.inject({ leakBytes: Math.round(((mebibytes * mebibyte) / seconds / 2) * factor) });
      await delay(500);
    });
  };
}

/** Stops a process for a growing part of each period. */
export function bursts(getPid: (context: FaultContext) => number, times: BurstTimes): FaultInjector {
  return async (context) => {
    const { seconds, period, from, to, hold = 0 } = times;
    const { random } = context;
    await repeatFor(seconds + hold, async (share) => {
      const progress = Math.min(1, (share * (seconds + hold)) / seconds);
      const stopped = (from + (to - from) * progress) * (0.9 + 0.2 * random.number());
      const pid = getPid(context);
      signal(pid, "SIGSTOP");
      await delay(stopped);
      signal(pid, "SIGCONT");
      await delay(Math.max(50, period - stopped));
    });
  };
}

interface BurstTimes {
  seconds: number;
  /** Milliseconds: the interval between bursts, and the length of the first and the last. */
  period: number;
  from: number;
  to: number;
  /** Seconds to hold the final length. */
  hold?: number;
}

/** Blocks the event loop for a growing part of each period. */
export function stalls(seconds: number, period: number, from: number, to: number): FaultInjector {
  return async ({ subject, random }) => {
    await repeatFor(seconds, async (share) => {
      subject.inject({ stallMilliseconds: (from + (to - from) * share) * (0.8 + 0.4 * random.number()) });
      await delay(period);
    });
  };
}

/** Gradually reduces the CPU quota, like a noisy neighbour. */
export function throttle(
  getPid: (context: FaultContext) => number,
  seconds: number,
  from: number,
  to: number,
  hold = 0,
): FaultInjector {
  return async (context) => {
    const cgroup = await Cgroup.create("cpu", `cpu-${context.subject.pid}`);
    context.atEnd(() => cgroup.remove());
    await cgroup.set("cpu.cfs_period_us", 100_000);
    await cgroup.set("cpu.cfs_quota_us", Math.round(from * 100_000));
    await cgroup.set("cgroup.procs", getPid(context));
    await repeatFor(seconds + hold, async (share) => {
      const progress = Math.min(1, (share * (seconds + hold)) / seconds);
      await cgroup.set("cpu.cfs_quota_us", Math.max(1_000, Math.round(from * (to / from) ** progress * 100_000)));
      await delay(1_000);
    });
    await cgroup.set("cpu.cfs_quota_us", -1);
  };
}

export const nodePid = ({ subject }: FaultContext): number => subject.pid;
export const etcdPid = ({ subject }: FaultContext): number => subject.enginePid;

/** Kills the engine repeatedly; the node restarts it. */
export function killEngine(pauses: readonly number[]): FaultInjector {
  return async ({ subject }) => {
    for (const pause of pauses) {
      signal(subject.enginePid, "SIGKILL");
      await delay(pause * 1_000);
    }
  };
}

/** Changes the request rate every second. */
export function varyLoad(seconds: number, rate: (second: number, random: Random) => number): FaultInjector {
  return async ({ load, random }) => {
    await repeatFor(seconds, async (share) => {
      load.rate = rate(Math.floor(share * seconds), random);
      await delay(1_000);
    });
  };
}

/** Fills the store with large values. */
export function fillStore(seconds: number, rate: number, valueBytes: number): FaultInjector {
  return async ({ load }) => {
    Object.assign(load, { rate, valueBytes, writes: 1 });
    await delay(seconds * 1_000);
    Object.assign(load, { rate: 10, valueBytes: 100 });
  };
}

/** Moves the recorded node into a cgroup with a memory limit. */
export async function limitMemory(pid: number, mebibytes: number): Promise<Cgroup> {
  const cgroup = await Cgroup.create("memory", `memory-${pid}`);
  await cgroup.set("memory.limit_in_bytes", mebibytes * mebibyte);
  await cgroup.set("cgroup.procs", pid);
  return cgroup;
}

/** Alternates three consecutive stalls with a quiet period. The stalls get longer each time. */
export function flaps(seconds: number, period: number): FaultInjector {
  return async ({ subject }) => {
    await repeatFor(seconds, async (share) => {
      for (let count = 0; count < 3; count += 1) {
        subject.inject({ stallMilliseconds: 150 + 800 * share });
        await delay(1_000);
      }
      await delay(period - 3_000);
    });
  };
}

export function writeAndRemove(seconds: number, mebibytes: number): FaultInjector {
  return async ({ subject }) => {
    const file = join(subject.place.directory, "data", "backup.tmp");
    await repeatFor(seconds, async () => {
      await appendFile(file, Buffer.alloc(Math.round((mebibytes * mebibyte) / seconds / 2)));
      await delay(500);
    });
    await delay(30_000);
    await rm(file);
  };
}
