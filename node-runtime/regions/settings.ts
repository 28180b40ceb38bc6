/** `multi_region` of the config, with times in milliseconds. */
import { type NodeConfig, parseDuration } from "@quorumkit/schema";

export type Settings = ReturnType<typeof settingsOf>;

export function settingsOf({ multiRegion, cluster }: NodeConfig) {
  if (multiRegion === undefined) throw new Error("the config has no multi_region");
  const { disasterRecovery: recovery, ...places } = multiRegion;
  const lease = parseDuration(recovery.lease);
  return {
    ...places,
    cluster: cluster.name,
    lease,
    /** Between two looks at the record. */
    round: Math.min(1_000, lease / 10),
    /** For one question to a witness or a region: all three witnesses can be tried within a lease. */
    timeout: Math.min(2_000, lease / 4),
    rto: parseDuration(recovery.rtoTarget),
    rpo: parseDuration(recovery.rpoTarget),
    lagThreshold: parseDuration(recovery.replicationLagThreshold),
    automated: recovery.automatedFailover,
    validate: recovery.validateData,
    drillSchedule: recovery.drillSchedule,
  };
}
