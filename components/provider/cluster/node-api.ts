/** What the provider asks nodes of a cluster, and tells them to do. */
import { createHash, randomUUID } from "node:crypto";
import { SignJWT } from "jose";
import { isMap } from "@quorumkit/schema";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";

import type { Properties } from "../core/handler.ts";
import { send, toNode } from "../core/requests.ts";
import { askReady, type ReadyAnswer } from "../node/ready.ts";

/** What is asked of a node. */
interface Question {
  method: "GET" | "POST";
  path: string;
  /** JSON. */
  body?: string;
}

/** What a node says. */
interface Answer {
  status: number;
  /** Undefined where it is no JSON. */
  body: unknown;
}

/** Who is asked, in whose name, and how long it may take in milliseconds. */
interface Asked {
  id: string;
  /** Address of its API. */
  address: string;
  limit: number;
}

/** Asks a node. Throws where none answers in time. */
type Ask = (asked: Asked, question: Question, signal: AbortSignal) => Promise<Answer>;

/** The way to ask nodes of a cluster. @param former the join token before, for nodes that have no newer one yet */
export function signedRequests(cluster: string, joinToken: string, former?: string): Ask {
  const ask = signedWith(cluster, joinToken);
  if (former === undefined || former === joinToken) return ask;
  return async (asked, question, signal) => {
    const answer = await ask(asked, question, signal);
    const isOther = isMap(answer.body) && answer.body["code"] === "join-token-wrong";
    return isOther ? signedWith(cluster, former)(asked, question, signal) : answer;
  };
}

function signedWith(cluster: string, joinToken: string): Ask {
  return async ({ id, address, limit }, { method, path, body }, signal) => {
    const token = await signRequest({ cluster, issuer: id, method, path, body: body ?? "", joinToken });
    const headers = {
      authorization: `Bearer ${token}`,
      ...(body === undefined ? {} : { "content-type": "application/json" }),
    };
    const bounded = AbortSignal.any([signal, AbortSignal.timeout(limit)]);
    const { status, text } = await send(`${address}${path}`, { ...toNode, method, headers, signal: bounded }, body);
    return { status, body: parseJson(text) };
  };
}

/** What a node says against a request; undefined where it says nothing. */
export function detailOf(body: unknown): string | undefined {
  return isMap(body) && typeof body["detail"] === "string" ? body["detail"] : undefined;
}

/** What is signed. */
interface Signed {
  cluster: string;
  /** Id of the node in whose name the request is made. */
  issuer: string;
  method: string;
  path: string;
  body: string;
  joinToken: string;
}

/**
 * The join token never travels: it signs one request, for 30 seconds, the way nodes sign theirs (node-runtime,
 * cluster/peer-auth/signer.ts).
 */
function signRequest({ cluster, issuer, method, path, body, joinToken }: Signed): Promise<string> {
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

/** A node, as an input of the resource. */
export interface ClusterNode {
  id: string;
  /** Address of its API. */
  address: string;
  /** Checksum of the config that it has to run. */
  checksum: string;
}

/** The cluster as one of its nodes sees it. */
export interface ClusterView {
  clusterId: string;
  leader: string | undefined;
  members: {
    id: string;
    voter: boolean;
    /** It doesn't answer the node that was asked. */
    unreachable?: true;
  }[];
}

/** Requests of nodes. A test puts others in its place. */
export interface NodeApi {
  /** Undefined where nothing answers. */
  ready: (node: ClusterNode, signal: AbortSignal) => Promise<ReadyAnswer | undefined>;
  /** Why it has none, as a text, where the node has no view of a cluster (yet). */
  view: (node: ClusterNode, signal: AbortSignal) => Promise<ClusterView | string>;
  /** Removes a member through another. Returns when it is done; throws what the node said against it. */
  remove: (through: ClusterNode, id: string, signal: AbortSignal) => Promise<void>;
}

/** How long a node may take for an answer, in milliseconds; a removal moves the leadership first. */
const limits = { question: 3_000, removal: 30_000 };

/** Reaches the nodes that share a join token. `former`: the one before, which nodes may still have. */
export type ConnectNodes<Api> = (cluster: string, joinToken: string, former?: string) => Api;

/** The API of nodes that share a join token. */
export const nodeApi: ConnectNodes<NodeApi> = (cluster, joinToken, former) => {
  const ask = signedRequests(cluster, joinToken, former);
  return {
    ready: (node, signal) => askReady(node.address, limits.question, signal),
    view: async (node, signal) => {
      try {
        const question = { method: "GET", path: "/api/v1/cluster/members" } as const;
        const { status, body } = await ask({ ...node, limit: limits.question }, question, signal);
        return (status === 200 ? readView(body) : undefined) ?? detailOf(body) ?? `status ${status}`;
      } catch (error) {
        signal.throwIfAborted();
        return error instanceof Error ? error.message : String(error);
      }
    },
    remove: async (through, id, signal) => {
      const request = {
        method: "POST",
        path: "/api/v1/cluster/remove-node",
        body: JSON.stringify({ node_id: id }),
      } as const;
      const { status, body } = await ask({ ...through, limit: limits.removal }, request, signal);
      // Somebody else has removed it: what was wanted is there.
      if (status < 300 || (isMap(body) && body["code"] === "not-a-member")) return;
      throw new Error(`${through.id} refused to remove ${id}: ${detailOf(body) ?? `status ${status}`}`);
    },
  };
};

/** Reads the answer of `/api/v1/cluster/members`. */
export function readView(body: unknown): ClusterView | undefined {
  if (!isMap(body) || typeof body["cluster_id"] !== "string" || !Array.isArray(body["members"])) return undefined;
  return {
    clusterId: body["cluster_id"],
    leader: typeof body["leader"] === "string" ? body["leader"] : undefined,
    // A member that has not started yet may have no node id.
    members: body["members"]
      .filter(isMap)
      .flatMap(({ node_id: id, voter, status }) =>
        typeof id === "string"
          ? [{ id, voter: voter === true, ...(status === "unreachable" ? { unreachable: true as const } : {}) }]
          : [],
      ),
  };
}

/** The join token of the last update: the one that nodes have until this update reaches them. */
export function recordedToken({ joinToken }: Properties): string | undefined {
  return typeof joinToken === "string" ? joinToken : undefined;
}
