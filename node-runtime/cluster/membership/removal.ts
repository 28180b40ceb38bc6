/** Removes a member, if the cluster can do without it. */
import { ApiProblem } from "../../http/problem.ts";
import type { ClusterContext } from "../context.ts";
import { disarmOrphanedAlarms, noMemberId, toApiProblem, unhealthyClusterRetry } from "./etcd-admin.ts";
import { transferLeadership } from "./leadership.ts";
import {
  type Member,
  type MemberList,
  findMemberByNodeId,
  getMemberName,
  createNotAMemberError,
  requireAllowed,
} from "./members.ts";
import { evaluateMembershipChange } from "./quorum.ts";
import type { MemberReport } from "./member-status-poll.ts";

export interface RemovalResult {
  /** Null for a node that was admitted but is not a member. */
  readonly removed: Member | null;
  readonly members: MemberList;
  readonly warnings: readonly string[];
}

/**
 * Removes a node. A leader transfers leadership first. With `force`, only etcd's own safety check applies. The last member
 * is never removed.
 * @throws ApiProblem `not-a-member`, `quorum-would-be-lost`, `no-quorum`, `member-draining`
 */
export async function removeNode(context: ClusterContext, nodeId: string, force: boolean): Promise<RemovalResult> {
  const { client, directory, admissions } = context;
  const list = await directory.read().catch((error: unknown) => {
    throw toApiProblem(error, `cannot remove ${nodeId}`);
  });
  const member = findMemberByNodeId(list, nodeId);
  if (member === undefined) {
    if (await admissions.withdraw(nodeId)) return { removed: null, members: list, warnings: [] };
    throw createNotAMemberError(nodeId, list.members.map(getMemberName));
  }
  const { alarms } = await client.alarms();
  const isCorrupted = alarms.some(
    ({ alarm, memberID }) => alarm === "CORRUPT" && (memberID === member.id || memberID === noMemberId),
  );
  // A drain writes to the store, which the alarm prevents. The workload's files stay on the member's disk.
  const warnings = await prepareRemoval(context, member, force, !force && !isCorrupted);
  if (isCorrupted) return { ...(await removeCorrupted(context, member)), warnings };
  // Withdraw first, because the removed member's node loses its store.
  await admissions.withdraw(nodeId);
  return { removed: member, members: await removeMember(context, member), warnings };
}

/** Nothing can be written until the CORRUPT alarm is disarmed, and the alarm recurs while the member exists. */
async function removeCorrupted(
  context: ClusterContext,
  member: Member,
): Promise<Pick<RemovalResult, "removed" | "members">> {
  const { client, admissions, nodeId } = context;
  if (member.nodeId === nodeId) {
    throw new ApiProblem(
      "conflict",
      `${nodeId} cannot remove itself while its data differs from the other members: send remove-node to another node`,
    );
  }
  const members = await removeMember(context, member);
  await disarmOrphanedAlarms(client, members.members, true);
  await admissions.withdraw(getMemberName(member));
  return { removed: member, members };
}

/**
 * Checks that a voter can be removed safely, and transfers leadership away from it.
 * @returns warnings
 */
async function prepareRemoval(
  context: ClusterContext,
  member: Member,
  force: boolean,
  drains: boolean,
): Promise<readonly string[]> {
  if (member.learner) return [];
  const { reports, leaderId } = await context.poller.pollFresh();
  const voters = reports
    .filter((report) => !report.member.learner)
    .map((report) => ({ id: getMemberName(report.member), healthy: report.healthy }));
  const change = { kind: "remove", id: getMemberName(member) } as const;
  const warnings = requireAllowed(
    evaluateMembershipChange(voters, change, force),
    `cannot remove ${getMemberName(member)}`,
  );
  if (drains) await context.drain?.(getMemberName(member));
  if (leaderId === member.id) await transferLeadership(context, { kind: "transfer" });
  if (drains || context.drain === undefined) return warnings;
  return [...warnings, `${change.id} was not drained: keep its disk, which may have the only copies of some data`];
}

async function removeMember(context: ClusterContext, member: Member): Promise<MemberList> {
  const { client, clients, directory, nodeId, publisher, poller } = context;
  try {
    if (member.nodeId !== nodeId) {
      return directory.update(await unhealthyClusterRetry.execute(() => client.memberRemove(member.id)));
    }
    // A removed member stops immediately, so it may not respond, and its store is unusable afterwards.
    const other = requireOtherVoter((await poller.pollFresh()).reports, member);
    await publisher.withdraw();
    return directory.update(
      await unhealthyClusterRetry.execute(() => clients.use(other, (remote) => remote.memberRemove(member.id))),
    );
  } catch (error) {
    if (member.nodeId === nodeId) publisher.start();
    throw toApiProblem(error, `cannot remove ${getMemberName(member)}`);
  }
}

function requireOtherVoter(reports: readonly MemberReport[], member: Member): Member {
  const others = reports.filter((report) => report.healthy && !report.member.learner && report.member.id !== member.id);
  const other = others.find((report) => report.leaderId === report.member.id) ?? others[0];
  if (other !== undefined) return other.member;
  throw new ApiProblem(
    "quorum-would-be-lost",
    `there is no healthy voter other than ${getMemberName(member)} to commit its removal`,
  );
}
