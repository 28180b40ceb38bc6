/** Client for the API of other nodes. It signs every request and accepts only signed responses. */
import { Agent as HttpAgent, request as requestHttp, type IncomingMessage } from "node:http";
import { Agent as HttpsAgent, request as requestHttps } from "node:https";
import { httpClientSpan, statusAttributes, type TraceHeaders, traceCall } from "../../common/spans.ts";
import type { Logger } from "pino";
import type { z } from "zod";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { appendPath, describeConnectionError, readLimited } from "../../common/http-client-helpers.ts";
import type { LiveConfig } from "../../config/live-config.ts";
import type { CertificateSet } from "../../tls/certificates.ts";
import { PeerCircuitBreakers, circuitBreakersEnabled } from "../circuit-breakers.ts";
import { computeClockReading, type ClockReading } from "./clock-reading.ts";
import { responseSignatureHeader } from "./peer-authenticator.ts";
import { type PeerTls, readPeerTls } from "./peer-tls.ts";
import { computeDigest, type PeerSigner } from "./signer.ts";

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
  answer: ResponseBody;
  /** The node that signed it. */
  nodeId: string;
  clock: ClockReading;
}

interface PeerRequest<ResponseBody> {
  /** The node's API URL, for example `https://node-2:8443`. */
  url: string;
  method: "GET" | "POST";
  /** Includes the query string. */
  path: string;
  /** Sent as JSON. */
  body?: unknown;
  /** Schema of the response body. */
  answer: z.ZodType<ResponseBody>;
  /** Default 2000. */
  timeoutMilliseconds?: number;
  signal?: AbortSignal;
}

export class PeerClient {
  readonly #signer: PeerSigner;
  readonly #plain = new HttpAgent({ keepAlive: true });
  #secure: HttpsAgent;

  constructor(signer: PeerSigner, tls: PeerTls = { minVersion: "TLSv1.2" }) {
    this.#signer = signer;
    this.#secure = createHttpsAgent(tls);
  }

  /** New connections use these certificates. */
  useTls(tls: PeerTls): void {
    this.#secure.destroy();
    this.#secure = createHttpsAgent(tls);
  }

  close(): void {
    this.#plain.destroy();
    this.#secure.destroy();
  }

  /** @throws PeerUnreachableError, PeerRefusedError, or the abort reason of `signal` */
  async call<ResponseBody>(call: PeerRequest<ResponseBody>): Promise<SignedPeerResponse<ResponseBody>> {
    const { url, path, method } = call;
    const body = call.body === undefined ? "" : JSON.stringify(call.body);
    const { signature, requestId } = await this.#signer.signRequest({ method, path, bodyDigest: computeDigest(body) });
    const sentAt = this.#signer.now();
    const startedAt = performance.now();
    const {
      status,
      text,
      answerSignature: responseSignature,
    } = await traceCall(
      () => httpClientSpan(method, url),
      (trace) => this.#send(call, body, signature, trace),
      (sent) => statusAttributes(sent.status),
    );
    const roundTripMilliseconds = performance.now() - startedAt;
    const parsed = parseJson(text);
    if (status < 200 || status >= 300) throw toResponseError(url, status, parsed);
    const signed = await this.#signer.verifyResponse(responseSignature, { requestId, status, body: text });
    if (signed === undefined) {
      const detail = `the response from ${url} is not signed with this cluster's join token`;
      throw new PeerRefusedError("join-token-wrong", status, detail);
    }
    const { nodeId, time: peerTime } = signed;
    const validated = call.answer.safeParse(parsed);
    if (!validated.success) {
      const invalidPaths = validated.error.issues.map((issue) => issue.path.join(".")).join(", ");
      throw new PeerRefusedError(
        "conflict",
        status,
        `${nodeId} at ${url} sent a response in an unexpected format (${invalidPaths})`,
      );
    }
    return { answer: validated.data, nodeId, clock: computeClockReading({ sentAt, roundTripMilliseconds, peerTime }) };
  }

  async #send(
    { url, path, method, ...options }: PeerRequest<unknown>,
    body: string,
    signature: string,
    trace: TraceHeaders,
  ) {
    const timeout = AbortSignal.timeout(options.timeoutMilliseconds ?? defaultTimeoutMilliseconds);
    const signal = options.signal === undefined ? timeout : AbortSignal.any([timeout, options.signal]);
    const target = new URL(appendPath(url, path));
    const secure = target.protocol === "https:";
    const headers = {
      ...trace,
      authorization: `Bearer ${signature}`,
      accept: "application/json, application/problem+json",
      ...(body === "" ? {} : { "content-type": "application/json", "content-length": Buffer.byteLength(body) }),
    };
    const agent = secure ? this.#secure : this.#plain;
    try {
      const response = await new Promise<IncomingMessage>((resolve, reject) => {
        const send = secure ? requestHttps : requestHttp;
        send(target, { method, headers, agent, signal }, resolve).once("error", reject).end(body);
      });
      const responseSignature = response.headers[responseSignatureHeader];
      return {
        status: response.statusCode ?? 0,
        text: await readLimited(
          response as AsyncIterable<Buffer>,
          maxResponseBytes,
          () => new Error("the response is too large"),
        ),
        answerSignature: typeof responseSignature === "string" ? responseSignature : undefined,
      };
    } catch (error) {
      options.signal?.throwIfAborted();
      const reason = timeout.aborted ? "request timed out" : describeError(error);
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

function createHttpsAgent({ ca, cert, key, minVersion }: PeerTls): HttpsAgent {
  return new HttpsAgent({
    keepAlive: true,
    minVersion,
    ...(ca === undefined ? {} : { ca: [...ca] }),
    ...(cert === undefined || key === undefined ? {} : { cert, key }),
  });
}

function toResponseError(url: string, status: number, body: unknown): Error {
  const problem = (typeof body === "object" && body !== null ? body : {}) as Record<string, unknown>;
  const { code, detail, clock_difference_milliseconds: difference } = problem;
  if (typeof code === "string" && typeof detail === "string") {
    return new PeerRefusedError(code, status, detail, typeof difference === "number" ? difference : undefined);
  }
  if (status === 301 || status === 308) {
    return new PeerUnreachableError(`${url} redirects to HTTPS; use the HTTPS port in cluster.peers and join_address`);
  }
  return new PeerUnreachableError(
    `${url} responded with status ${status}, but not like a quorumkit node; check whether another service uses this address`,
  );
}

function describeError(error: unknown): string {
  const { code, message } = error as NodeJS.ErrnoException;
  return describeConnectionError(error) ?? (message || (code ?? "connection failed"));
}
