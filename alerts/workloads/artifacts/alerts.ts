/** Alerts for the `artifacts` workload. */
import { decimal } from "../../promql.ts";
import type { RuleContext } from "../../input.ts";
import type { AlertDefinitions } from "../../rule.ts";

/** In seconds. Both tasks take longer as the data grows, and a scrub reads every block. */
const maxDelay = { scrub: 86_400, garbageCollection: 21_600 } as const;

export function artifactAlerts({ node, nodeIncrease, metrics: { artifacts }, input, window }: RuleContext) {
  return {
    "ArtifactBlocksMissing/critical": {
      expression: `max by (cluster, instance) (${node(artifacts.missingBlocks)}) > 0`,
      for: "15m",
      summary: "Member {{ $labels.instance }} cannot repair its blocks",
      description: "Blocks that {{ $labels.instance }} should store and has not been able to restore: {{ $value }}.",
    },
    "ArtifactReplicasDegraded/warning": {
      // A bucket counts as one replica. ArtifactStorageErrors reports its outage.
      expression: `min by (cluster) (${node(artifacts.replicasAvailable)} < (${node(artifacts.replicasWanted)} > 1))`,
      for: "15m",
      summary: "New artifacts in {{ $labels.cluster }} get too few copies",
      description: "The number of reachable members is {{ $value }}, which is below the replication factor.",
    },
    "ArtifactBlocksCorrupted/warning": {
      expression: `round(sum by (cluster, instance) (${nodeIncrease(artifacts.corrupted, {}, window("6h"))})) > 0`,
      summary: "Node {{ $labels.instance }} has found corrupted blocks",
      description: "Failed block verifications on {{ $labels.instance }} in the last 6 hours: {{ $value }}.",
    },
    "ArtifactStorageErrors/critical": {
      expression: `sum by (cluster, operation) (rate(${node(artifacts.storageErrors, {}, window("5m"))})) > 0`,
      // Longer than the window, so that a short outage does not page.
      for: "10m",
      summary: "Cluster {{ $labels.cluster }} fails to {{ $labels.operation }} blocks",
      description: "{{ $value | humanize }} block {{ $labels.operation }}s per second fail.",
    },
    "ArtifactDiskSpace/warning": {
      expression: `max by (cluster, instance) (1 - ${node(artifacts.diskFree)} / ${node(artifacts.diskSize)}) > ${decimal(input.thresholds.diskUsage)}`,
      for: "5m",
      summary: "The block disk of {{ $labels.instance }} is almost full",
      description: "{{ $value | humanizePercentage }} of the block disk of {{ $labels.instance }} is used or reserved.",
    },
    "ArtifactDiskSpace/critical": {
      expression: `round(sum by (cluster, instance) (${nodeIncrease(artifacts.rejected, { reason: "disk" }, window("15m"))})) > 0`,
      summary: "Node {{ $labels.instance }} rejects uploads because a disk is full",
      description: "Uploads that {{ $labels.instance }} rejected in the last 15 minutes: {{ $value }}.",
    },
    "ArtifactScrubOverdue/warning": {
      expression: `max by (cluster, instance) (${node(artifacts.scrubOverdue)}) > ${maxDelay.scrub}`,
      for: "15m",
      summary: "The scrub of {{ $labels.instance }} is overdue",
      description: "The scrub of {{ $labels.instance }} was due {{ $value | humanizeDuration }} ago.",
    },
    "ArtifactGarbageCollectionOverdue/warning": {
      expression: `max by (cluster) (${node(artifacts.collectionOverdue)}) > ${maxDelay.garbageCollection}`,
      for: "15m",
      summary: "Garbage collection in {{ $labels.cluster }} is overdue",
      description: "Garbage collection was due to finish {{ $value | humanizeDuration }} ago.",
    },
  } satisfies AlertDefinitions;
}
