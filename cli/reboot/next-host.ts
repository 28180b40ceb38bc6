/** Decides which host reboots next, and whether it may do so now. Pure. */
import {
  findAgreedLeader,
  isView,
  type MemberStatus,
} from "@quorumkit/components/internal/provider/cluster/formation.ts";
import { evaluateRollout, isStop } from "@quorumkit/components/internal/provider/cluster/rollout.ts";
import type { RolloutStep } from "@quorumkit/schema/internal/rollout.ts";
import type { DeployedHost } from "./stack-state.ts";

export interface HostStatus {
  host: DeployedHost;
  /** Why the host cannot start a reboot: it is unreachable, or already rebooting. */
  unavailable?: string | undefined;
  /** What is wrong with its node and its services. */
  problems: readonly string[];
  node?: MemberStatus | undefined;
}

export interface NextHost {
  host: DeployedHost;
  /** Empty if it may reboot now. */
  blockers: string[];
}

/**
 * Hosts without a member go first, so that a bad patch shows before it reaches a member. All other hosts must be healthy, but
 * the host itself need not be, because a reboot may be what repairs it.
 * @param statuses of all hosts that are not away
 */
export function decideNextHost(pending: readonly DeployedHost[], statuses: readonly HostStatus[]): NextHost {
  const members = statuses.flatMap(({ host, node }) => (host.isMember && node !== undefined ? [node] : []));
  const step = pending.every(({ isMember }) => isMember) ? planNextStop(pending, members) : undefined;
  const host = pending.find(({ isMember, node }) => !isMember || node?.id === step?.id);
  if (host === undefined) throw new Error("none of the remaining hosts runs a member of the cluster");
  const blockers = statuses.flatMap((status) =>
    listProblems(status.host === host ? { ...status, problems: [] } : status),
  );
  if (step?.decision.allowed === false) blockers.push(`${step.id} may not stop: ${step.decision.reason}`);
  // Without a member list, the stop rule would know neither of lag nor of the members that are away.
  if (step !== undefined && members.length > 1 && findAgreedLeader(members) === undefined) {
    blockers.push("the members do not report one leader");
  }
  return { host, blockers };
}

export function listProblems({ host, unavailable, problems }: HostStatus): string[] {
  return (unavailable === undefined ? problems : [unavailable]).map((problem) => `host ${host.name}: ${problem}`);
}

function planNextStop(pending: readonly DeployedHost[], statuses: readonly MemberStatus[]): RolloutStep | undefined {
  const restart = pending.flatMap(({ node }) => node?.id ?? []);
  // A reboot removes no member, so those that are away still count as voters.
  const elsewhere = statuses.flatMap(({ view }) => (isView(view) ? view.members.map(({ id }) => id) : []));
  // Like the pods of a StatefulSet, hosts can restart in any order, so the leader goes last without a transfer in advance.
  return evaluateRollout(statuses, { restart, elsewhere, isStatefulSet: true }).steps.find(isStop);
}
