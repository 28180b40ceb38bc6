/** The oauth2 provider: verifies JWTs with the provider's JWKS, and opaque tokens by introspection. */
import type { NodeConfig } from "@quorumkit/schema";
import type { JWTVerifyGetKey } from "jose";
import { parseJson } from "../../../common/calls.ts";
import { publishedKeys, verifyJwt } from "./jwt.ts";
import {
  clockToleranceSeconds,
  longestReliance,
  looksLikeJwt,
  ProviderUnavailableError,
  rolesOf,
  subjectOf,
  type TokenProvider,
  TokenRefusedError,
  type VerifiedToken,
} from "./token.ts";

// Limits for requests to an identity provider.

const limitMilliseconds = 5_000;
const limitBytes = 256 * 1024;

/** @throws ProviderUnavailableError for anything but a JSON object with status 200 within the limits */
async function fetchJson(url: string, init: RequestInit = {}): Promise<Record<string, unknown>> {
  const { origin } = new URL(url);
  const unavailable = (reason: string, cause?: unknown) =>
    new ProviderUnavailableError(`${origin} ${reason}`, { cause });
  let text: string;
  try {
    const response = await fetch(url, { ...init, redirect: "error", signal: AbortSignal.timeout(limitMilliseconds) });
    if (response.status !== 200) {
      await response.body?.cancel();
      throw unavailable(`answered with status ${response.status}`);
    }
    text = await limitedText(response);
  } catch (error) {
    if (error instanceof ProviderUnavailableError) throw error;
    throw unavailable("does not answer", error);
  }
  const value = parseJson(text);
  // The text may contain token claims, so it is not reported.
  if (value === undefined) throw unavailable("answered with something that is not JSON");
  if (typeof value !== "object" || value === null || Array.isArray(value)) {
    throw unavailable("answered with something that is not a JSON object");
  }
  return value as Record<string, unknown>;
}

async function limitedText({ body }: Response): Promise<string> {
  const chunks: Uint8Array[] = [];
  let bytes = 0;
  if (body === null) return "";
  for await (const chunk of body as AsyncIterable<Uint8Array>) {
    bytes += chunk.byteLength;
    if (bytes > limitBytes) throw new ProviderUnavailableError(`an answer is larger than ${limitBytes} bytes`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString("utf8");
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

const keptMilliseconds = 60 * 60_000;
/** A provider that failed is not contacted again for this long. */
const pauseMilliseconds = 5_000;

class Discovery {
  readonly #providerUrl: string;
  readonly #now: () => number;
  #found: { metadata: ProviderMetadata; until: number } | undefined;
  #failed: { error: ProviderUnavailableError; until: number } | undefined;
  #asking: Promise<ProviderMetadata> | undefined;

  constructor(providerUrl: string, now: () => number) {
    this.#providerUrl = providerUrl;
    this.#now = now;
  }

  /** @throws ProviderUnavailableError */
  async metadata(): Promise<ProviderMetadata> {
    const now = this.#now();
    if (this.#found !== undefined && this.#found.until > now) return this.#found.metadata;
    if (this.#failed !== undefined && this.#failed.until > now) throw this.#failed.error;
    this.#asking ??= this.#ask().finally(() => {
      this.#asking = undefined;
    });
    return this.#asking;
  }

  async #ask(): Promise<ProviderMetadata> {
    try {
      const base = this.#providerUrl.replace(/\/+$/, "");
      const document = await fetchJson(`${base}/.well-known/openid-configuration`);
      const metadata = readMetadata(document, this.#providerUrl);
      this.#found = { metadata, until: this.#now() + keptMilliseconds };
      return metadata;
    } catch (error) {
      const known = error instanceof ProviderUnavailableError ? error : new ProviderUnavailableError(String(error));
      this.#failed = { error: known, until: this.#now() + pauseMilliseconds };
      throw known;
    }
  }
}

function readMetadata(document: Readonly<Record<string, unknown>>, providerUrl: string): ProviderMetadata {
  const { issuer, jwks_uri: jwksUri } = document;
  const same = (url: string) => url.replace(/\/+$/, "");
  if (typeof issuer !== "string" || same(issuer) !== same(providerUrl)) {
    throw new ProviderUnavailableError(`${providerUrl} says that it is another issuer`);
  }
  const endpoint = document["introspection_endpoint"];
  const offered = document["id_token_signing_alg_values_supported"];
  const algorithms = Array.isArray(offered) ? asymmetric.filter((name) => offered.includes(name)) : ["RS256"];
  return {
    issuer,
    keys: publishedKeys(endpointOf("jwks_uri", jwksUri, providerUrl)),
    algorithms,
    introspectionEndpoint:
      endpoint === undefined ? undefined : endpointOf("introspection_endpoint", endpoint, providerUrl),
  };
}

/** Validates an endpoint URL. A provider that uses TLS must not name an endpoint without TLS. */
function endpointOf(name: string, value: unknown, providerUrl: string): string {
  const url = typeof value === "string" && URL.canParse(value) ? new URL(value) : undefined;
  const allowed = providerUrl.startsWith("https:") ? ["https:"] : ["https:", "http:"];
  if (url === undefined || !allowed.includes(url.protocol)) {
    throw new ProviderUnavailableError(`${providerUrl} gives no ${name} that can be used`);
  }
  return url.href;
}

interface IntrospectionClient {
  endpoint: string;
  issuer: string;
  clientId: string;
  clientSecret: string;
}

const refusalMilliseconds = 10_000;

/** Limits concurrency, so that clients cannot use this node to flood the provider. */
const limitAtOnce = 32;
let running = 0;

/**
 * Introspects an opaque token at its issuer (RFC 7662) and returns its claims if it is valid. @throws TokenRefusedError,
 * ProviderUnavailableError
 */
async function introspect(
  token: string,
  { endpoint, issuer, clientId, clientSecret }: IntrospectionClient,
  now: number,
): Promise<Record<string, unknown>> {
  if (running >= limitAtOnce) throw new ProviderUnavailableError("too many tokens are being looked up at once");
  running += 1;
  try {
    const basic = Buffer.from(`${encodeURIComponent(clientId)}:${encodeURIComponent(clientSecret)}`).toString("base64");
    const claims = await fetchJson(endpoint, {
      method: "POST",
      headers: { authorization: `Basic ${basic}`, accept: "application/json" },
      body: new URLSearchParams({ token, token_type_hint: "access_token" }),
    });
    const refusal = refusalOf(claims, { issuer, clientId }, now);
    if (refusal !== undefined) throw new TokenRefusedError(refusal, refusalMilliseconds);
    return claims;
  } finally {
    running -= 1;
  }
}

function refusalOf(
  claims: Readonly<Record<string, unknown>>,
  { issuer, clientId }: { issuer: string; clientId: string },
  now: number,
): string | undefined {
  const { active, exp, nbf, iss, aud, client_id: client } = claims;
  if (active !== true) return "the token is not active";
  const seconds = now / 1000;
  if (typeof exp === "number" && exp <= seconds - clockToleranceSeconds) return "the token has expired";
  if (typeof nbf === "number" && nbf > seconds + clockToleranceSeconds) return "the token is not good yet";
  if (iss !== undefined && iss !== issuer) return "the iss of the token is not the one that is wanted";
  // A token that was issued for another service must not be accepted here.
  const audiences: unknown[] = aud === undefined ? [client] : [aud].flat();
  return audiences.includes(clientId) ? undefined : "the aud of the token is not the one that is wanted";
}

type OAuth2Config = Extract<NodeConfig["security"]["auth"]["providers"][number], { type: "oauth2" }>;

/** An opaque token is introspected again after this time, because it may have been revoked. */
const opaqueReliance = 60_000;

/** Tokens must have the client ID as their audience. */
export function oauth2Provider(config: OAuth2Config, now: () => number): TokenProvider {
  const { clientId, clientSecret, rolesClaim } = config;
  const discovery = new Discovery(config.providerUrl, now);

  const verified = async (token: string): Promise<VerifiedToken> => {
    const { issuer, keys, algorithms } = await discovery.metadata();
    const payload = await verifyJwt(token, { key: keys, algorithms, issuer, audience: clientId, now });
    return {
      subject: subjectOf(payload.sub),
      id: payload.jti,
      roles: rolesOf(payload, rolesClaim),
      expiresAt: payload.exp * 1000,
      goodForMilliseconds: longestReliance,
    };
  };

  const lookedUp = async (token: string, secret: string): Promise<VerifiedToken> => {
    const { issuer, introspectionEndpoint: endpoint } = await discovery.metadata();
    if (endpoint === undefined) throw new TokenRefusedError("the provider does not look up opaque tokens");
    const claims = await introspect(token, { endpoint, issuer, clientId, clientSecret: secret }, now());
    const { sub, username, client_id: client, exp, jti } = claims;
    return {
      subject: subjectOf(sub, username, client),
      id: typeof jti === "string" ? jti : undefined,
      roles: rolesOf(claims, rolesClaim),
      expiresAt: typeof exp === "number" ? exp * 1000 : now() + opaqueReliance,
      goodForMilliseconds: opaqueReliance,
    };
  };

  return {
    type: "oauth2",
    takes: (token) => clientSecret !== undefined || looksLikeJwt(token),
    verify: (token) =>
      looksLikeJwt(token) || clientSecret === undefined ? verified(token) : lookedUp(token, clientSecret),
  };
}
