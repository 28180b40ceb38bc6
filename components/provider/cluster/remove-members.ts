/** Carries out the `remove` steps of a rollout, before the members are stopped. */
import { catchUpStallMilliseconds, describeBacklog, measureCatchUp } from "@quorumkit/schema/internal/redundancy.ts";
import type { RolloutStep } from "@quorumkit/schema/internal/rollout.ts";
import { poll } from "../core/requests.ts";
import { isView } from "./formation.ts";
import type { ClusterNode, NodeApi } from "./node-api.ts";
import type { Rollout } from "./rollout.ts";
import { createWaitLogger, requireSafeSteps, type WaitOptions } from "./safe-stop.ts";

/** Returns the removals that no other step precedes. */
export function listDueRemovals(steps: readonly RolloutStep[]): RolloutStep[] {
  const end = steps.findIndex(({ action }) => action !== "remove");
  return steps.slice(0, end === -1 ? undefined : end);
}

/** Removes the members that are due, and none unless all of them may leave. Returns their IDs. */
export async function removeMembers(
  api: NodeApi,
  observe: () => Promise<Rollout>,
  options: WaitOptions,
): Promise<string[]> {
  const { timeoutMs, signal } = options;
  const observeWithList = async (): Promise<Rollout> => {
    const hasList = ({ statuses }: Rollout) =>
      statuses.some(({ view }) => isView(view)) || statuses.every(({ view }) => !view);
    return (await poll(observe, hasList, timeoutMs, signal)).seen;
  };
  const rollout = await requireSafeSteps(observeWithList, listDueRemovals, options);
  for (const { id } of rollout.steps) await removeMember(api, chooseRemover(rollout, id), id, options);
  return rollout.steps.map(({ id }) => id);
}

/** Returns a member that stays, and receives the request. */
function chooseRemover({ statuses, steps }: Rollout, id: string): ClusterNode {
  const views = statuses.flatMap(({ node, view }) => (isView(view) ? { node, clusterId: view.clusterId } : []));
  const via = views.find(({ node }) => !steps.some((step) => step.id === node.id));
  if (via === undefined) {
    const reasons = statuses.flatMap(({ node, view }) => (typeof view === "string" ? `${node.id}: ${view}` : []));
    throw new Error([`cannot remove ${id}: no remaining member has returned the member list`, ...reasons].join("\n"));
  }
  const foreign = views.find(({ clusterId }) => clusterId !== via.clusterId);
  if (foreign === undefined) return via.node;
  throw new Error(
    `cannot remove ${id}: ${foreign.node.id} is in a different cluster than ${via.node.id}, which may lack its data`,
  );
}

async function removeMember(api: NodeApi, via: ClusterNode, id: string, { log, signal }: WaitOptions): Promise<void> {
  const logWait = createWaitLogger(log);
  const attempt = async (): Promise<{ waiting?: string; progress: Record<string, number> }> => {
    const detail = await api.remove(via, id, signal);
    if (detail === undefined) return { progress: {} };
    const view = await api.view(via, signal);
    const members = isView(view) ? view.members : [];
    const waiting = [detail, ...members.flatMap((each) => describeBacklog(each.id, each.redundancy) ?? [])].join("; ");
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
