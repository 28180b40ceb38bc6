/** The procedures that change a cluster. Each one reads the current state first, so it can be rerun after an interruption. */
import { poll } from "@quorumkit/components/internal/provider/core/requests.ts";
import { forceSingleResult, resetResult } from "@quorumkit/schema/internal/recovery.ts";
import type { Operator } from "../operator.ts";
import {
  checkReplacement,
  hasQuorum,
  planQuorumRecovery,
  type QuorumPlan,
  type QuorumRequest,
  RefusalError,
} from "./decisions.ts";
import {
  type ClusterHandle,
  type ClusterStatus,
  describeData,
  inspectMembers,
  type MemberData,
  probeCluster,
  runRecoveryStep,
  waitUntilHealthy,
} from "./members.ts";

/** A member may still report that it is ready for a few seconds after the quorum was lost. In milliseconds. */
const quorumLossDelay = 15_000;

export async function recoverQuorum(cluster: ClusterHandle, request: QuorumRequest, operator: Operator): Promise<void> {
  await requireNoQuorum(cluster);
  operator.log("Inspecting the data of each member.");
  const inspected = await inspectMembers(cluster);
  const approved = planQuorumRecovery(inspected, request);
  await operator.confirm(describePlan(approved, inspected));
  // The quorum may have returned while the operator read the plan.
  await requireNoQuorum(cluster);
  await stopMembers(cluster, operator);

  // Only the files of a stopped member are final and can be checked for corruption.
  const members = await inspectMembers(cluster);
  const { survivor, forceSingle, partial } = planQuorumRecovery(members, request);
  if (survivor !== approved.survivor) {
    throw new RefusalError(`${survivor} now has the newest data, not ${approved.survivor}. Run this command again.`);
  }
  // This step comes first: if it fails, the other members still have their data in place.
  if (forceSingle) {
    operator.log(`Creating a single-member cluster from the data of ${survivor}.`);
    const args = ["force-single", "--no-start", "--yes", ...(partial ? ["--accept-partial-data"] : [])];
    const result = forceSingleResult.parse(await runRecoveryStep(cluster, survivor, args));
    operator.log(`${survivor} has ${result.keys} keys as of revision ${result.revision}. Old data: ${result.moved_to}`);
  }
  for (const { id } of members) if (id !== survivor) await resetMember(cluster, id, operator);
  await startMembers(cluster, operator);
}

export async function replaceMembers(
  cluster: ClusterHandle,
  ids: readonly string[],
  operator: Operator,
): Promise<void> {
  const { members } = await probeCluster(cluster);
  checkReplacement(members, ids);
  await operator.confirm([
    ...members.map(({ id, state }) => `${id} is ${state}.`),
    `Plan: restart ${ids.join(", ")} with the data moved aside (not deleted), and copy the data from the other members.`,
  ]);
  checkReplacement((await probeCluster(cluster)).members, ids);
  // An empty member rejoins automatically, and the other members then remove its old membership.
  for (const id of ids) {
    await resetMember(cluster, id, operator);
    operator.log(`Restarting ${id}.`);
    await cluster.platform.restart(id);
  }
  await verifyHealth(cluster, operator);
}

export async function restartCluster(cluster: ClusterHandle, operator: Operator): Promise<void> {
  await operator.confirm(["Plan: stop all members, then start them. The cluster is unavailable until they are ready."]);
  await stopMembers(cluster, operator);
  await startMembers(cluster, operator);
}

export async function stopCluster(cluster: ClusterHandle, operator: Operator): Promise<void> {
  await operator.confirm(["Plan: stop all members. The cluster is unavailable until you start it again."]);
  await stopMembers(cluster, operator);
  operator.log(
    "All members are stopped. Start them with `quorumkit recover restart`, or, after `restore-data`, with `quorumkit recover quorum`.",
  );
}

async function requireNoQuorum(cluster: ClusterHandle): Promise<void> {
  const isSettled = ({ members, problems }: ClusterStatus): boolean => problems.length === 0 || !hasQuorum(members);
  const { seen } = await poll(() => probeCluster(cluster), isSettled, quorumLossDelay, cluster.signal);
  if (!hasQuorum(seen.members)) return;
  const ready = seen.members.filter(({ state }) => state === "ready").map(({ id }) => id);
  throw new RefusalError(
    `The cluster has a quorum (ready: ${ready.join(", ")}), so nothing was changed. Run \`quorumkit recover\` for a diagnosis.`,
  );
}

function describePlan({ survivor, forceSingle, newer, partial }: QuorumPlan, members: readonly MemberData[]): string[] {
  const others = members.map(({ id }) => id).filter((id) => id !== survivor);
  return [
    ...members.map((data) => `${data.id} has ${describeData(data)}.`),
    "Plan:",
    "  1. Stop all members.",
    forceSingle
      ? `  2. Create a new single-member cluster from the data of ${survivor}.`
      : `  2. Keep the single-member cluster that ${survivor} already has.`,
    `  3. Move the data of ${others.join(", ")} aside. Nothing is deleted.`,
    "  4. Start all members and wait until the cluster is healthy.",
    `Writes that ${survivor} does not have will be lost, even if they were acknowledged.`,
    ...(partial ? [`Older data of which ${survivor} has no copy will be lost too.`] : []),
    ...(newer.length === 0 ? [] : [`Warning: the data of ${newer.join(", ")} is newer than that of ${survivor}.`]),
  ];
}

async function resetMember(cluster: ClusterHandle, id: string, { log }: Operator): Promise<void> {
  if (!(await cluster.platform.hasVolume(id))) return;
  const { moved_to: movedTo } = resetResult.parse(await runRecoveryStep(cluster, id, ["reset", "--yes"]));
  log(movedTo === null ? `${id} has no data to move aside.` : `${id} moves its data to ${movedTo} when it starts.`);
}

async function stopMembers({ platform }: ClusterHandle, { log }: Operator): Promise<void> {
  log("Stopping all members. If this command fails or is interrupted, they stay stopped: run it again.");
  await platform.stopAll();
}

async function startMembers(cluster: ClusterHandle, operator: Operator): Promise<void> {
  operator.log("Starting all members.");
  await cluster.platform.startAll();
  await verifyHealth(cluster, operator);
}

async function verifyHealth(cluster: ClusterHandle, { log }: Operator): Promise<void> {
  log("Waiting until the cluster is healthy.");
  await waitUntilHealthy(cluster, log);
  log(`${cluster.deployed.cluster} is healthy: ${cluster.deployed.nodes.map(({ id }) => id).join(", ")}.`);
}
