/** Types and helpers that the bearer token providers share. */

export interface VerifiedToken {
  subject: string;
  /** The `jti` claim, if present. */
  id: string | undefined;
  /** As listed in the token. Only roles defined in `rbac.roles` take effect. */
  roles: readonly string[];
  /** Milliseconds since the epoch. */
  expiresAt: number;
  /** How long the result may be cached. */
  cacheTtlMs: number;
}

/** Verifies tokens for one entry of `security.auth.providers`. */
export interface TokenProvider {
  readonly type: "jwt" | "oauth2";
  handles: (token: string) => boolean;
  /** @throws TokenRefusedError, ProviderUnavailableError */
  verify: (token: string) => Promise<VerifiedToken>;
}

/** The provider rejects the token. The message is shown to the client and contains no part of the token. */
export class TokenRefusedError extends Error {
  override readonly name = "TokenRefusedError";
  /** How long the rejection may be cached. */
  readonly cacheTtlMs: number;

  constructor(message: string, cacheTtlMs = 0) {
    super(message);
    this.cacheTtlMs = cacheTtlMs;
  }
}

/** The token cannot be verified at the moment. */
export class ProviderUnavailableError extends Error {
  override readonly name = "ProviderUnavailableError";
}

export function looksLikeJwt(credential: string): boolean {
  return /^[A-Za-z0-9_-]+\.[A-Za-z0-9_-]+\.[A-Za-z0-9_-]+$/.test(credential);
}

/** The allowed clock skew between an issuer and this node. */
export const clockToleranceSeconds = 5;

/** Results are cached for at most this long, so that a revoked key or token stops working. */
export const maxTokenCacheMs = 5 * 60_000;

/** Reads roles from a claim that is an array or a space-separated string. `claim` may be a path (`realm_access.roles`). */
export function parseRoles(claims: Readonly<Record<string, unknown>>, claim: string): string[] {
  const value = Object.hasOwn(claims, claim) ? claims[claim] : ownValueAt(claims, claim.split("."));
  if (typeof value === "string") return value.split(" ").filter((role) => role !== "");
  return Array.isArray(value) ? value.filter((role): role is string => typeof role === "string") : [];
}

/** Unlike `valueAt` of the schema, this ignores inherited properties, which must never grant a role. */
function ownValueAt(value: unknown, path: readonly string[]): unknown {
  return path.reduce<unknown>(
    (inner, key) =>
      typeof inner === "object" && inner !== null && Object.hasOwn(inner, key)
        ? (inner as Record<string, unknown>)[key]
        : undefined,
    value,
  );
}

export function pickSubject(...candidates: readonly unknown[]): string {
  const found = candidates.find((candidate): candidate is string => typeof candidate === "string" && candidate !== "");
  return found ?? "(no subject)";
}

/** Sanitizes a subject for use in logs and responses. */
export function sanitizeSubject(subject: string): string {
  return subject.replace(/[^\x20-\x7e]/g, "?").slice(0, 128);
}
