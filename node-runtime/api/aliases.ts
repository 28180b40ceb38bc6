/** Route aliases. Those under /admin require the admin credential. */
import type { FastifyInstance } from "fastify";
import { problemResponses } from "../http/problem.ts";

const aliases: Readonly<Record<string, readonly string[]>> = {
  "/api/v1/health": ["/api/health", "/health"],
  "/api/health/state_checksum": ["/admin/checksum"],
  "/api/v1/consensus/state": ["/admin/cluster/consensus"],
  "/api/v1/cluster/status": ["/admin/cluster/status"],
  "/api/v1/cluster/leader": ["/admin/cluster/leader"],
  "/api/v1/cluster/replication": ["/api/v1/replication/status", "/admin/cluster/sync-status"],
  "/api/v1/cluster/add-node": ["/admin/cluster/add-node"],
  "/api/v1/cluster/replace-node": ["/admin/cluster/replace-node"],
  "/api/v1/cluster/remove-node": ["/admin/cluster/remove-node"],
  "/api/v1/cluster/leave": ["/admin/cluster/leave"],
  "/api/v1/cluster/transfer-leadership": ["/admin/cluster/transfer-leadership"],
};

/** Registers each alias together with its route. Must run before all hooks that modify a route. */
export function registerAliases(app: FastifyInstance): void {
  app.addHook("onRoute", function (route) {
    // Fastify adds the HEAD route of each alias automatically.
    if (route.method === "HEAD") return;
    for (const url of aliases[route.url] ?? []) {
      const { schema } = route;
      const response = { ...(schema?.response as object), ...problemResponses(401, 403) };
      this.route({
        ...route,
        url,
        ...(url.startsWith("/admin/") ? { schema: { ...schema, tags: ["admin"], response } } : {}),
      });
    }
  });
}
