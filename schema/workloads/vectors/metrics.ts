/** Metrics of the `vectors` workload. */
import { requestSeconds, type MetricDefinition } from "../../metrics/definition.ts";

/** All metrics of the workload. */
export const vectorMetrics = {
  searchDuration: {
    name: "search_duration_seconds",
    type: "histogram",
    help: "Time of a search.",
    labels: [],
    buckets: requestSeconds,
  },
} as const satisfies Record<string, MetricDefinition>;
