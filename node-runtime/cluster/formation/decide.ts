/**
 * Pure logic that decides how a node starts. A node bootstraps a cluster only if every configured member reports that it has
 * none, in two phases. First, each node records its intent to bootstrap (`prepare`) once all others have no data and agree
 * on the member list. Then it starts etcd (`found`) once all others have recorded the same intent. So if any member is
 * running, all have recorded it: a node that finds a running member but no record of its own has lost its disk and can only
 * join.
 */
import type { EtcdStart, InitialMember } from "../../etcd/plan.ts";
import { majorityOf } from "../membership/quorum.ts";
import type { OwnData, RecordNames } from "./records.ts";
import {
  formationIdOf,
  formationProtocol,
  initialClusterOf,
  type ConfiguredMember,
  type FormationView,
} from "./view.ts";

/** A node's formation state. `founding`: it has recorded its intent to bootstrap but has not started etcd. */
export type FormationState = "fresh" | "founding" | "member" | "removed" | "unknown";

/** The status that a peer reports. */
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
  | { kind: "answered"; report: PeerReport }
  | { kind: "unreachable"; detail: string }
  | { kind: "refused"; code: string; detail: string };

/** The result of querying one configured peer. */
export interface PeerAnswer {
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
  | { kind: "found"; initialCluster: readonly InitialMember[] }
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
  own: OwnData;
  view: FormationView;
  /** One per peer in the view. */
  answers: readonly PeerAnswer[];
  /** Whether `restore` is set. If so, an empty cluster is never bootstrapped. */
  restores?: boolean;
}

export function decideStart({ own, view, answers, restores = false }: StartInputs): StartDecision {
  const differences = own.kind === "fresh" ? [] : differencesOf(recordOf(own), view);
  if (differences.length > 0) return { kind: "foreign", differences };
  switch (own.kind) {
    case "member":
      return { kind: "resume", start: resumedStart(own.formation?.start, view) };
    case "started":
      return { kind: "resume", start: own.formation.start };
    case "removed":
      return { kind: "wait", reasons: [removedReason(own.member.removedAt ?? own.member.at)] };
    case "lost":
      return joinOnly(view, answers, "the log of its etcd is gone: it can only join its cluster anew");
    case "joining":
      return joinOnly(view, answers, "it has been let into a cluster that it can't find now");
    case "fresh":
      return decideFresh(view, answers, restores);
    case "prepared":
      if (restores && runningOf(view, answers).length === 0) return { kind: "wait", reasons: [preparedReason] };
      return decidePrepared(own.formation.formationId, own.formation.start, view, answers);
  }
}

/**
 * Returns the original start parameters, which etcd ignores by now, unless the node's address has changed and is no longer
 * in that list.
 */
function resumedStart(first: EtcdStart | undefined, { nodeId, members }: FormationView): EtcdStart {
  const now = members.find(({ id }) => id === nodeId)?.peerUrl;
  const then = first?.initialCluster.find(({ name }) => name === nodeId)?.peerUrl;
  return first === undefined || now !== then ? { initialCluster: [], state: "existing" } : first;
}

const preparedReason =
  "restore is set, but this node has already agreed to bootstrap an empty cluster; remove formation.json from " +
  "storage.data_dir on every member and restart them";

function decideFresh(view: FormationView, answers: readonly PeerAnswer[], restores: boolean): StartDecision {
  const running = runningOf(view, answers);
  if (view.joinAddress !== undefined || running.length > 0) {
    return joinThrough(view, running, isKnownByMajority(view, running));
  }
  return restores ? decideRestore(view, answers) : decidePrepare(view, answers);
}

/** An unresponsive member may still have the cluster's data, so all members must confirm that they have none. */
function decideRestore(view: FormationView, answers: readonly PeerAnswer[]): StartDecision {
  const first = view.members[0]?.id ?? view.nodeId;
  if (first !== view.nodeId) return { kind: "wait", reasons: [`waits for ${first} to restore the backup`] };
  const reasons = answers.flatMap((answer) => reasonAgainst(view, answer, ["fresh"], undefined));
  return reasons.length > 0 ? { kind: "wait", reasons } : { kind: "restore" };
}

function decidePrepared(
  formationId: string | null,
  { initialCluster }: EtcdStart,
  view: FormationView,
  answers: readonly PeerAnswer[],
): StartDecision {
  const running = runningOf(view, answers);
  if (view.joinAddress !== undefined) return joinThrough(view, running, false);
  if (running.some(({ report }) => report.formationId === formationId)) return { kind: "found", initialCluster };
  if (running.length > 0) {
    const ids = running.map(({ id }) => id).join(", ");
    const reason =
      `${ids} belongs to a running cluster, and this node has noted another founding that it never took part in; ` +
      "remove formation.json from storage.data_dir and restart the node to join that cluster";
    return { kind: "wait", reasons: [reason] };
  }
  // The configured peers have changed since the intent was recorded.
  if (formationIdOf(view) !== formationId) return decidePrepare(view, answers);
  const reasons = answers.flatMap((answer) => reasonAgainst(view, answer, ["founding"], formationId));
  return reasons.length > 0 ? { kind: "wait", reasons } : { kind: "found", initialCluster };
}

function decidePrepare(view: FormationView, answers: readonly PeerAnswer[]): StartDecision {
  const reasons = answers.flatMap((answer) => reasonAgainst(view, answer, ["fresh", "founding"], undefined));
  return reasons.length > 0
    ? { kind: "wait", reasons }
    : { kind: "prepare", formationId: formationIdOf(view), initialCluster: initialClusterOf(view.members) };
}

function joinOnly(view: FormationView, answers: readonly PeerAnswer[], why: string): StartDecision {
  const running = runningOf(view, answers);
  if (view.joinAddress !== undefined || running.length > 0) return joinThrough(view, running, false);
  const reasons = answers.flatMap((answer) => reasonAgainst(view, answer, ["member"], undefined));
  return { kind: "wait", reasons: [`${view.nodeId}: ${why}`, ...reasons] };
}

function joinThrough(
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
  const needed = majorityOf(members.length);
  // A single member reached through join_address does not count as a majority.
  return clusters.length > 1 && clusters.some((id) => clusters.filter((other) => other === id).length >= needed);
}

/** Returns the configured peers that belong to a cluster that may be this node's. */
function runningOf(view: FormationView, answers: readonly PeerAnswer[]) {
  return answers.flatMap(({ id, apiUrl, outcome }) =>
    outcome.kind === "answered" &&
    outcome.report.state === "member" &&
    strangeness(view, id, outcome.report) === undefined
      ? [{ id, apiUrl, report: outcome.report }]
      : [],
  );
}

/** Returns the reasons why a peer's response blocks progress, if any. */
function reasonAgainst(
  view: FormationView,
  { id, outcome }: PeerAnswer,
  wanted: readonly FormationState[],
  formationId: string | null | undefined,
): string[] {
  if (outcome.kind === "unreachable") return [`waits for ${id}: ${outcome.detail}`];
  if (outcome.kind === "refused") return [`waits for ${id}: ${outcome.code}: ${outcome.detail}`];
  const { report } = outcome;
  const strange = strangeness(view, id, report);
  if (strange !== undefined) return [strange];
  if (!wanted.includes(report.state)) return [stateReason(id, report.state)];
  if (wanted.includes("member")) return [];
  const difference = listDifference(view, report);
  if (difference !== undefined) return [difference];
  return formationId !== undefined && report.formationId !== formationId
    ? [`waits for ${id}: it has not agreed to this founding yet`]
    : [];
}

/** Returns why a report cannot come from the expected node of this cluster, or undefined if it can. */
function strangeness(view: FormationView, id: string, report: PeerReport): string | undefined {
  if (report.nodeId !== id) {
    return `waits for ${id}: ${report.nodeId} answers at its address; correct host and port of ${id} in cluster.peers`;
  }
  if (report.cluster !== view.cluster) {
    return `waits for ${id}: it belongs to the cluster ${report.cluster}, not ${view.cluster}; correct cluster.name`;
  }
  if (report.system !== view.system) {
    return `waits for ${id}: its system is ${report.system}, not ${view.system}; correct the system of one of the two`;
  }
  if (report.protocol !== formationProtocol) {
    return `waits for ${id}: its release ${report.version} forms clusters in another way; run the same release on both`;
  }
  return undefined;
}

function stateReason(id: string, state: FormationState): string {
  const words: Readonly<Record<FormationState, string>> = {
    fresh: "it has not agreed to found yet",
    founding: "it is about to found a cluster",
    member: "it belongs to a running cluster",
    removed: "it was removed from a cluster; take it out of cluster.peers, or empty its storage.data_dir",
    unknown: "it has only just been started, or has lost data of its cluster",
  };
  return `waits for ${id}: ${words[state]}`;
}

/** Describes the first difference between the member lists of two configs, if any. */
function listDifference(view: FormationView, report: PeerReport): string | undefined {
  const theirs = new Map(report.members.map(({ id, peerUrl }) => [id, peerUrl]));
  const mine = new Map(view.members.map(({ id, peerUrl }) => [id, peerUrl]));
  const about = `waits for ${report.nodeId}: the configs name different members`;
  for (const [id, peerUrl] of mine) {
    const other = theirs.get(id);
    if (other === undefined) return `${about}; it does not know ${id}: add it to its cluster.peers`;
    if (other !== peerUrl) return `${about}; it has ${id} at ${other}, this node at ${peerUrl}`;
  }
  const further = [...theirs.keys()].find((id) => !mine.has(id));
  if (further !== undefined)
    return `${about}; it names ${further} too: add it to cluster.peers here, or take it out there`;
  return theirs.size === report.members.length ? undefined : `${about}; its list has a member twice`;
}

function removedReason(since: string): string {
  return (
    `the node was removed from its cluster at ${since}; stop it, or let it in again with add-node and start it with an ` +
    "empty storage.data_dir"
  );
}

function recordOf(own: Exclude<OwnData, { kind: "fresh" }>): RecordNames {
  return "member" in own ? own.member : own.formation;
}

function differencesOf(found: RecordNames, view: FormationView): string[] {
  const pairs = [
    ["cluster.name", found.cluster, view.cluster],
    ["node.id", found.nodeId, view.nodeId],
    ["system", found.system, view.system],
  ] as const;
  return pairs
    .filter(([, theirs, mine]) => theirs !== mine)
    .map(([option, theirs, mine]) => `its ${option} is ${theirs}, the config says ${mine}`);
}
