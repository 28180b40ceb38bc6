/** Pages in browsers: Ollama refuses those of other sites by their origin, and so does the gateway, which never passes it on. */
import type { FastifyReply, FastifyRequest } from "fastify";
import { isLoopbackHost } from "../../../common/networks.ts";
import { ApiProblem } from "../../../http/problem.ts";

/** Origins of programs rather than sites, which Ollama takes by default (envconfig/config.go, AllowedOrigins). */
const programs = /^(?:app|file|tauri|vscode-webview|vscode-file):\/\//;

const exposed = "retry-after, x-should-retry, x-request-id, x-quorumkit-backend, x-quorumkit-node, server-timing";

function isAllowed(origin: string, host: string | undefined, allowed: readonly string[]): boolean {
  if (programs.test(origin) || allowed.includes("*") || allowed.includes(origin.toLowerCase())) return true;
  const named = URL.parse(origin);
  return named !== null && (named.host === host || isLoopbackHost(named.host));
}

/**
 * A browser sends simple requests before it asks whether it may. Whoever showed a credential has said who it is; a page
 * can't make somebody's browser do that.
 * @throws ApiProblem forbidden
 */
export function requireOrigin(
  { headers: { origin, host }, holder }: Pick<FastifyRequest, "headers" | "holder">,
  allowed: readonly string[],
): void {
  if (origin === undefined || holder !== null || isAllowed(origin, host, allowed)) return;
  const detail = `pages of ${origin.slice(0, 200)} may not ask models; inference.allowed_origins lists those that may`;
  throw new ApiProblem("forbidden", detail);
}

/** Lets an allowed page read the answer. On the raw one, since answers of models are written past fastify. */
export function shareAnswer(
  { headers: { origin, host } }: FastifyRequest,
  { raw }: FastifyReply,
  allowed: readonly string[],
): void {
  if (origin === undefined || raw.headersSent || !isAllowed(origin, host, allowed)) return;
  raw.setHeader("access-control-allow-origin", origin);
  raw.setHeader("access-control-expose-headers", exposed);
  raw.setHeader("vary", "origin");
}

/** For a page that {@link requireOrigin} let in. Any header may be sent: none of them goes further. */
export function answerPreflight({ headers }: FastifyRequest, reply: FastifyReply, methods: string): FastifyReply {
  return reply
    .code(204)
    .header("access-control-allow-methods", methods)
    .header("access-control-allow-headers", headers["access-control-request-headers"] ?? "")
    .header("access-control-max-age", "600")
    .send();
}
