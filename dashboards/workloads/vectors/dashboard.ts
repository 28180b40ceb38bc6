/** The dashboard of the `vectors` workload: searches, writes, capacity and the index. */
import { units, type DashboardDefinition, type DashboardContext, type Row } from "../../definition.ts";
import { missingCopiesPanel } from "../../kit/missing-copies.ts";
import { gauge, stat, timeSeries } from "../../kit/panel-kinds.ts";
import { maxBy, maximum, percentiles, rate, sum, sumBy } from "../../kit/query.ts";
import { badAbove, badFrom, neutral, toSeconds, yesOrNo } from "../../kit/thresholds.ts";

export function vectorsDashboard(context: DashboardContext): DashboardDefinition {
  return {
    name: "vectors",
    title: "Vector search",
    description: "Search traffic and latency, ingestion, and how much capacity is left.",
    rows: [
      overviewRow(context),
      searchRow(context),
      storageRow(context),
      resourceRow(context),
      { title: "Redundancy", panels: [missingCopiesPanel(context)] },
    ],
  };
}

function overviewRow({ metrics: { vectors }, select: { nodes } }: DashboardContext): Row {
  // Every node reports all documents.
  const documents = sum(maximum(nodes(vectors.documents), "collection"));
  return {
    title: "Overview",
    panels: [
      stat("Documents", {
        description: "Documents in all collections.",
        unit: units.count,
        trend: true,
        queries: [{ expression: documents, legend: "documents" }],
        thresholds: neutral(),
      }),
      gauge("Index memory", {
        description: "The share of the graphs' memory that the vectors need. At 100%, new vectors are rejected.",
        queries: [
          {
            expression: maximum(`${nodes(vectors.indexMemory)} / ${nodes(vectors.indexMemoryLimit)}`),
            legend: "memory",
          },
        ],
        thresholds: badAbove(0.9, 0.7),
        alerts: ["VectorCapacity"],
      }),
      gauge("Space in etcd", {
        description: "The documents as a share of half of etcd's quota. At 100%, new documents are rejected.",
        queries: [{ expression: maximum(nodes(vectors.storeUsage)), legend: "store" }],
        thresholds: badAbove(0.9, 0.7),
        alerts: ["VectorCapacity"],
      }),
      gauge("Document limit", {
        description: "Documents as a share of vectors.max_documents.",
        queries: [{ expression: `${documents} / ${maximum(nodes(vectors.documentLimit))}`, legend: "documents" }],
        thresholds: badAbove(0.9, 0.7),
      }),
      stat("Writes", {
        description: "Whether a node rejects new documents because of a capacity limit.",
        queries: [{ expression: maximum(nodes(vectors.blocked)), legend: "writes" }],
        mappings: yesOrNo({ text: "accepted", color: "green" }, { text: "blocked", color: "red" }),
        alerts: ["VectorCapacity"],
      }),
      stat("Index", {
        description: "Whether the search index of every node follows the store.",
        queries: [{ expression: `min(${nodes(vectors.indexUp)})`, legend: "index" }],
        mappings: yesOrNo({ text: "down", color: "red" }, { text: "up", color: "green" }),
        alerts: ["VectorIndexDown"],
      }),
      stat("Replicas", {
        description: "Whether a replica in Weaviate is down, is being copied, rejects documents, or awaits a repair.",
        queries: [{ expression: maximum(nodes(vectors.replicasDegraded)), legend: "replicas" }],
        mappings: yesOrNo({ text: "healthy", color: "green" }, { text: "degraded", color: "orange" }),
        alerts: ["VectorReplicasDegraded"],
      }),
    ],
  };
}

function searchRow({ metrics: { vectors }, select: { nodes }, alerts: { thresholds } }: DashboardContext): Row {
  return {
    title: "Search",
    panels: [
      timeSeries("Searches", {
        width: 12,
        description: "Successful searches per second by mode, and how many of them the result cache served.",
        unit: units.perSecond,
        queries: [
          sumBy(rate(nodes(vectors.searches)), "mode"),
          { expression: sum(rate(nodes(vectors.cacheHits))), legend: "cached" },
        ],
      }),
      timeSeries("Search latency", {
        width: 12,
        description: "The latency of successful searches, including the embedding of the query.",
        unit: units.seconds,
        queries: percentiles(vectors.searchDuration, nodes),
        thresholds: badFrom(toSeconds(thresholds.searchLatency)),
        alerts: ["HighSearchLatency"],
      }),
      timeSeries("Embedding requests", {
        width: 12,
        description: "Requests per second to the embedding endpoint, by result.",
        unit: units.perSecond,
        queries: [sumBy(rate(nodes(vectors.embeddings)), "result")],
        alerts: ["EmbeddingFailing"],
      }),
      timeSeries("Embedding latency", {
        width: 12,
        description: "The latency of successful requests to the embedding endpoint.",
        unit: units.seconds,
        queries: percentiles(vectors.embeddingDuration, nodes),
      }),
    ],
  };
}

function storageRow({ metrics: { vectors }, select: { nodes, selected } }: DashboardContext): Row {
  return {
    title: "Ingestion",
    panels: [
      timeSeries("Document changes", {
        description: "Documents written and deleted per second.",
        unit: units.perSecond,
        queries: [
          { expression: sum(rate(nodes(vectors.written))), legend: "written" },
          { expression: sum(rate(nodes(vectors.deleted))), legend: "deleted" },
        ],
      }),
      timeSeries("Rejected writes", {
        description: "Requests per second that got 507, by the limit that they reached.",
        unit: units.perSecond,
        queries: [sumBy(rate(nodes(vectors.rejected)), "reason")],
      }),
      timeSeries("Index backlog", {
        description: "Vectors that are not in a node's graph yet. Searches scan them, which is slower.",
        unit: units.count,
        queries: [maxBy(selected(vectors.indexBacklog), "instance")],
      }),
    ],
  };
}

function resourceRow({ metrics: { vectors }, select: { selected } }: DashboardContext): Row {
  return {
    title: "Storage",
    panels: [
      timeSeries("Disk usage", {
        description: "The size of the store and the search index on each node.",
        unit: units.bytes,
        queries: [maxBy(selected(vectors.diskUsage), "instance")],
      }),
      timeSeries("Disk I/O", {
        description: "Bytes per second that the node processes read from and write to disk, without etcd and Weaviate.",
        unit: units.bytesPerSecond,
        queries: [
          { expression: `512 * ${sum(rate(selected(vectors.diskReads)))}`, legend: "read" },
          { expression: `512 * ${sum(rate(selected(vectors.diskWrites)))}`, legend: "written" },
        ],
      }),
      timeSeries("Graph rebuilds", {
        description: "Graphs that each node has rebuilt since it started.",
        unit: units.count,
        queries: [maxBy(selected(vectors.indexRebuilds), "instance")],
      }),
    ],
  };
}
