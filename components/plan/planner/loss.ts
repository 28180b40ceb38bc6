/** Describes the impact of a failure, including the loss of members of a quorum. Pure. */
import { type ClusterSpec, inSeconds } from "@quorumkit/schema";
import { quorumSize } from "../clustered.ts";

/** The impact of a failure, as short table cells. */
export interface LossImpact {
  /** Whether writes continue or resume automatically, and no acknowledged write is lost. */
  tolerated: boolean;
  writes: string;
  reads: string;
  data: string;
  /** The further failures that can be tolerated. */
  spare: string;
}

/** One failure scenario. Nodes of the same kind in the same region share one entry. */
export interface Loss extends LossImpact {
  kind: "member" | "gateway" | "witness" | "machine" | "zone" | "region" | "other";
  /** Name of the zone or region, or of a node's region. Undefined if the spec names none. */
  name?: string | undefined;
  /** The region of a zone, if there are several regions. */
  region?: string;
}

/** A failure that does not affect clients. */
export const noImpact = { tolerated: true, writes: "continue", reads: "continue", data: "kept", spare: "-" } as const;

export interface Quorum {
  members: number;
  /** Election timeout, in milliseconds. */
  election: number;
  /** Returns the impact of losing the quorum with `left` members remaining. */
  onQuorumLoss: (left: number) => LossImpact;
}

/** Returns the impact of losing `lost` members at once, including the leader. */
export function getMemberLossImpact(lost: number, { members, election, onQuorumLoss }: Quorum): LossImpact {
  const spare = members - lost - quorumSize(members);
  if (spare < 0) return onQuorumLoss(members - lost);
  return {
    ...noImpact,
    // etcd waits for up to twice its election timeout.
    writes: `pause, up to ${inSeconds(2 * election)}`,
    spare: spare === 0 ? "none" : `${spare} member${spare === 1 ? "" : "s"}`,
  };
}

/** Returns the impact of losing the quorum if there is no failover. */
export function getOutageImpact({ backup }: ClusterSpec, left: number): LossImpact {
  const stop = { tolerated: false, writes: "stop", spare: "none" };
  // The remaining members may lack writes that a majority acknowledged.
  if (left > 0) return { ...stop, reads: "stale only", data: "latest writes at risk" };
  if (!backup.enabled) return { ...stop, reads: "stop", data: "lost with the disk (no backups)" };
  const last = backup.delta.enabled ? `last ${backup.delta.interval} lost` : "lost since the last backup";
  return {
    ...stop,
    reads: "stop",
    data: backup.storage.type === "s3" ? last : `${last}, if backups are stored elsewhere`,
  };
}

/** Counts members per zone, assigned round-robin. If no zones are named, assumes that all members share one. */
export function membersByZone(members: number, zones: readonly string[]): [string | undefined, number][] {
  if (zones.length === 0) return [[undefined, members]];
  const taken = Array.from({ length: members }, (_, index) => zones[index % zones.length]);
  return [...new Set(taken)].map((zone) => [zone, taken.filter((other) => other === zone).length]);
}
