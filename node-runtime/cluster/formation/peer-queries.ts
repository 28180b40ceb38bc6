/** Queries the formation status of peers and requests to join a cluster. */
import type { EtcdStart } from "../../etcd/plan.ts";
import { PeerRefusedError, PeerUnreachableError, type PeerClient } from "../peer-auth/peer-client.ts";
import type { PeerResponse, PeerOutcome } from "./decide.ts";
import {
  formationResponse,
  formationPaths,
  joinResponse,
  type FormationResponse,
  type JoinRequest,
} from "./formation.ts";
import { restoredPrefix } from "./records.ts";
import { formationProtocol, type FormationView } from "./view.ts";

/** A join waits for the quorum that adds the member. */
const joinTimeoutMilliseconds = 10_000;

interface QueryOptions {
  /** Cancels the query with the signal's reason. */
  signal?: AbortSignal;
  /** A peer that takes longer counts as unreachable. */
  timeoutMilliseconds?: number;
}

/** Queries all peers concurrently. */
export function queryPeers(
  client: PeerClient,
  { peers }: FormationView,
  queryOptions: QueryOptions,
): Promise<PeerResponse[]> {
  return Promise.all(
    peers.map(async ({ id, apiUrl }) => ({ id, apiUrl, outcome: await queryPeer(client, apiUrl, queryOptions) })),
  );
}

/** Short, because a node with data should not wait for peers that may be gone. */
const replacementCheckTimeoutMilliseconds = 1_000;

/**
 * Returns the node on which a new cluster was restored, if this node's data belongs to the previous cluster. Together with
 * another such member, this node would form a quorum and revive the old cluster next to the new one.
 */
export async function findRestoredReplacement(
  client: PeerClient,
  view: FormationView,
  { clusterId }: { clusterId: string },
  signal: AbortSignal,
): Promise<string | undefined> {
  const responses = await queryPeers(client, view, {
    signal,
    timeoutMilliseconds: replacementCheckTimeoutMilliseconds,
  });
  const replacing = responses.find(
    ({ outcome }) =>
      outcome.kind === "responded" &&
      outcome.report.formationId?.startsWith(restoredPrefix) === true &&
      ![null, clusterId].includes(outcome.report.clusterId),
  );
  return replacing?.id;
}

async function queryPeer(client: PeerClient, url: string, queryOptions: QueryOptions): Promise<PeerOutcome> {
  try {
    const path = formationPaths.formation;
    const { body: response, nodeId } = await client.call({
      url,
      method: "GET",
      path,
      schema: formationResponse,
      ...queryOptions,
    });
    if (response.node_id !== nodeId) {
      return {
        kind: "refused",
        code: "join-token-wrong",
        detail: `${nodeId} signed a response from ${response.node_id}`,
      };
    }
    return { kind: "responded", report: toPeerReport(response) };
  } catch (error) {
    return toFailureOutcome(error);
  }
}

function toPeerReport(response: FormationResponse) {
  const { node_id: nodeId, cluster_id: clusterId, formation_id: formationId, members, ...rest } = response;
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

interface JoinParameters {
  view: FormationView;
  peerUrl: string;
  version: string;
  /** The node has no data, and a majority reports that it is a member. */
  dataLost?: boolean;
}

/** Tries each address in turn until one accepts this node. */
export async function requestJoin(
  client: PeerClient,
  apiUrls: readonly string[],
  { view, peerUrl, version, dataLost = false }: JoinParameters,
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
  for (const url of apiUrls) {
    try {
      const { body: response } = await client.call({
        url,
        method: "POST",
        path: formationPaths.join,
        body,
        schema: joinResponse,
        timeoutMilliseconds: joinTimeoutMilliseconds,
        signal,
      });
      const initialCluster = response.initial_cluster.map(({ name, peer_url }) => ({ name, peerUrl: peer_url }));
      return { kind: "joined", start: { initialCluster, state: response.state } };
    } catch (error) {
      const outcome = toFailureOutcome(error);
      if (outcome.kind === "refused" && outcome.code === "node-id-taken") idTaken = true;
      // Another node is the leader and gives the authoritative response.
      if (outcome.kind === "refused" && outcome.code === "not-leader") continue;
      reasons.push(
        outcome.kind === "refused"
          ? `cannot join through ${url}: ${outcome.code}: ${outcome.detail}`
          : `cannot join through ${outcome.detail}`,
      );
      // Every node would respond the same way.
      if (outcome.kind === "refused" && outcome.code === "join-busy") break;
    }
  }
  if (reasons.length === 0) reasons.push("cannot join yet: none of the contacted members is the leader");
  return { kind: "refused", reasons, idTaken };
}

function toFailureOutcome(error: unknown): Exclude<PeerOutcome, { kind: "responded" }> {
  if (error instanceof PeerUnreachableError) return { kind: "unreachable", detail: error.message };
  if (error instanceof PeerRefusedError) return { kind: "refused", code: error.code, detail: error.message };
  throw error;
}
