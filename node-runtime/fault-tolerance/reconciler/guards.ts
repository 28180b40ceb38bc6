/** The guards of the reconciler: retry limits, the quorum, and the cluster's disruption budget. */
import { decideStop, type MemberView } from "@quorumkit/schema/internal/stop-rule.ts";
import type { Logger } from "pino";
import type { BudgetStore, DisruptionBudget } from "../../cluster/disruption-budget.ts";
import { toMemberViews } from "../../cluster/membership/member-views.ts";
import type { MemberStatusPoll } from "../../cluster/membership/member-status-poll.ts";
import type { Cluster } from "../../cluster/cluster.ts";
import { raceAbort } from "../../common/race-abort.ts";
import type { FaultToleranceContext } from "../types.ts";
import { RefusedError } from "./reconciler.ts";
import { type ClusterFacts, healthyVoters, getVoters, getMemberViews, getReachability } from "./state/cluster-facts.ts";
import type { Candidate } from "./types.ts";
import { getActionKind, type ActionKind, recoveryActions } from "./actions/table.ts";

/** Durations are in milliseconds. */
interface RetryLimits {
  readonly cooldown: number;
  readonly maxAttempts: number;
  /** How long after the latest attempt `maxAttempts` stops applying. Default: never. */
  readonly resetAfter?: number;
}

/** @param elapsed the time since the latest attempt; Infinity if there was none */
export function checkRetryLimits(
  attempts: number,
  elapsed: number,
  { cooldown, maxAttempts, resetAfter }: RetryLimits,
): { exhausted: boolean; wait: number } {
  const reset = resetAfter !== undefined && elapsed >= resetAfter;
  return { exhausted: attempts >= maxAttempts && !reset, wait: Math.max(0, cooldown - elapsed) };
}

/** Returns the voters that remain if a node is taken out of service. */
export function getRemainingVoters(facts: ClusterFacts, nodeId: string): { healthy: string[]; unhealthy: string[] } {
  const healthy = healthyVoters(facts).filter((id) => id !== nodeId);
  return { healthy, unhealthy: getVoters(facts).filter((id) => id !== nodeId && !healthy.includes(id)) };
}

/**
 * Applies the stop rule with the action's policy.
 * @returns why the cluster cannot do without the node's member now
 */
function checkStop({ stopPolicy }: ActionKind, nodeId: string, members: readonly MemberView[]): string | undefined {
  if (stopPolicy === undefined) return undefined;
  const otherVoters = members.filter(({ id, voter }) => voter && id !== nodeId).length;
  const decision = decideStop(members, [nodeId], stopPolicy(otherVoters));
  return decision.allowed ? undefined : decision.reason;
}

/** @returns why the node must not be stopped */
export function checkRestart(facts: ClusterFacts, nodeId: string): string | undefined {
  // If no peer can reach its etcd, its vote is already lost.
  const { reachedBy, missedBy } = getReachability(facts, nodeId);
  const isDown = missedBy.length > 0 && reachedBy.length === 0 && getRemainingVoters(facts, nodeId).healthy.length > 0;
  const members = getMemberViews(facts).map((view): MemberView =>
    isDown && view.id === nodeId ? { ...view, state: "down" } : view,
  );
  return checkStop(recoveryActions["restart-node"], nodeId, members);
}

/**
 * @param assumedHealthy the IDs of members that count as ready and complete, whatever they report
 * @returns why the node's data must not be discarded
 */
export function checkReplacement(
  facts: ClusterFacts,
  nodeId: string,
  assumedHealthy: readonly string[] = [],
): string | undefined {
  const members = getMemberViews(facts).map((view): MemberView => {
    // The discarded copy may be the only other one, so the check also applies to a node that was already removed.
    const voter = view.voter || view.id === nodeId;
    return assumedHealthy.includes(view.id) ? { id: view.id, voter, state: "ready" } : { ...view, voter };
  });
  return checkStop(recoveryActions["replace-data"], nodeId, members);
}

export interface DisruptionGuardOptions extends Pick<FaultToleranceContext, "nodeId" | "engine" | "settings"> {
  readonly budget: DisruptionBudget;
  readonly cluster: () => Pick<Cluster, "pollMembers"> | undefined;
  readonly store: () => BudgetStore | undefined;
  readonly log: Pick<Logger, "info" | "warn">;
}

/**
 * Admits a disruptive action of this node if the quorum survives it and no other node is being disrupted.
 * @returns a function that releases the budget
 * @throws RefusedError; the error of the store or the poll if there is no quorum to decide
 */
export async function acquireDisruption(
  options: DisruptionGuardOptions,
  candidate: Candidate,
  signal: AbortSignal,
): Promise<(() => Promise<void>) | undefined> {
  const { nodeId, budget, cluster, settings, log } = options;
  const pollMembers = (): Promise<MemberStatusPoll> =>
    raceAbort(cluster()?.pollMembers() ?? Promise.reject(new Error("the node has not joined its cluster yet")), signal);
  // These are read before the first wait, so that a reload cannot make the hold shorter than the action's timeout.
  const { recoveryTimeout, healing } = settings();
  const poll = await pollMembers();
  requireProblem(nodeId, candidate, poll);
  // An unhealthy single voter has no quorum to lose, and no store for the budget.
  const [only, ...others] = poll.reports.filter(({ member }) => !member.learner);
  if (only?.member.nodeId === nodeId && !only.healthy && others.length === 0) return undefined;
  requireQuorum(nodeId, candidate, poll);
  const connection = openBudgetStore(options);
  if (connection === undefined) throw new RefusedError("quorum", "no other member is reachable to approve the action");
  let releaseBudget: (() => Promise<void>) | undefined;
  const release = async (): Promise<void> => {
    await releaseBudget?.().catch((error: unknown) => {
      log.warn({ err: error }, "cannot release the disruption budget; it will expire automatically");
    });
    connection.close();
  };
  try {
    const result = await budget.acquire(connection.store, {
      target: getActionKind(candidate.action).target,
      holdMilliseconds: recoveryTimeout,
      cooldownMilliseconds: healing.interval,
    });
    if (!result.granted) {
      const { state = "held", node = "another node", target = "another component" } = result.holder ?? {};
      throw new RefusedError(
        "budget",
        `${node} ${state === "held" ? "is disrupting" : "has just disrupted"} ${target}`,
      );
    }
    releaseBudget = () => result.hold.release();
    // A member may have failed since the first poll. From now on, no other node disrupts anything.
    const latest = await pollMembers();
    requireProblem(nodeId, candidate, latest);
    requireQuorum(nodeId, candidate, latest);
    if (!(await result.hold.isHeld()))
      throw new RefusedError("budget", "the disruption budget was lost before it could be used");
    return release;
  } catch (error) {
    await release();
    throw error;
  }
}

/** If the node's own etcd is unresponsive, the budget is acquired through the other members. */
function openBudgetStore({
  engine,
  store,
}: DisruptionGuardOptions): { store: BudgetStore; close: () => void } | undefined {
  const maintenance = engine()?.maintenance;
  if (maintenance?.probe().state === "unresponsive") return maintenance.openRemoteBudgetStore();
  const opened = store();
  return opened === undefined ? undefined : { store: opened, close: () => undefined };
}

/** If one cause stalled all members, it also ends for all of them at once, and no restart is needed. */
function requireProblem(nodeId: string, { action }: Candidate, { reports }: MemberStatusPoll): void {
  const own = reports.find(({ member }) => member.nodeId === nodeId);
  if (action === "restart-etcd" && own?.reachable === true)
    throw new RefusedError("cooldown", "its etcd is responding again");
}

function requireQuorum(nodeId: string, { action, cause }: Candidate, poll: MemberStatusPoll): void {
  // A single voter could otherwise never be defragmented, and a nearly empty database takes only a short pause.
  if (cause === "fragmented" && poll.quorum.voters === 1) return;
  const { ok, healthy, voters, needed } = poll.quorum;
  const kind = getActionKind(action);
  const problem = checkStop(kind, nodeId, toMemberViews(poll.reports));
  if (problem !== undefined) throw new RefusedError("quorum", `without ${nodeId}, ${problem}`);
  if (kind.stopPolicy === undefined && !ok) {
    throw new RefusedError("quorum", `${healthy} of ${voters} voters are healthy, and a quorum needs ${needed}`);
  }
}
