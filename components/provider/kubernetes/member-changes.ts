/** Plans which members an update removes and restarts, describes that for a preview, and prepares the cluster for it. */
import { isReady, findAgreedLeader, probeMembers, type MemberStatus } from "../cluster/formation.ts";
import type { ClusterNode, NodeApi } from "../cluster/node-api.ts";
import { planMemberRemovals, prepareRemovals, removeMembers } from "../cluster/remove-members.ts";
import {
  describeRolloutAction,
  describeRollout,
  type WaitOptions,
  evaluateRollout,
  requireSafeRollout,
  type RolloutRequest,
  warnIfRepair,
} from "../cluster/rollout.ts";
import { rejectionNotePrefix } from "../core/handler.ts";
import { poll } from "../core/requests.ts";
import type { KubernetesClient } from "./connection.ts";
import { findQuorumBlocker } from "./cross-region.ts";
import type { Member } from "./members.ts";
import { orderLeaderLast } from "./replacement-order.ts";

export interface PendingWork {
  kubernetes: KubernetesClient;
  /** The members that have a pod or are leaving, in ascending ordinal order. */
  members: Member[];
  /** IDs of the members to remove from the cluster, in ascending ordinal order. */
  dropped: string[];
  /** IDs of the members that have a pod. */
  standing: string[];
  /** IDs of the members whose pod will be replaced, in ascending ordinal order. */
  rolling: string[];
  /** Some pods are already replaced. In that case members-ready.ts reports what blocks the others. */
  begun: boolean;
  /** The cluster has members in other regions. */
  across: boolean;
  /** The previous join token, which the members may still use. */
  formerToken: string | undefined;
}

/** Rejects an unsafe change before doing anything, then removes leaving members. Returns the statuses from before the removal. */
export async function prepareChanges(
  api: NodeApi,
  nodes: readonly ClusterNode[],
  { rolling, begun, dropped }: PendingWork,
  options: WaitOptions,
): Promise<readonly MemberStatus[]> {
  if (rolling.length > 0 && !begun && nodes.length > 1) {
    const { plan, statuses } = await requireSafeRollout(
      api,
      createRolloutRequest(nodes, { rolling, dropped }),
      options,
    );
    await warnIfRepair(plan, options);
    if (dropped.length === 0) return statuses;
  }
  const probe = () => probeMembers(api, nodes, options.signal);
  if (dropped.length === 0) return probe();
  const found = await prepareRemovals(probe, pickNodes(nodes, dropped), options);
  await removeMembers(api, found.removals, options);
  return found.statuses;
}

/** Like `prepareChanges` for a cluster that spans regions, where no member is removed ({@link rejectVoterChanges}). */
export async function prepareCrossRegionChanges(
  api: NodeApi,
  nodes: readonly ClusterNode[],
  work: PendingWork,
  { patience, signal }: WaitOptions,
): Promise<readonly MemberStatus[]> {
  const probe = () => probeMembers(api, nodes, signal, true);
  const { seen } = await poll(
    probe,
    (statuses) => findCrossRegionRejection(statuses, work) === undefined,
    patience,
    signal,
  );
  const rejection = findCrossRegionRejection(seen, work);
  if (rejection === undefined) return seen;
  throw new Error(
    `cannot restart ${work.rolling.join(", ")}: ${rejection}. Fix: recover the other regions first, or revert the changed options.`,
  );
}

function findCrossRegionRejection(
  statuses: readonly MemberStatus[],
  { rolling, begun }: PendingWork,
): string | undefined {
  const stopping = begun ? [] : statuses.filter(({ node }) => rolling.includes(node.id));
  return stopping.map((status) => findQuorumBlocker(status, rolling)).find((reason) => reason !== undefined);
}

function createRolloutRequest(
  nodes: readonly ClusterNode[],
  { rolling, dropped }: Pick<PendingWork, "rolling" | "dropped">,
): RolloutRequest {
  return { nodes, rolling, gone: dropped, unreadyFirst: true };
}

/** Returns preview lines for the planned actions, in order. */
export function describePendingWork(statuses: readonly MemberStatus[], work: PendingWork): string[] {
  const { dropped, rolling, begun, standing, across } = work;
  if (across && rolling.length > 0) {
    const rejection = findCrossRegionRejection(statuses, work);
    const rolls = `rolling update: restarts ${rolling.join(", ")}, each only if the cross-region quorum survives without it`;
    return [rolls, ...(rejection === undefined ? [] : [`${rejectionNotePrefix}${rejection}`])];
  }
  const nodes = statuses.map(({ node }) => node);
  const lines: string[] = [];
  if (dropped.length > 0) {
    const removals = planMemberRemovals(statuses, pickNodes(nodes, dropped));
    if ("refusal" in removals) lines.push(`${rejectionNotePrefix}${removals.refusal}`);
    else lines.push(...removals.ids.map((id) => `removes member ${id}`));
  }
  if (rolling.length > 0) {
    const ready = (id: string) => statuses.some((status) => status.node.id === id && isReady(status));
    const unready = rolling.filter((id) => !ready(id));
    const order = [...unready, ...orderLeaderLast(rolling.filter(ready), findAgreedLeader(statuses))];
    lines.push(describeRollout(order, standing.filter((id) => !dropped.includes(id)).length));
    if (!begun)
      lines.push(
        ...describeRolloutAction(evaluateRollout(statuses, createRolloutRequest(nodes, { rolling, dropped }))),
      );
  }
  return lines;
}

function pickNodes(nodes: readonly ClusterNode[], ids: readonly string[]): ClusterNode[] {
  return ids.flatMap((id) => nodes.filter((node) => node.id === id));
}
