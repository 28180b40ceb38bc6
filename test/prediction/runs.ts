/** Definitions of the recorded runs. */
import type { SignalName } from "../../node-runtime/fault-tolerance/types.ts";
import {
  bursts,
  killEngine,
  fillDisk,
  fillStore,
  flaps,
  stallWal,
  leak,
  varyLoad,
  nodePid,
  etcdPid,
  stalls,
  throttle,
  writeAndRemove,
  type FaultInjector,
} from "./faults.ts";

export interface Run {
  readonly name: string;
  readonly half: "tune" | "score";
  readonly made: string;
  readonly engine: "embedded" | "etcd";
  /** Default 1. */
  readonly nodes?: 1 | 3;
  /** Initial requests per second. */
  readonly rate: number;
  /** Merged into the config. */
  readonly config?: Readonly<Record<string, Readonly<Record<string, unknown>>>>;
  /** Size of a dedicated data disk, in MiB. */
  readonly disk?: number;
  /** Signals that the fault affects; empty in a run without a fault. */
  readonly signals: readonly SignalName[];
  /** Seconds before the fault. */
  readonly calm: number;
  readonly fault: FaultInjector;
  /** Seconds after the fault. */
  readonly after: number;
}

const single = { engine: "embedded", rate: 40, after: 6 } as const;
const etcd = { engine: "etcd", rate: 30, after: 6 } as const;
const cluster = { engine: "etcd", nodes: 3, rate: 60, after: 6 } as const;
const smallQuota = { consensus: { quota: "64Mi" } };
/** How long a write waits for etcd. */
const requestTimeout = (time: string) => ({ consensus: { request_timeout: time } });
const none = { signals: [], after: 5, calm: 20 } as const;

export const runs: readonly Run[] = [
  {
    ...single,
    name: "disk-1",
    half: "tune",
    disk: 64,
    signals: ["disk_used_share"],
    calm: 22,
    made: "a neighbour fills the disk (64 MiB tmpfs) evenly in 65 s",
    fault: fillDisk(65, 62, false),
  },
  {
    ...single,
    name: "disk-2",
    half: "score",
    disk: 96,
    signals: ["disk_used_share"],
    calm: 30,
    made: "a neighbour fills the disk (96 MiB tmpfs) unevenly in 70 s",
    fault: fillDisk(70, 100, true),
  },
  {
    ...etcd,
    name: "quota-1",
    half: "tune",
    config: smallQuota,
    signals: ["quota_used_share"],
    calm: 20,
    made: "values of 32 kB fill the quota (64 MiB) of a lone etcd",
    fault: fillStore(75, 28, 32_000),
  },
  {
    ...etcd,
    name: "quota-2",
    half: "score",
    config: smallQuota,
    signals: ["quota_used_share"],
    calm: 25,
    made: "values of 64 kB fill the quota (64 MiB) of a lone etcd",
    fault: fillStore(80, 13, 64_000),
  },
  {
    ...single,
    name: "memory-1",
    half: "tune",
    signals: ["memory_used_share"],
    calm: 22,
    made: "the node leaks 4 MiB a second under a memory limit (cgroup) of 420 MiB",
    fault: leak(68, 272, false),
  },
  {
    ...single,
    name: "memory-2",
    half: "score",
    signals: ["memory_used_share"],
    calm: 28,
    made: "the node leaks 0 to 8 MiB a second under a memory limit (cgroup) of 420 MiB",
    fault: leak(72, 272, true),
  },
  {
    ...single,
    name: "latency-1",
    half: "tune",
    signals: ["latency_p95_ms"],
    calm: 25,
    made: "SIGSTOP of the node for 10 growing to 450 ms in each second",
    fault: bursts(nodePid, { seconds: 60, period: 1_000, from: 10, to: 450, hold: 8 }),
  },
  {
    ...single,
    name: "latency-2",
    half: "score",
    signals: ["latency_p95_ms"],
    calm: 30,
    made: "a neighbour takes the processor: the node is left 80 shrinking to 3 % of one (cgroup)",
    fault: throttle(nodePid, 60, 0.8, 0.03, 6),
  },
  {
    ...etcd,
    name: "errors-1",
    half: "tune",
    config: requestTimeout("500ms"),
    signals: ["error_share"],
    calm: 22,
    made: "SIGSTOP of etcd for 300 growing to 1150 ms in each 1.5 s, with a request_timeout of 500 ms",
    fault: bursts(etcdPid, { seconds: 60, period: 1_500, from: 300, to: 1_150, hold: 5 }),
  },
  {
    ...etcd,
    name: "errors-2",
    half: "score",
    config: requestTimeout("150ms"),
    signals: ["error_share"],
    calm: 27,
    made: "SIGSTOP of etcd for 130 growing to 420 ms in each 1.5 s, with a request_timeout of 150 ms",
    fault: bursts(etcdPid, { seconds: 65, period: 1_500, from: 130, to: 420, hold: 5 }),
  },
  {
    ...single,
    name: "stalls-1",
    half: "tune",
    signals: ["event_loop_delay_ms"],
    calm: 24,
    made: "the event loop stalls for 20 growing to 750 ms in each second",
    fault: stalls(65, 1_000, 20, 750),
  },
  {
    ...single,
    name: "stalls-2",
    half: "score",
    signals: ["event_loop_delay_ms"],
    calm: 28,
    made: "the event loop stalls for 10 growing to 650 ms in each 0.9 s, with 20 % of chance",
    fault: stalls(70, 900, 10, 650),
  },
  {
    ...etcd,
    name: "commits-1",
    half: "tune",
    signals: ["commit_p99_ms"],
    calm: 25,
    made: "SIGSTOP of etcd for 10 growing to 350 ms in each second",
    fault: bursts(etcdPid, { seconds: 60, period: 1_000, from: 10, to: 350, hold: 8 }),
  },
  {
    ...etcd,
    name: "commits-2",
    half: "score",
    signals: ["commit_p99_ms"],
    calm: 30,
    made: "a neighbour takes the processor: etcd is left 60 shrinking to 1 % of one (cgroup)",
    fault: throttle(etcdPid, 60, 0.6, 0.01, 6),
  },
  {
    ...single,
    name: "flapping-1",
    half: "tune",
    signals: ["event_loop_delay_ms"],
    calm: 20,
    made: "the event loop stalls for 0.15 growing to 0.95 s, three times in a row, every 10 s",
    fault: flaps(75, 10_000),
  },
  {
    ...single,
    name: "flapping-2",
    half: "score",
    signals: ["event_loop_delay_ms"],
    calm: 20,
    made: "the event loop stalls for 0.15 growing to 0.95 s, three times in a row, every 12 s",
    fault: flaps(80, 12_000),
  },
  {
    ...etcd,
    name: "restarts-1",
    half: "tune",
    signals: ["restarts"],
    calm: 22,
    made: "SIGKILL of etcd three times, 17 s apart; the node restarts it",
    fault: killEngine([17, 17, 12]),
  },
  {
    ...etcd,
    name: "restarts-2",
    half: "score",
    signals: ["restarts"],
    calm: 25,
    made: "SIGKILL of etcd three times, 22 s apart; the node restarts it",
    fault: killEngine([22, 22, 12]),
  },
  { ...single, ...none, name: "calm-1", half: "tune", made: "an even load", fault: varyLoad(75, () => 40) },
  {
    ...etcd,
    ...none,
    name: "calm-2",
    half: "score",
    made: "an even load on a lone etcd",
    fault: varyLoad(75, () => 30),
  },
  {
    ...etcd,
    ...none,
    name: "steps-1",
    half: "tune",
    made: "load in steps: 30, 150, 30, 100 requests a second on a lone etcd",
    fault: varyLoad(80, (second) => [30, 150, 30, 100][Math.floor(second / 20)] ?? 30),
  },
  {
    ...single,
    ...none,
    name: "steps-2",
    half: "score",
    made: "load in steps: 40, 300, 40, 200 requests a second",
    fault: varyLoad(80, (second) => [40, 300, 40, 200][Math.floor(second / 20)] ?? 40),
  },
  {
    ...single,
    ...none,
    name: "idle-1",
    half: "tune",
    rate: 0.5,
    made: "next to nothing to do",
    fault: varyLoad(70, () => 0.5),
  },
  {
    ...single,
    ...none,
    name: "wave-2",
    half: "score",
    made: "load in waves of 40 s between 20 and 220 requests a second",
    fault: varyLoad(90, (second) => 120 - 100 * Math.cos((second / 40) * 2 * Math.PI)),
  },
  {
    ...cluster,
    ...none,
    name: "cluster-1",
    half: "tune",
    made: "three nodes, load in steps of 50 and 150 requests a second",
    fault: varyLoad(75, (second) => (Math.floor(second / 15) % 2 === 0 ? 50 : 150)),
  },
  {
    ...cluster,
    ...none,
    name: "cluster-2",
    half: "score",
    made: "three nodes, 20 to 160 requests a second by chance",
    fault: varyLoad(75, (_, random) => 20 + random.below(140)),
  },
  {
    ...single,
    ...none,
    name: "half-disk-2",
    half: "score",
    disk: 96,
    made: "a backup is written to the disk (96 MiB tmpfs), to 45 % of it in 30 s, and is removed 30 s later",
    fault: writeAndRemove(30, 43),
  },
  { ...etcd, ...none, name: "one-restart-1", half: "tune", made: "SIGKILL of etcd, once", fault: killEngine([60]) },
  {
    ...cluster,
    name: "lag-1",
    half: "tune",
    signals: ["follower_lag"],
    calm: 22,
    made: "the disk below the log of one of two followers stands still, at 15 writes a second",
    fault: stallWal(55, () => 15),
  },
  {
    ...cluster,
    name: "lag-2",
    half: "score",
    signals: ["follower_lag"],
    calm: 30,
    made: "the disk below the log of one of two followers stands still, at 5 to 30 writes a second by chance",
    fault: stallWal(55, (random) => 5 + random.below(25)),
  },
];
