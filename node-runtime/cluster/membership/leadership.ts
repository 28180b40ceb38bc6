/** Transfers leadership with etcd's MoveLeader. */
import { ApiProblem } from "../../http/problem.ts";
import { serializeIntent, type LeadershipIntent } from "../events/elections.ts";
import { leadershipIntentKey } from "../keys.ts";
import type { ClusterContext } from "../context.ts";
import { toApiProblem } from "./etcd-admin.ts";
import { type Member, getMemberName, createNoLeaderError, createNotAMemberError } from "./members.ts";
import { findBestSuccessor, type MemberReport, type MemberStatusPoll } from "./member-status-poll.ts";

export interface LeadershipTransferResult {
  /** False if the target was already the leader. */
  readonly moved: boolean;
  readonly leader: Member;
  readonly previous: Member;
}

interface LeadershipTransferRequest {
  /** Node id. Default: the healthy voter with the most up-to-date log. */
  readonly to?: string | undefined;
  readonly kind: LeadershipIntent["kind"];
}

/**
 * Transfers leadership and waits until the transfer is complete.
 * @throws ApiProblem `no-quorum`, `not-a-member`, or `conflict` if the target cannot become leader
 */
export async function transferLeadership(
  context: ClusterContext,
  { to, kind }: LeadershipTransferRequest,
): Promise<LeadershipTransferResult> {
  const { clients, poller, monitor } = context;
  const poll = await poller.pollFresh();
  const previous = poll.reports.find(({ member }) => member.id === poll.leaderId)?.member;
  if (previous === undefined) throw createNoLeaderError("cannot transfer leadership");
  const target = to === undefined ? requireSuccessor(poll, previous) : requireTarget(poll, to);
  if (target.member.id === previous.id) return { moved: false, leader: previous, previous };
  await recordIntent(context, { kind, term: poll.term });
  await context.beforeTransfer?.(poll);
  try {
    await clients.use(previous, (client) => client.moveLeader(target.member.id));
  } catch (error) {
    await clearIntent(context);
    throw toApiProblem(error, `cannot transfer leadership to ${getMemberName(target.member)}`);
  }
  await monitor.poll();
  return { moved: true, leader: target.member, previous };
}

// Best effort: the intent only records a cause and is ignored once it is old. The transfer must work even while etcd
// rejects writes.

async function recordIntent(
  context: ClusterContext,
  { kind, term }: Pick<LeadershipIntent, "kind" | "term">,
): Promise<void> {
  const { store, nodeId, now } = context;
  const value = serializeIntent({ kind, requestedBy: nodeId, term, at: now() });
  await store.txn({ then: [{ operation: "put", key: leadershipIntentKey, value }] }).catch(() => undefined);
}

async function clearIntent(context: ClusterContext): Promise<void> {
  await context.store.txn({ then: [{ operation: "delete", key: leadershipIntentKey }] }).catch(() => undefined);
}

function requireTarget({ reports }: MemberStatusPoll, nodeId: string): MemberReport {
  const target = reports.find(({ member }) => member.nodeId === nodeId);
  if (target === undefined) {
    throw createNotAMemberError(
      nodeId,
      reports.map(({ member }) => getMemberName(member)),
    );
  }
  if (target.member.learner) {
    throw new ApiProblem(
      "conflict",
      `${nodeId} is a learner: it cannot become the leader until it has caught up and is a voter`,
    );
  }
  if (!target.healthy) {
    const reason = target.error ?? (target.errors.join(", ") || "it has no leader");
    throw new ApiProblem("conflict", `${nodeId} cannot become the leader now: ${reason}`);
  }
  return target;
}

function requireSuccessor({ reports }: MemberStatusPoll, leader: Member): MemberReport {
  const successor = findBestSuccessor(reports, leader.id);
  if (successor !== undefined) return successor;
  throw new ApiProblem(
    "conflict",
    `there is no healthy voter other than ${getMemberName(leader)} to transfer leadership to`,
  );
}
