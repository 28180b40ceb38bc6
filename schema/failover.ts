/** How long the loss of a region is felt, from the spec alone. Drills measure it. */
import type { ClusterSpec } from "./cluster-spec.ts";
import { parseDuration } from "./kit/duration.ts";
import { takeOverMilliseconds, timingOf } from "./regions.ts";

/** In milliseconds. */
export interface FailoverTimes {
  /** Until another region takes writes. */
  takeOver: number;
  /** Until the checks of DNS have changed their verdict; 0 without `regions.dns`. */
  detection: number;
  /** Until resolvers have asked again. */
  ttl: number;
  /** Until clients write again. */
  total: number;
}

/** What is allowed for asking the copies, and for writing the record. */
const promotion = 2_000;

/** The longest that it takes when the region of the primary, or of the leader, is lost. */
export function failoverTimesOf(spec: Pick<ClusterSpec, "regions" | "consensus">): FailoverTimes {
  const { mode, dns, disasterRecovery } = spec.regions;
  const stretched = mode === "stretched";
  // etcd waits for up to twice its election timeout.
  const takeOver = stretched
    ? 2 * timingOf(spec).election
    : takeOverMilliseconds(parseDuration(disasterRecovery.lease)) + promotion;
  const detection = dns === undefined ? 0 : parseDuration(dns.checkInterval) * dns.failureThreshold;
  const ttl = dns === undefined ? 0 : parseDuration(dns.ttl);
  return { takeOver, detection, ttl, total: takeOver + detection + ttl };
}

/** `18 s`, `0.6 s`. */
export function inSeconds(milliseconds: number): string {
  return `${Math.ceil(milliseconds / 100) / 10} s`;
}
