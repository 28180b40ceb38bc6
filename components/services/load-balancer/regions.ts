/** Load balancer config for standby mode, in which other regions and health checks connect through it. */
import { type ClusterSpec, regionChecks } from "@quorumkit/schema";

type Spec = Pick<ClusterSpec, "regions">;

/** Whether the cluster is one of several regions of which only the primary accepts writes. */
export function isStandby({ regions }: Spec): boolean {
  return regions.mode === "standby";
}

/** Returns entries for the route map. They must precede all others. */
export function regionRoutes(spec: Spec): string[] {
  if (!isStandby(spec)) return [];
  return [
    `"~^(?:GET|HEAD) \\w* \\w* (?:${Object.values(regionChecks).join("|")})$" check;`,
    `"~^[A-Z]+ \\w* \\w* /api/v1/regions(?:/|$)" regions;`,
  ];
}

/** Returns directives for the http block. A client that keeps its connection would never query DNS again after a switchover. */
export function keepAliveLimit(spec: Spec): string[] {
  return isStandby(spec) ? ["keepalive_time 30s;"] : [];
}
