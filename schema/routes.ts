/** The routes of a system, combined from the declarations of the workloads. */
import { getWorkload, type SystemName, workloads } from "./workloads/index.ts";
import type { RouteClass, RouteTable } from "./workloads/routes.ts";

export const globalRouteTables: readonly RouteTable[] = workloads.flatMap(({ routes }) => routes?.globalTable ?? []);

/** Returns the route table of a system's own workload. */
export function getRouteTable(system: SystemName): RouteTable {
  return getWorkload(system).routes?.table ?? { classes: {}, matches: [] };
}

/** Returns every route class that workloads add to the load balancer of a system, by name. */
export function getRouteClasses(system: SystemName): ReadonlyMap<string, RouteClass> {
  return new Map([...globalRouteTables, getRouteTable(system)].flatMap(({ classes }) => Object.entries(classes)));
}

/** A regular expression for the `route` label values that no SLO counts. */
export const uncountedRoutes: string = [
  // Probes are frequent, and 503 is a regular response to them.
  "/health",
  "/(health|live|ready)z",
  "/api/health(/.*)?",
  "/api/v1/(health(/.*)?|ready|startup)",
  ...workloads.flatMap(({ routes }) => routes?.forwarded ?? []),
  // A standby responds to DNS health checks with 503, and a switchover takes minutes.
  "/api/v1/regions(/.*)?",
].join("|");

/** Returns a regular expression for the `route` label values that the latency SLO ignores. */
export function getUntimedRoutes(system: SystemName): string {
  return [uncountedRoutes, ...(getWorkload(system).routes?.untimed ?? [])].join("|");
}
