/** Gives the planner (schema/rollout.ts) what the provider knows of the members, and describes its steps. Pure. */
import { planRollout, type RolloutMember, type RolloutStep } from "@quorumkit/schema/internal/rollout.ts";
import type { MemberView } from "@quorumkit/schema/internal/stop-rule.ts";
import { rejectionNotePrefix } from "../core/handler.ts";
import { findAgreedLeader, isReady, isStandalone, isView, type MemberStatus } from "./formation.ts";
import type { ListedMember } from "./node-api.ts";

/** What a target's driver knows. The lists have node IDs. */
export interface RolloutGoals {
  /** The nodes that the update starts or restarts. */
  restart?: readonly string[];
  /** The nodes of the last update that are no longer wanted. */
  leaving?: readonly string[];
  /** Wanted members that are not probed, because they are away or in other regions. */
  elsewhere?: readonly string[];
  /** Replaces what the probes have shown. */
  observed?: ReadonlyMap<string, Partial<MemberView>>;
  isStatefulSet?: boolean;
}

export interface Rollout {
  statuses: readonly MemberStatus[];
  members: RolloutMember[];
  steps: readonly RolloutStep[];
  /** One line for each voter that is not wanted, and that only an operator may remove. */
  surplus: string[];
}

export function evaluateRollout(statuses: readonly MemberStatus[], goals: RolloutGoals): Rollout {
  const { restart = [], leaving = [], elsewhere = [], observed, isStatefulSet = false } = goals;
  const listed = statuses.flatMap(({ view }) => (isView(view) ? view.members : []));
  const probed = statuses.map(({ node }) => node.id);
  const known = [...probed, ...elsewhere];
  const isShared =
    (isStatefulSet && elsewhere.length > 0) || listed.some(({ id, addedByApi }) => addedByApi && known.includes(id));
  const surplus: string[] = [];
  const all = [...new Set([...known, ...listed.map(({ id }) => id)])].map((id): RolloutMember => {
    const entries = listed.filter((member) => member.id === id);
    const member = { ...toMemberView(id, statuses, entries, listed.length > 0), ...observed?.get(id) };
    if (known.includes(id)) {
      return { ...member, goal: leaving.includes(id) ? "remove" : restart.includes(id) ? "restart" : "keep" };
    }
    const mayHaveOnlyCopies = member.voter && member.state === "down" && listed.some(({ redundancy }) => redundancy);
    const reason = explainKept(entries, isShared, mayHaveOnlyCopies);
    if (reason !== undefined && member.voter)
      surplus.push(`${id} is a voter, but the stack does not list it: ${reason}`);
    return { ...member, goal: reason === undefined ? "remove" : "keep" };
  });
  // No step waits for a node that this update does not manage.
  const members = all.filter(({ id, voter, goal }) => voter || goal === "remove" || probed.includes(id));
  // Forcing is not an option of the spec, because it must not outlast the one update that needs it.
  const isForced = process.env["QUORUMKIT_FORCE_RESTART"] === "true";
  const steps = planRollout({ members, leader: findAgreedLeader(statuses), isStatefulSet, isForced });
  return { statuses, members, steps, surplus };
}

/** A node's own response is newer than the `entries` that the member lists have for it. */
function toMemberView(
  id: string,
  statuses: readonly MemberStatus[],
  entries: readonly ListedMember[],
  hasLists: boolean,
): Omit<RolloutMember, "goal"> {
  const status = statuses.find(({ node }) => node.id === id);
  const reachable = entries.some(({ unreachable }) => !unreachable);
  const ready = status === undefined ? reachable && !entries.some(({ unreachable }) => unreachable) : isReady(status);
  const mayVote = hasLists ? reachable : statuses.some(isReady);
  // A node with the embedded store is the only member until it has restarted.
  const isAssumed = !hasLists && statuses.every((each) => each === status || !isStandalone(each));
  const own = status?.response?.redundancy;
  return {
    id,
    isMember: isAssumed || entries.length > 0,
    voter: isAssumed || entries.some(({ voter }) => voter),
    state: ready ? "ready" : mayVote ? "unready" : "down",
    reachable,
    lagging: entries.some(({ lagging }) => lagging),
    // The readiness probe omits the reason.
    redundancy: own === undefined ? entries[0]?.redundancy : { ...own, reason: entries[0]?.redundancy?.reason },
  };
}

/**
 * A member that the state does not have is left from an update that failed, or from a deployment that was destroyed. Returns
 * the reason if it must stay nevertheless.
 * @param isShared whether the cluster has members that other stacks, or operators, have deployed
 */
function explainKept(
  entries: readonly ListedMember[],
  isShared: boolean,
  mayHaveOnlyCopies: boolean,
): string | undefined {
  if (entries.some(({ addedByApi }) => addedByApi)) return "it was added through the API";
  if (isShared || !entries.some(({ addedByApi }) => addedByApi === false)) return "this stack may not have added it";
  return mayHaveOnlyCopies ? "it is down, and its disk may have the only copies of some data" : undefined;
}

export function describeSurplus({ surplus }: Rollout): string {
  return (
    `${surplus.join("; ")}. ` +
    "Fix: add each to the stack file again, or remove it with POST /api/v1/cluster/remove-node (docs/cluster.md)"
  );
}

export function isStop({ action }: RolloutStep): boolean {
  return action === "repair" || action === "restart";
}

/** Returns the preview lines of some of a rollout's steps, and of the first that is not safe now. */
export function describeSteps({ members }: Rollout, steps: readonly RolloutStep[]): string[] {
  const isSingle = members.filter(({ voter }) => voter).length === 1;
  const restarts = steps.filter(({ action }) => action === "restart");
  const lines = steps.flatMap((step) => {
    const { action, id } = step;
    if (action === "transfer") return `moves the leadership to ${id}`;
    if (action === "repair") return `repairs ${id}, which is not healthy`;
    if (action === "add") return `adds member ${id}`;
    if (action === "remove") return `removes member ${id}`;
    if (isSingle) return `restarts ${id}, the only member: the cluster is unavailable during the restart`;
    const order = restarts.map((each) => each.id).join(", ");
    return step === restarts[0]
      ? `rolling update: restarts ${order}${restarts.length > 1 ? " one at a time" : ""}`
      : [];
  });
  const unsafe = findUnsafeStep(steps);
  if (unsafe === undefined) return lines;
  const { decision } = unsafe;
  if (decision.allowed) return [...lines, describeRisk(unsafe)];
  const prefix = decision.catchingUp ? "the update would currently wait: " : rejectionNotePrefix;
  return [...lines, prefix + describeRefusal(unsafe)];
}

/** Returns the first step that is not allowed, or else the first that is only forced. */
export function findUnsafeStep(steps: readonly RolloutStep[]): RolloutStep | undefined {
  return steps.find(({ decision }) => !decision.allowed) ?? steps.find(({ decision }) => "risk" in decision);
}

export function describeRefusal({ action, id, decision }: RolloutStep): string {
  return `cannot ${action === "remove" ? "remove" : "restart"} ${id}: ${decision.allowed ? "" : decision.reason}`;
}

export function describeRisk({ decision }: RolloutStep): string {
  return `QUORUMKIT_FORCE_RESTART overrides this check: ${decision.allowed ? (decision.risk ?? "") : ""}`;
}
