/** Waits until the nodes form one cluster. */
import { setTimeout as delay } from "node:timers/promises";
import { restoreFailure } from "@quorumkit/schema";
import { type ReadyAnswer, refusalOf } from "../node/ready.ts";
import type { ClusterNode, ClusterView, NodeApi } from "./node-api.ts";

const restoreGraceMilliseconds = 2_000;

/** The result of probing a node. */
export interface Sighting {
  node: ClusterNode;
  answer: ReadyAnswer | undefined;
  /** A string is the reason why the node has no view; undefined if the view was not requested. */
  view: ClusterView | string | undefined;
}

/** Probes every node once. Requests the cluster view only if `isMultiMember`, since a single node forms no cluster. */
export function lookAround(
  api: NodeApi,
  nodes: readonly ClusterNode[],
  signal: AbortSignal,
  several = nodes.length > 1,
): Promise<Sighting[]> {
  return Promise.all(
    nodes.map(async (node) => {
      const answer = await api.ready(node, signal);
      const view = answer?.ready === true && several ? await api.view(node, signal) : undefined;
      return { node, answer, view };
    }),
  );
}

/** Returns one line per unmet condition; empty if the nodes form one cluster that accepts only the current keys. Pure. */
export function missing(sightings: readonly Sighting[]): string[] {
  const lines = missingOfCluster(sightings);
  return lines.length > 0 ? lines : handingOver(sightings);
}

/** Lists the nodes that still accept the previous keys; the nodes complete the rotation themselves. Pure. */
export function handingOver(sightings: readonly Sighting[]): string[] {
  return sightings.flatMap(({ node, answer }) =>
    (answer?.handingOver ?? []).map((line) => `${node.id} still accepts keys that were replaced; ${line}`),
  );
}

/** Lists the members whose restore has failed with the planned config, with the causes. Pure. */
export function failedRestores(sightings: readonly Sighting[]): string[] {
  return sightings.flatMap(({ node, answer }) =>
    (answer?.checksum === node.checksum ? answer.reasons : [])
      .filter((reason) => reason.startsWith(restoreFailure))
      .map((reason) => `${node.id}: ${reason}`),
  );
}

function missingOfCluster(sightings: readonly Sighting[]): string[] {
  const alone = sightings.flatMap((sighting) => missingOf(sighting, sightings.length > 1));
  if (alone.length > 0 || sightings.length < 2) return alone;
  const views = sightings.flatMap(({ node, view }) => (isView(view) ? [{ id: node.id, view }] : []));
  const lines: string[] = [];
  if (new Set(views.map(({ view }) => view.clusterId)).size > 1) {
    lines.push(`they are not one cluster: ${views.map(({ id, view }) => `${id} is in ${view.clusterId}`).join(", ")}`);
  }
  if (new Set(views.map(({ view }) => view.leader)).size > 1) {
    lines.push(
      `they see more than one leader: ${views.map(({ id, view }) => `${id} sees ${view.leader ?? "none"}`).join(", ")}`,
    );
  }
  for (const { id, view } of views) {
    if (view.leader === undefined) lines.push(`${id} sees no leader`);
    const voters = new Set(view.members.filter(({ voter }) => voter).map((member) => member.id));
    const absent = sightings.map(({ node }) => node.id).filter((other) => !voters.has(other));
    if (absent.length > 0) lines.push(`${id} does not see ${absent.join(" and ")} vote`);
  }
  return lines;
}

function missingOf({ node, answer, view }: Sighting, several: boolean): string[] {
  if (answer === undefined) return [`${node.id} does not answer at ${node.address}`];
  if (answer.nodeId !== node.id) return [`${node.address} is ${answer.nodeId}, not ${node.id}`];
  if (!answer.ready) return [`${node.id} is not ready: ${answer.reasons.join("; ")}`];
  if (answer.checksum !== node.checksum) {
    const refusal =
      answer.lastReload?.ok === false ? `, and refused the last one that it found: ${refusalOf(answer)}` : "";
    return [`${node.id} runs another config than the planned one${refusal}`];
  }
  return several && !isView(view)
    ? [`${node.id} does not say which cluster it is in: ${view ?? "it was not asked"}`]
    : [];
}

/** Returns true if the expected node responded and is ready. */
export function isReady({ node, answer }: Sighting): boolean {
  return answer?.ready === true && answer.nodeId === node.id;
}

/** Returns the leader if all members that report a leader agree on it. */
export function leaderOf(sightings: readonly Sighting[]): string | undefined {
  const named = new Set(
    sightings.flatMap(({ view }) => (isView(view) && view.leader !== undefined ? [view.leader] : [])),
  );
  return named.size === 1 ? [...named][0] : undefined;
}

export function isView(view: Sighting["view"]): view is ClusterView {
  return typeof view === "object";
}

/** Polls until the nodes form one cluster and returns its ID (empty for a single node). Throws with the unmet conditions. */
export async function waitForCluster(
  api: NodeApi,
  nodes: readonly ClusterNode[],
  milliseconds: number,
  signal: AbortSignal,
): Promise<string> {
  let deadline = Date.now() + milliseconds;
  let keys = "";
  let failedSince: number | undefined;
  for (let pause = 50; ; pause = Math.min(pause * 1.5, 1_000)) {
    signal.throwIfAborted();
    const sightings = await lookAround(api, nodes, signal);
    const lines = missing(sightings);
    const view = sightings[0]?.view;
    if (lines.length === 0) return isView(view) ? view.clusterId : "";
    const failures = failedRestores(sightings);
    // A member that has just been given a corrected config may still report the previous failure.
    failedSince = failures.length === 0 ? undefined : (failedSince ?? Date.now());
    if (failedSince !== undefined && Date.now() - failedSince >= restoreGraceMilliseconds) {
      throw new Error(`the cluster was not restored and serves nothing:\n${failures.join("\n")}`);
    }
    const state = handingOver(sightings).join();
    // Members rotate keys one at a time, so the timeout applies to each step of the rotation.
    if (state !== keys) deadline = Date.now() + milliseconds;
    keys = state;
    if (Date.now() + pause >= deadline) {
      throw new Error(
        `the nodes were not one cluster within ${milliseconds / 1_000} s (start_timeout of the target):\n${lines.join("\n")}`,
      );
    }
    await delay(pause, undefined, { signal });
  }
}
