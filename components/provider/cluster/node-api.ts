/** The provider's client for the API of a cluster's nodes. */
import { createHash, randomUUID } from "node:crypto";
import { parseRedundancy, type Redundancy } from "@quorumkit/schema/internal/redundancy.ts";
import { SignJWT } from "jose";
import { isMap } from "@quorumkit/schema";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";

import type { Properties } from "../core/handler.ts";
import { send, nodeRequestOptions } from "../core/requests.ts";
import { fetchReadiness, type ReadyResponse } from "../node/ready.ts";

interface NodeRequest {
  method: "GET" | "POST";
  path: string;
  /** JSON. */
  body?: string;
}

interface NodeResponse {
  status: number;
  /** Undefined if the body is not JSON. */
  body: unknown;
}

/** The target node, which is also the request's issuer, and the timeout in milliseconds. */
interface RequestTarget {
  id: string;
  address: string;
  limit: number;
}

/** Sends a request to a node. Throws if there is no response in time. */
type SendRequest = (target: RequestTarget, request: NodeRequest, signal: AbortSignal) => Promise<NodeResponse>;

/**
 * Returns a function that sends signed requests to a cluster's nodes.
 * @param previousToken the previous join token, for nodes that do not have the new one yet
 */
export function createSignedSender(cluster: string, joinToken: string, previousToken?: string): SendRequest {
  const sendSigned = createSenderForToken(cluster, joinToken);
  if (previousToken === undefined || previousToken === joinToken) return sendSigned;
  return async (target, request, signal) => {
    const response = await sendSigned(target, request, signal);
    const isWrongToken = isMap(response.body) && response.body["code"] === "join-token-wrong";
    return isWrongToken ? createSenderForToken(cluster, previousToken)(target, request, signal) : response;
  };
}

function createSenderForToken(cluster: string, joinToken: string): SendRequest {
  return async ({ id, address, limit }, { method, path, body }, signal) => {
    const token = await signRequest({ cluster, issuer: id, method, path, body: body ?? "", joinToken });
    const headers = {
      authorization: `Bearer ${token}`,
      ...(body === undefined ? {} : { "content-type": "application/json" }),
    };
    const bounded = AbortSignal.any([signal, AbortSignal.timeout(limit)]);
    const { status, text } = await send(
      `${address}${path}`,
      { ...nodeRequestOptions, method, headers, signal: bounded },
      body,
    );
    return { status, body: parseJson(text) };
  };
}

export function getErrorDetail(body: unknown): string | undefined {
  return isMap(body) && typeof body["detail"] === "string" ? body["detail"] : undefined;
}

interface SigningInput {
  cluster: string;
  /** ID of the node on whose behalf the request is sent. */
  issuer: string;
  method: string;
  path: string;
  body: string;
  joinToken: string;
}

/**
 * The join token is never sent. It signs a single request, valid for 30 seconds, as nodes do
 * (node-runtime/cluster/peer-auth).
 */
function signRequest({ cluster, issuer, method, path, body, joinToken }: SigningInput): Promise<string> {
  const now = Date.now();
  const time = Math.floor(now / 1_000);
  return new SignJWT({ method, path, body: createHash("sha256").update(body).digest("base64url"), time: now })
    .setProtectedHeader({ alg: "HS256", typ: "quorumkit-request+jwt" })
    .setIssuer(issuer)
    .setAudience(cluster)
    .setIssuedAt(time)
    .setExpirationTime(time + 30)
    .setJti(randomUUID())
    .sign(Buffer.from(joinToken));
}

export interface ClusterNode {
  id: string;
  address: string;
  /** Checksum of the config that the node must run. */
  checksum: string;
}

export interface ClusterView {
  clusterId: string;
  leader: string | undefined;
  members: {
    id: string;
    voter: boolean;
    /** The member does not respond to the queried node. */
    unreachable?: true;
    lagging?: true;
    redundancy?: Redundancy;
  }[];
}

/** The requests that the provider sends to nodes. Tests replace it. */
export interface NodeApi {
  /** Returns undefined if there is no response. */
  ready: (node: ClusterNode, signal: AbortSignal) => Promise<ReadyResponse | undefined>;
  /** Returns the reason as a string if the node has no view of a cluster (yet). */
  view: (node: ClusterNode, signal: AbortSignal) => Promise<ClusterView | string>;
  /** Removes a member via another member, or returns what its drain waits for. Throws if the removal is rejected. */
  remove: (via: ClusterNode, id: string, signal: AbortSignal) => Promise<string | undefined>;
}

/** A removal takes longer because it transfers leadership first. */
const timeoutsMs = { question: 3_000, removal: 30_000 };

/** Connects to the nodes that share a join token. Nodes may still have `previousToken`. */
export type ConnectNodes<Api> = (cluster: string, joinToken: string, previousToken?: string) => Api;

export const nodeApi: ConnectNodes<NodeApi> = (cluster, joinToken, previousToken) => {
  const sendSigned = createSignedSender(cluster, joinToken, previousToken);
  return {
    ready: (node, signal) => fetchReadiness(node.address, timeoutsMs.question, signal),
    view: async (node, signal) => {
      try {
        const request = { method: "GET", path: "/api/v1/cluster/members" } as const;
        const { status, body } = await sendSigned({ ...node, limit: timeoutsMs.question }, request, signal);
        return (status === 200 ? parseClusterView(body) : undefined) ?? getErrorDetail(body) ?? `status ${status}`;
      } catch (error) {
        signal.throwIfAborted();
        return error instanceof Error ? error.message : String(error);
      }
    },
    remove: async (via, id, signal) => {
      const request = {
        method: "POST",
        path: "/api/v1/cluster/remove-node",
        body: JSON.stringify({ node_id: id }),
      } as const;
      const { status, body } = await sendSigned({ ...via, limit: timeoutsMs.removal }, request, signal);
      const code = isMap(body) ? body["code"] : undefined;
      // A member that is already removed counts as success.
      if (status < 300 || code === "not-a-member") return undefined;
      const detail = getErrorDetail(body) ?? `status ${status}`;
      if (code === "member-draining") return detail.replace(/; repeat the request.*/, "");
      throw new Error(`${via.id} rejected the removal of ${id}: ${detail}`);
    },
  };
};

/** Parses the response of `/api/v1/cluster/members`. */
export function parseClusterView(body: unknown): ClusterView | undefined {
  if (!isMap(body) || typeof body["cluster_id"] !== "string" || !Array.isArray(body["members"])) return undefined;
  return {
    clusterId: body["cluster_id"],
    leader: typeof body["leader"] === "string" ? body["leader"] : undefined,
    // A member that has not started yet may have no node id.
    members: body["members"].filter(isMap).flatMap(({ node_id: id, voter, status, lagging, redundancy }) =>
      typeof id === "string"
        ? [
            {
              id,
              voter: voter === true,
              ...(status === "unreachable" ? { unreachable: true as const } : {}),
              ...(lagging === true && { lagging }),
              ...parseRedundancy(redundancy),
            },
          ]
        : [],
    ),
  };
}

/** Returns the last update's join token, which nodes use until this update reaches them. */
export function getRecordedToken({ joinToken }: Properties): string | undefined {
  return typeof joinToken === "string" ? joinToken : undefined;
}
