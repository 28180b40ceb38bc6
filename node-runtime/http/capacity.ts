/** Which requests a node still serves when it is overloaded or has no connections left for clients. */
import type { FastifyContextConfig } from "fastify";

/**
 * - `client`: rejected.
 * - `essential`: a probe, or the continuation of admitted work. It is served for any caller.
 * - `admin`: served. The route admits only admins and other nodes.
 * - `status`: any client may read it, so it is served only if the caller proves to be an admin or another node.
 */
export type Capacity = "client" | "essential" | "admin" | "status";

/** The prefixes of the shared routes that describe the node and its cluster. A workload declares `capacity` on its own. */
const statusPaths = [
  "/api/health/",
  "/api/maintenance",
  "/api/status",
  "/api/v1/cluster/",
  "/api/v1/config",
  "/api/v1/consensus/",
  "/api/v1/health/",
  "/api/v1/maintenance",
  "/api/v1/metrics/",
  "/api/v1/nodes",
  "/api/v1/replication/",
  "/metrics",
];

export function getRouteCapacity(
  pattern: string,
  { access, always, capacity, rateLimit, waits }: FastifyContextConfig,
): Capacity {
  if (capacity !== undefined) return capacity;
  // Between nodes too, a request that waits does so for a client.
  if (waits === true) return "client";
  if (access === "admin") return "admin";
  if (always === true || rateLimit === "exempt") return "essential";
  return statusPaths.some((prefix) => pattern.startsWith(prefix)) ? "status" : "client";
}
