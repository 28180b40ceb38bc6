/** The doctor's DNS, TLS and HTTP client. Every operation has a timeout, and redirects are never followed. */
import type { X509Certificate } from "node:crypto";
import { lookup, Resolver } from "node:dns/promises";
import { once } from "node:events";
import { isIP, type LookupFunction } from "node:net";
import { connect, type PeerCertificate } from "node:tls";
import {
  parseProblem,
  requestJson,
  type JsonRequest,
  type JsonResponse,
} from "@quorumkit/schema/internal/node-api/transport.ts";
import { isLoopback } from "@quorumkit/schema";
import type { z } from "zod";

export interface Endpoint {
  /** The base URL. Its host is the name that the certificate must contain. */
  url: string;
  /** The host to connect to instead of the URL's, like curl's `--connect-to`. */
  via?: string | undefined;
  /** The trusted CA certificates. `unverified` accepts any certificate, and then the token is never sent. */
  ca: readonly string[] | "unverified";
  token?: string | undefined;
}

interface Request extends Pick<JsonRequest, "method" | "headers" | "body"> {
  /** For routes that query the backup storage or other regions before they respond. */
  slow?: boolean;
}

export interface Handshake {
  /** OpenSSL's error code, if the chain or the name did not verify. */
  error: string | undefined;
  certificate: PeerCertificate;
  /** The server's certificate, followed by its issuers. */
  chain: X509Certificate[];
}

/** A response with an unexpected status. */
export class ApiError extends Error {
  readonly status: number;
  /** The code of the problem document. */
  readonly code: unknown;

  constructor({ status, body }: JsonResponse) {
    const { code, detail } = parseProblem(body);
    super(`HTTP ${status}${detail === undefined ? "" : `: ${detail}`}`);
    this.status = status;
    this.code = code;
  }
}

export class Client {
  readonly #dnsServer: string | undefined;
  readonly #timeout: number;

  /** Without `dnsServer`, names are resolved by the operating system, as they are for other clients on this host. */
  constructor({ dnsServer, timeout = 10_000 }: { dnsServer?: string | undefined; timeout?: number } = {}) {
    this.#dnsServer = dnsServer;
    this.#timeout = timeout;
  }

  /**
   * Returns at least one address.
   * @throws with the code ENOTFOUND or ENODATA if the name has no record
   */
  async resolve(host: string): Promise<string[]> {
    if (isIP(host) !== 0) return [host];
    if (this.#dnsServer === undefined || host === "localhost") {
      const signal = AbortSignal.timeout(this.#timeout);
      const expired = once(signal, "abort").then(() => Promise.reject(signal.reason as Error));
      return (await Promise.race([lookup(host, { all: true }), expired])).map(({ address }) => address);
    }
    const resolver = this.#createResolver();
    const results = await Promise.allSettled([resolver.resolve4(host), resolver.resolve6(host)]);
    const addresses = results.flatMap((result) => (result.status === "fulfilled" ? result.value : []));
    if (addresses.length === 0 && results[0].status === "rejected") throw results[0].reason;
    return addresses;
  }

  resolveNameServers(zone: string): Promise<string[]> {
    return this.#createResolver().resolveNs(zone);
  }

  /** Completes a TLS handshake and sends nothing, so that a certificate that does not verify can be described. */
  async handshake(endpoint: Endpoint): Promise<Handshake> {
    const host = getHost(endpoint.url);
    const socket = connect({
      ...this.#getConnectOptions(endpoint),
      ...(isIP(host) === 0 ? { servername: host } : {}),
      host,
      port: Number(new URL(endpoint.url).port || 443),
      rejectUnauthorized: false,
    });
    try {
      await once(socket, "secureConnect", { signal: AbortSignal.timeout(this.#timeout) });
      const certificate = socket.getPeerCertificate();
      const chain: X509Certificate[] = [];
      for (let next = socket.getPeerX509Certificate(); next !== undefined; next = next.issuerCertificate) {
        chain.push(next);
      }
      return { error: socket.authorized ? undefined : String(socket.authorizationError), certificate, chain };
    } finally {
      socket.destroy();
    }
  }

  /** Returns the response, whatever its status. */
  request(endpoint: Endpoint, path: string, { slow, ...request }: Request = {}): Promise<JsonResponse> {
    return requestJson(endpoint.url, {
      ...request,
      ...this.#getConnectOptions(endpoint),
      // Explicit, because NODE_TLS_REJECT_UNAUTHORIZED changes the default.
      rejectUnauthorized: endpoint.ca !== "unverified",
      agent: false,
      path,
      token: isSafeForToken(endpoint) ? endpoint.token : undefined,
      timeoutMilliseconds: this.#timeout * (slow === true ? 4 : 1),
    });
  }

  /** @throws ApiError unless the status is 200 */
  async json<Body>(endpoint: Endpoint, path: string, schema: z.ZodType<Body>, request?: Request): Promise<Body> {
    const response = await this.request(endpoint, path, request);
    if (response.status !== 200) throw new ApiError(response);
    const { data, success } = schema.safeParse(response.body);
    if (success) return data;
    throw new Error(`the response to ${path} does not have the format of the quorumkit API`);
  }

  #createResolver(): Resolver {
    const resolver = new Resolver({ timeout: Math.ceil(this.#timeout / 3), tries: 2 });
    if (this.#dnsServer !== undefined) resolver.setServers([this.#dnsServer]);
    return resolver;
  }

  #getConnectOptions({ via, ca }: Endpoint) {
    const resolveAll: LookupFunction = (host, _options, done) => {
      this.resolve(via ?? host).then(
        (addresses) => {
          done(
            null,
            addresses.map((address) => ({ address, family: isIP(address) })),
          );
        },
        (error: unknown) => {
          done(error as Error, []);
        },
      );
    };
    // The default of 250 ms for each address is shorter than the round trip to a distant region.
    const attempts = { autoSelectFamily: true, autoSelectFamilyAttemptTimeout: 2_000 };
    return { ...attempts, lookup: resolveAll, ...(ca === "unverified" ? {} : { ca: [...ca] }) };
  }
}

/** The token is sent only to a verified certificate, or over a connection that does not leave this host. */
export function isSafeForToken({ url, via, ca }: Endpoint): boolean {
  if (url.startsWith("https:")) return ca !== "unverified";
  const host = getHost(url);
  return isLoopback(isIP(host) === 0 ? (via ?? host) : host);
}

/** Returns the host of a URL, without the brackets of an IPv6 address. */
export function getHost(url: string): string {
  return new URL(url).hostname.replace(/^\[|\]$/g, "");
}

export function isNameNotFound(error: unknown): boolean {
  return ["ENOTFOUND", "ENODATA"].includes((error as NodeJS.ErrnoException).code ?? "");
}

export function isTimeout(error: unknown): boolean {
  const { name, code } = error as NodeJS.ErrnoException;
  return name === "AbortError" || name === "TimeoutError" || code === "ETIMEDOUT";
}

export function describeError(error: unknown): string {
  const { name, message, code } = error as NodeJS.ErrnoException;
  if (isTimeout(error)) return "no response before the timeout";
  if (isNameNotFound(error)) return "the name has no DNS record";
  if (code === "ECONNREFUSED" && !message.startsWith("query")) return "connection refused";
  return message === "" ? (code ?? name) : message;
}
