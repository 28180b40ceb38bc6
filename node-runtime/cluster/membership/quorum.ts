/** Pure checks of whether a membership change preserves quorum, given the voters and their health. */
import { quorumSize } from "@quorumkit/schema/internal/stop-rule.ts";
import type { HealthCheck } from "../../common/health-check.ts";
import { hasAlarm } from "../../store/etcd/alarms.ts";
import type { RaftStatus } from "../cluster.ts";
import { getMemberName } from "./members.ts";
import type { MemberReport, MemberStatusPoll } from "./member-status-poll.ts";

export interface Voter {
  readonly id: string;
  /** It responds and knows the leader. */
  readonly healthy: boolean;
}

type MembershipChange =
  | { readonly kind: "remove"; readonly id: string }
  /** A learner becomes a voter. It counts as healthy because it has caught up. */
  | { readonly kind: "promote"; readonly id: string };

export type QuorumVerdict =
  | {
      readonly allowed: true;
      /** How the change weakens the cluster, one sentence each. */
      readonly warnings: readonly string[];
    }
  | {
      readonly allowed: false;
      readonly reason: "unknown-member" | "last-member" | "no-quorum" | "quorum-would-be-lost";
      readonly detail: string;
    };

export { quorumSize };

/**
 * Returns how many voters must return to restore quorum, and the candidates. Without a leader no voter is healthy, but
 * reachable ones elect a leader as soon as there are enough of them.
 */
export function computeQuorumShortfall(
  voters: readonly string[],
  unreachable: readonly string[],
): { readonly count: number; readonly among: readonly string[] } {
  const reachableCount = voters.length - unreachable.length;
  return {
    count: Math.max(1, quorumSize(voters.length) - reachableCount),
    among: unreachable.length > 0 ? unreachable : voters,
  };
}

/** Returns how many voters can fail without losing quorum. */
export function computeFaultTolerance(voters: number): number {
  return voters === 0 ? 0 : voters - quorumSize(voters);
}

export interface Quorum {
  readonly voters: number;
  readonly healthy: number;
  readonly needed: number;
  readonly ok: boolean;
  /** How many more voters can fail now. */
  readonly spare: number;
}

export function computeQuorum(voters: readonly Voter[]): Quorum {
  const healthy = voters.filter((voter) => voter.healthy).length;
  const needed = quorumSize(voters.length);
  return { voters: voters.length, healthy, needed, ok: healthy >= needed, spare: Math.max(0, healthy - needed) };
}

export function votersAfter(voters: readonly Voter[], change: MembershipChange): readonly Voter[] {
  return change.kind === "remove"
    ? voters.filter(({ id }) => id !== change.id)
    : [...voters, { id: change.id, healthy: true }];
}

/**
 * Evaluates one change. An even number of voters is allowed with a warning, because every replacement and every scaling by
 * two passes through it. `force` defers to etcd, which rejects changes that would stop it immediately. Even `force` cannot
 * remove the last member.
 */
export function evaluateMembershipChange(
  voters: readonly Voter[],
  change: MembershipChange,
  force = false,
): QuorumVerdict {
  if (change.kind === "remove" && !voters.some(({ id }) => id === change.id)) {
    return { allowed: false, reason: "unknown-member", detail: `${change.id} is not a voter of this cluster` };
  }
  const before = computeQuorum(voters);
  const after = computeQuorum(votersAfter(voters, change));
  if (after.voters === 0) {
    const detail = `${change.id} is the last member: removing it would lose all data. To shut down the cluster, stop the node`;
    return { allowed: false, reason: "last-member", detail };
  }
  if (force) return { allowed: true, warnings: getQuorumWarnings(after) };
  if (!before.ok) {
    const detail = `${before.healthy} of ${before.voters} voters are healthy, and a quorum needs ${before.needed}: no change can be committed. Bring members back first`;
    return { allowed: false, reason: "no-quorum", detail };
  }
  if (!after.ok) {
    const detail =
      `${after.healthy} of the remaining ${after.voters} voters would be healthy, and a quorum needs ${after.needed}. ` +
      "Bring the unhealthy members back, or remove one of them first";
    return { allowed: false, reason: "quorum-would-be-lost", detail };
  }
  return { allowed: true, warnings: getQuorumWarnings(after) };
}

function getQuorumWarnings({ voters, spare }: Quorum): string[] {
  const warnings: string[] = [];
  if (voters === 2) {
    warnings.push(
      "2 voters tolerate no failure: if one fails, writes stop until it is back. Add a third member, or remove one more",
    );
  } else if (voters % 2 === 0) {
    warnings.push(`${voters} voters tolerate no more failures than ${voters - 1}: add or remove one more member`);
  }
  if (voters > 2 && spare === 0)
    warnings.push("the cluster cannot tolerate another failure until the unhealthy voters are back");
  if (voters === 1) warnings.push("with 1 voter, there is only one copy of the data");
  return warnings;
}

/**
 * The `quorum` health check.
 * @param poll the latest poll, or undefined before the first
 */
export function quorumCheck(
  raftStatus: Pick<RaftStatus, "leader" | "term">,
  poll: MemberStatusPoll | undefined,
): HealthCheck {
  const details = {
    leader: raftStatus.leader,
    term: raftStatus.term,
    ...(poll === undefined
      ? {}
      : { voters: poll.quorum.voters, healthy: poll.quorum.healthy, needed: poll.quorum.needed }),
  };
  const base = { name: "quorum", details };
  if (raftStatus.leader === null) {
    const reason =
      "this node knows of no leader: it cannot reach a majority of the members, and serves only stale reads";
    return { ...base, status: "unhealthy", reason };
  }
  const missing = (poll?.reports ?? []).filter(({ member, healthy }) => !member.learner && !healthy);
  if (missing.length === 0) return { ...base, status: "healthy" };
  const describeProblem = ({ errors }: MemberReport): string =>
    hasAlarm(errors, "CORRUPT") ? "has data that differs from the other members" : "is unreachable or has no leader";
  const reasons = missing.map((report) => `${getMemberName(report.member)} ${describeProblem(report)}`);
  return {
    ...base,
    status: "degraded",
    reason: [...reasons, `further failures tolerated: ${poll?.quorum.spare ?? 0}`].join("; "),
  };
}
