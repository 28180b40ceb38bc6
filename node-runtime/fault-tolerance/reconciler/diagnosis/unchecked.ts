/** Lists the checks that could not run. Without them, the absence of findings does not show that a cluster is healthy. Pure. */
import type { ClusterFacts } from "../state/cluster-facts.ts";

export function listUnchecked({ nodes, engine, integrity, local }: ClusterFacts): string[] {
  const members = nodes.filter(({ gateway, leader }) => !gateway && leader !== null);
  const isCompared = engine !== "etcd" || members.length < 2 || (integrity !== null && integrity.status !== "unknown");
  return [
    ...nodes.flatMap(({ nodeId, contact }) =>
      contact.state === "rejecting" ? [`${nodeId} rejected the status request: ${contact.detail}`] : [],
    ),
    ...(isCompared
      ? []
      : [`the members' data was not compared: ${integrity?.reason ?? "GET /api/v1/cluster/integrity failed"}`]),
    ...(local?.unchecked ?? []),
  ];
}
