/**
 * Pure logic that decides how a node starts. A node bootstraps a cluster only if every configured member reports that it has
 * none, in two phases. First, each node records its intent to bootstrap (`prepare`) once all others have no data and agree
 * on the member list. Then it starts etcd (`bootstrap`) once all others have recorded the same intent. So if any member is
 * running, all have recorded it: a node that finds a running member but no record of its own has lost its disk and can only
 * join.
 */
import type { EtcdStart, InitialMember } from "../../etcd/plan.ts";
import { quorumSize } from "../membership/quorum.ts";
import type { LocalData, RecordIdentity } from "./records.ts";
import {
  computeFormationId,
  formationProtocol,
  toInitialCluster,
  type ConfiguredMember,
  type FormationView,
} from "./view.ts";

/** A node's formation state. `founding`: it has recorded its intent to bootstrap but has not started etcd. */
export type FormationState = "fresh" | "founding" | "member" | "removed" | "unknown";

export interface PeerReport {
  nodeId: string;
  cluster: string;
  system: string;
  version: string;
  protocol: number;
  state: FormationState;
  clusterId: string | null;
  /** The bootstrap that the peer agreed to or that its data came from, or null. */
  formationId: string | null;
  members: readonly ConfiguredMember[];
}

export type PeerOutcome =
  | { kind: "responded"; report: PeerReport }
  | { kind: "unreachable"; detail: string }
  | { kind: "refused"; code: string; detail: string };

export interface PeerResponse {
  id: string;
  apiUrl: string;
  outcome: PeerOutcome;
}

type StartDecision =
  /** Start etcd on its existing data. */
  | { kind: "resume"; start: EtcdStart }
  /** Record the intent to bootstrap with these members, then query the peers again. */
  | { kind: "prepare"; formationId: string; initialCluster: readonly InitialMember[] }
  /** No member has data and this node is listed first. It restores the backup, and the others then join it. */
  | { kind: "restore" }
  | { kind: "bootstrap"; initialCluster: readonly InitialMember[] }
  /**
   * Request to join through one of these APIs. `knownByMajority`: this node has no data, and a majority of the members
   * reports that it belongs to a running cluster, so its old member may be removed.
   */
  | { kind: "join"; through: readonly string[]; knownByMajority: boolean }
  /** One sentence per blocker. */
  | { kind: "wait"; reasons: readonly string[] }
  /** The data belongs to another node. One sentence per difference. */
  | { kind: "foreign"; differences: readonly string[] };

interface StartInputs {
  own: LocalData;
  view: FormationView;
  /** One per peer in the view. */
  responses: readonly PeerResponse[];
  /** Whether `restore` is set. If so, an empty cluster is never bootstrapped. */
  restores?: boolean;
  /** Why a node without data may only join: its cluster has had data. */
  refusal?: string | undefined;
}

export function decideStart({ own, view, responses, restores = false, refusal }: StartInputs): StartDecision {
  const differences = own.kind === "fresh" ? [] : describeIdentityDifferences(getIdentityRecord(own), view);
  if (differences.length > 0) return { kind: "foreign", differences };
  switch (own.kind) {
    case "member":
      return { kind: "resume", start: getResumeStart(own.formation?.start, view) };
    case "started":
      return { kind: "resume", start: own.formation.start };
    case "removed":
      return { kind: "wait", reasons: [removedReason(own.member.removedAt ?? own.member.at)] };
    case "lost":
      return decideJoinOnly(
        view,
        responses,
        "its etcd log is missing, so it can only rejoin its cluster as a new member",
      );
    case "joining":
      return decideJoinOnly(view, responses, "it was added to a cluster that it cannot reach");
    case "fresh":
      return decideFresh(view, responses, restores, refusal);
    case "prepared":
      if (restores && findRunningPeers(view, responses).length === 0)
        return { kind: "wait", reasons: [preparedReason] };
      return decidePrepared(own.formation.formationId, own.formation.start, view, responses);
  }
}

/**
 * Returns the original start parameters, which etcd ignores by now, unless the node's address has changed and is no longer
 * in that list.
 */
function getResumeStart(first: EtcdStart | undefined, { nodeId, members }: FormationView): EtcdStart {
  const now = members.find(({ id }) => id === nodeId)?.peerUrl;
  const then = first?.initialCluster.find(({ name }) => name === nodeId)?.peerUrl;
  return first === undefined || now !== then ? { initialCluster: [], state: "existing" } : first;
}

const preparedReason =
  "restore is set, but this node has already agreed to bootstrap an empty cluster; remove formation.json from " +
  "storage.data_dir on every member and restart them";

function decideFresh(
  view: FormationView,
  responses: readonly PeerResponse[],
  restores: boolean,
  refusal: string | undefined,
): StartDecision {
  const running = findRunningPeers(view, responses);
  if (view.joinAddress !== undefined || running.length > 0) {
    return createJoinDecision(view, running, isKnownByMajority(view, running));
  }
  if (refusal !== undefined) {
    // The data is missing only if no other member may have it.
    const reasons = responses.flatMap((response) => getWaitReasons(view, response, ["fresh", "founding"], undefined));
    return { kind: "wait", reasons: reasons.length > 0 ? reasons : [refusal] };
  }
  return restores ? decideRestore(view, responses) : decidePrepare(view, responses);
}

/** An unresponsive member may still have the cluster's data, so all members must confirm that they have none. */
function decideRestore(view: FormationView, responses: readonly PeerResponse[]): StartDecision {
  const first = view.members[0]?.id ?? view.nodeId;
  if (first !== view.nodeId) return { kind: "wait", reasons: [`waits for ${first} to restore the backup`] };
  const reasons = responses.flatMap((response) => getWaitReasons(view, response, ["fresh"], undefined));
  return reasons.length > 0 ? { kind: "wait", reasons } : { kind: "restore" };
}

function decidePrepared(
  formationId: string | null,
  { initialCluster }: EtcdStart,
  view: FormationView,
  responses: readonly PeerResponse[],
): StartDecision {
  const running = findRunningPeers(view, responses);
  if (view.joinAddress !== undefined) return createJoinDecision(view, running, false);
  if (running.some(({ report }) => report.formationId === formationId)) return { kind: "bootstrap", initialCluster };
  if (running.length > 0) {
    const ids = running.map(({ id }) => id).join(", ");
    const reason =
      `${ids} belongs to a running cluster, but this node has recorded a different bootstrap that it never took part in; ` +
      "remove formation.json from storage.data_dir and restart the node to join that cluster";
    return { kind: "wait", reasons: [reason] };
  }
  // The configured peers have changed since the intent was recorded.
  if (computeFormationId(view) !== formationId) return decidePrepare(view, responses);
  const reasons = responses.flatMap((response) => getWaitReasons(view, response, ["founding"], formationId));
  return reasons.length > 0 ? { kind: "wait", reasons } : { kind: "bootstrap", initialCluster };
}

function decidePrepare(view: FormationView, responses: readonly PeerResponse[]): StartDecision {
  const reasons = responses.flatMap((response) => getWaitReasons(view, response, ["fresh", "founding"], undefined));
  return reasons.length > 0
    ? { kind: "wait", reasons }
    : { kind: "prepare", formationId: computeFormationId(view), initialCluster: toInitialCluster(view.members) };
}

function decideJoinOnly(view: FormationView, responses: readonly PeerResponse[], reason: string): StartDecision {
  const running = findRunningPeers(view, responses);
  if (view.joinAddress !== undefined || running.length > 0) return createJoinDecision(view, running, false);
  const reasons = responses.flatMap((response) => getWaitReasons(view, response, ["member"], undefined));
  return { kind: "wait", reasons: [`${view.nodeId}: ${reason}`, ...reasons] };
}

function createJoinDecision(
  { joinAddress }: FormationView,
  running: readonly { apiUrl: string }[],
  knownByMajority: boolean,
): StartDecision {
  const urls = [...(joinAddress === undefined ? [] : [joinAddress]), ...running.map(({ apiUrl }) => apiUrl)];
  return { kind: "join", through: [...new Set(urls)], knownByMajority };
}

/** Returns true if a majority of the members belongs to one running cluster and has this node in its config. */
function isKnownByMajority(
  { nodeId, members }: FormationView,
  running: readonly { report: Pick<PeerReport, "clusterId" | "members"> }[],
): boolean {
  const clusters = running.flatMap(({ report }) =>
    report.clusterId !== null && report.members.some(({ id }) => id === nodeId) ? [report.clusterId] : [],
  );
  const needed = quorumSize(members.length);
  // A single member reached through join_address does not count as a majority.
  return clusters.length > 1 && clusters.some((id) => clusters.filter((other) => other === id).length >= needed);
}

/** Returns the configured peers that belong to a cluster that may be this node's. */
function findRunningPeers(view: FormationView, responses: readonly PeerResponse[]) {
  return responses.flatMap(({ id, apiUrl, outcome }) =>
    outcome.kind === "responded" &&
    outcome.report.state === "member" &&
    describeIdentityMismatch(view, id, outcome.report) === undefined
      ? [{ id, apiUrl, report: outcome.report }]
      : [],
  );
}

function getWaitReasons(
  view: FormationView,
  { id, outcome }: PeerResponse,
  wanted: readonly FormationState[],
  formationId: string | null | undefined,
): string[] {
  if (outcome.kind === "unreachable") return [`waits for ${id}: ${outcome.detail}`];
  if (outcome.kind === "refused") return [`waits for ${id}: ${outcome.code}: ${outcome.detail}`];
  const { report } = outcome;
  const mismatch = describeIdentityMismatch(view, id, report);
  if (mismatch !== undefined) return [mismatch];
  if (!wanted.includes(report.state)) return [describeState(id, report.state)];
  if (wanted.includes("member")) return [];
  const difference = describeMemberListDifference(view, report);
  if (difference !== undefined) return [difference];
  return formationId !== undefined && report.formationId !== formationId
    ? [`waits for ${id}: it has not agreed to this bootstrap yet`]
    : [];
}

/** Returns why a report cannot come from the expected node of this cluster, or undefined if it can. */
function describeIdentityMismatch(view: FormationView, id: string, report: PeerReport): string | undefined {
  if (report.nodeId !== id) {
    return `waits for ${id}: ${report.nodeId} responds at its address; correct the host and port of ${id} in cluster.peers`;
  }
  if (report.cluster !== view.cluster) {
    return `waits for ${id}: it belongs to cluster ${report.cluster}, not ${view.cluster}; correct cluster.name`;
  }
  if (report.system !== view.system) {
    return `waits for ${id}: its system is ${report.system}, not ${view.system}; set the same system on both nodes`;
  }
  if (report.protocol !== formationProtocol) {
    return `waits for ${id}: its release ${report.version} uses a different bootstrap protocol; run the same release on both nodes`;
  }
  return undefined;
}

function describeState(id: string, state: FormationState): string {
  const descriptions: Readonly<Record<FormationState, string>> = {
    fresh: "it has not agreed to bootstrap yet",
    founding: "it is about to bootstrap a cluster",
    member: "it belongs to a running cluster",
    removed: "it was removed from a cluster; remove it from cluster.peers, or empty its storage.data_dir",
    unknown: "it has just started, or has lost its cluster data",
  };
  return `waits for ${id}: ${descriptions[state]}`;
}

/** Describes the first difference between the member lists of two configs, if any. */
function describeMemberListDifference(view: FormationView, report: PeerReport): string | undefined {
  const remoteUrls = new Map(report.members.map(({ id, peerUrl }) => [id, peerUrl]));
  const localUrls = new Map(view.members.map(({ id, peerUrl }) => [id, peerUrl]));
  const about = `waits for ${report.nodeId}: the configs list different members`;
  for (const [id, peerUrl] of localUrls) {
    const other = remoteUrls.get(id);
    if (other === undefined) return `${about}; it does not list ${id}: add ${id} to its cluster.peers`;
    if (other !== peerUrl) return `${about}; it lists ${id} at ${other}, but this node lists it at ${peerUrl}`;
  }
  const extra = [...remoteUrls.keys()].find((id) => !localUrls.has(id));
  if (extra !== undefined)
    return `${about}; it also lists ${extra}: add ${extra} to cluster.peers on this node, or remove it there`;
  return remoteUrls.size === report.members.length ? undefined : `${about}; it lists a member twice`;
}

function removedReason(since: string): string {
  return (
    `the node was removed from its cluster at ${since}; stop it, or add it again with add-node and start it with an ` +
    "empty storage.data_dir"
  );
}

function getIdentityRecord(own: Exclude<LocalData, { kind: "fresh" }>): RecordIdentity {
  return "member" in own ? own.member : own.formation;
}

function describeIdentityDifferences(found: RecordIdentity, view: FormationView): string[] {
  const pairs = [
    ["cluster.name", found.cluster, view.cluster],
    ["node.id", found.nodeId, view.nodeId],
    ["system", found.system, view.system],
  ] as const;
  return pairs
    .filter(([, stored, configured]) => stored !== configured)
    .map(([option, stored, configured]) => `its ${option} is ${stored}, but the config has ${configured}`);
}
