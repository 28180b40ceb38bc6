/** The HTTP transport of the node API's clients: other nodes, the load balancer, the provider and the commands. */
import { Agent as HttpAgent, type ClientRequest, type IncomingHttpHeaders, request as requestHttp } from "node:http";
import { type AgentOptions, Agent as HttpsAgent, request as requestHttps, type RequestOptions } from "node:https";
import { parseJson } from "../kit/json.ts";
import { isMap } from "../kit/maps.ts";

/** Keep-alive connections with one set of TLS options. */
export class ConnectionPool {
  readonly http: HttpAgent;
  https: HttpsAgent;
  closed = false;

  constructor(options: AgentOptions) {
    this.http = new HttpAgent({ keepAlive: true, ...options });
    this.https = new HttpsAgent({ keepAlive: true, ...options });
  }

  /** Replaces the options of the HTTPS connections, and ends the existing ones. */
  useTls(options: AgentOptions): void {
    this.https.destroy();
    this.https = new HttpsAgent({ keepAlive: true, ...options });
  }

  /** Also ends the requests in flight. */
  close(): void {
    this.closed = true;
    this.http.destroy();
    this.https.destroy();
  }
}

interface SendOptions extends RequestOptions {
  pool?: ConnectionPool;
  /** For the whole request, including the response body. */
  timeoutMilliseconds?: number;
  /** For the DNS lookup, the connection and the TLS handshake. */
  connectMilliseconds?: number;
  maxResponseBytes?: number;
  /** Repeats the request if the server had already closed the pool's connection. Only for idempotent, unsigned requests. */
  retryIfStale?: boolean;
}

export interface HttpResponse {
  status: number;
  text: string;
  headers: IncomingHttpHeaders;
}

/**
 * Sends a request and returns the response, regardless of its status. Never follows a redirect.
 * @throws the connection's error; an `AbortError` after the timeout, or if `signal` aborts
 */
export function send(
  url: string,
  { timeoutMilliseconds, ...options }: SendOptions,
  body?: string,
): Promise<HttpResponse> {
  const { pool, connectMilliseconds, maxResponseBytes = Infinity, retryIfStale = false, ...rest } = options;
  const timeout = timeoutMilliseconds === undefined ? undefined : AbortSignal.timeout(timeoutMilliseconds);
  const signal = timeout && rest.signal ? AbortSignal.any([timeout, rest.signal]) : (timeout ?? rest.signal);
  return new Promise((resolve, reject) => {
    const target = new URL(url);
    const request =
      target.protocol === "https:"
        ? requestHttps(target, { agent: pool?.https, ...rest, signal })
        : requestHttp(target, { agent: pool?.http, ...rest, signal });
    if (connectMilliseconds !== undefined) limitConnectTime(request, connectMilliseconds);
    request.on("error", (error: NodeJS.ErrnoException) => {
      const isStale = pool?.closed === false && request.reusedSocket && error.code === "ECONNRESET";
      if (retryIfStale && isStale) resolve(send(url, { ...options, signal }, body));
      else reject(error);
    });
    request.on("response", (response) => {
      const chunks: Buffer[] = [];
      let size = 0;
      response.on("error", reject);
      response.on("data", (chunk: Buffer) => {
        size += chunk.length;
        if (size > maxResponseBytes) response.destroy(new Error("the response is too large"));
        else chunks.push(chunk);
      });
      response.on("end", () => {
        resolve({
          status: response.statusCode ?? 0,
          text: Buffer.concat(chunks).toString(),
          headers: response.headers,
        });
      });
    });
    request.end(body);
  });
}

function limitConnectTime(request: ClientRequest, milliseconds: number): void {
  request.once("socket", (socket) => {
    if (!socket.connecting) return;
    const timer = setTimeout(() => request.destroy(new Error("connection timed out")), milliseconds);
    const cancel = (): void => {
      clearTimeout(timer);
    };
    socket.once(request.protocol === "https:" ? "secureConnect" : "connect", cancel).once("close", cancel);
  });
}

export interface JsonRequest extends SendOptions {
  /** Includes the query string. */
  path: string;
  headers?: Readonly<Record<string, string>> | undefined;
  /** JSON text, because a signature covers the exact bytes. */
  body?: string | undefined;
  /** A bearer token, or the signature of this request. */
  token?: string | undefined;
}

export interface JsonResponse extends HttpResponse {
  /** Undefined if the body is not JSON. */
  body: unknown;
}

/** Like {@link send}, for a route of the node at `url`. The default size limit is 8 MiB. */
export async function requestJson(url: string, { path, body, token, ...options }: JsonRequest): Promise<JsonResponse> {
  const headers = {
    accept: "application/json, application/problem+json",
    ...options.headers,
    ...(token !== undefined && { authorization: `Bearer ${token}` }),
    ...(body !== undefined && { "content-type": "application/json" }),
  };
  const response = await send(appendPath(url, path), { maxResponseBytes: 8 * 1024 * 1024, ...options, headers }, body);
  return { ...response, body: parseJson(response.text) };
}

/** Reads a problem document (RFC 9457). The response of a proxy or of another service has neither member. */
export function parseProblem(body: unknown): { code?: string; detail?: string } {
  const { code, detail } = isMap(body) ? body : {};
  return { ...(typeof code === "string" && { code }), ...(typeof detail === "string" && { detail }) };
}

/** Appends a path to a configured URL. `new URL(path, base)` would drop the URL's own path, and so call a different server. */
export function appendPath(base: string, path: string): string {
  return base.replace(/\/+$/, "") + path;
}
