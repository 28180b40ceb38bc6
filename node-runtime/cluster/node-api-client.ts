/** A client for the nodes' HTTP API that classifies the outcome of each request. */
import { readFile } from "node:fs/promises";
import { connect } from "node:net";
import { tlsPortOf, type NodeConfig } from "@quorumkit/schema";
import { Agent, request } from "../common/undici.ts";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { sharedLookup } from "../common/shared-lookup.ts";
import { readCredentials, readJoinToken } from "../config/credentials.ts";
import { getPeerApiUrl, readPeerTls } from "./peer-auth/peer-tls.ts";
import { computeDigest, PeerSigner } from "./peer-auth/signer.ts";
import { formatUrl } from "../etcd/plan.ts";
import { appendPath, describeConnectionError, readLimited } from "../common/http-client-helpers.ts";
import { planListeners } from "../http/listeners.ts";
import { getLeafAndRoots } from "../tls/material.ts";

export interface NodeTarget {
  /** Undefined if only an address was given. */
  readonly nodeId: string | undefined;
  readonly url: string;
  readonly gateway: boolean;
  readonly self: boolean;
}

export type RequestOutcome =
  | {
      readonly kind: "answer";
      readonly status: number;
      readonly body: Record<string, unknown>;
      readonly milliseconds: number;
    }
  | { readonly kind: "silent"; readonly way: "nothing-listens" | "no-way" | "hangs"; readonly detail: string };

export interface NodeApiRequest {
  readonly method?: "GET" | "POST";
  readonly path: string;
  readonly body?: unknown;
  /** The route accepts peer authentication: without an admin token, the request is signed with the join token. */
  readonly peers?: boolean;
  /** Default 3000. */
  readonly timeoutMilliseconds?: number;
}

/** The expected responses are small. */
const maxResponseBytes = 8 * 1024 * 1024;
const defaultTimeout = 3_000;
const connectMilliseconds = 1_500;

export class NodeApiClient {
  readonly targets: readonly NodeTarget[];
  readonly #agents: { peers: Agent; self: Agent };
  readonly #signer: PeerSigner | undefined;
  readonly #adminToken: string | undefined;

  private constructor(
    targets: readonly NodeTarget[],
    agents: { peers: Agent; self: Agent },
    signer?: PeerSigner,
    adminToken?: string,
  ) {
    this.targets = targets;
    this.#agents = agents;
    this.#signer = signer;
    this.#adminToken = adminToken;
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
    const agent = new Agent({ connect: await readLocalTls(config) });
    return new NodeApiClient([target], { peers: agent, self: agent }, signer, adminToken);
  }

  /**
   * Creates a client for the local node and its peers.
   * @throws the same errors as {@link forNode}
   */
  static async forCluster(config: NodeConfig): Promise<NodeApiClient> {
    const own = await NodeApiClient.forNode(config);
    const { ca, cert, key, minVersion } = await readPeerTls(config);
    const tls = {
      minVersion,
      ...(ca === undefined ? {} : { ca: [...ca] }),
      ...(cert === undefined ? {} : { cert, key }),
    };
    const peers = config.cluster.peers.map((peer) => ({
      nodeId: peer.id,
      url: getPeerApiUrl(config, peer),
      gateway: peer.role === "gateway",
      self: false,
    }));
    const agents = { peers: createAgent(tls), self: own.#agents.self };
    return new NodeApiClient([...own.targets, ...peers], agents, own.#signer, own.#adminToken);
  }

  /** Creates a client without a config. Each address is `host:port` or a URL. */
  static forAddresses(addresses: readonly string[], adminToken?: string): NodeApiClient {
    const targets = addresses.map((address) => {
      const { origin, pathname } = new URL(address.includes("://") ? address : `http://${address}`);
      const url = origin + pathname.replace(/\/+$/, "");
      return { nodeId: undefined, url, gateway: false, self: false };
    });
    const agent = createAgent({});
    return new NodeApiClient(targets, { peers: agent, self: agent }, undefined, adminToken);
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
    const text = call.body === undefined ? "" : JSON.stringify(call.body);
    const begin = performance.now();
    const timeout = AbortSignal.timeout(timeoutMilliseconds);
    try {
      const token = await this.#getToken(call, text);
      const { statusCode, body } = await request(appendPath(target.url, path), {
        method,
        dispatcher: target.self ? this.#agents.self : this.#agents.peers,
        headers: {
          ...(text === "" ? {} : { "content-type": "application/json" }),
          ...(token === undefined ? {} : { authorization: `Bearer ${token}` }),
        },
        ...(text === "" ? {} : { body: text }),
        signal: timeout,
        // A backup request gets its response only after the backup has finished.
        headersTimeout: 0,
        bodyTimeout: 0,
      });
      const parsed = parseJson(await readLimited(body, maxResponseBytes, () => new Error("the response is too large")));
      if (typeof parsed !== "object" || parsed === null) {
        return {
          kind: "silent",
          way: "hangs",
          detail: `the server at this address is not a quorumkit node (HTTP status ${statusCode})`,
        };
      }
      const milliseconds = performance.now() - begin;
      return { kind: "answer", status: statusCode, body: parsed as Record<string, unknown>, milliseconds };
    } catch (error) {
      return timeout.aborted ? this.#classifyTimeout(target.url, timeoutMilliseconds) : classifyError(error);
    }
  }

  /** Distinguishes an unreachable host from a process that accepts connections but hangs. */
  async #classifyTimeout(url: string, milliseconds: number): Promise<RequestOutcome> {
    const { hostname, port, protocol } = new URL(url);
    const reached = await canConnect(
      hostname.replace(/^\[|\]$/g, ""),
      Number(port) || (protocol === "https:" ? 443 : 80),
    );
    return reached
      ? {
          kind: "silent",
          way: "hangs",
          detail: `connected, but no response within ${milliseconds / 1000} s`,
        }
      : { kind: "silent", way: "no-way", detail: "connection timed out" };
  }

  async #getToken({ method = "GET", path, peers = false }: NodeApiRequest, text: string): Promise<string | undefined> {
    // This route is public, and the responder may not be a node.
    if (path === "/api/v1/ready") return undefined;
    if (this.#adminToken !== undefined) return this.#adminToken;
    if (!peers || this.#signer === undefined) return undefined;
    return (await this.#signer.signRequest({ method, path, bodyDigest: computeDigest(text) })).signature;
  }

  async close(): Promise<void> {
    await Promise.all([this.#agents.peers.destroy(), this.#agents.self.destroy()]);
  }
}

export function getErrorDetail({ status, body }: { status: number; body: Readonly<Record<string, unknown>> }): string {
  return typeof body["detail"] === "string" ? body["detail"] : `HTTP status ${status}`;
}

/** Uses a short connect timeout to detect unreachable hosts quickly. */
function createAgent(connect: object): Agent {
  return new Agent({
    connect: { timeout: connectMilliseconds, lookup: sharedLookup, ...connect },
    keepAliveTimeout: 10_000,
  });
}

function classifyError(error: unknown): RequestOutcome {
  const cause = error instanceof AggregateError ? (error.errors[0] as unknown) : error;
  const { code, message } = cause as NodeJS.ErrnoException;
  const detail = describeConnectionError(cause) ?? (message || (code ?? "connection failed"));
  if (code === "ECONNREFUSED") return { kind: "silent", way: "nothing-listens", detail };
  // A process that is killed mid-response resets the connection, which shows that its host is up.
  if (code === "ECONNRESET" || code === "UND_ERR_SOCKET") return { kind: "silent", way: "nothing-listens", detail };
  return { kind: "silent", way: "no-way", detail };
}

function canConnect(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port, timeout: connectMilliseconds, lookup: sharedLookup });
    const end = (reached: boolean): void => {
      socket.destroy();
      resolve(reached);
    };
    socket.once("connect", () => {
      end(true);
    });
    socket.once("timeout", () => {
      end(false);
    });
    socket.once("error", () => {
      end(false);
    });
  });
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
async function readLocalTls({ api, p2p }: NodeConfig): Promise<object> {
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
