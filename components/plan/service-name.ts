/** Names the units of a cluster's supporting services on hosts. Pure. */
import type { ClusterSpec } from "@quorumkit/schema";

/** Node IDs have no dot, so these names cannot collide with them. */
export function getServiceName({ name }: Pick<ClusterSpec, "name">, service: string): string {
  return `${name}.${service}`;
}
