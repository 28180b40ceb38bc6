/** Client for the API of other nodes. It signs every request and accepts only signed responses. */
import { isMap } from "@quorumkit/schema";
import { computeDigest } from "@quorumkit/schema/internal/node-api/signature.ts";
import {
  ConnectionPool,
  parseProblem,
  requestJson,
  type JsonRequest,
  type JsonResponse,
} from "@quorumkit/schema/internal/node-api/transport.ts";
import type { Logger } from "pino";
import type { z } from "zod";
import { httpClientSpan, statusAttributes, traceCall } from "../../common/spans.ts";
import { describeRequestError } from "../../common/http-client-helpers.ts";
import type { LiveConfig } from "../../config/live-config.ts";
import type { CertificateSet } from "../../tls/certificates.ts";
import { PeerCircuitBreakers, circuitBreakersEnabled } from "../circuit-breakers.ts";
import { computeClockReading, type ClockReading } from "./clock-reading.ts";
import { responseSignatureHeader } from "./peer-authenticator.ts";
import { type PeerTls, readPeerTls } from "./peer-tls.ts";
import type { PeerSigner } from "./signer.ts";

/** Responses between nodes are small. A larger one comes from some other service. */
const maxResponseBytes = 256 * 1024;
const defaultTimeoutMilliseconds = 2_000;

/** No node responded: nothing is listening, the call timed out, or another service responded. */
export class PeerUnreachableError extends Error {
  override readonly name = "PeerUnreachableError";
}

/** A node rejected the request. The message is the problem's `detail`. */
export class PeerRefusedError extends Error {
  override readonly name = "PeerRefusedError";
  /** A stable code from http/problem.ts. */
  readonly code: string;
  readonly status: number;
  /** For a clock skew rejection: milliseconds by which this node's clock is ahead, as measured by the peer. */
  readonly clockDifference: number | undefined;

  constructor(code: string, status: number, detail: string, clockDifference?: number) {
    super(detail);
    this.code = code;
    this.status = status;
    this.clockDifference = clockDifference;
  }
}

interface SignedPeerResponse<ResponseBody> {
  body: ResponseBody;
  /** The node that signed it. */
  nodeId: string;
  clock: ClockReading;
}

export interface PeerRequest<ResponseBody> {
  /** The node's API URL, for example `https://node-2:8443`. */
  url: string;
  method: "GET" | "POST";
  /** Includes the query string. */
  path: string;
  /** Sent as JSON. */
  body?: unknown;
  /** Schema of the response body. */
  schema: z.ZodType<ResponseBody>;
  /** Default 2000. */
  timeoutMilliseconds?: number;
  signal?: AbortSignal;
}

export class PeerClient {
  readonly #signer: PeerSigner;
  readonly #pool: ConnectionPool;

  constructor(signer: PeerSigner, tls: PeerTls = { minVersion: "TLSv1.2" }) {
    this.#signer = signer;
    this.#pool = new ConnectionPool(tls);
  }

  /** New connections use these certificates. */
  useTls(tls: PeerTls): void {
    this.#pool.useTls(tls);
  }

  close(): void {
    this.#pool.close();
  }

  /** @throws PeerUnreachableError, PeerRefusedError, or the abort reason of `signal` */
  async call<ResponseBody>(call: PeerRequest<ResponseBody>): Promise<SignedPeerResponse<ResponseBody>> {
    const { url, path, method, signal, timeoutMilliseconds = defaultTimeoutMilliseconds } = call;
    const body = call.body === undefined ? undefined : JSON.stringify(call.body);
    const bodyDigest = computeDigest(body ?? "");
    const { signature: token, requestId } = await this.#signer.signRequest({ method, path, bodyDigest });
    const sentAt = this.#signer.now();
    const startedAt = performance.now();
    const response = await traceCall(
      () => httpClientSpan(method, url),
      (headers) => this.#send(url, { method, path, headers, body, token, timeoutMilliseconds, signal }),
      (sent) => statusAttributes(sent.status),
    );
    const roundTripMilliseconds = performance.now() - startedAt;
    const { status, text, body: parsed } = response;
    if (status < 200 || status >= 300) throw toResponseError(url, status, parsed);
    const signature = response.headers[responseSignatureHeader]?.toString();
    const signed = await this.#signer.verifyResponse(signature, { requestId, status, body: text });
    if (signed === undefined) {
      const detail = `the response from ${url} is not signed with this cluster's join token`;
      throw new PeerRefusedError("join-token-wrong", status, detail);
    }
    const { nodeId, time: peerTime } = signed;
    const validated = call.schema.safeParse(parsed);
    if (!validated.success) {
      const invalidPaths = validated.error.issues.map((issue) => issue.path.join(".")).join(", ");
      throw new PeerRefusedError(
        "conflict",
        status,
        `${nodeId} at ${url} sent a response in an unexpected format (${invalidPaths})`,
      );
    }
    return { body: validated.data, nodeId, clock: computeClockReading({ sentAt, roundTripMilliseconds, peerTime }) };
  }

  async #send(url: string, request: JsonRequest): Promise<JsonResponse> {
    try {
      return await requestJson(url, { ...request, pool: this.#pool, maxResponseBytes });
    } catch (error) {
      request.signal?.throwIfAborted();
      const reason = (error as Error).name === "AbortError" ? "request timed out" : describeRequestError(error);
      throw new PeerUnreachableError(`${url}: ${reason}`, { cause: error });
    }
  }
}

/** Opens a client that reloads its certificates when they change. Returns undefined if the node has no join token. */
export async function openPeerClient(
  signer: PeerSigner | undefined,
  live: LiveConfig,
  certificates: CertificateSet,
  log: Pick<Logger, "error">,
): Promise<PeerClient | undefined> {
  if (signer === undefined) return undefined;
  const client = new PeerClient(signer, await readPeerTls(live.current));
  const renew = async (): Promise<void> => {
    client.useTls(await readPeerTls(live.current));
  };
  for (const files of certificates.all) {
    files.onChange(() => {
      renew().catch((error: unknown) => {
        log.error({ err: error }, "cannot read the certificates for peer requests; keeping the previous ones");
      });
    });
  }
  return client;
}

export function createApiCircuitBreakers(live: LiveConfig): PeerCircuitBreakers {
  return new PeerCircuitBreakers({
    isFailure: (error) => error instanceof PeerUnreachableError,
    createOpenCircuitError: (nodeId, cause) =>
      new PeerUnreachableError(
        `requests to ${nodeId} failed several times in a row; the circuit breaker will retry later`,
        { cause },
      ),
    enabled: () => circuitBreakersEnabled(live.current),
  });
}

function toResponseError(url: string, status: number, body: unknown): Error {
  const { code, detail } = parseProblem(body);
  if (code !== undefined && detail !== undefined) {
    const difference = isMap(body) && body["clock_difference_milliseconds"];
    return new PeerRefusedError(code, status, detail, typeof difference === "number" ? difference : undefined);
  }
  if (status === 301 || status === 308) {
    return new PeerUnreachableError(`${url} redirects to HTTPS; use the HTTPS port in cluster.peers and join_address`);
  }
  return new PeerUnreachableError(
    `${url} responded with status ${status}, but not like a quorumkit node; check whether another service uses this address`,
  );
}
