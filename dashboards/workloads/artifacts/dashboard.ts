/** The dashboard of the `artifacts` workload: traffic, capacity and the integrity of blocks. */
import { units, type DashboardDefinition, type DashboardContext, type Row, type StatPanel } from "../../definition.ts";
import { missingCopiesPanel } from "../../kit/missing-copies.ts";
import { stat, timeSeries } from "../../kit/panel-kinds.ts";
import { maxBy, maximum, minimum, rate, sum, sumBy } from "../../kit/query.ts";
import { badFrom, neutral, yesOrNo } from "../../kit/thresholds.ts";

export function artifactsDashboard(context: DashboardContext): DashboardDefinition {
  return {
    name: "artifacts",
    title: "Artifacts",
    description: "Pushes and pulls, how much capacity is left, and whether every block has its copies.",
    rows: [
      overviewRow(context),
      trafficRow(context),
      capacityRow(context),
      integrityRow(context),
      { title: "Redundancy", panels: [missingCopiesPanel(context)] },
    ],
  };
}

const bucketIsUsed = "the blocks are in a bucket";

function overviewRow({ metrics: { artifacts }, select: { nodes } }: DashboardContext): Row {
  // Every node reports the totals of the cluster.
  const total = (metric: string, legend: string): Pick<StatPanel, "queries" | "thresholds" | "trend"> => ({
    queries: [{ expression: maximum(nodes(metric)), legend }],
    thresholds: neutral(),
    trend: true,
  });
  return {
    title: "Overview",
    panels: [
      stat("Repositories", {
        description: "Repositories in the cluster.",
        unit: units.count,
        ...total(artifacts.repositories, "repositories"),
      }),
      stat("Blobs", {
        description: "Distinct blobs. A blob that several repositories share counts once.",
        unit: units.count,
        ...total(artifacts.blobs, "blobs"),
      }),
      stat("Stored", {
        description: "The size of the distinct blobs, without replicas.",
        unit: units.bytes,
        ...total(artifacts.storedBytes, "stored"),
      }),
      stat("Incomplete uploads", {
        description: "Uploads that are running, or that a client may still resume.",
        unit: units.count,
        ...total(artifacts.uploads, "uploads"),
      }),
      stat("Replicas", {
        description: "Whether every node reaches enough members for the replication factor.",
        queries: [
          {
            expression: minimum(`${nodes(artifacts.replicasAvailable)} >= bool ${nodes(artifacts.replicasWanted)}`),
            legend: "replicas",
          },
        ],
        mappings: yesOrNo({ text: "degraded", color: "orange" }, { text: "healthy", color: "green" }),
        alerts: ["ArtifactReplicasDegraded"],
      }),
      stat("Missing blocks", {
        description: "Blocks that repair has not been able to restore, on the member that lacks the most.",
        unit: units.count,
        queries: [{ expression: maximum(nodes(artifacts.missingBlocks)), legend: "missing" }],
        thresholds: badFrom(1),
        mayBeEmpty: bucketIsUsed,
        alerts: ["ArtifactBlocksMissing"],
      }),
    ],
  };
}

function trafficRow({ metrics: { artifacts }, select: { nodes, selected } }: DashboardContext): Row {
  return {
    title: "Traffic",
    panels: [
      timeSeries("Throughput", {
        description: "Content that clients upload and download.",
        unit: units.bytesPerSecond,
        queries: [sumBy(rate(selected(artifacts.transferred)), "direction")],
      }),
      timeSeries("Pushes", {
        description: "Manifests and versions pushed per second, and rejected uploads by reason.",
        unit: units.perSecond,
        queries: [
          { expression: sum(rate(selected(artifacts.pushes))), legend: "pushed" },
          { expression: sum(rate(selected(artifacts.rejected)), "reason"), legend: "rejected: {{reason}}" },
        ],
      }),
      timeSeries("Block reads", {
        description: "Verified blocks per second, by source. Reads from a peer or the bucket use the network.",
        unit: units.perSecond,
        queries: [sumBy(rate(selected(artifacts.blockReads)), "source")],
      }),
      timeSeries("Upstream fetches", {
        width: 12,
        description: "Manifests and blobs that the pull-through cache has stored per second, and its failures.",
        unit: units.perSecond,
        queries: [sumBy(rate(selected(artifacts.upstreamFetches)), "result")],
      }),
      timeSeries("Storage quotas", {
        width: 12,
        description: "The share of each storage quota that is in use. At 100%, pushes are rejected.",
        unit: units.share,
        minimum: 0,
        queries: [maxBy(nodes(artifacts.quotaUsed), "repositories")],
        mayBeEmpty: "no quota is set",
      }),
    ],
  };
}

function capacityRow({ metrics: { artifacts }, select: { nodes, selected }, alerts }: DashboardContext): Row {
  return {
    title: "Capacity",
    panels: [
      timeSeries("Block disk", {
        width: 6,
        description: "The share of each member's block disk that is used or reserved. At 100%, uploads are rejected.",
        unit: units.share,
        minimum: 0,
        maximum: 1,
        queries: [maxBy(`1 - ${selected(artifacts.diskFree)} / ${selected(artifacts.diskSize)}`, "instance")],
        thresholds: badFrom(alerts.thresholds.diskUsage),
        mayBeEmpty: bucketIsUsed,
        alerts: ["ArtifactDiskSpace"],
      }),
      timeSeries("Stored and garbage", {
        width: 6,
        description: "Garbage is deleted content that waits for the grace period, a backup or a checkpoint.",
        unit: units.bytes,
        queries: [
          { expression: maximum(nodes(artifacts.storedBytes)), legend: "stored" },
          { expression: maximum(nodes(artifacts.garbageBytes)), legend: "garbage" },
        ],
      }),
      timeSeries("Garbage collected", {
        width: 6,
        description: "Storage that each node frees per second.",
        unit: units.bytesPerSecond,
        queries: [maxBy(rate(selected(artifacts.collectedBytes)), "instance")],
      }),
      timeSeries("Cache usage", {
        width: 6,
        description: "Each node's block cache as a share of artifacts.cache_size. A full cache is normal.",
        unit: units.share,
        minimum: 0,
        maximum: 1,
        queries: [maxBy(`${selected(artifacts.cacheBytes)} / (${selected(artifacts.cacheLimit)} > 0)`, "instance")],
        mayBeEmpty: "no node has a cache",
      }),
    ],
  };
}

function integrityRow({ metrics: { artifacts }, select: { nodes, selected } }: DashboardContext): Row {
  return {
    title: "Integrity",
    panels: [
      timeSeries("Copies of new blocks", {
        width: 6,
        description:
          "The replication factor, and the copies that the node with the fewest reachable members can write.",
        minimum: 0,
        queries: [
          { expression: maximum(nodes(artifacts.replicasWanted)), legend: "desired" },
          { expression: minimum(nodes(artifacts.replicasAvailable)), legend: "available" },
        ],
        alerts: ["ArtifactReplicasDegraded"],
      }),
      timeSeries("Corruption and repair", {
        width: 6,
        description: "Blocks per second that fail verification or are repaired. A member also repairs what it missed.",
        unit: units.perSecond,
        queries: [
          { expression: sum(rate(selected(artifacts.corrupted))), legend: "corrupted" },
          { expression: sum(rate(selected(artifacts.repaired))), legend: "repaired" },
        ],
        alerts: ["ArtifactBlocksCorrupted"],
      }),
      timeSeries("Storage errors", {
        width: 6,
        description: "Blocks per second that could not be read from any source, or stored with enough copies.",
        unit: units.perSecond,
        queries: [sumBy(rate(selected(artifacts.storageErrors)), "operation")],
        alerts: ["ArtifactStorageErrors"],
      }),
      timeSeries("Overdue maintenance", {
        width: 6,
        description: "How late garbage collection and the most delayed scrub are.",
        unit: units.seconds,
        queries: [
          { expression: maximum(selected(artifacts.scrubOverdue)), legend: "scrub" },
          { expression: maximum(nodes(artifacts.collectionOverdue)), legend: "garbage collection" },
        ],
        alerts: ["ArtifactScrubOverdue", "ArtifactGarbageCollectionOverdue"],
      }),
    ],
  };
}
