import type { FastifyRequest } from "fastify";

export const originHeader = "x-quorumkit-origin";

/**
 * Returns the scheme, host and port as the client spelled them. The load balancer removes the port from Host, and sends the
 * original in its own header. That header needs no more trust than Host: a client that forges it misleads only itself.
 */
export function getClientOrigin({ headers, protocol, host }: FastifyRequest): string {
  const forwarded = headers[originHeader];
  return typeof forwarded === "string" ? forwarded : `${protocol}://${host}`;
}
