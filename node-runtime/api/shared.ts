/** Schemas and helpers that several route files share. */
import type { memberResponse } from "@quorumkit/schema/internal/node-api/cluster.ts";
import * as z from "zod";
import type { Cluster } from "../cluster/cluster.ts";
import { type Member, formatEtcdId } from "../cluster/membership/members.ts";
import type { AppDeps } from "./deps.ts";

/** A decimal integer in a query string. */
export const wholeNumber = (min: number, max: number) =>
  z
    .string()
    .regex(/^\d{1,16}$/, "must be a whole number")
    .transform(Number)
    .refine((value) => value >= min && value <= max, `must be between ${min} and ${max}`)
    .meta({ type: "integer", minimum: min, maximum: max, pattern: undefined });

export const timestamp = z.iso.datetime();

export function toMemberResponses(cluster: Cluster, members: readonly Member[]): z.input<typeof memberResponse>[] {
  const byMember = new Map(cluster.nodes().map((entry) => [entry.member?.id, entry]));
  return members.map((member) => {
    const entry = byMember.get(member.id);
    return {
      node_id: member.nodeId,
      member_id: formatEtcdId(member.id),
      status: entry?.status ?? (member.started ? "unreachable" : "joining"),
      role: entry?.consensusRole ?? (member.learner ? "learner" : "follower"),
      voter: !member.learner,
      stopping: entry?.presence?.stopping === true,
      peer_urls: [...member.peerUrls],
      client_urls: [...member.clientUrls],
    };
  });
}

export function uptimeSeconds({ identity, now }: AppDeps): number {
  return Math.round((now() - identity.startedAt.getTime()) / 1000);
}

/** Returns the workload's current activity, or an empty object if it is unavailable. */
export async function getWorkloadActivity({ slot, state }: AppDeps): Promise<Record<string, unknown>> {
  return state.serving ? slot.workload.activity().catch(() => ({})) : {};
}
