/** A client for the nodes' HTTP API that classifies the outcome of each request. */
import { once } from "node:events";
import type { AgentOptions } from "node:https";
import { readFile } from "node:fs/promises";
import { connect } from "node:net";
import { computeDigest } from "@quorumkit/schema/internal/node-api/signature.ts";
import { ConnectionPool, parseProblem, requestJson } from "@quorumkit/schema/internal/node-api/transport.ts";
import { isMap, tlsPortOf, type NodeConfig } from "@quorumkit/schema";
import { sharedLookup } from "../common/shared-lookup.ts";
import { readCredentials, readJoinToken } from "../config/credentials.ts";
import { formatUrl } from "../etcd/plan.ts";
import { describeRequestError } from "../common/http-client-helpers.ts";
import { planListeners } from "../http/listeners.ts";
import { getLeafAndRoots } from "../tls/material.ts";
import { getPeerApiUrl, readPeerTls } from "./peer-auth/peer-tls.ts";
import { PeerSigner } from "./peer-auth/signer.ts";

export interface NodeTarget {
  /** Undefined if only an address was given. */
  readonly nodeId: string | undefined;
  readonly url: string;
  readonly gateway: boolean;
  readonly self: boolean;
}

export interface NodeResponse {
  readonly kind: "response";
  readonly status: number;
  readonly body: Record<string, unknown>;
}

export type RequestOutcome =
  | NodeResponse
  | { readonly kind: "failure"; readonly state: "down" | "unreachable" | "hung"; readonly detail: string };

export interface NodeApiRequest {
  readonly method?: "GET" | "POST";
  readonly path: string;
  readonly body?: unknown;
  /** The route accepts peer authentication: without an admin token, the request is signed with the join token. */
  readonly peers?: boolean;
  /** Default 3000. */
  readonly timeoutMilliseconds?: number;
}

interface Credentials {
  readonly adminToken: string | undefined;
  readonly signer?: PeerSigner | undefined;
  readonly localTls?: AgentOptions;
  readonly peerTls?: AgentOptions;
}

const defaultTimeout = 3_000;
/** Short for peers, to detect unreachable hosts quickly. */
const connectMilliseconds = { peer: 1_500, self: 10_000 };

export class NodeApiClient {
  readonly targets: readonly NodeTarget[];
  readonly #pools: { peer: ConnectionPool; self: ConnectionPool };
  readonly #credentials: Credentials;

  private constructor(targets: readonly NodeTarget[], credentials: Credentials) {
    this.targets = targets;
    this.#pools = { peer: createPool(credentials.peerTls), self: createPool(credentials.localTls) };
    this.#credentials = credentials;
  }

  /**
   * Creates a client for the local node only.
   * @throws ConfigError; Error if a credential or certificate is unreadable
   */
  static async forNode(config: NodeConfig): Promise<NodeApiClient> {
    const { node, cluster, security } = config;
    const { adminToken } = await readCredentials(security);
    const token = adminToken === undefined ? await readJoinToken(cluster) : undefined;
    const signer = token === undefined ? undefined : new PeerSigner({ nodeId: node.id, cluster: cluster.name, token });
    const target = { nodeId: node.id, url: getLocalUrl(config), gateway: node.role === "gateway", self: true };
    return new NodeApiClient([target], { adminToken, signer, localTls: await readLocalTls(config) });
  }

  /**
   * Creates a client for the local node and its peers.
   * @throws the same errors as {@link forNode}
   */
  static async forCluster(config: NodeConfig): Promise<NodeApiClient> {
    const own = await NodeApiClient.forNode(config);
    const peers = config.cluster.peers.map((peer) => ({
      nodeId: peer.id,
      url: getPeerApiUrl(config, peer),
      gateway: peer.role === "gateway",
      self: false,
    }));
    return new NodeApiClient([...own.targets, ...peers], { ...own.#credentials, peerTls: await readPeerTls(config) });
  }

  /** Creates a client without a config. Each address is `host:port` or a URL. */
  static forAddresses(addresses: readonly string[], adminToken?: string): NodeApiClient {
    const targets = addresses.map((address) => {
      const { origin, pathname } = new URL(address.includes("://") ? address : `http://${address}`);
      const url = origin + pathname.replace(/\/+$/, "");
      return { nodeId: undefined, url, gateway: false, self: false };
    });
    return new NodeApiClient(targets, { adminToken });
  }

  /**
   * The local node.
   * @throws Error if the client was created from addresses only
   */
  get self(): NodeTarget {
    const self = this.targets.find((target) => target.self);
    if (self === undefined) throw new Error("no config identifies the node on this host");
    return self;
  }

  /** Never throws. */
  async request(target: Pick<NodeTarget, "url" | "self">, call: NodeApiRequest): Promise<RequestOutcome> {
    const { method = "GET", path, timeoutMilliseconds = defaultTimeout } = call;
    const text = call.body === undefined ? undefined : JSON.stringify(call.body);
    const destination = target.self ? "self" : "peer";
    const timeout = AbortSignal.timeout(timeoutMilliseconds);
    try {
      const { status, body } = await requestJson(target.url, {
        method,
        path,
        body: text,
        token: await this.#getToken(call, text),
        pool: this.#pools[destination],
        connectMilliseconds: connectMilliseconds[destination],
        signal: timeout,
      });
      if (isMap(body)) return { kind: "response", status, body };
      const detail = `the server at this address is not a quorumkit node (HTTP status ${status})`;
      return { kind: "failure", state: "hung", detail };
    } catch (error) {
      return timeout.aborted ? classifyTimeout(target.url, timeoutMilliseconds) : classifyError(error);
    }
  }

  async #getToken({ method = "GET", path, peers = false }: NodeApiRequest, text = ""): Promise<string | undefined> {
    const { adminToken, signer } = this.#credentials;
    // This route is public, and the responder may not be a node.
    if (path === "/api/v1/ready") return undefined;
    if (adminToken !== undefined || !peers) return adminToken;
    return (await signer?.signRequest({ method, path, bodyDigest: computeDigest(text) }))?.signature;
  }

  close(): void {
    this.#pools.peer.close();
    this.#pools.self.close();
  }
}

export function getErrorDetail({ status, body }: { status: number; body: unknown }): string {
  return parseProblem(body).detail ?? `HTTP status ${status}`;
}

/**
 * Idle connections are closed before the node closes them, because a reset would be taken for a crash. TCP keepalive starts
 * late, so that a short partition does not end the wait for a backup.
 */
function createPool(tls: AgentOptions | undefined): ConnectionPool {
  return new ConnectionPool({ ...tls, lookup: sharedLookup, timeout: 10_000, keepAliveMsecs: 60_000 });
}

function classifyError(error: unknown): RequestOutcome {
  const cause = error instanceof AggregateError ? (error.errors[0] as unknown) : error;
  const { code } = cause as NodeJS.ErrnoException;
  // A process that is killed mid-response resets the connection, which shows that its host is up.
  const isHostUp = code === "ECONNREFUSED" || code === "ECONNRESET";
  return { kind: "failure", state: isHostUp ? "down" : "unreachable", detail: describeRequestError(cause) };
}

/** Distinguishes an unreachable host from a process that accepts connections but hangs. */
async function classifyTimeout(url: string, milliseconds: number): Promise<RequestOutcome> {
  const { hostname, port, protocol } = new URL(url);
  const host = hostname.replace(/^\[|\]$/g, "");
  const socket = connect({ host, port: Number(port) || (protocol === "https:" ? 443 : 80), lookup: sharedLookup });
  try {
    await once(socket, "connect", { signal: AbortSignal.timeout(connectMilliseconds.peer) });
    return { kind: "failure", state: "hung", detail: `connected, but no response within ${milliseconds / 1000} s` };
  } catch {
    return { kind: "failure", state: "unreachable", detail: "connection timed out" };
  } finally {
    socket.destroy();
  }
}

function getLocalUrl(config: NodeConfig): string {
  const plan = planListeners(config, {}).find(({ kind }) => kind !== "redirect");
  const { host } = config.api;
  const callable = host === "0.0.0.0" ? "127.0.0.1" : host === "::" ? "::1" : host;
  return formatUrl(plan?.kind === "https" ? "https" : "http", callable, plan?.port ?? config.api.port);
}

/**
 * Trusts the node's own certificate, because the config may not name its CA. Also trusts the configured CAs, because the node
 * serves the previous certificate until it has reloaded a renewed one.
 */
async function readLocalTls({ api, p2p }: NodeConfig): Promise<AgentOptions> {
  if (tlsPortOf(api) === undefined) return {};
  const { certFile, keyFile, caFile, verifyPeer } = api.tls;
  const read = (names: readonly (string | undefined)[]) =>
    Promise.all(names.filter((name) => name !== undefined).map((name) => readFile(name)));
  const [cert, key] = verifyPeer ? await read([certFile, keyFile]) : [];
  return {
    ca: [
      ...(await read([certFile])).flatMap(getLeafAndRoots),
      ...(await read([caFile, p2p.tls.enabled ? p2p.tls.caFile : undefined])),
    ],
    allowPartialTrustChain: true,
    ...(cert === undefined ? {} : { cert, key }),
    checkServerIdentity: () => undefined,
  };
}
