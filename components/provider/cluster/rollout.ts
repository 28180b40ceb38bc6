/** The checks and the leadership transfer that precede a rolling restart. */
import { quorumSize } from "../../plan/clustered.ts";
import { type Context, rejectionNotePrefix } from "../core/handler.ts";
import { poll } from "../core/requests.ts";
import { isReady, isStandalone, isView, findAgreedLeader, probeMembers, type MemberStatus } from "./formation.ts";
import type { LeaderApi } from "./leader-last.ts";
import type { ClusterNode, NodeApi } from "./node-api.ts";

export interface RolloutMember {
  id: string;
  ready: boolean;
  /** Whether a ready member reports it as a voter; undefined if no member reports a view. */
  voter: boolean | undefined;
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
  | { kind: "refuse"; reason: string };

/** `members` is in restart order. `leader` is the current leader, or undefined if unknown. */
export function chooseRolloutAction(members: readonly RolloutMember[], leader: string | undefined): RolloutAction {
  const rolling = members.filter(({ rolls }) => rolls);
  // A single node has no leadership to transfer.
  if (rolling.length === 0 || members.length < 2) return { kind: "nothing" };
  const ready = members.filter((member) => member.ready).length;
  if (ready === 0) return { kind: "repair" };
  const needed = quorumSize(members.length);
  const left = countMinReady(members);
  if (left < needed) return { kind: "refuse", reason: describeQuorumLoss(members, left, needed) };
  // Without a quorum there is no leader.
  if (ready < needed) return { kind: "nothing" };
  const last = rolling.at(-1);
  if (leader === undefined || leader === last?.id || !rolling.some(({ id }) => id === leader)) {
    return { kind: "nothing" };
  }
  const canLead = (member: RolloutMember) => member.ready && member.voter !== false && !member.leaving;
  // Prefer a member that does not restart, which saves an election; otherwise the one that restarts last.
  const target = members.find((member) => !member.rolls && canLead(member)) ?? rolling.findLast(canLead);
  return target === undefined || target.id === leader ? { kind: "nothing" } : { kind: "transfer", to: target.id };
}

/**
 * Returns the lowest number of ready members while a ready member is stopped. Each restart is awaited before the next, so an
 * unready member counts as ready once it has restarted. This allows a rollout to repair a cluster.
 */
function countMinReady(members: readonly RolloutMember[]): number {
  const ready = new Set(members.filter((member) => member.ready).map(({ id }) => id));
  let minReady = members.length;
  for (const { id } of members.filter(({ rolls }) => rolls)) {
    if (ready.has(id)) minReady = Math.min(minReady, ready.size - 1);
    ready.add(id);
  }
  return minReady;
}

function describeQuorumLoss(members: readonly RolloutMember[], left: number, needed: number): string {
  const missing = members.filter(({ ready }) => !ready).map(({ id }) => id);
  return (
    `restarting a member would lose the quorum: ${left} of ${members.length} members would be ready, but a quorum needs ${needed}` +
    (missing.length === 0 ? "" : `; not ready: ${missing.join(", ")}`)
  );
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

export interface WaitOptions extends Pick<Context, "log" | "signal"> {
  /** How long to wait for members to be ready and for a new leader, in milliseconds. */
  patience: number;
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
  const views = statuses.map(({ view }) => view).filter((view) => isView(view));
  const voters = new Set(views.flatMap((view) => view.members.filter(({ voter }) => voter).map(({ id }) => id)));
  const members = statuses
    .filter(({ node }) => !gone.includes(node.id))
    .map((status): RolloutMember => ({
      id: status.node.id,
      ready: isReady(status),
      voter: views.length === 0 ? undefined : voters.has(status.node.id),
      rolls: rolling.includes(status.node.id),
      leaving: leaving.includes(status.node.id),
    }));
  if (unreadyFirst) members.sort((a, b) => Number(a.ready) - Number(b.ready));
  const unknownVoters = [...voters].filter((id) => !nodes.some((node) => node.id === id));
  const all = [
    // A planned node that is not a member yet has no vote to lose.
    ...members.filter(({ voter }) => voter !== false),
    // These members were added manually, so their addresses are unknown.
    ...unknownVoters.map((id) => ({ id, ready: false, voter: true, rolls: false, leaving: true })),
  ];
  return chooseRolloutAction(all, findAgreedLeader(statuses));
}

/** Polls until recently started members are ready. Throws if the cluster cannot tolerate one of the restarts. */
export async function requireSafeRollout(
  api: NodeApi,
  request: RolloutRequest,
  { patience, signal }: WaitOptions,
): Promise<RolloutPlan> {
  const { seen: rolloutPlan } = await poll(
    () => planRollout(api, request, signal),
    ({ plan: { kind } }) => kind !== "refuse" && kind !== "repair",
    patience,
    signal,
  );
  if (rolloutPlan.plan.kind !== "refuse") return rolloutPlan;
  throw new Error(
    `cannot restart ${request.rolling.join(", ")}: ${rolloutPlan.plan.reason}. Nothing was changed. ` +
      "Fix: revert the changed options and run pulumi up to start the members that are down, then apply the change again.",
  );
}

/** Carries out a plan by transferring leadership to a member that restarts last or not at all. */
async function applyRolloutPlan(
  api: LeaderApi,
  { plan, statuses }: RolloutPlan,
  request: RolloutRequest,
  options: WaitOptions,
): Promise<void> {
  await warnIfRepair(plan, options);
  if (plan.kind !== "transfer") return;
  await transferLeadership(api, { to: plan.to, statuses }, options);
  const others = request.rolling.filter((id) => id !== plan.to).join(", ");
  await options.log("info", `${plan.to} is the leader during the restart of ${others}`);
}

/** Logs why the update proceeds although no member is ready. */
export async function warnIfRepair({ kind }: RolloutAction, { log }: Pick<WaitOptions, "log">): Promise<void> {
  if (kind !== "repair") return;
  await log(
    "warning",
    "no member is ready, so the update continues without waiting for a leader in order to recover them",
  );
}

export async function prepareRollout(api: LeaderApi, request: RolloutRequest, options: WaitOptions): Promise<void> {
  await applyRolloutPlan(api, await requireSafeRollout(api, request, options), request, options);
}

/** Returns preview lines for an action that has not been applied yet. */
export function describeRolloutAction(plan: RolloutAction): string[] {
  if (plan.kind === "refuse") return [`${rejectionNotePrefix}${plan.reason}`];
  return plan.kind === "repair" ? ["no member is ready: the members will be restarted anyway"] : [];
}

async function transferLeadership(
  api: LeaderApi,
  { to, statuses }: { to: string; statuses: readonly MemberStatus[] },
  { patience, signal }: WaitOptions,
): Promise<void> {
  const leader = findAgreedLeader(statuses);
  const via = (statuses.find(({ node }) => node.id === leader) ?? statuses.find(isReady))?.node;
  if (via === undefined) throw new Error("no member is ready to transfer the leadership");
  await api.transfer(via, to, signal);
  const nodes = statuses.map(({ node }) => node);
  const { seen: after } = await poll(
    () => probeMembers(api, nodes, signal),
    (seen) => findAgreedLeader(seen) === to,
    patience,
    signal,
  );
  if (findAgreedLeader(after) === to) return;
  throw new Error(
    `${to} did not become the leader after ${via.id} transferred the leadership to it. Nothing was changed`,
  );
}
