/** The driver for a StatefulSet: gives the planner what Kubernetes knows, and selects the pods to replace now. Pure. */
import type { RolloutStep } from "@quorumkit/schema/internal/rollout.ts";
import type { MemberView } from "@quorumkit/schema/internal/stop-rule.ts";
import { isStandalone, isView, type MemberStatus } from "../cluster/formation.ts";
import { evaluateRollout, isStop, type Rollout } from "../cluster/rollout.ts";
import { isWaitingForMembers, listAwaitedMembers, type RemoteMembers } from "./cross-region.ts";

export interface MemberPod {
  status: MemberStatus;
  /** The pod exists, is not terminating, and was created from an outdated spec. */
  isOutdated: boolean;
  /** After a change of the API's port, the old pods serve without responding to the probes. */
  isServing: boolean;
  isRunning: boolean;
  /** It has not served for longer than a startup and an election take. */
  isFailing: boolean;
}

interface NextPods {
  rollout: Rollout;
  ids: string[];
  /** The next step, if only the stop rule prevents it. */
  blocked?: RolloutStep;
}

/** @param areAvailable whether all pods have been ready for minReadySeconds, so that one that crashes soon stops the rollout */
export function selectPodsToReplace(
  pods: readonly MemberPod[],
  areAvailable: boolean,
  remote: RemoteMembers = [],
): NextPods {
  const statuses = pods.map(({ status }) => status);
  const rollout = evaluateRollout(statuses, {
    restart: pods.filter(({ isOutdated }) => isOutdated).map(({ status }) => status.node.id),
    elsewhere: remote.map(({ id }) => id),
    observed: observePods(pods, remote),
    isStatefulSet: true,
  });
  // A single node that grows into a cluster serves until all new members wait for it.
  const others = statuses.filter((status) => !isStandalone(status));
  const grows = others.length > 0 && others.length < statuses.length && others.every(isWaitingForMembers);
  // Nothing depends on these, so they go all at once.
  const idle = rollout.members.filter(
    ({ goal, state, voter }) => goal === "restart" && (grows || state === "down" || (!voter && state !== "ready")),
  );
  const [step] = rollout.steps;
  if (idle.length > 0 || step === undefined || !isStop(step)) return { rollout, ids: idle.map(({ id }) => id) };
  const isServing = pods.some((pod) => pod.status.node.id === step.id && pod.isServing);
  if (isServing && !(areAvailable && pods.every((pod) => pod.isServing))) return { rollout, ids: [] };
  if (step.decision.allowed) return { rollout, ids: [step.id] };
  return { rollout, ids: [], ...(isServing && { blocked: step }) };
}

function observePods(pods: readonly MemberPod[], remote: RemoteMembers): Map<string, Partial<MemberView>> {
  const listed = pods.flatMap(({ status: { view } }) => (isView(view) ? view.members : []));
  const mayVote = ({ status, isRunning }: MemberPod): boolean =>
    isRunning &&
    !listed.some(({ id, unreachable }) => id === status.node.id && unreachable) &&
    listAwaitedMembers(status, remote).length === 0;
  // The cluster has been unavailable for a while, so there is nothing left to lose.
  const isClusterDown = pods.every((pod) => !pod.isServing && (pod.isFailing || !mayVote(pod)));
  const observe = (pod: MemberPod): Partial<MemberView> => {
    if (pod.isServing) return { state: "ready" };
    // A pod that has only just started may not have joined yet.
    return { state: mayVote(pod) && !isClusterDown ? "unready" : "down", reachable: mayVote(pod) && pod.isFailing };
  };
  return new Map(pods.map((pod) => [pod.status.node.id, observe(pod)]));
}
