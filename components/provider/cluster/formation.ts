/** Probes the members, and tells whether they form one cluster. */
import { createProgressPrinter, type ProgressCounters } from "@quorumkit/schema/internal/kit/progress.ts";
import { describeBacklog, measureCatchUp } from "@quorumkit/schema/internal/redundancy.ts";
import { restoreFailure } from "@quorumkit/schema";
import { followStartup, type ReadyResponse, getReloadError } from "../node/ready.ts";
import type { ClusterNode, ClusterView, NodeApi } from "./node-api.ts";

export interface MemberStatus {
  node: ClusterNode;
  response: ReadyResponse | undefined;
  /** A string is the reason why the node has no view; undefined if the view was not requested. */
  view: ClusterView | string | undefined;
}

/** Probes every node once. The `node` of a status has the address that has responded. */
export function probeMembers(
  api: NodeApi,
  nodes: readonly ClusterNode[],
  signal: AbortSignal,
): Promise<MemberStatus[]> {
  const probe = async (node: ClusterNode): Promise<MemberStatus> => {
    const { id, address, formerAddress = address } = node;
    const response = await api.ready(node, signal);
    if (response?.nodeId !== id && formerAddress !== address) return probe({ ...node, address: formerAddress });
    if (response?.ready !== true || response.standalone) return { node, response, view: undefined };
    const view = await api.view(node, signal);
    // The members of an external etcd are not ours to count or to remove.
    const isExternal = isView(view) && !view.members.some((member) => member.id === id);
    return { node, response, view: isExternal ? "it is not a member of its etcd" : view };
  };
  return Promise.all(nodes.map(probe));
}

/**
 * Returns one line per unmet condition; empty if the nodes form one cluster that accepts only the current keys. Pure.
 * @param away the members that must be voters, but are not probed
 */
export function listUnmetConditions(statuses: readonly MemberStatus[], away: readonly string[] = []): string[] {
  const lines = listClusterProblems(statuses, away);
  return lines.length > 0 ? lines : [...listBacklogs(statuses), ...listPendingRotations(statuses)];
}

/** Lists the members that are missing copies or do not accept writes. Pure. */
export function listBacklogs(statuses: readonly MemberStatus[], describe = describeBacklog): string[] {
  return statuses.flatMap(({ node, response, view }) => {
    // Only the view has the reason, because the readiness probe is unauthenticated.
    const listed = isView(view) ? view.members.find(({ id }) => id === node.id) : undefined;
    return describe(node.id, listed?.redundancy ?? response?.redundancy) ?? [];
  });
}

/** Lists the nodes that still accept the previous keys; the nodes complete the rotation themselves. Pure. */
export function listPendingRotations(statuses: readonly MemberStatus[]): string[] {
  return statuses.flatMap(({ node, response }) =>
    (response?.pendingRotations ?? []).map((line) => `${node.id} still accepts the old keys; ${line}`),
  );
}

/** Lists the members whose restore has failed with the planned config, with the causes. Pure. */
export function listFailedRestores(statuses: readonly MemberStatus[]): string[] {
  return statuses.flatMap(({ node, response }) =>
    (response?.checksum === node.checksum ? response.reasons : [])
      .filter((reason) => reason.startsWith(restoreFailure))
      .map((reason) => `${node.id}: ${reason}`),
  );
}

function listClusterProblems(statuses: readonly MemberStatus[], away: readonly string[]): string[] {
  const memberProblems = statuses.flatMap((status) => listMemberProblems(status, statuses.length > 1));
  if (memberProblems.length > 0) return memberProblems;
  const views = statuses.flatMap(({ node, view }) => (isView(view) ? [{ id: node.id, view }] : []));
  const lines: string[] = [];
  if (new Set(views.map(({ view }) => view.clusterId)).size > 1) {
    lines.push(
      `the nodes report different cluster IDs: ${views.map(({ id, view }) => `${id} is in ${view.clusterId}`).join(", ")}`,
    );
  }
  if (new Set(views.map(({ view }) => view.leader)).size > 1) {
    lines.push(
      `the nodes disagree on the leader: ${views.map(({ id, view }) => `${id} sees ${view.leader ?? "none"}`).join(", ")}`,
    );
  }
  for (const { id, view } of views) {
    if (view.leader === undefined) lines.push(`${id} sees no leader`);
    const voters = new Set(view.members.filter(({ voter }) => voter).map((member) => member.id));
    const absent = [...statuses.map(({ node }) => node.id), ...away].filter((other) => !voters.has(other));
    if (absent.length > 0) lines.push(`${id} does not list ${absent.join(" and ")} among the voting members`);
  }
  return lines;
}

function listMemberProblems({ node, response, view }: MemberStatus, isMultiMember: boolean): string[] {
  if (response === undefined) return [`${node.id} does not respond at ${node.address}`];
  if (response.nodeId !== node.id) return [`${node.address} is ${response.nodeId}, not ${node.id}`];
  if (!response.ready) return [`${node.id} is not ready: ${response.reasons.join("; ")}`];
  if (response.checksum !== node.checksum) {
    const rejection =
      response.lastReload?.ok === false ? `, and rejected the last reload: ${getReloadError(response)}` : "";
    return [`${node.id} is not running the desired config${rejection}`];
  }
  return isMultiMember && !isView(view)
    ? [`${node.id} did not report its cluster membership: ${view ?? "it was not queried"}`]
    : [];
}

/** Returns true if the expected node responded and is ready. */
export function isReady({ node, response }: MemberStatus): boolean {
  return response?.ready === true && response.nodeId === node.id;
}

/** Returns true if the node serves from the embedded store. Any other planned members have yet to form a cluster with it. */
export function isStandalone(status: MemberStatus): boolean {
  return isReady(status) && status.response?.standalone === true;
}

/** Returns the leader if all members that report a leader agree on it. */
export function findAgreedLeader(statuses: readonly MemberStatus[]): string | undefined {
  const named = new Set(
    statuses.flatMap(({ view }) => (isView(view) && view.leader !== undefined ? [view.leader] : [])),
  );
  return named.size === 1 ? [...named][0] : undefined;
}

export function isView(view: MemberStatus["view"]): view is ClusterView {
  return typeof view === "object";
}

/** Returns a function for `poll` that measures and prints the progress of members that start or copy data. */
export function followMembers(print: (line: string) => void): (statuses: readonly MemberStatus[]) => ProgressCounters {
  const measureStartup = followStartup(print);
  let backlogs: string[] = [];
  const printBacklogs = createProgressPrinter(() => {
    if (backlogs.length > 0) print(`progress: ${backlogs.join("; ")}`);
  });
  return (statuses) => {
    backlogs = listBacklogs(statuses.filter(isReady));
    const catchUp = measureCatchUp(
      statuses.map(({ node, response }) => ({ id: node.id, redundancy: response?.redundancy })),
    );
    printBacklogs(catchUp);
    return { ...measureStartup(statuses.map(({ response }) => response)), ...catchUp };
  };
}

/** Returns the ID of the cluster that the nodes form. It is empty for a single node. */
export function getClusterId(statuses: readonly MemberStatus[], hasOtherMembers = false): string {
  const view = statuses.map((status) => status.view).find(isView);
  return view !== undefined && (statuses.length > 1 || hasOtherMembers) ? view.clusterId : "";
}

export const lostQuorumHint =
  "If a majority of the members has lost its data, the cluster cannot recover automatically: run quorumkit recover quorum (docs/runbooks/procedures/quorum-lost.md)";
