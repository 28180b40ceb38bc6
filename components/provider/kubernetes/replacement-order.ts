/**
 * Selects the member pods to replace next. Kubernetes would use only their ordinals, and could stop a healthy member while
 * another is down. Pure.
 */
import { decideStop, type MemberView } from "@quorumkit/schema/internal/stop-rule.ts";

export interface MemberPod {
  id: string;
  /** The pod exists, is not terminating, and was created from an outdated spec. */
  outdated: boolean;
  ready: boolean;
  /** The node runs and the other members reach it, so its vote may count even if it is not ready. */
  up: boolean;
  /** The pod has been unready for longer than a startup and an election take. */
  failing: boolean;
  /** The node is ready, but is missing copies or does not accept writes. */
  behind?: boolean;
}

/**
 * Returns the IDs of the pods that can be replaced now. Pods that are down go first, all at once, since nothing depends on
 * them. Failing pods are next, if the others form a quorum. Then come followers in descending ordinal order and the leader
 * last, each once all others are ready again.
 */
export function selectPodsToReplace(pods: readonly MemberPod[], leader: string | undefined): string[] {
  const outdated = pods.filter((pod) => pod.outdated);
  const unready = outdated.filter(({ ready }) => !ready);
  // The cluster has been unavailable for a while, so there is nothing left to lose.
  const isClusterDown = pods.every(({ ready, up, failing }) => !ready && (failing || !up));
  const down = unready.filter(({ up }) => isClusterDown || !up);
  if (down.length > 0) return down.map(({ id }) => id);
  const failing = unready.findLast((pod) => pod.failing);
  const views = pods.map((pod): MemberView => ({
    id: pod.id,
    voter: true,
    state: pod.ready ? "ready" : "unready",
    // A pod that has only just started may not have joined yet.
    reachable: pod.up && pod.failing,
  }));
  if (failing !== undefined && decideStop(views, [failing.id], "planned").allowed) return [failing.id];
  if (!pods.every(({ ready }) => ready)) return [];
  // No other member may stop before this one has caught up, and the update may be what it needs for that.
  const behind = outdated.find((pod) => pod.behind === true);
  if (behind !== undefined) return [behind.id];
  return orderLeaderLast(
    outdated.map(({ id }) => id),
    leader,
  ).slice(0, 1);
}

/** Returns the replacement order for healthy members: descending ordinals, the leader last. */
export function orderLeaderLast(ids: readonly string[], leader: string | undefined): string[] {
  const followers = ids.filter((id) => id !== leader).toReversed();
  return leader !== undefined && ids.includes(leader) ? [...followers, leader] : followers;
}
