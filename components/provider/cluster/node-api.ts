/** The provider's client for the API of a cluster's nodes. */
import { createSecretKey, randomUUID } from "node:crypto";
import { memberListSchema } from "@quorumkit/schema/internal/node-api/cluster.ts";
import { computeDigest, signMessage } from "@quorumkit/schema/internal/node-api/signature.ts";
import { parseProblem, requestJson, type JsonResponse } from "@quorumkit/schema/internal/node-api/transport.ts";
import type { Redundancy } from "@quorumkit/schema/internal/redundancy.ts";
import { getErrorMessage } from "@quorumkit/schema/internal/kit/error-message.ts";
import type { Properties } from "../core/handler.ts";
import { nodeRequestOptions } from "../core/requests.ts";
import { fetchReadiness, type ReadyResponse } from "../node/ready.ts";
import { fetchRemoteReadiness, requestOverSsh, type SshAccess } from "../unit/remote-http.ts";

interface NodeRequest {
  method: "GET" | "POST";
  path: string;
  /** JSON. */
  body?: string;
}

/** The target node, which is also the request's issuer, and the timeout in milliseconds. */
interface RequestTarget extends Omit<ClusterNode, "checksum"> {
  limit: number;
}

/** Sends a request to a node. Throws if there is no response in time. */
type SendRequest = (target: RequestTarget, request: NodeRequest, signal: AbortSignal) => Promise<JsonResponse>;

/**
 * Returns a function that sends signed requests to a cluster's nodes.
 * @param previousToken the previous join token, for nodes that do not have the new one yet
 */
export function createSignedSender(cluster: string, joinToken: string, previousToken = joinToken): SendRequest {
  return async ({ id, address, ssh, limit }, request, signal) => {
    const { method, path, body = "" } = request;
    const sendWith = async (secret: string): Promise<JsonResponse> => {
      const signer = { nodeId: id, cluster, key: createSecretKey(secret, "utf8"), now: Date.now };
      const token = await signMessage(signer, randomUUID(), { method, path, body: computeDigest(body) });
      const options = { ...nodeRequestOptions, ...request, token, timeoutMilliseconds: limit, signal };
      return ssh === undefined ? requestJson(address, options) : requestOverSsh(ssh, address, options);
    };
    const response = await sendWith(joinToken);
    const isWrongToken = parseProblem(response.body).code === "join-token-wrong";
    return isWrongToken && previousToken !== joinToken ? sendWith(previousToken) : response;
  };
}

export function getErrorDetail(body: unknown): string | undefined {
  return parseProblem(body).detail;
}

export interface ClusterNode {
  id: string;
  address: string;
  /** Checksum of the config that the node must run. */
  checksum: string;
  /** Set if requests are sent from the node's host. */
  ssh?: SshAccess | undefined;
  /** Where it listens until an update that changes its port or TLS has restarted it. */
  formerAddress?: string | undefined;
}

export interface ListedMember {
  id: string;
  voter: boolean;
  /** The member does not respond to the queried node. */
  unreachable?: true;
  lagging?: true;
  redundancy?: Redundancy;
  /** Undefined if the queried node does not know. */
  addedByApi?: boolean;
}

export interface ClusterView {
  clusterId: string;
  leader: string | undefined;
  members: ListedMember[];
}

/** The requests that the provider sends to nodes. Tests replace it. */
export interface NodeApi {
  /** Returns undefined if there is no response. */
  ready: (node: ClusterNode, signal: AbortSignal) => Promise<ReadyResponse | undefined>;
  /** Returns the reason as a string if the node has no view of a cluster (yet). */
  view: (node: ClusterNode, signal: AbortSignal) => Promise<ClusterView | string>;
  /** Removes a member via another member, or returns what its drain waits for. Throws if the removal is rejected. */
  remove: (via: ClusterNode, id: string, signal: AbortSignal) => Promise<string | undefined>;
  /** Makes a member the leader. Throws if that is rejected. */
  transfer: (via: ClusterNode, to: string, signal: AbortSignal) => Promise<void>;
}

const timeoutsMs = { question: 3_000, change: 30_000 };

/** Connects to the nodes that share a join token. Nodes may still have `previousToken`. */
export type ConnectNodes<Api> = (cluster: string, joinToken: string, previousToken?: string) => Api;

export const nodeApi: ConnectNodes<NodeApi> = (cluster, joinToken, previousToken) => {
  const sendSigned = createSignedSender(cluster, joinToken, previousToken);
  const post = async (via: ClusterNode, route: string, body: object, signal: AbortSignal) => {
    const request = { method: "POST", path: `/api/v1/cluster/${route}`, body: JSON.stringify(body) } as const;
    const response = await sendSigned({ ...via, limit: timeoutsMs.change }, request, signal);
    const { code, detail = `status ${response.status}` } = parseProblem(response.body);
    return { ok: response.status < 300, code, detail };
  };
  return {
    ready: ({ address, ssh }, signal) =>
      ssh === undefined
        ? fetchReadiness(address, timeoutsMs.question, signal)
        : fetchRemoteReadiness(ssh, address, timeoutsMs.question, { signal }),
    view: async (node, signal) => {
      try {
        const request = { method: "GET", path: "/api/v1/cluster/members" } as const;
        const { status, body } = await sendSigned({ ...node, limit: timeoutsMs.question }, request, signal);
        return (status === 200 ? parseClusterView(body) : undefined) ?? getErrorDetail(body) ?? `status ${status}`;
      } catch (error) {
        signal.throwIfAborted();
        return getErrorMessage(error);
      }
    },
    remove: async (via, id, signal) => {
      const { ok, code, detail } = await post(via, "remove-node", { node_id: id }, signal);
      // A member that is already removed counts as success.
      if (ok || code === "not-a-member") return undefined;
      if (code === "member-draining") return detail.replace(/; repeat the request.*/, "");
      throw new Error(`${via.id} rejected the removal of ${id}: ${detail}`);
    },
    transfer: async (via, to, signal) => {
      const { ok, detail } = await post(via, "transfer-leadership", { target_node: to }, signal);
      if (!ok) throw new Error(`${via.id} rejected the leadership transfer to ${to}: ${detail}`);
    },
  };
};

/** Parses the response of `/api/v1/cluster/members`. */
export function parseClusterView(body: unknown): ClusterView | undefined {
  const { data } = memberListSchema.safeParse(body);
  if (data === undefined) return undefined;
  const members = data.members.flatMap(
    ({ node_id: id, voter, status, lagging, redundancy, added_by_api: addedByApi }) => {
      // A member that has not started yet may have no node id.
      if (id === null) return voter ? { id: "a member without a name", voter, unreachable: true as const } : [];
      const unreachable = status === "unreachable";
      return {
        id,
        voter,
        ...(unreachable && { unreachable }),
        ...(lagging && { lagging }),
        ...(redundancy && { redundancy }),
        ...(addedByApi !== undefined && { addedByApi }),
      };
    },
  );
  return { clusterId: data.cluster_id, leader: data.leader ?? undefined, members };
}

/** Returns the last update's join token, which nodes use until this update reaches them. */
export function getRecordedToken({ joinToken }: Properties): string | undefined {
  return typeof joinToken === "string" ? joinToken : undefined;
}
