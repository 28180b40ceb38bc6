/** Queries the formation status of peers and requests to join a cluster. */
import type { EtcdStart } from "../../etcd/plan.ts";
import { PeerRefusedError, PeerUnreachableError, type PeerClient } from "../peer-auth/peer-client.ts";
import type { PeerAnswer, PeerOutcome } from "./decide.ts";
import { formationAnswer, formationPaths, joinAnswer, type FormationAnswer, type JoinRequest } from "./formation.ts";
import { restoredPrefix } from "./records.ts";
import { formationProtocol, type FormationView } from "./view.ts";

/** A join waits for the quorum that adds the member. */
const joinTimeoutMilliseconds = 10_000;

interface Patience {
  /** Cancels the query with the signal's reason. */
  signal?: AbortSignal;
  /** A peer that takes longer counts as unreachable. */
  timeoutMilliseconds?: number;
}

/** Queries all peers concurrently. */
export function askPeers(client: PeerClient, { peers }: FormationView, patience: Patience): Promise<PeerAnswer[]> {
  return Promise.all(
    peers.map(async ({ id, apiUrl }) => ({ id, apiUrl, outcome: await ask(client, apiUrl, patience) })),
  );
}

/** Short, because a node with data should not wait for peers that may be gone. */
const replacedMilliseconds = 1_000;

/**
 * Returns the node on which a new cluster was restored, if this node's data belongs to the previous cluster. Together with
 * another such member, this node would form a quorum and revive the old cluster next to the new one.
 */
export async function replacedBy(
  client: PeerClient,
  view: FormationView,
  { clusterId }: { clusterId: string },
  signal: AbortSignal,
): Promise<string | undefined> {
  const answers = await askPeers(client, view, { signal, timeoutMilliseconds: replacedMilliseconds });
  const replacing = answers.find(
    ({ outcome }) =>
      outcome.kind === "answered" &&
      outcome.report.formationId?.startsWith(restoredPrefix) === true &&
      ![null, clusterId].includes(outcome.report.clusterId),
  );
  return replacing?.id;
}

async function ask(client: PeerClient, url: string, patience: Patience): Promise<PeerOutcome> {
  try {
    const path = formationPaths.formation;
    const { answer, nodeId } = await client.call({ url, method: "GET", path, answer: formationAnswer, ...patience });
    if (answer.node_id !== nodeId) {
      return { kind: "refused", code: "join-token-wrong", detail: `${nodeId} signed an answer of ${answer.node_id}` };
    }
    return { kind: "answered", report: reportOf(answer) };
  } catch (error) {
    return outcomeOf(error);
  }
}

function reportOf(answer: FormationAnswer) {
  const { node_id: nodeId, cluster_id: clusterId, formation_id: formationId, members, ...rest } = answer;
  return {
    ...rest,
    nodeId,
    clusterId,
    formationId,
    members: members.map(({ id, peer_url: peerUrl }) => ({ id, peerUrl })),
  };
}

type JoinOutcome =
  | { kind: "joined"; start: EtcdStart }
  /** `reasons` has one sentence per address tried. `idTaken`: a cluster already has a member with this node's id. */
  | { kind: "refused"; reasons: readonly string[]; idTaken: boolean };

interface JoinWords {
  view: FormationView;
  peerUrl: string;
  version: string;
  /** The node has no data, and a majority reports that it is a member. */
  dataLost?: boolean;
}

/** Tries each address in turn until one accepts this node. */
export async function askToJoin(
  client: PeerClient,
  through: readonly string[],
  { view, peerUrl, version, dataLost = false }: JoinWords,
  signal: AbortSignal,
): Promise<JoinOutcome> {
  const { nodeId, cluster, system } = view;
  const body: JoinRequest = {
    node_id: nodeId,
    peer_url: peerUrl,
    cluster,
    system,
    version,
    protocol: formationProtocol,
    ...(dataLost ? { data_lost: true } : {}),
  };
  const reasons: string[] = [];
  let idTaken = false;
  for (const url of through) {
    try {
      const { answer } = await client.call({
        url,
        method: "POST",
        path: formationPaths.join,
        body,
        answer: joinAnswer,
        timeoutMilliseconds: joinTimeoutMilliseconds,
        signal,
      });
      const initialCluster = answer.initial_cluster.map(({ name, peer_url }) => ({ name, peerUrl: peer_url }));
      return { kind: "joined", start: { initialCluster, state: answer.state } };
    } catch (error) {
      const outcome = outcomeOf(error);
      if (outcome.kind === "refused" && outcome.code === "node-id-taken") idTaken = true;
      // Another node is the leader and gives the authoritative response.
      if (outcome.kind === "refused" && outcome.code === "not-leader") continue;
      reasons.push(
        outcome.kind === "refused"
          ? `can't join through ${url}: ${outcome.code}: ${outcome.detail}`
          : `can't join through ${outcome.detail}`,
      );
      // Every node would respond the same way.
      if (outcome.kind === "refused" && outcome.code === "join-busy") break;
    }
  }
  if (reasons.length === 0) reasons.push("can't join now: no member that was asked leads");
  return { kind: "refused", reasons, idTaken };
}

function outcomeOf(error: unknown): Exclude<PeerOutcome, { kind: "answered" }> {
  if (error instanceof PeerUnreachableError) return { kind: "unreachable", detail: error.message };
  if (error instanceof PeerRefusedError) return { kind: "refused", code: error.code, detail: error.message };
  throw error;
}
