/** Decides the steps of an update, for every target and for previews. Pure. */
import { describeBacklog } from "./redundancy.ts";
import { decideStop, type MemberView, quorumSize, type StopDecision } from "./stop-rule.ts";

export interface RolloutMember extends MemberView {
  /** False for a node that has yet to join. A learner is a member. */
  readonly isMember: boolean;
  readonly goal: "keep" | "restart" | "remove";
}

export interface RolloutStep {
  /** `transfer` makes the member the leader. `repair` starts or restarts a member that is not healthy. */
  readonly action: "transfer" | "repair" | "restart" | "add" | "remove";
  readonly id: string;
  /** Whether the step is safe once the steps before it have succeeded. */
  readonly decision: StopDecision;
}

export interface RolloutRequest {
  /** The current members and the wanted nodes, in their usual restart order. */
  readonly members: readonly RolloutMember[];
  readonly leader: string | undefined;
  /**
   * A StatefulSet changes its size before it replaces pods, and can replace them in any order. On the other targets, a member
   * learns of new peers with its restart, and the order is fixed before the first step, so the leadership moves instead.
   */
  readonly isStatefulSet?: boolean;
  /** Overrides the stop rule. A removal is never forced. */
  readonly isForced?: boolean;
}

type Change = Omit<RolloutStep, "decision">;

export function planRollout(request: RolloutRequest): RolloutStep[] {
  let members = request.members;
  return orderChanges(request).map((change) => {
    const decision = decideChange(change, members, request.isForced === true);
    members = applyChange(change, members);
    return { ...change, decision };
  });
}

function orderChanges({ members, leader, isStatefulSet = false }: RolloutRequest): Change[] {
  const toChanges = (action: Change["action"], some: readonly RolloutMember[]): Change[] =>
    some.map(({ id }) => ({ action, id }));
  const withGoal = (wanted: RolloutMember["goal"]) =>
    members.filter(({ isMember, goal }) => isMember && goal === wanted);
  const stopping = withGoal("restart").toSorted((one, other) => rankHealth(one) - rankHealth(other));
  const repairs = toChanges(
    "repair",
    stopping.filter((member) => !isHealthy(member)),
  );
  const restarts = toChanges("restart", stopping.filter(isHealthy));
  const additions = toChanges(
    "add",
    members.filter(({ voter, goal }) => !voter && goal !== "remove"),
  );
  // The newest members leave first. Those without a vote go before any joins, because etcd adds no member while one is down.
  const leaving = withGoal("remove").toReversed();
  const earlyRemovals = toChanges(
    "remove",
    leaving.filter((member) => !canVote(member)),
  );
  const removals = toChanges("remove", leaving.filter(canVote));
  if (isStatefulSet) {
    const followers = restarts.filter(({ id }) => id !== leader).toReversed();
    const last = restarts.filter(({ id }) => id === leader);
    return [...earlyRemovals, ...removals, ...repairs, ...additions, ...followers, ...last];
  }
  const transfer = toChanges("transfer", chooseNewLeader(members, stopping, leader));
  return [...transfer, ...repairs, ...restarts, ...earlyRemovals, ...additions, ...removals];
}

/** The least useful members restart first. */
function rankHealth({ id, state, redundancy }: RolloutMember): number {
  if (state !== "ready") return state === "down" ? 0 : 1;
  return describeBacklog(id, redundancy) === undefined ? 3 : 2;
}

function isHealthy(member: RolloutMember): boolean {
  return rankHealth(member) === 3;
}

function canVote({ voter, state }: RolloutMember): boolean {
  return voter && state === "ready";
}

/** Returns no member if the leader already restarts last, or not at all. */
function chooseNewLeader(
  members: readonly RolloutMember[],
  stopping: readonly RolloutMember[],
  leader: string | undefined,
): RolloutMember[] {
  if (!stopping.slice(0, -1).some(({ id }) => id === leader)) return [];
  // A member that does not restart saves an election.
  const candidates = [...members.filter(({ goal }) => goal === "keep"), ...stopping.toReversed()];
  const chosen = candidates.find(canVote);
  return chosen === undefined || chosen.id === leader ? [] : [chosen];
}

function decideChange({ action, id }: Change, members: readonly RolloutMember[], isForced: boolean): StopDecision {
  const voters = members.filter(({ voter }) => voter);
  if (action === "remove") return decideRemoval(voters, id);
  if (action === "transfer" || action === "add") return { allowed: true };
  const usualPolicy = voters.length === 1 ? "unavoidable" : "planned";
  return decideStop(voters, [id], isForced ? "forced" : usualPolicy);
}

/** A quorum must commit the removal, and one must remain. */
function decideRemoval(voters: readonly RolloutMember[], id: string): StopDecision {
  const remaining = voters.filter((voter) => voter.id !== id);
  const reason =
    describeLostQuorum("the cluster has no quorum", voters) ??
    describeLostQuorum(`removing ${id} would lose the quorum`, remaining);
  return reason === undefined ? { allowed: true } : { allowed: false, reason, catchingUp: false };
}

function describeLostQuorum(problem: string, voters: readonly RolloutMember[]): string | undefined {
  const unready = voters.filter((voter) => !canVote(voter)).map(({ id }) => id);
  const ready = voters.length - unready.length;
  const quorum = quorumSize(voters.length);
  if (ready >= quorum) return undefined;
  return `${problem}: ${ready} of ${voters.length} members are ready, but a quorum needs ${quorum}; not ready: ${unready.join(", ")}`;
}

/** Each step is awaited, so its member is healthy for the next. That is how an update can repair a cluster. */
function applyChange({ action, id }: Change, members: readonly RolloutMember[]): readonly RolloutMember[] {
  if (action === "transfer") return members;
  if (action === "remove") return members.filter((member) => member.id !== id);
  return members.map((member) => {
    if (member.id !== id) return member;
    const redundancy = member.redundancy && { missingCopies: 0, acceptsWrites: true };
    return { ...member, voter: member.voter || action === "add", state: "ready", lagging: false, redundancy };
  });
}
