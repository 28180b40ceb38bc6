/** The checks and the leadership transfer that precede a rolling restart. */
import { describeBacklog } from "@quorumkit/schema/internal/redundancy.ts";
import { decideStop, type MemberView, quorumSize, type StopDecision } from "@quorumkit/schema/internal/stop-rule.ts";
import { rejectionNotePrefix } from "../core/handler.ts";
import { poll } from "../core/requests.ts";
import { isReady, isStandalone, findAgreedLeader, probeMembers, type MemberStatus } from "./formation.ts";
import type { LeaderApi } from "./leader-last.ts";
import type { ClusterNode, NodeApi } from "./node-api.ts";
import {
  describeForcedRestart,
  getRestartPolicy,
  requireSafeRestart,
  toMemberViews,
  type WaitOptions,
} from "./safe-stop.ts";

export type { WaitOptions };

export interface RolloutMember extends Omit<MemberView, "state"> {
  ready: boolean;
  rolls: boolean;
  /** It still counts towards the quorum, but the same update removes it from the cluster. */
  leaving: boolean;
}

/** The action to take before the first member is stopped. */
type RolloutAction =
  | { kind: "nothing" }
  /** No member is ready: there is nothing to lose, and an update must be able to repair the cluster. */
  | { kind: "repair" }
  | { kind: "transfer"; to: string }
  /** `wait`: members are catching up. `force`: the operator has overridden the reason. */
  | { kind: "refuse" | "wait" | "force"; reason: string };

/** `members` is in restart order. `leader` is the current leader, or undefined if unknown. */
export function chooseRolloutAction(members: readonly RolloutMember[], leader: string | undefined): RolloutAction {
  const rolling = members.filter(({ rolls }) => rolls);
  // A single node has no leadership to transfer.
  if (rolling.length === 0 || members.length < 2) return { kind: "nothing" };
  const ready = members.filter((member) => member.ready).length;
  if (ready === 0) return { kind: "repair" };
  const decision = decideRestarts(members);
  if (!decision.allowed) {
    return {
      kind: decision.catchingUp ? "wait" : "refuse",
      reason: `restarting a member is not safe: ${decision.reason}`,
    };
  }
  if (decision.risk !== undefined) return { kind: "force", reason: decision.risk };
  // Without a quorum there is no leader.
  if (ready < quorumSize(members.length)) return { kind: "nothing" };
  const last = rolling.at(-1);
  if (leader === undefined || leader === last?.id || !rolling.some(({ id }) => id === leader)) {
    return { kind: "nothing" };
  }
  const canLead = (member: RolloutMember) => member.ready && member.voter && !member.leaving;
  // Prefer a member that does not restart, which saves an election; otherwise the one that restarts last.
  const target = members.find((member) => !member.rolls && canLead(member)) ?? rolling.findLast(canLead);
  return target === undefined || target.id === leader ? { kind: "nothing" } : { kind: "transfer", to: target.id };
}

/**
 * Applies the stop rule to each restart in turn. Each is awaited before the next, so a member counts as healthy once it has
 * restarted. This allows a rollout to repair a cluster.
 */
function decideRestarts(members: readonly RolloutMember[]): StopDecision {
  const views = members.map((member): MemberView => ({
    ...member,
    state: member.ready ? "ready" : member.reachable === true ? "unready" : "down",
  }));
  for (const [index, { id, rolls, redundancy }] of members.entries()) {
    if (!rolls) continue;
    const decision = decideStop(views, [id], getRestartPolicy(members.length));
    if (!decision.allowed || decision.risk !== undefined) return decision;
    views[index] = {
      id,
      voter: true,
      state: "ready",
      redundancy: redundancy && { missingCopies: 0, acceptsWrites: true },
    };
  }
  return { allowed: true };
}

/** Returns a preview line that lists the members to restart, in order. */
export function describeRollout(ids: readonly string[], memberCount: number): string {
  const last = ids.at(-1) ?? "";
  if (memberCount === 1) return `restarts ${last}, the only member: the cluster is unavailable during the restart`;
  if (ids.length === 1) return `restarts ${last} while another member is the leader`;
  return ids.length === memberCount
    ? `rolling update: restarts ${ids.join(", ")} one at a time; leadership moves to ${last}, which restarts last`
    : `rolling update: restarts ${ids.join(", ")} one at a time while an unchanged member is the leader`;
}

export interface RolloutRequest {
  /** The current nodes, in restart order. */
  nodes: readonly ClusterNode[];
  rolling: readonly string[];
  /** IDs of members that the same update removes later. They count towards the quorum until then. */
  leaving?: readonly string[];
  /** IDs of members that are removed before the first restart and no longer count. */
  gone?: readonly string[];
  /** Unready members are restarted first, regardless of their position in `nodes`. */
  unreadyFirst?: boolean;
}

interface RolloutPlan {
  plan: RolloutAction;
  statuses: MemberStatus[];
}

/** Probes the members once and plans the rollout. */
export async function planRollout(api: NodeApi, request: RolloutRequest, signal: AbortSignal): Promise<RolloutPlan> {
  const statuses = await probeMembers(api, request.nodes, signal);
  return { plan: evaluateRollout(statuses, request), statuses };
}

/** Returns the action to take before the first member is stopped. Pure. */
export function evaluateRollout(
  statuses: readonly MemberStatus[],
  { nodes, rolling, leaving = [], gone = [], unreadyFirst = false }: RolloutRequest,
): RolloutAction {
  if (statuses.some(isStandalone)) return { kind: "nothing" };
  const members = toMemberViews(statuses)
    // A planned node that is not a member yet has no vote to lose.
    .filter(({ id, voter }) => voter && !gone.includes(id))
    .map((view): RolloutMember => {
      // A member that was added manually has no known address.
      const isPlanned = nodes.some(({ id }) => id === view.id);
      const ready = isPlanned && view.state === "ready";
      return {
        ...view,
        ready,
        rolls: rolling.includes(view.id),
        leaving: !isPlanned || leaving.includes(view.id),
      };
    });
  const rank = ({ id, ready, reachable, redundancy }: RolloutMember): number =>
    ready ? (describeBacklog(id, redundancy) === undefined ? 3 : 2) : Number(reachable);
  if (unreadyFirst) members.sort((a, b) => rank(a) - rank(b));
  return chooseRolloutAction(members, findAgreedLeader(statuses));
}

/** Polls until the members are ready and have caught up. Throws if the cluster cannot tolerate one of the restarts. */
export function requireSafeRollout(api: NodeApi, request: RolloutRequest, options: WaitOptions): Promise<RolloutPlan> {
  const { timeoutMs, signal } = options;
  const check = async () => {
    // During an election no member is ready, which must not be mistaken for a cluster that needs a repair.
    const { seen } = await poll(
      () => planRollout(api, request, signal),
      ({ plan }) => plan.kind !== "repair",
      timeoutMs,
      signal,
    );
    return { ...seen, decision: toDecision(seen.plan), members: toMemberViews(seen.statuses) };
  };
  return requireSafeRestart(request.rolling, check, options);
}

function toDecision(plan: RolloutAction): StopDecision {
  if (!("reason" in plan)) return { allowed: true };
  const { kind, reason } = plan;
  return kind === "force" ? { allowed: true, risk: reason } : { allowed: false, reason, catchingUp: kind === "wait" };
}

/** Logs why the update proceeds although no member is ready. */
export async function warnIfRepair({ kind }: RolloutAction, { log }: Pick<WaitOptions, "log">): Promise<void> {
  if (kind !== "repair") return;
  await log(
    "warning",
    "no member is ready, so the update continues without waiting for a leader in order to recover them",
  );
}

/** Waits until the rollout is safe, and transfers leadership to a member that restarts last or not at all. */
export async function prepareRollout(
  api: LeaderApi,
  request: RolloutRequest,
  options: WaitOptions,
): Promise<RolloutAction> {
  const { plan, statuses } = await requireSafeRollout(api, request, options);
  await warnIfRepair(plan, options);
  if (plan.kind !== "transfer") return plan;
  await transferLeadership(api, { to: plan.to, statuses }, options);
  const others = request.rolling.filter((id) => id !== plan.to).join(", ");
  await options.log("info", `${plan.to} is the leader during the restart of ${others}`);
  return plan;
}

/** Returns preview lines for an action that has not been applied yet. */
export function describeRolloutAction(plan: RolloutAction): string[] {
  if (plan.kind === "refuse") return [`${rejectionNotePrefix}${plan.reason}`];
  if (plan.kind === "wait") return [`the update would currently wait, because ${plan.reason}`];
  if (plan.kind === "force") return [describeForcedRestart(plan.reason)];
  return plan.kind === "repair" ? ["no member is ready: the members will be restarted anyway"] : [];
}

async function transferLeadership(
  api: LeaderApi,
  { to, statuses }: { to: string; statuses: readonly MemberStatus[] },
  { timeoutMs, signal }: WaitOptions,
): Promise<void> {
  const leader = findAgreedLeader(statuses);
  const via = (statuses.find(({ node }) => node.id === leader) ?? statuses.find(isReady))?.node;
  if (via === undefined) throw new Error("no member is ready to transfer the leadership");
  await api.transfer(via, to, signal);
  const nodes = statuses.map(({ node }) => node);
  const findLeader = async () => findAgreedLeader(await probeMembers(api, nodes, signal));
  const { done } = await poll(findLeader, (id) => id === to, timeoutMs, signal);
  if (done) return;
  throw new Error(
    `${to} did not become the leader after ${via.id} transferred the leadership to it. Nothing was changed`,
  );
}
