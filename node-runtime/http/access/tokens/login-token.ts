/** Signs the tokens that login issues, and checks them against the current config. */
import { createHmac, randomUUID } from "node:crypto";
import { type NodeConfig, parseDuration } from "@quorumkit/schema";
import type { JWTPayload } from "jose";
import type { JwtProviderConfig } from "./jwt.ts";
import { TokenRefusedError } from "./token.ts";

export type User = NodeConfig["security"]["users"][number];

export interface LoginToken {
  token: string;
  expiresAt: Date;
  roles: readonly string[];
}

/** Identifies tokens that the nodes issued, because other issuers may sign with the same secret. */
const loginClaim = "quorumkit_login";

/** Changes with the password. Without the provider's secret it reveals nothing about the hash. */
function computeLoginFingerprint({ username, passwordHash }: User, secret: string): string {
  return createHmac("sha256", secret).update(`login\0${username}\0${passwordHash}`).digest("base64url");
}

/** @param now milliseconds since the epoch */
export async function signToken(user: User, provider: JwtProviderConfig, now: number): Promise<LoginToken> {
  const { secret = "", rolesClaim, tokenLifetime, issuer, audience } = provider;
  // Loaded on the first login, to save memory on nodes without logins.
  const { SignJWT } = await import("jose");
  const issued = Math.floor(now / 1000);
  const expires = issued + Math.floor(parseDuration(tokenLifetime) / 1000);
  const token = new SignJWT({ [rolesClaim]: [...user.roles], [loginClaim]: computeLoginFingerprint(user, secret) })
    .setProtectedHeader({ alg: "HS256", typ: "JWT" })
    .setSubject(user.username)
    .setIssuedAt(issued)
    .setExpirationTime(expires)
    .setJti(randomUUID());
  if (issuer !== undefined) token.setIssuer(issuer);
  if (audience !== undefined) token.setAudience(audience);
  return { token: await token.sign(Buffer.from(secret)), expiresAt: new Date(expires * 1000), roles: user.roles };
}

/**
 * Returns the current roles of a verified token's user. Returns undefined for tokens from other issuers or from releases
 * without the login claim, whose own claims apply.
 * @throws TokenRefusedError if the user was removed or the password has changed
 */
export function getCurrentRoles(
  payload: JWTPayload,
  users: readonly User[],
  secret: string,
): readonly string[] | undefined {
  const fingerprint = payload[loginClaim];
  if (fingerprint === undefined) return undefined;
  const user = users.find(({ username }) => username === payload.sub);
  if (user !== undefined && computeLoginFingerprint(user, secret) === fingerprint) return user.roles;
  throw new TokenRefusedError("the token's user was removed or has a new password; log in again");
}
