/** The names under which a region is asked for. Pure. */
import type { ClusterSpec, Region } from "@quorumkit/schema";

type Regions = ClusterSpec["regions"];

/** The region that a stack makes; undefined without a mode, and for the global stack. */
export function regionHere({ mode, here, list }: Regions): Region | undefined {
  return mode === undefined ? undefined : list.find(({ name }) => name === here);
}

/** The host of its endpoint, as certificates have it. */
export function endpointHost({ endpoint }: Region): string | undefined {
  return endpoint === undefined ? undefined : new URL(endpoint).hostname.replace(/^\[|\]$/g, "");
}

/** Its own name, and the one that all regions share. */
export function regionHosts(regions: Regions): string[] {
  const region = regionHere(regions);
  return region === undefined ? [] : [endpointHost(region), regions.dns?.host].filter((host) => host !== undefined);
}
