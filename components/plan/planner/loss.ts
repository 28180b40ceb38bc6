/** What the loss of one thing means, and the losses of members that make one quorum. Pure. */
import { type ClusterSpec, inSeconds } from "@quorumkit/schema";
import { quorumOf } from "../clustered.ts";

/** What it means, in a few words each. */
export interface Outcome {
  /** Whether writes go on, or come back by themselves, and none that was answered is lost. */
  borne: boolean;
  writes: string;
  reads: string;
  data: string;
  /** What may be lost beyond it. */
  spare: string;
}

/** The loss of one thing. Nodes of one kind in one region are alike, and have one loss. */
export interface Loss extends Outcome {
  kind: "member" | "gateway" | "witness" | "machine" | "zone" | "region" | "other";
  /** Of the zone or region; of a node that of its region. Undefined where the spec names none. */
  name?: string | undefined;
  /** Of a zone, where there are several. */
  region?: string;
}

/** A loss that changes nothing for clients. */
export const unfelt = { borne: true, writes: "go on", reads: "go on", data: "kept", spare: "-" } as const;

/** Members that vote together. */
export interface Quorum {
  members: number;
  /** Election timeout, in milliseconds. */
  election: number;
  /** What it means when they have no majority any more; `left` of them are still there. */
  broken: (left: number) => Outcome;
}

/** What it means when so many members are lost at once, the leader among them. */
export function losing(lost: number, { members, election, broken }: Quorum): Outcome {
  const spare = members - lost - quorumOf(members);
  if (spare < 0) return broken(members - lost);
  return {
    ...unfelt,
    // etcd waits for up to twice its election timeout.
    writes: `pause, up to ${inSeconds(2 * election)}`,
    spare: spare === 0 ? "none" : `${spare} member${spare === 1 ? "" : "s"}`,
  };
}

/** The same where nobody takes over. */
export function stopped({ backup }: ClusterSpec, left: number): Outcome {
  const stop = { borne: false, writes: "stop", spare: "none" };
  // What a majority has acknowledged may have missed those that are left.
  if (left > 0) return { ...stop, reads: "stale only", data: "latest writes at risk" };
  if (!backup.enabled) return { ...stop, reads: "stop", data: "lost with the disk: no backups" };
  const last = backup.delta.enabled ? `last ${backup.delta.interval} lost` : "back to the last backup";
  return { ...stop, reads: "stop", data: backup.storage.type === "s3" ? last : `${last}, if backups lie elsewhere` };
}

/** Members by zone, in turn. Without names nothing says that they stand apart, so one zone has them all. */
export function membersByZone(members: number, zones: readonly string[]): [string | undefined, number][] {
  if (zones.length === 0) return [[undefined, members]];
  const taken = Array.from({ length: members }, (_, index) => zones[index % zones.length]);
  return [...new Set(taken)].map((zone) => [zone, taken.filter((other) => other === zone).length]);
}
