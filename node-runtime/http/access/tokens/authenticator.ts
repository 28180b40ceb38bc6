/** Resolves a token to its principal by trying the configured providers in order. */
import type { NodeConfig } from "@quorumkit/schema";
import type { Credentials } from "../../../config/credentials.ts";
import type { Principal } from "../keyring.ts";
import { createJwtProvider } from "./jwt.ts";
import { createOAuth2Provider } from "./oauth2.ts";
import {
  ProviderUnavailableError,
  sanitizeSubject,
  type TokenProvider,
  TokenRefusedError,
  type VerifiedToken,
} from "./token.ts";

type TokenResult = Principal | TokenRefusedError;

/** An LRU cache of recent results. Keys are digests; the tokens are not stored. */
export class TokenCache {
  readonly #limit: number;
  readonly #entries = new Map<string, { result: TokenResult; until: number }>();

  constructor(limit = 4_096) {
    this.#limit = limit;
  }

  get size(): number {
    return this.#entries.size;
  }

  get(digest: string, now: number): TokenResult | undefined {
    const entry = this.#entries.get(digest);
    if (entry === undefined) return undefined;
    this.#entries.delete(digest);
    if (entry.until <= now) return undefined;
    this.#entries.set(digest, entry);
    return entry.result;
  }

  /** @param until milliseconds since the epoch */
  set(digest: string, result: TokenResult, until: number): void {
    this.#entries.delete(digest);
    if (this.#entries.size >= this.#limit) {
      const oldest = this.#entries.keys().next();
      if (oldest.done !== true) this.#entries.delete(oldest.value);
    }
    this.#entries.set(digest, { result, until });
  }
}

export class TokenAuthenticator {
  readonly #providers: readonly TokenProvider[];
  readonly #knownRoles: ReadonlySet<string>;
  readonly #revoked: { readonly subjects: ReadonlySet<string>; readonly ids: ReadonlySet<string> };
  readonly #now: () => number;
  readonly #cache = new TokenCache();
  /** Checks in progress, so that concurrent requests share one. */
  readonly #checks = new Map<string, Promise<Principal>>();

  constructor(security: NodeConfig["security"], credentials: Credentials, now: () => number) {
    this.#now = now;
    this.#knownRoles = new Set(security.rbac.roles.map(({ name }) => name));
    const { subjects, ids } = security.auth.revokedTokens;
    this.#revoked = { subjects: new Set(subjects), ids: new Set(ids) };
    this.#providers = security.auth.providers.flatMap((provider): TokenProvider[] => {
      if (provider.type === "jwt") {
        return [createJwtProvider(provider, credentials.publicKeys ?? new Map(), security.users, now)];
      }
      return provider.type === "oauth2" ? [createOAuth2Provider(provider, now)] : [];
    });
  }

  get isEmpty(): boolean {
    return this.#providers.length === 0;
  }

  /**
   * Returns the token's principal, synchronously if it is cached. Undefined if no provider handles such tokens.
   * @param digest keyed digest of the token
   * @throws TokenRefusedError, ProviderUnavailableError (or rejects with them)
   */
  find(token: string, digest: Buffer): Principal | Promise<Principal> | undefined {
    if (this.#providers.length === 0) return undefined;
    const key = digest.toString("base64");
    const cached = this.#cache.get(key, this.#now());
    if (cached instanceof TokenRefusedError) throw cached;
    if (cached !== undefined) return cached;
    const candidates = this.#providers.filter((provider) => provider.handles(token));
    if (candidates.length === 0) return undefined;
    const running = this.#checks.get(key);
    if (running !== undefined) return running;
    const check = this.#check(token, key, candidates).finally(() => this.#checks.delete(key));
    this.#checks.set(key, check);
    return check;
  }

  async #check(token: string, key: string, providers: readonly TokenProvider[]): Promise<Principal> {
    const rejections: TokenRefusedError[] = [];
    let unavailable: ProviderUnavailableError | undefined;
    for (const provider of providers) {
      try {
        return this.#accept(await provider.verify(token), provider.type, key);
      } catch (error) {
        if (error instanceof TokenRefusedError) rejections.push(error);
        else if (error instanceof ProviderUnavailableError) unavailable ??= error;
        else throw error;
      }
    }
    // The unavailable provider might have accepted the token.
    if (unavailable !== undefined) throw unavailable;
    const cacheMs = Math.min(...rejections.map(({ cacheTtlMs }) => cacheTtlMs));
    const reasons = [...new Set(rejections.map(({ message }) => message))].join("; ");
    const rejection = new TokenRefusedError(reasons, cacheMs);
    if (cacheMs > 0) this.#cache.set(key, rejection, this.#now() + cacheMs);
    throw rejection;
  }

  /** @throws TokenRefusedError if the config revokes the token */
  #accept(token: VerifiedToken, kind: TokenProvider["type"], key: string): Principal {
    const now = this.#now();
    const name = sanitizeSubject(token.subject);
    const { subjects, ids } = this.#revoked;
    // The sanitized name also matches, because operators copy it from the log.
    if (subjects.has(token.subject) || subjects.has(name) || (token.id !== undefined && ids.has(token.id))) {
      throw new TokenRefusedError("the token was revoked (security.auth.revoked_tokens)");
    }
    const principal: Principal = {
      name,
      kind,
      // Arbitrary role names from an issuer must not be interpreted as permissions.
      permissions: token.roles.filter((role) => this.#knownRoles.has(role)),
      expiresAt: undefined,
      allowedFrom: undefined,
      bucket: undefined,
      quotas: {},
    };
    this.#cache.set(key, principal, Math.min(token.expiresAt, now + token.cacheTtlMs));
    return principal;
  }
}
