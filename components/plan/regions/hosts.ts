/** The host names under which clients reach a region. Pure. */
import type { ClusterSpec, Region } from "@quorumkit/schema";

type Regions = ClusterSpec["regions"];

/** Returns the region that this stack deploys. Undefined for single-region clusters and the global stack. */
export function getCurrentRegion({ mode, here, list }: Regions): Region | undefined {
  return mode === undefined ? undefined : list.find(({ name }) => name === here);
}

/** Returns the endpoint's host in the form that certificates use. */
export function endpointHost({ endpoint }: Region): string | undefined {
  return endpoint === undefined ? undefined : new URL(endpoint).hostname.replace(/^\[|\]$/g, "");
}

/** Returns the current region's host name and those that all regions share. */
export function regionHosts(regions: Regions): string[] {
  const region = getCurrentRegion(regions);
  if (region === undefined) return [];
  return [endpointHost(region), regions.dns?.host, regions.dns?.readHost].filter((host) => host !== undefined);
}
