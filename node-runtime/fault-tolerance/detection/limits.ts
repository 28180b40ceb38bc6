/** The value at which each signal indicates a problem. Shared by detection, healing and the health scores. */
import type { SignalName } from "../types.ts";

interface SignalLimit {
  /** The fixed limit, or the minimum limit if `factor` is set. */
  readonly limit: number;
  /** Sets the limit to this multiple of the signal's baseline. Absent if the limit is fixed. */
  readonly factor?: number;
  /** `share` is formatted as a percentage. */
  readonly unit: "share" | "ms" | "entries" | "times";
  readonly meaning: string;
  readonly reason: string;
}

export const signalLimits: Readonly<Record<SignalName, SignalLimit>> = {
  latency_p95_ms: {
    limit: 200,
    factor: 5,
    unit: "ms",
    meaning: "the 95th percentile of the answers' times",
    reason: "what is slow depends on the workload, so five times the own baseline; below 200 ms nobody waits",
  },
  error_share: {
    limit: 0.05,
    unit: "share",
    meaning: "the share of answers with status 500 and above",
    reason: "one in twenty is beyond what clients' retries hide",
  },
  event_loop_delay_ms: {
    limit: 500,
    unit: "ms",
    meaning: "the longest delay of the event loop",
    reason: "half of a roll call's patience of 1 s: a little more and others take the node for silent",
  },
  commit_p99_ms: {
    limit: 200,
    factor: 5,
    unit: "ms",
    meaning: "the 99th percentile of the commit times",
    reason: "etcd's heartbeats wait behind its disk; five times the own baseline, for disks differ",
  },
  cpu_share: {
    limit: 0.95,
    unit: "share",
    meaning: "the share of the processors that node and engine use",
    reason: "nothing is left for what comes next; being busy below that is no fault",
  },
  memory_used_share: {
    limit: 0.92,
    unit: "share",
    meaning: "the share of the allowed memory that node and engine use",
    reason: "collections of garbage grow long, and the kernel ends the process soon after",
  },
  disk_used_share: {
    limit: 0.9,
    unit: "share",
    meaning: "the used share of the disk with the data",
    reason: "a backup, a restore or a defragmentation needs room; databases slow down before the end",
  },
  quota_used_share: {
    limit: 0.9,
    unit: "share",
    meaning: "the used share of the store's quota",
    reason: "at 100 % writes are refused in the whole cluster; compaction needs time before that",
  },
  follower_lag: {
    limit: 500,
    unit: "entries",
    meaning: "the entries that a follower lacks",
    reason: "half of what is kept between two snapshots by default: far more than a round trip's worth of writes",
  },
  restarts: {
    limit: 3,
    unit: "times",
    meaning: "the restarts of the engine within the window",
    reason: "once is an accident, twice may be one; a third time it will go on",
  },
};

/** Returns the effective limit. @param baseline null while it is unknown */
export function getLimit(signal: SignalName, baseline: number | null): number {
  const { limit, factor } = signalLimits[signal];
  return factor === undefined || baseline === null ? limit : Math.max(limit, factor * baseline);
}

/** Formats a value, for example `84.2 %`. */
export function formatSignalValue(signal: SignalName, value: number): string {
  const { unit } = signalLimits[signal];
  if (unit === "share") return `${Number((value * 100).toPrecision(3))} %`;
  const rounded = value >= 100 ? Math.round(value) : Number(value.toPrecision(3));
  return unit === "times" ? `${rounded}` : `${rounded} ${unit}`;
}

/** Formats a duration, for example `12 s` or `4.5 min`. */
export function formatSeconds(seconds: number): string {
  return seconds < 120 ? `${Math.round(seconds)} s` : `${Number((seconds / 60).toPrecision(2))} min`;
}
