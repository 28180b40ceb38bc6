/** Lists the checks that could not run. Without them, the absence of findings does not show that a cluster is healthy. Pure. */
import { tooLargeToHash } from "../../../etcd/database-file.ts";
import type { ClusterFacts } from "../state/cluster-facts.ts";

export function listUnchecked({ nodes, engine, integrity, local }: ClusterFacts): string[] {
  const members = nodes.filter(({ gateway, leader }) => !gateway && leader !== null);
  // etcd compares a large store itself, and its alarm is a finding.
  const hasResult = integrity !== null && (integrity.status !== "unknown" || integrity.reason === tooLargeToHash);
  const isCompared = engine !== "etcd" || members.length < 2 || hasResult;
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
