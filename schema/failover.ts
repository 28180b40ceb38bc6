/** Estimates the downtime after the loss of a region from the spec. Drills measure the actual value. */
import type { ClusterSpec } from "./cluster-spec.ts";
import { parseDuration } from "./kit/duration.ts";
import { failoverDelayMilliseconds, timingOf } from "./regions.ts";

/** In milliseconds. */
export interface FailoverTimes {
  /** Until another region accepts writes. */
  takeOver: number;
  /** Until the DNS health checks change state; 0 without `regions.dns`. */
  detection: number;
  /** Until resolver caches have expired. */
  ttl: number;
  /** Until clients can write again. */
  total: number;
}

/** Time allowed for querying the standbys and writing the lease record. */
const promotionMilliseconds = 2_000;

/** Returns the worst-case failover times after the loss of the primary's or the leader's region. */
export function failoverTimesOf(spec: Pick<ClusterSpec, "regions" | "consensus">): FailoverTimes {
  const { mode, dns, disasterRecovery } = spec.regions;
  const stretched = mode === "stretched";
  // etcd waits for up to twice its election timeout.
  const takeOver = stretched
    ? 2 * timingOf(spec).election
    : failoverDelayMilliseconds(parseDuration(disasterRecovery.lease)) + promotionMilliseconds;
  const detection = dns === undefined ? 0 : parseDuration(dns.checkInterval) * dns.failureThreshold;
  const ttl = dns === undefined ? 0 : parseDuration(dns.ttl);
  return { takeOver, detection, ttl, total: takeOver + detection + ttl };
}

/** Formats milliseconds as seconds: `18 s`, `0.6 s`. */
export function inSeconds(milliseconds: number): string {
  return `${Math.ceil(milliseconds / 100) / 10} s`;
}
