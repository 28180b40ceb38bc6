/** The counters and histograms of the workload. Its gauges come from `monitor.ts`. */
import { workloadMetrics } from "@quorumkit/schema";
import type { Metrics } from "../../metrics/metrics.ts";

export type VectorMetrics = Readonly<ReturnType<typeof createVectorMetrics>>;

export function createVectorMetrics(metrics: Metrics) {
  const definitions = workloadMetrics.vectors;
  const searches = metrics.counter(definitions.searches);
  const rejected = metrics.counter(definitions.rejected);
  const embeddings = metrics.counter(definitions.embeddings);
  // `increase()` misses the first event of a series that does not start at 0.
  for (const mode of ["vector", "keyword", "hybrid", "sparse", "fusion", "order"]) searches.inc({ mode }, 0);
  for (const reason of ["documents", "collections", "memory", "disk", "store"]) rejected.inc({ reason }, 0);
  for (const result of ["success", "error"]) embeddings.inc({ result }, 0);
  for (const [definition, field] of [
    [definitions.diskReads, "fsRead"],
    [definitions.diskWrites, "fsWrite"],
  ] as const) {
    let reported = 0;
    metrics.counter(definition, (counter) => {
      const blocks = process.resourceUsage()[field];
      counter.inc(Math.max(0, blocks - reported));
      reported = blocks;
    });
  }
  return {
    searchDuration: metrics.histogram(definitions.searchDuration),
    searches: {
      vector: searches.labels({ mode: "vector" }),
      keyword: searches.labels({ mode: "keyword" }),
      hybrid: searches.labels({ mode: "hybrid" }),
      sparse: searches.labels({ mode: "sparse" }),
      fusion: searches.labels({ mode: "fusion" }),
      order: searches.labels({ mode: "order" }),
    },
    cacheHits: metrics.counter(definitions.cacheHits),
    written: metrics.counter(definitions.written),
    deleted: metrics.counter(definitions.deleted),
    rejected,
    rebuilds: metrics.counter(definitions.indexRebuilds),
    embeddings,
    embeddingDuration: metrics.histogram(definitions.embeddingDuration),
  };
}
