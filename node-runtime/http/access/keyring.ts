/** Resolves a credential to its principal. */
import { hash, randomBytes, timingSafeEqual } from "node:crypto";
import { type AccessScope, getAccessScope } from "@quorumkit/schema/internal/workloads/limits.ts";
import type { FastifyRequest } from "fastify";
import { createNetworkCheck, type NetworkCheck } from "../../common/networks.ts";
import type { ApiKey, Credentials } from "../../config/credentials.ts";
import { TokenBucket } from "./rate-limits.ts";

/** How a principal authenticated, for the audit log. */
export type CredentialKind = "admin-token" | "api-key" | "jwt" | "oauth2" | "join-token";

/** The resources that have a daily quota. */
export type QuotaKind = "documents" | "searches" | "tokens";

export interface Principal {
  /** For logs: the key's name or the token's subject. */
  name: string;
  kind: CredentialKind;
  /** Roles and permissions. */
  permissions: readonly string[];
  /** Milliseconds since the epoch. Undefined if the credential does not expire. */
  expiresAt: number | undefined;
  /** Undefined allows any address. */
  allowedFrom: NetworkCheck | undefined;
  bucket: TokenBucket | undefined;
  /** Limits per UTC day. A missing entry means no limit. */
  quotas: Readonly<Partial<Record<QuotaKind, number | undefined>>>;
  /** Undefined allows all data and models, at normal priority. */
  scope?: AccessScope;
}

interface Entry {
  digest: Buffer;
  principal: Principal;
}

/** An API key whose plain text is known, so that its signatures can be verified. */
interface SigningKey {
  secret: string;
  principal: Principal;
}

/**
 * Credentials indexed by a keyed digest. Each process generates its own key, so lookup time reveals nothing about a
 * credential; digests are then compared in constant time. The digest input is the credential's SHA-256, because the config
 * has only that for some keys.
 */
export class Keyring {
  /** The secret, followed by space for a credential's SHA-256. The length is fixed, so a plain hash of both is enough. */
  readonly #block = Buffer.concat([randomBytes(32), Buffer.alloc(32)]);
  readonly #entries = new Map<string, Entry>();
  /** By name. Several keys may share one. */
  readonly #signingKeys = new Map<string, SigningKey[]>();

  constructor({ adminToken, formerAdminTokens = [], apiKeys }: Credentials, now: number) {
    for (const token of formerAdminTokens) this.#add(sha256(token), adminPrincipal);
    if (adminToken !== undefined) this.#add(sha256(adminToken), adminPrincipal);
    for (const key of apiKeys) {
      const { key: text, keyHash } = key;
      const principal = toPrincipal(key, now);
      if (text !== undefined) {
        this.#add(sha256(text), principal);
        this.#signingKeys.set(key.name, [...(this.#signingKeys.get(key.name) ?? []), { secret: text, principal }]);
      } else if (keyHash !== undefined) this.#add(Buffer.from(keyHash, "hex"), principal);
    }
  }

  get isEmpty(): boolean {
    return this.#entries.size === 0;
  }

  digest(credential: string): Buffer {
    return this.#keyed(sha256(credential));
  }

  find(digest: Buffer): Principal | undefined {
    const entry = this.#entries.get(digest.toString("base64"));
    return entry !== undefined && timingSafeEqual(entry.digest, digest) ? entry.principal : undefined;
  }

  findSigningKeys(name: string): readonly SigningKey[] | undefined {
    return this.#signingKeys.get(name);
  }

  #add(credentialHash: Buffer, principal: Principal): void {
    const digest = this.#keyed(credentialHash);
    this.#entries.set(digest.toString("base64"), { digest, principal });
  }

  #keyed(credentialHash: Buffer): Buffer {
    credentialHash.copy(this.#block, 32);
    return hash("sha256", this.#block, "buffer");
  }
}

function sha256(credential: string): Buffer {
  return hash("sha256", credential, "buffer");
}

const adminPrincipal: Principal = {
  name: "admin token",
  kind: "admin-token",
  permissions: ["*"],
  expiresAt: undefined,
  allowedFrom: undefined,
  bucket: undefined,
  quotas: {},
};

function toPrincipal(key: ApiKey, now: number): Principal {
  const { requestsPerSecond, burstSize } = key.rateLimits;
  const { documentsPerDay, searchesPerDay, tokensPerDay } = key.quotas;
  return {
    name: key.name,
    kind: "api-key",
    permissions: key.permissions,
    expiresAt: key.expiresAt === undefined ? undefined : Date.parse(key.expiresAt),
    allowedFrom: key.ipAllowlist.length === 0 ? undefined : createNetworkCheck(key.ipAllowlist),
    bucket:
      requestsPerSecond === undefined
        ? undefined
        : new TokenBucket(requestsPerSecond, burstSize ?? 2 * requestsPerSecond, now),
    quotas: { documents: documentsPerDay, searches: searchesPerDay, tokens: tokensPerDay },
    scope: getAccessScope(key),
  };
}

/** Only a bearer credential can be a token from another issuer. */
interface PresentedCredential {
  text: string;
  bearer: boolean;
}

/** The user name is ignored. Some clients send an empty password if they have no credential. */
function readBasicPassword(request: FastifyRequest, authorization: string): string | undefined {
  const encoded = /^Basic +(\S+) *$/i.exec(authorization)?.[1];
  if (encoded === undefined || request.routeOptions.config.basicAuth !== true) return undefined;
  return /^[^:]*:(.+)$/s.exec(Buffer.from(encoded, "base64").toString("utf8"))?.[1];
}

export function readBearerToken({ headers }: FastifyRequest): string | undefined {
  return /^Bearer +(\S+) *$/i.exec(headers.authorization ?? "")?.[1];
}

export function readCredential(request: FastifyRequest, headers: readonly string[]): PresentedCredential | undefined {
  const { authorization = "" } = request.headers;
  const bearer = readBearerToken(request);
  const { unwrapCredential } = request.routeOptions.config;
  const text =
    bearer === undefined
      ? readBasicPassword(request, authorization)
      : unwrapCredential
        ? unwrapCredential(request, bearer)
        : bearer;
  if (text !== undefined) return { text, bearer: true };
  for (const name of headers) {
    const value = request.headers[name];
    if (typeof value === "string" && value !== "") return { text: value, bearer: false };
  }
  return undefined;
}
