/** Passes clients' requests to another node, and returns its responses. That node checks the client's credential again. */
import { setTimeout as delay } from "node:timers/promises";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { parseProblem } from "@quorumkit/schema/internal/node-api/transport.ts";
import type { FastifyReply, FastifyRequest } from "fastify";
import type { Dispatcher } from "undici";
import type { PeerAgent } from "../cluster/peer-auth/peer-agent.ts";
import { forwardingHeader } from "../cluster/peer-auth/peer-authenticator.ts";
import { describeRequestError } from "../common/http-client-helpers.ts";
import { hasSigV4 } from "../http/access/sigv4.ts";
import { getClientOrigin, originHeader } from "../http/client-origin.ts";
import { createClientSignal } from "../http/deadlines.ts";
import { requestIdHeader } from "../http/request.ts";
import { StoreUnavailableError } from "../store/errors.ts";
import type { ClusterNode, PeerTransport, WorkloadContext } from "./workload.ts";

/** The forwarding node delays the response by this many milliseconds. */
const holdHeader = "x-quorumkit-hold";

/** They describe one connection, or this node has already checked them. */
const unforwardedHeaders = new Set([
  "connection",
  "content-length",
  "date",
  "expect",
  "forwarded",
  holdHeader,
  "host",
  "keep-alive",
  "origin",
  "te",
  "transfer-encoding",
  "upgrade",
  "via",
  "x-forwarded-for",
  "x-forwarded-host",
  "x-forwarded-proto",
]);

/** How long the requests to a node that no longer gets any may take. It may be hung or partitioned. */
const abandonMilliseconds = 2_000;

/** A long poll holds its connection, and the client's own request limits the duration. */
const agentOptions = { failoverMilliseconds: 1_000, connections: null, headersTimeout: 0 };

/** A node that forwards nothing does not load the HTTP client. */
let client: ReturnType<typeof importClient> | undefined;
const importClient = () =>
  Promise.all([import("../common/connections.ts"), import("../cluster/peer-auth/peer-agent.ts")]);

export class RequestForwarder {
  readonly #peers: PeerTransport;
  readonly #config: WorkloadContext["config"];
  #agent: PeerAgent | undefined;

  constructor(peers: PeerTransport, config: WorkloadContext["config"]) {
    this.#peers = peers;
    this.#config = config;
  }

  /**
   * @param request of a route that is `forwarded`, with its body parsed
   * @param isRepeatable whether it may be served elsewhere even if it may have had an effect
   * @returns false if the request may be served elsewhere
   * @throws StoreUnavailableError if the response was lost
   */
  async forward(
    request: FastifyRequest,
    reply: FastifyReply,
    { nodeId, apiUrl }: ClusterNode,
    isRepeatable: boolean,
  ): Promise<boolean> {
    if (apiUrl === undefined) return false;
    const { waits, untimed } = request.routeOptions.config;
    const sent = Buffer.isBuffer(request.body) ? request.body : (request.rawBody ?? null);
    const signal = waits === true || untimed === true ? createClientSignal(reply) : null;
    try {
      const { statusCode, headers, body } = await this.send(request, apiUrl, sent, signal);
      const bytes = Buffer.from(await body.arrayBuffer());
      if (statusCode >= 400 && isUnserved(bytes)) return false;
      if (holdHeader in headers) await delay(Number(headers[holdHeader]));
      void reply.code(statusCode).headers(filterHeaders(headers)).send(bytes);
      return true;
    } catch (error) {
      if (isRepeatable || isConnectError(error)) return false;
      const cause = describeRequestError(error);
      throw new StoreUnavailableError(`${nodeId} did not respond to the forwarded request: ${cause}`, "unknown");
    }
  }

  /** Sends a request with this body, and does not respond to the client. */
  async send(
    request: FastifyRequest,
    apiUrl: string,
    body: Buffer | null,
    signal: AbortSignal | null,
  ): Promise<Dispatcher.ResponseData> {
    const [{ request: sendRequest }, { PeerAgent }] = await (client ??= importClient());
    this.#agent ??= new PeerAgent(agentOptions);
    const dispatcher = await this.#agent.get(this.#peers.tls, this.#config().network);
    // The certificate must match the node's address, whatever the Host header says.
    const options = { method: request.method, headers: this.#createHeaders(request), servername: "" };
    return sendRequest(apiUrl + request.originalUrl, { ...options, body, signal, dispatcher });
  }

  /** Call it when requests start to go to another node. */
  abandon(): void {
    const previous = this.#agent;
    this.#agent = undefined;
    setTimeout(() => void previous?.destroy(), abandonMilliseconds).unref();
  }

  #createHeaders(request: FastifyRequest): Record<string, string> {
    // An AWS signature covers these headers. Without authentication, a node accepts only its own names as the host.
    const { host = "", date } = request.headers;
    const signed = request.holder !== null && hasSigV4(request) && { host, ...(date !== undefined && { date }) };
    return {
      ...filterHeaders(request.headers),
      ...signed,
      [originHeader]: getClientOrigin(request),
      [requestIdHeader]: request.id,
      [forwardingHeader]: this.#peers.signForwarding(request),
    };
  }
}

export function isForwarded({ headers }: Pick<FastifyRequest, "headers">): boolean {
  return forwardingHeader in headers;
}

/** For a forwarded long poll, returns a function that makes it wait on the node that has forwarded it instead of this one. */
export function getRemoteHold(reply: FastifyReply): ((milliseconds: number) => void) | undefined {
  if (!isForwarded(reply.request)) return undefined;
  return (milliseconds) => void reply.header(holdHeader, String(milliseconds));
}

/** Whether the other node rejected the request for a reason that does not apply to the client. */
function isUnserved(body: Buffer): boolean {
  const { code, detail = "" } = parseProblem(parseJson(body.toString()));
  // A node of an earlier release takes this node's address for the client's.
  if (code === "forbidden") return / is not (?:in security\.client_networks|allowed from )/.test(detail);
  return code === "not-ready" || code === "shutting-down";
}

function filterHeaders(headers: Readonly<Record<string, string | string[] | undefined>>): Record<string, string> {
  const kept: Record<string, string> = {};
  for (const [name, value] of Object.entries(headers))
    if (value !== undefined && !unforwardedHeaders.has(name)) kept[name] = String(value);
  return kept;
}

/** No byte of the request has been sent. */
function isConnectError(error: unknown): boolean {
  if (error instanceof AggregateError) return error.errors.every(isConnectError);
  const { code = "", syscall } = error as NodeJS.ErrnoException;
  return syscall === "connect" || syscall === "getaddrinfo" || /^UND_ERR_CONNECT_TIMEOUT$|CERT|^ERR_TLS/.test(code);
}
