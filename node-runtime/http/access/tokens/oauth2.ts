/** The oauth2 provider: verifies JWTs with the provider's JWKS, and opaque tokens by introspection. */
import { isMap, type NodeConfig } from "@quorumkit/schema";
import type { JWTVerifyGetKey } from "jose";
import { parseJson } from "@quorumkit/schema/internal/kit/json.ts";
import { readLimited } from "../../../common/http-client-helpers.ts";
import { remoteJwks, toVerifiedToken, verifyJwt } from "./jwt.ts";
import {
  clockToleranceSeconds,
  looksLikeJwt,
  ProviderUnavailableError,
  parseRoles,
  pickSubject,
  type TokenProvider,
  TokenRefusedError,
  type VerifiedToken,
} from "./token.ts";

const fetchTimeoutMs = 5_000;
const maxResponseBytes = 256 * 1024;

/** @throws ProviderUnavailableError for anything but a JSON object with status 200 within the limits */
async function fetchJson(url: string, init: RequestInit = {}): Promise<Record<string, unknown>> {
  const { origin } = new URL(url);
  const unavailable = (reason: string, cause?: unknown) =>
    new ProviderUnavailableError(`${origin} ${reason}`, { cause });
  let text: string;
  try {
    const response = await fetch(url, { ...init, redirect: "error", signal: AbortSignal.timeout(fetchTimeoutMs) });
    if (response.status !== 200) {
      await response.body?.cancel();
      throw unavailable(`responded with status ${response.status}`);
    }
    const tooLarge = () =>
      new ProviderUnavailableError(`the provider's response is larger than ${maxResponseBytes} bytes`);
    text = response.body === null ? "" : await readLimited(response.body, maxResponseBytes, tooLarge);
  } catch (error) {
    if (error instanceof ProviderUnavailableError) throw error;
    throw unavailable("did not respond", error);
  }
  const value = parseJson(text);
  // The text may contain token claims, so it is not reported.
  if (value === undefined) throw unavailable("sent a response that is not JSON");
  if (!isMap(value)) throw unavailable("sent a response that is not a JSON object");
  return value;
}

/** The result of OpenID Connect discovery. */
interface ProviderMetadata {
  issuer: string;
  keys: JWTVerifyGetKey;
  algorithms: readonly string[];
  introspectionEndpoint: string | undefined;
}

/** Only public-key algorithms: with any other, the published keys would be secrets. */
const asymmetric = [
  "RS256",
  "RS384",
  "RS512",
  "PS256",
  "PS384",
  "PS512",
  "ES256",
  "ES384",
  "ES512",
  "EdDSA",
  "Ed25519",
];

const metadataTtlMs = 60 * 60_000;
/** A provider that failed is not contacted again for this long. */
const failureBackoffMs = 5_000;

class Discovery {
  readonly #providerUrl: string;
  readonly #now: () => number;
  #cached: { metadata: ProviderMetadata; until: number } | undefined;
  #failed: { error: ProviderUnavailableError; until: number } | undefined;
  #pending: Promise<ProviderMetadata> | undefined;

  constructor(providerUrl: string, now: () => number) {
    this.#providerUrl = providerUrl;
    this.#now = now;
  }

  /** @throws ProviderUnavailableError */
  async metadata(): Promise<ProviderMetadata> {
    const now = this.#now();
    if (this.#cached !== undefined && this.#cached.until > now) return this.#cached.metadata;
    if (this.#failed !== undefined && this.#failed.until > now) throw this.#failed.error;
    this.#pending ??= this.#fetchMetadata().finally(() => {
      this.#pending = undefined;
    });
    return this.#pending;
  }

  async #fetchMetadata(): Promise<ProviderMetadata> {
    try {
      const base = this.#providerUrl.replace(/\/+$/, "");
      const document = await fetchJson(`${base}/.well-known/openid-configuration`);
      const metadata = readMetadata(document, this.#providerUrl);
      this.#cached = { metadata, until: this.#now() + metadataTtlMs };
      return metadata;
    } catch (error) {
      const failure = error instanceof ProviderUnavailableError ? error : new ProviderUnavailableError(String(error));
      this.#failed = { error: failure, until: this.#now() + failureBackoffMs };
      throw failure;
    }
  }
}

function readMetadata(document: Readonly<Record<string, unknown>>, providerUrl: string): ProviderMetadata {
  const { issuer, jwks_uri: jwksUri } = document;
  const normalize = (url: string) => url.replace(/\/+$/, "");
  if (typeof issuer !== "string" || normalize(issuer) !== normalize(providerUrl)) {
    throw new ProviderUnavailableError(`${providerUrl} reports a different issuer`);
  }
  const endpoint = document["introspection_endpoint"];
  const offered = document["id_token_signing_alg_values_supported"];
  const algorithms = Array.isArray(offered) ? asymmetric.filter((name) => offered.includes(name)) : ["RS256"];
  return {
    issuer,
    keys: remoteJwks(parseEndpoint("jwks_uri", jwksUri, providerUrl)),
    algorithms,
    introspectionEndpoint:
      endpoint === undefined ? undefined : parseEndpoint("introspection_endpoint", endpoint, providerUrl),
  };
}

/** Validates an endpoint URL. A provider that uses TLS must not name an endpoint without TLS. */
function parseEndpoint(name: string, value: unknown, providerUrl: string): string {
  const url = typeof value === "string" && URL.canParse(value) ? new URL(value) : undefined;
  const allowed = providerUrl.startsWith("https:") ? ["https:"] : ["https:", "http:"];
  if (url === undefined || !allowed.includes(url.protocol)) {
    throw new ProviderUnavailableError(`${providerUrl} does not publish a usable ${name}`);
  }
  return url.href;
}

interface IntrospectionClient {
  endpoint: string;
  issuer: string;
  clientId: string;
  clientSecret: string;
}

const rejectionTtlMs = 10_000;

/** Limits concurrency, so that clients cannot use this node to flood the provider. */
const maxIntrospections = 32;
let running = 0;

/**
 * Introspects an opaque token at its issuer (RFC 7662) and returns its claims if it is valid.
 * @throws TokenRefusedError, ProviderUnavailableError
 */
async function introspect(
  token: string,
  { endpoint, issuer, clientId, clientSecret }: IntrospectionClient,
  now: number,
): Promise<Record<string, unknown>> {
  if (running >= maxIntrospections)
    throw new ProviderUnavailableError("too many concurrent token introspection requests");
  running += 1;
  try {
    const basic = Buffer.from(`${encodeURIComponent(clientId)}:${encodeURIComponent(clientSecret)}`).toString("base64");
    const claims = await fetchJson(endpoint, {
      method: "POST",
      headers: { authorization: `Basic ${basic}`, accept: "application/json" },
      body: new URLSearchParams({ token, token_type_hint: "access_token" }),
    });
    const rejection = validateClaims(claims, { issuer, clientId }, now);
    if (rejection !== undefined) throw new TokenRefusedError(rejection, rejectionTtlMs);
    return claims;
  } finally {
    running -= 1;
  }
}

function validateClaims(
  claims: Readonly<Record<string, unknown>>,
  { issuer, clientId }: { issuer: string; clientId: string },
  now: number,
): string | undefined {
  const { active, exp, nbf, iss, aud, client_id: client } = claims;
  if (active !== true) return "the token is not active";
  const seconds = now / 1000;
  if (typeof exp === "number" && exp <= seconds - clockToleranceSeconds) return "the token has expired";
  if (typeof nbf === "number" && nbf > seconds + clockToleranceSeconds) return "the token is not valid yet";
  if (iss !== undefined && iss !== issuer) return "the token has an invalid iss claim";
  // A token that was issued for another service must not be accepted here.
  const audiences: unknown[] = aud === undefined ? [client] : [aud].flat();
  return audiences.includes(clientId) ? undefined : "the token has an invalid aud claim";
}

type OAuth2Config = Extract<NodeConfig["security"]["auth"]["providers"][number], { type: "oauth2" }>;

/** An opaque token is introspected again after this time, because it may have been revoked. */
const introspectionTtlMs = 60_000;

/** Tokens must have the client ID as their audience. */
export function createOAuth2Provider(config: OAuth2Config, now: () => number): TokenProvider {
  const { clientId, clientSecret, rolesClaim } = config;
  const discovery = new Discovery(config.providerUrl, now);

  const verifySigned = async (token: string): Promise<VerifiedToken> => {
    const { issuer, keys, algorithms } = await discovery.metadata();
    const payload = await verifyJwt(token, { key: keys, algorithms, issuer, audience: clientId, now });
    return toVerifiedToken(payload, parseRoles(payload, rolesClaim));
  };

  const verifyOpaque = async (token: string, secret: string): Promise<VerifiedToken> => {
    const { issuer, introspectionEndpoint: endpoint } = await discovery.metadata();
    if (endpoint === undefined)
      throw new TokenRefusedError("the provider does not support introspection of opaque tokens");
    const claims = await introspect(token, { endpoint, issuer, clientId, clientSecret: secret }, now());
    const { sub, username, client_id: client, exp, jti } = claims;
    return {
      subject: pickSubject(sub, username, client),
      id: typeof jti === "string" ? jti : undefined,
      roles: parseRoles(claims, rolesClaim),
      expiresAt: typeof exp === "number" ? exp * 1000 : now() + introspectionTtlMs,
      cacheTtlMs: introspectionTtlMs,
    };
  };

  return {
    type: "oauth2",
    handles: (token) => clientSecret !== undefined || looksLikeJwt(token),
    verify: (token) =>
      looksLikeJwt(token) || clientSecret === undefined ? verifySigned(token) : verifyOpaque(token, clientSecret),
  };
}
