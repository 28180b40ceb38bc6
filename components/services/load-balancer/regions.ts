/** What a region in mode standby needs of its load balancer: other regions and health checks come through it. */
import { type ClusterSpec, regionChecks } from "@quorumkit/schema";

type Spec = Pick<ClusterSpec, "regions">;

/** Whether the cluster is one of several, of which one takes writes. */
export function isStandby({ regions }: Spec): boolean {
  return regions.mode === "standby";
}

/** Lines of the map of routes; they stand before all others. */
export function regionRoutes(spec: Spec): string[] {
  if (!isStandby(spec)) return [];
  return [
    `"~^(?:GET|HEAD) \\w* \\w* (?:${Object.values(regionChecks).join("|")})$" check;`,
    `"~^[A-Z]+ \\w* \\w* /api/v1/regions(?:/|$)" regions;`,
  ];
}

/** Lines of the http section. A client that keeps its connection would never ask DNS again after a switch. */
export function keptConnections(spec: Spec): string[] {
  return isStandby(spec) ? ["keepalive_time 30s;"] : [];
}
