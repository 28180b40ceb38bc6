/** Signs and verifies messages between nodes, using JWTs (HS256) keyed with the join token. */
import { createHash, createHmac, createSecretKey, type KeyObject, randomUUID, timingSafeEqual } from "node:crypto";
import { setImmediate as nextTurn } from "node:timers/promises";
import {
  computeDigest,
  requestType,
  responseType,
  type SignedMessage,
  signMessage,
} from "@quorumkit/schema/internal/node-api/signature.ts";
import * as z from "zod";
import { ApiProblem } from "../../http/problem.ts";

/** Bounds memory use. Requests beyond this many unexpired ids cannot be tracked and are rejected. */
const defaultCapacity = 50_000;

/** Tracks used request ids until they would be rejected as expired anyway. */
export class ReplayCache {
  readonly #size: number;
  /** In insertion order. All entries have about the same TTL, so the first ones expire first. */
  readonly #expirations = new Map<string, number>();

  constructor(size = defaultCapacity) {
    this.#size = size;
  }

  get size(): number {
    return this.#expirations.size;
  }

  /**
   * Marks an id as used. Times are milliseconds since the epoch.
   * @returns `full` if the cache has no capacity to track the id
   */
  use(name: string, expiresAt: number, now: number): "first" | "used" | "full" {
    for (const [known, knownExpiresAt] of this.#expirations) {
      if (knownExpiresAt > now) break;
      this.#expirations.delete(known);
    }
    const known = this.#expirations.get(name);
    if (known !== undefined && known > now) return "used";
    if (this.#expirations.size >= this.#size) return "full";
    this.#expirations.delete(name);
    this.#expirations.set(name, expiresAt);
    return "first";
  }
}

/** Allowed clock skew between two nodes, including a request's transit time. */
export const clockLeewayMilliseconds = 5_000;

const commonClaims = {
  iss: z.string().min(1).max(63),
  aud: z.string().max(63),
  exp: z.number(),
  jti: z.string().min(1).max(64),
  /** Milliseconds since the epoch on the sender's clock. */
  time: z.number(),
  /** SHA-256 of the body, base64url. */
  body: z.string(),
};
const requestClaims = z.object({ ...commonClaims, method: z.string(), path: z.string() });
const responseClaims = z.object({ ...commonClaims, status: z.int() });

/** The parts of a request that a signature covers. */
export interface RequestParts {
  method: string;
  /** Includes the query string. */
  path: string;
  /** The body's digest (see {@link computeDigest}). */
  bodyDigest: string;
}

/** A client's request that one node passes to another. */
export interface ForwardedRequest {
  method: string;
  /** Includes the query string. */
  originalUrl: string;
  /** The client's address. */
  ip: string;
}

export interface VerifiedPeer {
  nodeId: string;
  /** The response echoes this id. */
  requestId: string;
  /** The key that signed the request. */
  key: KeyObject;
}

interface VerifiedResponse {
  nodeId: string;
  /** Signing time, in milliseconds since the epoch on the responder's clock. */
  time: number;
}

interface SignerOptions {
  nodeId: string;
  cluster: string;
  /** The join token. */
  token: string;
  /** Milliseconds since the epoch. */
  now?: () => number;
}

const digestChunkBytes = 256 * 1024;

/** Like {@link computeDigest} for a body in parts, but yields to the event loop while hashing a large one. */
export async function computeDigestInChunks(parts: readonly Buffer[]): Promise<string> {
  const hash = createHash("sha256");
  for (const part of parts) {
    for (let start = 0; start < part.length; start += digestChunkBytes) {
      if (start > 0) await nextTurn();
      hash.update(part.subarray(start, start + digestChunkBytes));
    }
  }
  return hash.digest("base64url");
}

export class PeerSigner {
  readonly #nodeId: string;
  readonly #cluster: string;
  /** The first key signs. All keys are accepted. */
  #keys: readonly KeyObject[];
  readonly #now: () => number;
  readonly #replayCache = new ReplayCache();

  constructor({ nodeId, cluster, token, now = Date.now }: SignerOptions) {
    this.#nodeId = nodeId;
    this.#cluster = cluster;
    this.#keys = toSecretKeys([token]);
    this.#now = now;
  }

  /** Milliseconds since the epoch on this node's clock. */
  now(): number {
    return this.#now();
  }

  /** Signs with the first of these join tokens from now on, and accepts signatures from any of them. */
  useTokens(tokens: readonly string[]): void {
    this.#keys = toSecretKeys(tokens);
  }

  async signRequest({ method, path, bodyDigest }: RequestParts): Promise<{ signature: string; requestId: string }> {
    const requestId = randomUUID();
    const signature = await this.#sign(requestId, { method, path, body: bodyDigest });
    return { signature, requestId };
  }

  /** @throws ApiProblem join-token-wrong, foreign-data, clock-skew, request-replayed */
  async verifyRequest(signature: string | undefined, parts: RequestParts): Promise<VerifiedPeer> {
    if (signature === undefined) {
      throw createWrongTokenError(
        "requests between nodes must be signed with the join token, but this request is not signed",
      );
    }
    const verified = await this.#verifyClaims(requestType, signature, requestClaims);
    if (verified === undefined) {
      throw createWrongTokenError(
        "the request was signed with a different join token; give every node of the cluster the same " +
          "cluster.join_token or cluster.join_token_file, then reload or restart the nodes that you changed",
      );
    }
    const { claims, key } = verified;
    if (claims.aud !== this.#cluster) {
      throw new ApiProblem(
        "foreign-data",
        `${claims.iss} belongs to cluster ${claims.aud}, but ${this.#nodeId} belongs to ${this.#cluster}; ` +
          "correct cluster.name or the peer address",
      );
    }
    this.#assertClockInSync(claims);
    if (claims.method !== parts.method || claims.path !== parts.path || claims.body !== parts.bodyDigest) {
      throw createWrongTokenError("the signature does not match the request: it was modified in transit");
    }
    const use = this.#replayCache.use(claims.jti, claims.exp * 1000 + clockLeewayMilliseconds, this.#now());
    if (use === "used") {
      throw new ApiProblem(
        "request-replayed",
        "the signature has already been used; each request needs a new signature",
      );
    }
    if (use === "full") {
      throw new ApiProblem("too-many-requests", "too many peer requests: the replay cache is full");
    }
    return { nodeId: claims.iss, requestId: claims.jti, key };
  }

  /**
   * Attests the client's address. The request still needs the client's own credential, so the signature may be reusable, which
   * makes it cheap enough for every request.
   */
  signForwarding(request: ForwardedRequest): string {
    const [key] = this.#keys;
    const time = String(Math.round(this.#now()));
    return `${time} ${key === undefined ? "" : computeForwardingCode(key, time, request)} ${request.ip}`;
  }

  /** @returns the client's address, or undefined unless a node of this cluster has just forwarded this request */
  verifyForwarding(signature: string, { method, originalUrl }: Omit<ForwardedRequest, "ip">): string | undefined {
    const [, time = "", code = "", ip = ""] = /^(\d+) ([\w-]{43}) (.+)$/.exec(signature) ?? [];
    if (Math.abs(Number(time) - this.#now()) > 2 * clockLeewayMilliseconds || code === "") return undefined;
    const matches = (key: KeyObject): boolean =>
      timingSafeEqual(Buffer.from(code), Buffer.from(computeForwardingCode(key, time, { method, originalUrl, ip })));
    return this.#keys.some(matches) ? ip : undefined;
  }

  /** @param key the request's key, because the caller may have no other */
  signResponse(requestId: string, status: number, body: string | Uint8Array, key?: KeyObject): Promise<string> {
    return this.#sign(requestId, { status, body: computeDigest(body) }, key);
  }

  /** @returns the responder and signing time, or undefined unless a node of this cluster signed this response to that request */
  async verifyResponse(
    signature: string | undefined,
    { requestId, status, body }: { requestId: string; status: number; body: string | Uint8Array },
  ): Promise<VerifiedResponse | undefined> {
    const verified =
      signature === undefined ? undefined : await this.#verifyClaims(responseType, signature, responseClaims);
    const claims = verified?.claims;
    if (claims === undefined || claims.aud !== this.#cluster || claims.jti !== requestId) return undefined;
    if (claims.status !== status || claims.body !== computeDigest(body)) return undefined;
    return { nodeId: claims.iss, time: claims.time };
  }

  async #sign(requestId: string, message: SignedMessage, key = this.#keys[0]): Promise<string> {
    if (key === undefined) throw new Error("the node no longer has a join token");
    return signMessage({ nodeId: this.#nodeId, cluster: this.#cluster, key, now: this.#now }, requestId, message);
  }

  /** Returns the claims and the key if the signature matches an accepted token. The caller must check the time. */
  async #verifyClaims<Claims>(
    type: string,
    signature: string,
    schema: z.ZodType<Claims>,
  ): Promise<{ claims: Claims; key: KeyObject } | undefined> {
    const { compactVerify, errors } = await import("jose");
    for (const key of this.#keys) {
      try {
        const { payload, protectedHeader } = await compactVerify(signature, key, { algorithms: ["HS256"] });
        if (protectedHeader.typ !== type) return undefined;
        const claims = schema.safeParse(JSON.parse(Buffer.from(payload).toString("utf8"))).data;
        return claims === undefined ? undefined : { claims, key };
      } catch (error) {
        if (error instanceof SyntaxError) return undefined;
        if (!(error instanceof errors.JOSEError)) throw error;
      }
    }
    return undefined;
  }

  /** Runs after the signature was verified, so clock skew is reported separately from a wrong token. */
  #assertClockInSync({ iss, time }: { iss: string; time: number }): void {
    const ahead = time - this.#now();
    if (Math.abs(ahead) <= clockLeewayMilliseconds) return;
    throw new ApiProblem(
      "clock-skew",
      `the clock of ${iss} is ${formatApproximateDuration(Math.abs(ahead))} ${ahead > 0 ? "ahead of" : "behind"} that of ${this.#nodeId}; ` +
        `the maximum clock skew is ${clockLeewayMilliseconds / 1000} s: synchronize both clocks with NTP`,
      { members: { clock_difference_milliseconds: Math.round(ahead) } },
    );
  }
}

function computeForwardingCode(key: KeyObject, time: string, { method, originalUrl, ip }: ForwardedRequest): string {
  return createHmac("sha256", key).update(`forwarded ${time} ${method} ${originalUrl} ${ip}`).digest("base64url");
}

function toSecretKeys(tokens: readonly string[]): KeyObject[] {
  return tokens.map((token) => createSecretKey(token, "utf8"));
}

function formatApproximateDuration(milliseconds: number): string {
  const seconds = Math.round(milliseconds / 1000);
  if (seconds < 120) return `${seconds} s`;
  const minutes = Math.round(seconds / 60);
  return minutes < 120 ? `${minutes} min` : `${Math.round(minutes / 60)} h`;
}

function createWrongTokenError(detail: string): ApiProblem {
  return new ApiProblem("join-token-wrong", detail);
}
