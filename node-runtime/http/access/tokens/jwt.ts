/** The jwt provider: HS256 with a shared secret, or RS256 with a key file or a JWKS URL. */
import { createSecretKey, type KeyObject } from "node:crypto";
import type { NodeConfig } from "@quorumkit/schema";
import type { errors as JoseErrors, JWTPayload, JWTVerifyGetKey } from "jose";
import { getCurrentRoles, type User } from "./login-token.ts";
import {
  clockToleranceSeconds,
  looksLikeJwt,
  maxTokenCacheMs,
  parseRoles,
  pickSubject,
  ProviderUnavailableError,
  type TokenProvider,
  TokenRefusedError,
  type VerifiedToken,
} from "./token.ts";

/** Loaded on first use, to save memory on nodes that see no tokens. */
const loadJose = () => import("jose");

interface JwtRules {
  key: KeyObject | JWTVerifyGetKey;
  algorithms: readonly string[];
  issuer: string | undefined;
  audience: string | undefined;
  /** Milliseconds since the epoch. */
  now: () => number;
}

type ExpiringPayload = JWTPayload & { exp: number };

/** @throws TokenRefusedError, ProviderUnavailableError */
export async function verifyJwt(token: string, rules: JwtRules): Promise<ExpiringPayload> {
  const { errors, jwtVerify } = await loadJose();
  const options = {
    algorithms: [...rules.algorithms],
    clockTolerance: clockToleranceSeconds,
    currentDate: new Date(rules.now()),
    // A token without an expiry could never be invalidated.
    requiredClaims: ["exp"],
    ...(rules.issuer === undefined ? {} : { issuer: rules.issuer }),
    ...(rules.audience === undefined ? {} : { audience: rules.audience }),
  };
  try {
    const { key } = rules;
    const { payload } = await (typeof key === "function"
      ? jwtVerify(token, key, options)
      : jwtVerify(token, key, options));
    if (payload.exp === undefined) throw new TokenRefusedError("the token has no exp claim");
    return { ...payload, exp: payload.exp };
  } catch (error) {
    if (error instanceof TokenRefusedError || error instanceof ProviderUnavailableError) throw error;
    throw new TokenRefusedError(describeJwtError(error, errors));
  }
}

export function toVerifiedToken({ sub, jti, exp }: ExpiringPayload, roles: readonly string[]): VerifiedToken {
  return { subject: pickSubject(sub), id: jti, roles, expiresAt: exp * 1000, cacheTtlMs: maxTokenCacheMs };
}

function describeJwtError(error: unknown, errors: typeof JoseErrors): string {
  if (error instanceof errors.JWTExpired) return "the token has expired";
  if (error instanceof errors.JWTClaimValidationFailed) {
    return error.reason === "missing"
      ? `the token has no ${error.claim} claim`
      : `the token has an invalid ${error.claim} claim`;
  }
  if (error instanceof errors.JOSEAlgNotAllowed) return "the token's signature algorithm is not allowed";
  if (error instanceof errors.JWKSNoMatchingKey)
    return "the token is signed with a key that is not in the provider's JWKS";
  if (error instanceof errors.JWKSMultipleMatchingKeys) return "the token does not identify its signing key";
  if (error instanceof errors.JWSSignatureVerificationFailed) return "the token's signature is invalid";
  return "the token is not a valid JWT";
}

/** Resolves keys from a JWKS URL. A failed fetch is a provider outage, not an invalid token. */
export function remoteJwks(url: string): JWTVerifyGetKey {
  let keys: JWTVerifyGetKey | undefined;
  return async (header, token) => {
    const { createRemoteJWKSet, errors } = await loadJose();
    keys ??= createRemoteJWKSet(new URL(url), { timeoutDuration: 5_000 });
    try {
      return await keys(header, token);
    } catch (error) {
      const isTokenError =
        error instanceof errors.JWKSNoMatchingKey ||
        error instanceof errors.JWKSMultipleMatchingKeys ||
        error instanceof errors.JOSENotSupported;
      if (isTokenError) throw error;
      const { origin } = new URL(url);
      throw new ProviderUnavailableError(`cannot fetch the JWKS from ${origin}`, { cause: error });
    }
  };
}

export type JwtProviderConfig = Extract<NodeConfig["security"]["auth"]["providers"][number], { type: "jwt" }>;

/**
 * @param publicKeys the keys from the providers' key files, by path
 * @param users the users that may currently log in
 */
export function createJwtProvider(
  config: JwtProviderConfig,
  publicKeys: ReadonlyMap<string, KeyObject>,
  users: readonly User[],
  now: () => number,
): TokenProvider {
  const { secret, rolesClaim } = config;
  const rules = {
    key: getVerificationKey(config, publicKeys),
    algorithms: [config.algorithm],
    issuer: config.issuer,
    audience: config.audience,
    now,
  };
  return {
    type: "jwt",
    handles: looksLikeJwt,
    verify: async (token) => {
      const payload = await verifyJwt(token, rules);
      const loginRoles = secret === undefined ? undefined : getCurrentRoles(payload, users, secret);
      return toVerifiedToken(payload, loginRoles ?? parseRoles(payload, rolesClaim));
    },
  };
}

function getVerificationKey(
  { algorithm, secret, publicKeyFile, jwksUrl }: JwtProviderConfig,
  publicKeys: ReadonlyMap<string, KeyObject>,
): KeyObject | JWTVerifyGetKey {
  if (algorithm === "HS256" && secret !== undefined) return createSecretKey(secret, "utf8");
  const key = publicKeyFile === undefined ? undefined : publicKeys.get(publicKeyFile);
  if (key !== undefined) return key;
  if (jwksUrl !== undefined) return remoteJwks(jwksUrl);
  throw new Error("a jwt provider has no key; config validation should have rejected this");
}
