/** Authenticates signed requests from other nodes, on routes that the auth guard treats as `public`. */
import { createHash } from "node:crypto";
import { type Readable, Transform } from "node:stream";
import { isMap } from "@quorumkit/schema";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { computeDigest, requestType } from "@quorumkit/schema/internal/node-api/signature.ts";
import type {
  FastifyReply,
  FastifyRequest,
  onSendAsyncHookHandler,
  preParsingAsyncHookHandler,
  preValidationAsyncHookHandler,
  RouteOptions,
} from "fastify";
import { BucketTable, toRateLimitKey, tooManyRequests } from "../../http/access/rate-limits.ts";
import { ApiProblem, type ProblemCode, retryLater } from "../../http/problem.ts";
import type { PeerSigner, VerifiedPeer } from "./signer.ts";

export const responseSignatureHeader = "x-quorumkit-signature";
export const forwardingHeader = "x-quorumkit-forwarded";

/** Rate limit for detailed rejections per address. A waiting node retries every two seconds. */
const rejectionRateLimit = { perSecond: 2, burst: 20 };

/** Non-transient rejections. A client that gets many of them is misconfigured or probing. */
const rateLimitedCodes: ReadonlySet<string> = new Set<ProblemCode>([
  "join-token-wrong",
  "request-replayed",
  "unknown-node",
  "foreign-data",
  "clock-skew",
  "node-id-taken",
]);

/** Hooks for a route that only nodes may call. */
interface PeerHooks {
  preParsing: preParsingAsyncHookHandler;
  preValidation: preValidationAsyncHookHandler;
  onSend: onSendAsyncHookHandler;
}

export class PeerAuthenticator {
  /** Verify the signature before the body is validated, and sign the response. */
  readonly hooks: PeerHooks;
  readonly #signer: PeerSigner | undefined;
  readonly #now: () => number;
  readonly #rejections = new BucketTable(rejectionRateLimit);
  readonly #digests = new WeakMap<FastifyRequest, () => string>();
  readonly #peers = new WeakMap<FastifyRequest, VerifiedPeer>();

  /** @param signer undefined for a node without a join token, which rejects every request */
  constructor(signer: PeerSigner | undefined, now: () => number) {
    this.#signer = signer;
    this.#now = now;
    this.hooks = {
      preParsing: (request, _reply, payload) => Promise.resolve(this.#hash(request, payload as Readable)),
      preValidation: (request) => this.#verify(request),
      onSend: (request, reply, payload) => this.#sign(request, reply, payload),
    };
  }

  /** Returns the sender of a request that passed the hooks. */
  getPeer(request: FastifyRequest): VerifiedPeer {
    const peer = this.#peers.get(request);
    if (peer === undefined) throw new Error("the route does not have the peer authentication hooks");
    return peer;
  }

  /**
   * Gives a request that another node has forwarded the address of its client.
   * @returns whether it is such a request
   * @throws ApiProblem `not-ready`, after which that node serves the request itself
   */
  acceptForwarded(request: FastifyRequest): boolean {
    const signature = request.headers[forwardingHeader];
    if (typeof signature !== "string") return false;
    const ip = this.#signer?.verifyForwarding(signature, request);
    if (ip === undefined) throw retryLater("not-ready", `the header ${forwardingHeader} is not valid, or has expired`);
    Object.defineProperty(request, "ip", { value: ip });
    return true;
  }

  /**
   * Logs a rejection and counts it against the client's address. The audit log records every rejection regardless.
   * @returns the error to respond with: the rejection, or `too-many-requests`
   */
  recordRejection(request: FastifyRequest, error: unknown): unknown {
    if (!(error instanceof ApiProblem) || !rateLimitedCodes.has(error.code)) return error;
    const wait = this.#rejections.take(toRateLimitKey(request.ip), this.#now());
    if (wait > 0) return tooManyRequests(`too many rejected requests from ${request.ip}`, wait);
    const path = request.url.split("?")[0];
    request.log.warn(
      { outcome: error.code, method: request.method, path, from: request.ip, detail: error.message },
      "peer request rejected",
    );
    return error;
  }

  #hash(request: FastifyRequest, payload: Readable): Readable {
    const hash = createHash("sha256");
    // Fastify compares this with the content-length.
    const measured = Object.assign(
      new Transform({
        transform(chunk: Buffer, _encoding, done) {
          hash.update(chunk);
          measured.receivedEncodedLength += chunk.length;
          done(null, chunk);
        },
      }),
      { receivedEncodedLength: 0 },
    );
    this.#digests.set(request, () => hash.digest("base64url"));
    payload.once("error", (error) => measured.destroy(error));
    return payload.pipe(measured);
  }

  async #verify(request: FastifyRequest): Promise<void> {
    try {
      if (this.#signer === undefined) {
        throw new ApiProblem(
          "join-token-wrong",
          "this node has no join token, so it cannot authenticate other nodes; set cluster.join_token_file on both nodes",
        );
      }
      const signature = /^Bearer +(\S+) *$/i.exec(request.headers.authorization ?? "")?.[1];
      const { method, url: path } = request;
      const bodyDigest = this.#digests.get(request)?.() ?? computeDigest("");
      const peer = await this.#signer.verifyRequest(signature, { method, path, bodyDigest });
      this.#peers.set(request, peer);
      request.holder = `node ${peer.nodeId}`;
      request.credential = "join-token";
    } catch (error) {
      throw this.recordRejection(request, error);
    }
  }

  async #sign(request: FastifyRequest, reply: FastifyReply, payload: unknown): Promise<unknown> {
    const peer = this.#peers.get(request);
    if (peer === undefined || this.#signer === undefined) return payload;
    if (typeof payload !== "string" && !(payload instanceof Uint8Array)) return payload;
    const signature = await this.#signer.signResponse(peer.requestId, reply.statusCode, payload, peer.key);
    void reply.header(responseSignatureHeader, signature);
    return payload;
  }
}

// User-facing routes that nodes and provisioning tools may also call, with a request signed with the join token.

/** Returns true if a request claims to be signed with the join token. It verifies nothing. */
export function isSigned(request: FastifyRequest): boolean {
  const header = /^Bearer +([\w-]+)\.[\w-]+\.[\w-]+ *$/i.exec(request.headers.authorization ?? "")?.[1];
  if (header === undefined) return false;
  const parsed = parseJson(Buffer.from(header, "base64url").toString("utf8"));
  return isMap(parsed) && parsed["typ"] === requestType;
}

/** Verifies a route's signed requests with the authenticator. All other requests go to the auth guard. */
export function allowSignedRequests(route: RouteOptions, authenticator: PeerAuthenticator): void {
  const { preParsing, preValidation, onSend } = authenticator.hooks;
  const signsBody = route.config?.unsignedBody !== true;
  route.preParsing = async function hashSigned(request, reply, payload) {
    return signsBody && isSigned(request) ? preParsing.call(this, request, reply, payload) : payload;
  };
  route.preValidation = async function verifySigned(request: FastifyRequest, reply: FastifyReply) {
    if (isSigned(request)) await preValidation.call(this, request, reply);
  };
  route.onSend = function signResponse(request: FastifyRequest, reply: FastifyReply, payload: unknown) {
    return isSigned(request) ? onSend.call(this, request, reply, payload) : Promise.resolve(payload);
  };
}
