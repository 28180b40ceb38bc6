/** The number of members that rules compare other options with. In standby mode, each region is a cluster. */
import type { ClusterSpec } from "../cluster-spec.ts";
import { regionsWithData } from "../regions.ts";

type Spec = Pick<ClusterSpec, "members"> & { regions?: ClusterSpec["regions"] | undefined };

/** Returns the number of members of each cluster that the spec describes. */
export function listClusterSizes({ members, regions }: Spec): number[] {
  const sizes = regions?.mode === "standby" ? regionsWithData(regions).map((region) => region.members) : [];
  return sizes.length > 0 ? sizes : [members];
}

export function countLargestCluster(spec: Spec): number {
  return Math.max(...listClusterSizes(spec));
}

/** Returns the most copies that a spec may ask for. `members` counts in standby mode too, so that released specs load. */
export function countAllowedCopies(spec: Spec): number {
  return Math.max(spec.members, Math.min(...listClusterSizes(spec)));
}
