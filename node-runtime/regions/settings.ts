/** The config's `multi_region` section, with durations in milliseconds. */
import { type NodeConfig, parseDuration } from "@quorumkit/schema";

export type RegionSettings = ReturnType<typeof getRegionSettings>;

export function getRegionSettings({ multiRegion, cluster }: NodeConfig) {
  if (multiRegion === undefined) throw new Error("the config has no multi_region section");
  const { disasterRecovery: recovery, ...topology } = multiRegion;
  const lease = parseDuration(recovery.lease);
  return {
    ...topology,
    cluster: cluster.name,
    lease,
    /** Interval between two polls of the record. */
    round: Math.min(1_000, lease / 10),
    /** Timeout of one request to a witness or a region. It allows trying all three witnesses within one lease. */
    timeout: Math.min(2_000, lease / 4),
    rto: parseDuration(recovery.rtoTarget),
    rpo: parseDuration(recovery.rpoTarget),
    lagThreshold: parseDuration(recovery.replicationLagThreshold),
    automated: recovery.automatedFailover,
    validate: recovery.validateData,
    drillSchedule: recovery.drillSchedule,
  };
}
