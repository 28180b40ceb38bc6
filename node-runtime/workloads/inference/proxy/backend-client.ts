/**
 * The only HTTP client for backends and for the nodes that own them. It keeps the path prefix of a backend's URL, and owns
 * the connection pools and their TLS settings.
 */
import type { IncomingHttpHeaders } from "node:http";
import { Readable } from "node:stream";
import { computeDigest } from "@quorumkit/schema/internal/node-api/signature.ts";
import type { FastifyRequest } from "fastify";
import type { Dispatcher, Pool } from "undici";
import { activeSpan, httpClientSpan } from "../../../common/spans.ts";
import { createPool, getDefaultNetwork, type NetworkSettings } from "../../../common/connections.ts";
import type { PeerTls } from "../../../cluster/peer-auth/peer-tls.ts";
import { computeDigestInChunks } from "../../../cluster/peer-auth/signer.ts";
import type { PeerTransport } from "../../workload.ts";
import type { Backend, BackendApi } from "../types.ts";
import type { Attempt } from "./attempt.ts";
import { loadHeader } from "./failure.ts";
import { TracedAttempt } from "./traced-attempt.ts";

interface Destination {
  /** Keep-alive connections, for proxied requests. */
  pool: Pool;
  /** A new connection for each of the node's own requests, so that a stale connection cannot fail a health check. */
  control: Pool;
  /** Prepended to the path of every request; empty if the URL has no path. */
  basePath: string;
  origin: string;
}

/** A host that is down does not refuse connections; it never responds. */
const connectMilliseconds = 2_000;
const idleMilliseconds = 30_000;
/** Interval for checking whether the node's certificates have changed. */
const tlsRecheckMilliseconds = 60_000;

interface SecureDestination extends Destination {
  tls: PeerTls;
  checkedAt: number;
}

class Pools {
  readonly #plain = new Map<string, Destination>();
  readonly #secure = new Map<string, SecureDestination>();
  readonly #tls: (() => Promise<PeerTls>) | undefined;
  readonly #network: NetworkSettings;

  /** @param tls TLS settings for connections to other nodes; undefined if the node has no peers */
  constructor(tls: (() => Promise<PeerTls>) | undefined, network: NetworkSettings) {
    this.#tls = tls;
    this.#network = network;
  }

  /** Returns the pools for a model server. */
  direct(url: string): Destination {
    const known = this.#plain.get(url);
    if (known !== undefined) return known;
    const created = createDestination(url, this.#network);
    this.#plain.set(url, created);
    return created;
  }

  /**
   * Returns the pools for another node's API, synchronously if no certificate must be read.
   * @throws Error naming an unreadable file
   */
  peer(url: string): Destination | Promise<Destination> {
    if (!url.startsWith("https:") || this.#tls === undefined) return this.direct(url);
    const known = this.#secure.get(url);
    return known !== undefined && performance.now() - known.checkedAt < tlsRecheckMilliseconds
      ? known
      : this.#getSecure(url, this.#tls);
  }

  /** Closes the pools of all other URLs once their requests have finished. */
  retain(urls: ReadonlySet<string>): void {
    for (const destinations of [this.#plain, this.#secure]) {
      for (const [url, destination] of destinations) {
        if (urls.has(url)) continue;
        destinations.delete(url);
        closeLater(destination);
      }
    }
  }

  /** Closes all connections and aborts their requests. */
  async close(): Promise<void> {
    const pools = [...this.#plain.values(), ...this.#secure.values()].flatMap(({ pool, control }) => [pool, control]);
    this.#plain.clear();
    this.#secure.clear();
    await Promise.all(pools.map((pool) => pool.destroy()));
  }

  async #getSecure(url: string, read: () => Promise<PeerTls>): Promise<Destination> {
    const tls = await read();
    const known = this.#secure.get(url);
    if (known !== undefined && isSameTls(known.tls, tls)) {
      known.checkedAt = performance.now();
      return known;
    }
    if (known !== undefined) closeLater(known);
    const created = { ...createDestination(url, this.#network, tls), tls, checkedAt: performance.now() };
    this.#secure.set(url, created);
    return created;
  }
}

function createDestination(url: string, network: NetworkSettings, tls?: PeerTls): Destination {
  const { origin, pathname } = new URL(url);
  const { ca, ...rest } = tls ?? {};
  const shared = { allowH2: false, tls: { ...rest, ...(ca === undefined ? {} : { ca: [...ca] }) } };
  const pool = createPool(origin, network, {
    ...shared,
    // One periodic sweep over all requests is cheaper than a timer for each (see timeout-sweeper.ts).
    headersTimeout: 0,
    bodyTimeout: 0,
    assumedKeepAliveMilliseconds: idleMilliseconds,
    failoverMilliseconds: connectMilliseconds,
  });
  // A health check must neither wait behind a model pull nor hide a refused connection.
  const control = createPool(origin, network, {
    ...shared,
    pipelining: 0,
    connections: null,
    failoverMilliseconds: Infinity,
  });
  return { pool, control, origin, basePath: pathname.replace(/\/+$/, "") };
}

/** Ignores errors: a pool that fails to close has no connections left. */
function closeLater({ pool, control }: Destination): void {
  for (const each of [pool, control]) each.close().catch(() => undefined);
}

function isSameTls(left: PeerTls, right: PeerTls): boolean {
  const pems = ({ ca = [], cert, key }: PeerTls) => [...ca, cert ?? "", key ?? ""].map(String).join("\n");
  return left.minVersion === right.minVersion && pems(left) === pems(right);
}

type SentAttempt = Dispatcher.DispatchHandler & Pick<Attempt<never>, "finished" | "fail">;

export interface BackendRequest {
  method: "GET" | "HEAD" | "POST" | "DELETE";
  /** An API path, without a query. */
  path: string;
  contentType: string | undefined;
  accept: string | undefined;
  /** Only blobs are streams. */
  body: Buffer | readonly Buffer[] | Readable | null;
  /** ID of the client's request. */
  requestId: string;
  /** The model to run, or empty if there is none. The backend's node uses it for accounting. */
  model: string;
  loadOptions?: string;
  /** The client's request, if it is relayed. Its trace context is passed on even if tracing is off. */
  caller?: Pick<FastifyRequest, "headers" | "span">;
}

/** The cheapest request that shows that a backend is up. */
export const pingPaths: Readonly<Record<BackendApi, string>> = { ollama: "/api/version", openai: "/v1/models" };

/** Creates a request without a body that the node sends on its own behalf. */
export function bodilessRequest(method: "GET" | "HEAD", path: string, requestId: string): BackendRequest {
  return { method, path, contentType: undefined, accept: undefined, body: null, requestId, model: "" };
}

/** The ID of the client's request, for the logs of both nodes. */
export const forwardedRequestIdHeader = "x-quorumkit-request-id";

export const forwardedModelHeader = "x-quorumkit-model";
export const forwardedOptionsHeader = "x-quorumkit-load-options";

/** Base path under which a node forwards requests to its backends. */
export const forwardBase = "/api/v1/inference/backends";

/** A backend is only reachable through its node, and this node cannot sign requests to other nodes. */
class NoRouteError extends Error {
  override readonly name = "NoRouteError";
}

/** A request that the node sends on its own behalf, such as a health check or an automatic pull. */
export interface ControlRequest {
  method: "GET" | "POST" | "DELETE";
  /** Appended to the path of the URL. */
  path: string;
  json?: object;
  signal: AbortSignal;
}

export class BackendClient {
  readonly #pools: Pools;
  readonly #peers: PeerTransport | undefined;
  readonly #getApiKey: (url: string) => string | undefined;

  /**
   * @param peers undefined for a node without a join token
   * @param getApiKey returns the key of the backend in this node's config that has this URL
   */
  constructor(
    peers: PeerTransport | undefined,
    getApiKey: (url: string) => string | undefined = () => undefined,
    network: NetworkSettings = getDefaultNetwork(),
  ) {
    this.#getApiKey = getApiKey;
    this.#pools = new Pools(peers?.tls, network);
    this.#peers = peers;
  }

  /**
   * Calls a backend directly. The caller must consume the body.
   * @throws undici's errors
   */
  request(url: string, { method, path, json, signal }: ControlRequest): Promise<Dispatcher.ResponseData> {
    const { control, basePath } = this.#pools.direct(url);
    const headers = this.#withApiKey(url, json === undefined ? [] : ["content-type", "application/json"]);
    const body = json === undefined ? null : JSON.stringify(json);
    return control.request({ method, path: basePath + path, signal, headers, body });
  }

  #withApiKey(url: string, headers: string[]): string[] {
    const key = this.#getApiKey(url);
    if (key !== undefined) headers.push("authorization", `Bearer ${key}`);
    return headers;
  }

  /**
   * Sends a signed GET to another node's API. The caller must consume the body.
   * @throws undici's errors
   */
  async getFromNode(nodeUrl: string, path: string, signal: AbortSignal): Promise<Dispatcher.ResponseData> {
    if (this.#peers === undefined) throw new NoRouteError(`this node has no join token, so it cannot call ${nodeUrl}`);
    const authorization = await this.#peers.authorize({ method: "GET", path, bodyDigest: computeDigest("") });
    const { control, basePath } = await this.#pools.peer(nodeUrl);
    return control.request({ method: "GET", path: basePath + path, signal, headers: { authorization } });
  }

  /** Closes the pools of all other backends and nodes once their requests have finished. */
  retain(backends: readonly Backend[]): void {
    this.#pools.retain(new Set(backends.flatMap(({ url, nodeUrl }) => [url, nodeUrl])));
  }

  /** Closes all connections and aborts their requests. */
  close(): Promise<void> {
    return this.#pools.close();
  }

  /** Returns whether requests go through the backend's node, because that is requested or required. */
  #isForwarded({ local, via }: Backend, throughNode = false): boolean {
    return !local && (via === "node" || (throughNode && this.#peers !== undefined));
  }

  /** Returns whether a response was generated by the backend's node rather than by the backend. */
  isFromNode(backend: Backend, headers: IncomingHttpHeaders, throughNode = false): boolean {
    return this.#isForwarded(backend, throughNode) && headers[loadHeader] === undefined;
  }

  /**
   * Sends the request. The attempt receives all further events.
   * @param throughNode always route through the backend's node, so that it sees a change immediately
   */
  send(backend: Backend, request: BackendRequest, attempt: SentAttempt, throughNode = false): void {
    if (this.#isForwarded(backend, throughNode)) {
      this.#forward(backend, request, attempt).catch((error: unknown) => {
        attempt.fail(error instanceof Error ? error : new Error(String(error)));
      });
    } else {
      const destination = this.#pools.direct(backend.url);
      const headers = this.#withApiKey(backend.url, buildHeaders(request));
      dispatch(destination, destination.basePath + request.path, headers, request, attempt);
    }
  }

  async #forward(backend: Backend, request: BackendRequest, attempt: SentAttempt): Promise<void> {
    if (this.#peers === undefined) {
      throw new NoRouteError(`${backend.id} is reached through its node, and this node has no join token`);
    }
    const { body, method } = request;
    // A blob's content is not signed. Its digest is in the path, and the model server verifies it.
    const streamed = body instanceof Readable;
    const path = `${forwardBase}/${backend.name}/${streamed ? "upload" : "forward"}${request.path}`;
    const bodyDigest = await computeDigestInChunks(streamed || body === null ? [] : [body].flat());
    const [destination, authorization] = await Promise.all([
      this.#pools.peer(backend.nodeUrl),
      this.#peers.authorize({ method, path, bodyDigest }),
    ]);
    if (attempt.finished) return;
    const headers = [...buildHeaders(request), forwardedModelHeader, request.model, "authorization", authorization];
    if (request.loadOptions !== undefined) headers.push(forwardedOptionsHeader, request.loadOptions);
    dispatch(destination, destination.basePath + path, headers, request, attempt);
  }
}

/** They select a version or features of an API. */
const apiHeaders = ["anthropic-version", "anthropic-beta", "openai-beta"];

/** Apart from the trace context, no other client headers are forwarded, in particular no credentials or cookies. */
function buildHeaders({ contentType, accept, requestId, caller }: BackendRequest): string[] {
  const headers = [forwardedRequestIdHeader, requestId];
  if (contentType !== undefined) headers.push("content-type", contentType);
  if (accept !== undefined) headers.push("accept", accept);
  for (const name of apiHeaders) {
    const value = caller?.headers[name];
    if (typeof value === "string") headers.push(name, value);
  }
  return headers;
}

const traceparentPattern = /^00-(?!0{32})[\da-f]{32}-(?!0{16})[\da-f]{16}-[\da-f]{2}$/;
const tracestatePattern = /^[ -~]{1,512}$/;

function passTraceContext({ traceparent, tracestate }: IncomingHttpHeaders, headers: string[]): void {
  if (typeof traceparent !== "string" || !traceparentPattern.test(traceparent)) return;
  headers.push("traceparent", traceparent);
  if (typeof tracestate === "string" && tracestatePattern.test(tracestate)) headers.push("tracestate", tracestate);
}

function dispatch(
  { pool, origin }: Destination,
  path: string,
  headers: string[],
  { method, body, model, caller }: BackendRequest,
  attempt: SentAttempt,
): void {
  let handler: Dispatcher.DispatchHandler = attempt;
  const parent = caller === undefined ? activeSpan() : caller.span;
  if (parent !== undefined) {
    const start = httpClientSpan(method, origin, { "gen_ai.request.model": model === "" ? undefined : model });
    const traced = new TracedAttempt(attempt, parent, start);
    headers.push(...Object.entries(traced.span.headers).flat());
    handler = traced;
  } else if (caller !== undefined) passTraceContext(caller.headers, headers);
  const isSinglePart = body === null || Buffer.isBuffer(body) || body instanceof Readable;
  pool.dispatch({ path, method, headers, body: isSinglePart ? body : Readable.from(body) }, handler);
}
