/** Docker's token authentication: the challenge, the token endpoint, and the scopes that requests need. */
import { isIP } from "node:net";
import type { FastifyContextConfig, FastifyInstance, FastifyRequest } from "fastify";
import { isLoopbackHost } from "../../../common/networks.ts";
import { readBearerToken, readCredential } from "../../../http/access/keyring.ts";
import { anyPermission } from "../../../http/access/permissions.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { authenticateOllama, listOllamaRepositories } from "../auth/ollama.ts";
import { type Claims, hasScope, isToken } from "../auth/tokens.ts";
import { isName, matchesAny } from "../input/names.ts";
import { getRepository, type RouteDeps } from "./common.ts";
import { hidden, type RegistryRequest, sendJson } from "./registry-support.ts";

const tokenUrl = "/v2/token";
const tokenSeconds = 3_600;
/** Ollama does not check the status of a download, so its URL must outlast the slowest one. */
const downloadSeconds = 12 * 3_600;
/** A token must fit into a header, together with a JWT. */
const maxScopeCharacters = 2_048;

/** Lets the routes of this Fastify scope accept tokens. */
export function acceptTokens(scope: FastifyInstance, deps: RouteDeps): void {
  // A token that does not apply is like no credential.
  const unwrapCredential: FastifyContextConfig["unwrapCredential"] = (request, text) =>
    isToken(text) ? openToken(deps, request, text)?.credential : text;
  scope.addHook("onRoute", (route) => {
    if (route.url === tokenUrl) return;
    const isPublic = route.config?.allowsAnonymous;
    const allowsAnonymous = isPublic && ((request: FastifyRequest) => isPublic(request) || isOllamaPull(deps, request));
    route.config = { ...route.config, unwrapCredential, ...(allowsAnonymous && { allowsAnonymous }) };
  });
}

export function tokenRoutes(app: FastifyInstance, deps: RouteDeps): void {
  const config = { basicAuth: true, readsReplica: true, rateLimit: "delayed", permission: anyPermission } as const;
  app.get<RegistryRequest>(tokenUrl, hidden({ ...config, allowsAnonymous: () => true }), (request, reply) => {
    const scopes = [request.query["scope"] ?? []].flat().flatMap((list) => list.split(" "));
    if (scopes.join().length > maxScopeCharacters) {
      throw new ApiProblem("invalid-request", `the scopes can have at most ${maxScopeCharacters} characters`);
    }
    const ollamaKey = authenticateOllama(deps, request.headers.authorization, getOrigin(deps, request) + request.url);
    const token = deps.tokens.issue({ credential: readCredential(request, [])?.text, ollamaKey, scopes }, tokenSeconds);
    const issued = { expires_in: tokenSeconds, issued_at: new Date(deps.now()).toISOString() };
    return sendJson(reply.header("cache-control", "no-store"), { token, access_token: token, ...issued });
  });
  // Clients try OAuth 2 first, and use GET after a 404.
  app.post(tokenUrl, hidden({ access: "anyone", readsReplica: true, anyRegion: true, audited: false }), () => {
    throw new ApiProblem("not-found", "request a token with GET and Basic authentication");
  });
}

/** Returns the `WWW-Authenticate` header for a request that was rejected with 401. */
export function createChallenge(deps: RouteDeps, request: FastifyRequest): string {
  const origin = getOrigin(deps, request);
  if (origin === "" || !deps.tokens.areAvailable || request.routeOptions.url === tokenUrl) return 'Basic realm="maif"';
  const scopes = listScopes(request).map((scope) => scope.replace(/:push$/, ":pull,push"));
  const token = readToken(request);
  const error = token === undefined ? "" : deps.tokens.open(token) ? "insufficient_scope" : "invalid_token";
  const fields = { realm: origin + tokenUrl, service: "maif", scope: scopes.join(" "), error };
  const pairs = Object.entries(fields).flatMap(([name, value]) => (value === "" ? [] : [`${name}="${value}"`]));
  return `Bearer ${pairs.join(",")}`;
}

/** Ollama downloads a blob from the `Location` of a first response, and sends no header there. */
export function createDownloadQuery(
  { tokens }: RouteDeps,
  request: FastifyRequest,
  name: string,
  digest: string,
): string {
  const { ollamaKey, blob } = tokens.open(readToken(request) ?? "") ?? {};
  if (ollamaKey === undefined || blob !== undefined) return "";
  return `?token=${tokens.issue({ ollamaKey, blob: digest, scopes: [`repository:${name}:pull`] }, downloadSeconds)}`;
}

function readToken(request: FastifyRequest): string | undefined {
  const token = readBearerToken(request);
  return token !== undefined && isToken(token) ? token : undefined;
}

function openToken({ tokens }: RouteDeps, request: FastifyRequest, token: string): Claims | undefined {
  const claims = tokens.open(token);
  return claims && listScopes(request).every((scope) => hasScope(claims, scope)) ? claims : undefined;
}

function isOllamaPull(deps: RouteDeps, request: FastifyRequest): boolean {
  const { token } = request.query as { token?: unknown };
  const { digest } = request.params as { digest?: string };
  const header = readToken(request);
  const { ollamaKey, blob } = openToken(deps, request, header ?? String(token)) ?? {};
  const applies = header === undefined ? blob !== undefined && blob === digest : blob === undefined;
  const name = getRepository(deps, request);
  if (!applies || ollamaKey === undefined || name === undefined) return false;
  return matchesAny(listOllamaRepositories(deps, ollamaKey), name);
}

function listScopes({ routeOptions, params, query }: FastifyRequest): string[] {
  if (routeOptions.url === "/v2/_catalog") return ["registry:catalog:*"];
  const { name } = params as { name?: string };
  const { mount, from } = query as RegistryRequest["Querystring"];
  if (!isName(name)) return [];
  const action = routeOptions.config.permission?.split(":")[1] ?? "*";
  return [`repository:${name}:${action}`, ...(mount !== undefined && isName(from) ? [`repository:${from}:pull`] : [])];
}

/**
 * Returns the scheme and host that the client has used. The client will send its password there, so this is empty if an
 * unknown proxy may have changed either.
 */
function getOrigin({ settings }: RouteDeps, { headers, raw }: FastifyRequest): string {
  const { externalUrl } = settings();
  if (externalUrl !== undefined) return externalUrl.replace(/\/+$/, "");
  const isProxied = Object.keys(headers).some((name) => /^(?:x-forwarded-.*|x-real-ip|forwarded|via)$/.test(name));
  const direct = isProxied ? "" : `${"encrypted" in raw.socket ? "https" : "http"}://${headers.host ?? ""}`;
  const origin = String(headers["x-quorumkit-origin"] ?? direct);
  const [, scheme, host = ""] = /^(https?):\/\/([\w.-]+|\[[\da-f:.]+\])(?::\d+)?$/i.exec(origin) ?? [];
  // A TCP load balancer that terminates TLS leaves no trace, but it has a DNS name.
  return scheme === "https" || isIP(host.replace(/^\[|\]$/g, "")) !== 0 || (host !== "" && isLoopbackHost(host))
    ? origin
    : "";
}
