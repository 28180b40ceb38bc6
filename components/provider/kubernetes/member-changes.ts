/** Plans which members an update removes and restarts, describes that for a preview, and prepares the cluster for it. */
import { rolloutAnnotation } from "../../plan/kubernetes-names.ts";
import { isReady, findAgreedLeader, probeMembers, type MemberStatus, isView } from "../cluster/formation.ts";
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
import { findQuorumBlocker } from "./cross-region.ts";
import type { Pod } from "./objects.ts";
import { orderLeaderLast } from "./replacement-order.ts";

/** What an update does to the members. The lists have member IDs, in ascending ordinal order. */
export interface MemberChanges {
  withPod: string[];
  toRemove: string[];
  /** Their pods will be replaced. */
  toRestart: string[];
  /** Some pods are already replaced. In that case members-ready.ts reports what blocks the others. */
  isRolloutStarted: boolean;
  /** The cluster has members in other regions. It never removes a member (immutable-inputs.ts). */
  isCrossRegion: boolean;
}

/** Uses the live pods, not the recorded state: an update may have been interrupted. */
export function planMemberChanges(
  pods: readonly Pod[],
  toRemove: string[],
  rolloutChecksum: string,
  isCrossRegion: boolean,
): MemberChanges {
  const outdated = pods.filter(({ metadata }) => metadata.annotations[rolloutAnnotation] !== rolloutChecksum);
  return {
    withPod: pods.map(({ metadata }) => metadata.name),
    toRemove,
    toRestart: outdated.map(({ metadata }) => metadata.name).filter((id) => !toRemove.includes(id)),
    isRolloutStarted: outdated.length < pods.length,
    isCrossRegion,
  };
}

/** Rejects an unsafe change before doing anything, then removes leaving members. Returns the statuses from before the removal. */
export async function prepareMemberChanges(
  api: NodeApi,
  nodes: readonly ClusterNode[],
  changes: MemberChanges,
  options: WaitOptions,
): Promise<readonly MemberStatus[]> {
  const { toRestart, toRemove, isRolloutStarted, isCrossRegion } = changes;
  if (isCrossRegion) return requireCrossRegionQuorum(api, nodes, changes, options);
  if (toRestart.length > 0 && !isRolloutStarted && nodes.length > 1) {
    const { plan, statuses } = await requireSafeRollout(api, toRolloutRequest(nodes, changes), options);
    await warnIfRepair(plan, options);
    if (toRemove.length === 0) return statuses;
  }
  const probe = () => probeMembers(api, nodes, options.signal);
  if (toRemove.length === 0) return probe();
  const { removals, statuses } = await prepareRemovals(probe, pickNodes(nodes, toRemove), options);
  await removeMembers(api, removals, options);
  return statuses;
}

async function requireCrossRegionQuorum(
  api: NodeApi,
  nodes: readonly ClusterNode[],
  changes: MemberChanges,
  options: WaitOptions,
): Promise<readonly MemberStatus[]> {
  const probe = () => probeMembers(api, nodes, options.signal, true);
  const isSafe = (statuses: readonly MemberStatus[]) => findCrossRegionBlocker(statuses, changes) === undefined;
  const { seen: statuses } = await poll(probe, isSafe, options.timeoutMs, options.signal);
  const blocker = findCrossRegionBlocker(statuses, changes);
  if (blocker === undefined) return statuses;
  throw new Error(
    `cannot restart ${changes.toRestart.join(", ")}: ${blocker}. Fix: recover the other regions first, or revert the changed options.`,
  );
}

function findCrossRegionBlocker(statuses: readonly MemberStatus[], changes: MemberChanges): string | undefined {
  const { toRestart, isRolloutStarted } = changes;
  const stopping = isRolloutStarted ? [] : statuses.filter(({ node }) => toRestart.includes(node.id));
  return stopping.map((status) => findQuorumBlocker(status, toRestart)).find((reason) => reason !== undefined);
}

/** Returns preview lines for the planned actions, in order. */
export function describeMemberChanges(statuses: readonly MemberStatus[], changes: MemberChanges): string[] {
  if (changes.toRestart.length === 0) return describeRemovals(statuses, changes);
  if (!changes.isCrossRegion) return [...describeRemovals(statuses, changes), ...describeRestarts(statuses, changes)];
  const blocker = findCrossRegionBlocker(statuses, changes);
  const rollout = `rolling update: restarts ${changes.toRestart.join(", ")}, each only if the cross-region quorum survives without it`;
  return blocker === undefined ? [rollout] : [rollout, `${rejectionNotePrefix}${blocker}`];
}

function describeRemovals(statuses: readonly MemberStatus[], { toRemove }: MemberChanges): string[] {
  if (toRemove.length === 0) return [];
  const nodes = statuses.map(({ node }) => node);
  const removals = planMemberRemovals(statuses, pickNodes(nodes, toRemove));
  if ("refusal" in removals) return [`${rejectionNotePrefix}${removals.refusal}`];
  return removals.ids.map((id) => `removes member ${id}`);
}

function describeRestarts(statuses: readonly MemberStatus[], changes: MemberChanges): string[] {
  const { withPod, toRemove, toRestart, isRolloutStarted } = changes;
  const ready = toRestart.filter((id) => statuses.some((status) => status.node.id === id && isReady(status)));
  const unready = toRestart.filter((id) => !ready.includes(id));
  const order = [...unready, ...orderLeaderLast(ready, findAgreedLeader(statuses))];
  const rollout = describeRollout(order, withPod.filter((id) => !toRemove.includes(id)).length);
  if (isRolloutStarted) return [rollout];
  const nodes = statuses.map(({ node }) => node);
  return [rollout, ...describeRolloutAction(evaluateRollout(statuses, toRolloutRequest(nodes, changes)))];
}

/** Lists the planned nodes that have a pod but are not members of the serving cluster, because a removal was abandoned. */
export function listNonMembers(statuses: readonly MemberStatus[], { withPod, toRemove }: MemberChanges): string[] {
  const view = statuses.find((status) => isReady(status) && isView(status.view))?.view;
  if (!isView(view)) return [];
  return withPod.filter((id) => !toRemove.includes(id) && !view.members.some((member) => member.id === id));
}

function toRolloutRequest(nodes: readonly ClusterNode[], { toRestart, toRemove }: MemberChanges): RolloutRequest {
  return { nodes, rolling: toRestart, gone: toRemove, unreadyFirst: true };
}

function pickNodes(nodes: readonly ClusterNode[], ids: readonly string[]): ClusterNode[] {
  return ids.flatMap((id) => nodes.filter((node) => node.id === id));
}
