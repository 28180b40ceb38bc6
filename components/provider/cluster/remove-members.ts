/** Removes members from their cluster before they are stopped. */
import { catchUpStallMilliseconds, describeBacklog, measureCatchUp } from "@quorumkit/schema/internal/redundancy.ts";
import { quorumSize } from "../../plan/clustered.ts";
import type { Context } from "../core/handler.ts";
import { poll } from "../core/requests.ts";
import { isReady, isView, type MemberStatus } from "./formation.ts";
import type { ClusterNode, NodeApi } from "./node-api.ts";
import { createWaitLogger } from "./safe-stop.ts";

export interface Voter {
  id: string;
  ready: boolean;
}

/** The removal order, or the reason why no member can be removed. */
type RemovalPlan = { order: string[] } | { refusal: string };

/**
 * Orders the removals. Unready members go first, because removing one shrinks the quorum without losing a vote; the rest
 * follow the order of `dropped`. Non-voters are skipped. Rejects the whole plan if the remaining members would lack a ready
 * quorum after any step.
 */
export function planRemovals(voters: readonly Voter[], dropped: readonly string[]): RemovalPlan {
  const leaving = dropped.flatMap((id) => voters.filter((voter) => voter.id === id));
  const order = [...leaving.filter(({ ready }) => !ready), ...leaving.filter(({ ready }) => ready)];
  if (order.length === 0) return { order: [] };
  if (order.length === voters.length) return { refusal: "no members would remain" };
  let remaining = [...voters];
  const ready = () => remaining.filter((voter) => voter.ready).length;
  if (ready() < quorumSize(remaining.length))
    return { refusal: describeQuorumLoss("the cluster has no quorum", remaining) };
  for (const member of order) {
    remaining = remaining.filter((voter) => voter !== member);
    if (ready() < quorumSize(remaining.length))
      return { refusal: describeQuorumLoss(`removing ${member.id} would lose the quorum`, remaining) };
  }
  return { order: order.map(({ id }) => id) };
}

function describeQuorumLoss(prefix: string, remaining: readonly Voter[]): string {
  const missing = remaining.filter(({ ready }) => !ready).map(({ id }) => id);
  const ready = remaining.length - missing.length;
  return `${prefix}: ${ready} of ${remaining.length} members are ready, but a quorum needs ${quorumSize(remaining.length)}; not ready: ${missing.join(", ")}`;
}

/** The members to remove, in order. */
interface PreparedRemovals {
  /** The member that receives the removal requests. */
  via: ClusterNode;
  ids: string[];
}

interface RemovalsWithStatuses {
  statuses: readonly MemberStatus[];
  removals: PreparedRemovals;
}

/**
 * Plans the removal of `dropped`, newest first, from the status of all current nodes. Retries for `timeoutMs` milliseconds,
 * then throws if no remaining member is ready or the quorum would be lost.
 */
export async function prepareRemovals(
  probe: () => Promise<readonly MemberStatus[]>,
  dropped: readonly ClusterNode[],
  { timeoutMs, signal }: { timeoutMs: number; signal: AbortSignal },
): Promise<RemovalsWithStatuses> {
  const plan = async () => {
    const statuses = await probe();
    return { statuses, removals: planMemberRemovals(statuses, dropped) };
  };
  const { seen } = await poll(plan, ({ removals }) => "ids" in removals, timeoutMs, signal);
  const { statuses, removals } = seen;
  if ("ids" in removals) return { statuses, removals };
  throw new Error(
    `cannot remove ${dropped.map(({ id }) => id).join(" and ")}: ${removals.refusal}. ` +
      "Nothing was removed. Fix: revert members and run pulumi up to start the members that are down, then change members again.",
  );
}

/** Like `prepareRemovals`, but does not throw. Used for previews. */
export function planMemberRemovals(
  statuses: readonly MemberStatus[],
  dropped: readonly ClusterNode[],
): PreparedRemovals | { refusal: string } {
  const leaves = (id: string) => dropped.some((node) => node.id === id);
  const staying = statuses.filter(({ node }) => !leaves(node.id));
  const via = staying.find((status) => isReady(status) && isView(status.view));
  if (via === undefined || !isView(via.view)) return { refusal: explainNoUsableMember(staying) };
  const { members, clusterId } = via.view;
  const foreign = statuses.find(({ node, view }) => leaves(node.id) && isView(view) && view.clusterId !== clusterId);
  if (foreign !== undefined)
    return { refusal: `${foreign.node.id} is in a different cluster than ${via.node.id}, which may lack its data` };
  const ready = (id: string) => statuses.some((status) => status.node.id === id && isReady(status));
  const voters = members.filter(({ voter }) => voter).map(({ id }) => ({ id, ready: ready(id) }));
  // Newest first: the older members have a longer track record.
  const removals = planRemovals(voters, dropped.map(({ id }) => id).toReversed());
  if ("refusal" in removals) return removals;
  // A learner has no vote, so it is removed without a quorum check.
  const learners = members.filter(({ id, voter }) => !voter && leaves(id)).map(({ id }) => id);
  return { via: via.node, ids: [...learners, ...removals.order] };
}

function explainNoUsableMember(staying: readonly MemberStatus[]): string {
  const names = staying.map(({ node }) => node.id).join(", ");
  const ready = staying.find(isReady);
  if (ready === undefined) return `none of the remaining members (${names}) is ready`;
  const reason = typeof ready.view === "string" ? ready.view : "it was not queried";
  return `none of the remaining members (${names}) returned the member list; ${ready.node.id}: ${reason}`;
}

export async function removeMembers(
  api: NodeApi,
  { via, ids }: PreparedRemovals,
  { log, signal }: Pick<Context, "log" | "signal">,
): Promise<void> {
  for (const id of ids) {
    const logWait = createWaitLogger(log);
    const attempt = async (): Promise<{ waiting?: string; progress: Record<string, number> }> => {
      const detail = await api.remove(via, id, signal);
      if (detail === undefined) return { progress: {} };
      const view = await api.view(via, signal);
      const members = isView(view) ? view.members : [];
      const waiting = [detail, ...members.flatMap((each) => describeBacklog(each.id, each.redundancy) ?? [])].join(
        "; ",
      );
      await logWait(waiting);
      return { waiting, progress: { ...measureCatchUp(members), [detail]: 0 } };
    };
    const { seen } = await poll(
      attempt,
      ({ waiting }) => waiting === undefined,
      catchUpStallMilliseconds,
      signal,
      ({ progress }) => progress,
    );
    if (seen.waiting !== undefined) {
      throw new Error(
        `cannot remove ${id}: its drain made no progress for ${catchUpStallMilliseconds / 1_000} s: ${seen.waiting}. ` +
          "It is still a member. Fix: check the logs and the free disk space of the other members, then run pulumi up again.",
      );
    }
    await log("info", `removed member ${id}`);
  }
}
