/** Members of a cluster that spans regions. An update neither creates nor waits for the members in other regions. */
import * as z from "zod";
import { remoteMemberSchema } from "../../resources/host/inputs/kubernetes.ts";
import type { MemberStatus } from "../cluster/formation.ts";

export type RemoteMembers = z.output<typeof remoteMemberSchema>[];

/** Returns whether a node is only waiting for other members, at startup or after losing the quorum. */
export function isWaitingForMembers({ node, response }: MemberStatus): boolean {
  if (response?.nodeId !== node.id) return false;
  return response.waitingForMembers || response.reasons.some((reason) => reason.includes("knows of no leader"));
}

/** Returns the remote members without which a node cannot bootstrap or join the cluster. If there are any, it has no vote yet. */
export function listAwaitedMembers({ response }: MemberStatus, remoteMembers: RemoteMembers = []): RemoteMembers {
  return remoteMembers.filter(({ id }) => response?.reasons.some((reason) => reason.startsWith(`waits for ${id}:`)));
}

/** Returns a line with the hosts and ports of the members that the node waits for, or of all remote members if it names none. */
export function describeWaiting(status: MemberStatus, remoteMembers: RemoteMembers): string {
  const { node, response } = status;
  const reasons = response?.reasons ?? [];
  const named = listAwaitedMembers(status, remoteMembers);
  const endpoints = (named.length > 0 ? named : remoteMembers).map(
    ({ host, ports }) => `${host} (TCP ${ports.join(", ")})`,
  );
  const details = reasons.map((reason) => reason.replace(/^waits for /, "")).join("; ");
  return `${node.id} is waiting for ${endpoints.join(" and ")}, and continues automatically once they respond: ${details}`;
}
