/** Bulkheads: each pool of requests has its own connections and rate limits, so that it cannot starve the others. */
import type { ClusterSpec } from "@quorumkit/schema";
import { getRouteClasses } from "@quorumkit/schema/internal/routes.ts";
import type { LongLivedPool, RouteClass } from "@quorumkit/schema/internal/workloads/routes.ts";
import { block } from "./syntax.ts";

type Spec = Pick<ClusterSpec, "loadBalancer" | "system">;

/** The upstream groups that the balancer adds for the pools, and the group that replaces each in an earlier release's image. */
const addedGroups = { unlimited_readers: "readers", unlimited_leader: "leader", uploads: "leader", admin: "leader" };

/** The upstream groups, which the balancer rewrites at runtime (node-runtime/balancer/upstreams.ts). */
export type Upstream = "readers" | "leader" | "followers" | `$group_${keyof typeof addedGroups}`;

export function chooseUpstream({ upstream, pool, rateLimit }: RouteClass): Upstream {
  if (pool === undefined && rateLimit === undefined) return upstream === "any" ? "readers" : "leader";
  if (upstream === "any") return "$group_unlimited_readers";
  return pool === "transfers" ? "$group_uploads" : "$group_unlimited_leader";
}

/** Returns the routes of each long-lived pool that the system uses. */
export function listLongLivedPools({ system }: Spec): Map<LongLivedPool, string[]> {
  const pools = new Map<LongLivedPool, string[]>([["streams", ["stream"]]]);
  for (const [name, { pool }] of getRouteClasses(system)) {
    if (pool !== undefined) pools.set(pool, [...(pools.get(pool) ?? []), name]);
  }
  return pools;
}

export function countLongLivedRequests(spec: Spec): number {
  return [...listLongLivedPools(spec).keys()].reduce((sum, pool) => sum + spec.loadBalancer.connections[pool], 0);
}

/** Returns how many responses can have a large buffer at a time. */
export function countLargeResponses({ system, loadBalancer }: Spec): number {
  const pools = [...getRouteClasses(system).values()].flatMap(
    ({ pool, largeResponses }) => (largeResponses && pool) ?? [],
  );
  return [...new Set(pools)].reduce((sum, pool) => sum + loadBalancer.connections[pool], 0);
}

/** A change replaces the container, so the usual values of the hot option `per_worker` do not affect it. */
export function countOpenFiles(spec: Spec): number {
  return Math.max(16_384, 2 * spec.loadBalancer.connections.perWorker, 2 * countLongLivedRequests(spec) + 2_048);
}

/** A request uses two connections, and one worker may accept all long-lived requests. */
export function countWorkerConnections(spec: Spec): number {
  return Math.min(countOpenFiles(spec), spec.loadBalancer.connections.perWorker + 2 * countLongLivedRequests(spec));
}

/** Defines `$request_pool`, and defaults for the variables that the upstreams file redefines. */
export function poolMaps(spec: Spec): string[] {
  const pools = [...getRouteClasses(spec.system)].flatMap(([name, { pool, rateLimit }]) => {
    const chosen = rateLimit ?? pool;
    return chosen === undefined ? [] : [`${name} ${chosen};`];
  });
  return [
    ...block("map $request_route $request_pool", ["stream streams;", "admin admin;", ...pools, "default short;"]),
    ...block(`map "" $routed_nodes`, ["default $ready_nodes;"]),
    ...Object.entries(addedGroups).flatMap(([name, other]) => block(`map "" $group_${name}`, [`default ${other};`])),
  ];
}
