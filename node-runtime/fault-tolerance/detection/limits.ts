/** The value at which each signal indicates a problem. Shared by detection, healing and the health scores. */
import { usableQuotaShare } from "@quorumkit/schema/internal/quota.ts";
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
    meaning: "p95 request latency",
    reason:
      "normal latency depends on the workload, so the limit follows the node's baseline; less than 200 ms is not noticeable",
  },
  error_share: {
    limit: 0.05,
    unit: "share",
    meaning: "share of responses with a 5xx status",
    reason: "client retries no longer hide one error in twenty",
  },
  event_loop_delay_ms: {
    limit: 500,
    unit: "ms",
    meaning: "maximum event loop delay",
    reason: "half of the 1 s timeout of a member status poll; beyond that, other nodes consider the node unresponsive",
  },
  commit_p99_ms: {
    limit: 200,
    factor: 5,
    unit: "ms",
    meaning: "p99 commit latency",
    reason: "a slow disk delays etcd's heartbeats; disks differ, so the limit follows the node's baseline",
  },
  cpu_share: {
    limit: 0.95,
    unit: "share",
    meaning: "CPU usage of the node and its engine",
    reason: "no headroom is left; high usage below this limit is not a fault",
  },
  memory_used_share: {
    limit: 0.92,
    unit: "share",
    meaning: "memory usage of the node and its engine, as a share of the limit",
    reason: "garbage collection pauses grow, and an OOM kill follows soon",
  },
  disk_used_share: {
    limit: 0.9,
    unit: "share",
    meaning: "usage of the data disk",
    reason: "backups, restores and defragmentation need free space, and databases slow down on a nearly full disk",
  },
  quota_used_share: {
    limit: usableQuotaShare,
    unit: "share",
    meaning: "usage of the store's quota",
    reason: "if this much is in use, the whole cluster rejects new data",
  },
  follower_lag: {
    limit: 500,
    unit: "entries",
    meaning: "log entries by which a follower lags",
    reason:
      "half of the default number of entries between two snapshots, and far more than the writes of one round trip",
  },
  restarts: {
    limit: 3,
    unit: "times",
    meaning: "engine restarts within the window",
    reason: "one or two restarts can be accidents; a third indicates a crash loop",
  },
};

/**
 * Returns the effective limit.
 * @param baseline null while it is unknown
 */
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
