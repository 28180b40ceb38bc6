/** Ollama rejects cross-site browser requests by their origin. The gateway never forwards that header, so it does the same. */
import type { FastifyReply, FastifyRequest } from "fastify";
import { isLoopbackHost } from "../../../common/networks.ts";
import { ApiProblem } from "../../../http/problem.ts";

/** Origins of desktop apps, which Ollama allows by default (envconfig/config.go, AllowedOrigins). */
const appOrigins = /^(?:app|file|tauri|vscode-webview|vscode-file):\/\//;

const exposedHeaders =
  "retry-after, x-should-retry, x-request-id, x-quorumkit-backend, x-quorumkit-node, server-timing";

function isAllowed(origin: string, host: string | undefined, allowed: readonly string[]): boolean {
  if (appOrigins.test(origin) || allowed.includes("*") || allowed.includes(origin.toLowerCase())) return true;
  const named = URL.parse(origin);
  // Development servers often print 0.0.0.0 as their address, and Ollama allows it.
  return named !== null && (named.host === host || named.hostname === "0.0.0.0" || isLoopbackHost(named.host));
}

/**
 * Rejects other origins, because browsers send simple requests without a preflight. Authenticated requests are exempt: a
 * page cannot make a visitor's browser send a credential.
 * @throws ApiProblem forbidden
 */
export function requireOrigin(
  { headers: { origin, host }, holder }: Pick<FastifyRequest, "headers" | "holder">,
  allowed: readonly string[],
): void {
  if (origin === undefined || holder !== null || isAllowed(origin, host, allowed)) return;
  const detail = `the origin ${origin.slice(0, 200)} is not allowed to send inference requests; add it to inference.allowed_origins`;
  throw new ApiProblem("forbidden", detail);
}

/** Lets an allowed page read the response. Uses the raw response, because inference responses bypass fastify. */
export function setCorsHeaders(
  { headers: { origin, host } }: FastifyRequest,
  { raw }: FastifyReply,
  allowed: readonly string[],
): void {
  if (origin === undefined || raw.headersSent || !isAllowed(origin, host, allowed)) return;
  raw.setHeader("access-control-allow-origin", origin);
  raw.setHeader("access-control-expose-headers", exposedHeaders);
  raw.setHeader("vary", "origin");
}

/** Responds to a preflight that passed {@link requireOrigin}. Any header is allowed, because only known ones are forwarded. */
export function handlePreflight({ headers }: FastifyRequest, reply: FastifyReply, methods: string): FastifyReply {
  return reply
    .code(204)
    .header("access-control-allow-methods", methods)
    .header("access-control-allow-headers", headers["access-control-request-headers"] ?? "")
    .header("access-control-max-age", "600")
    .send();
}
