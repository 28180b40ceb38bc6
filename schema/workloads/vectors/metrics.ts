/** The metrics of the workload `vectors`. */
import { requestSeconds, type MetricDefinition } from "../../metrics/definition.ts";

/** Everything that the workload can emit. */
export const vectorMetrics = {
  searchDuration: {
    name: "search_duration_seconds",
    type: "histogram",
    help: "Time of a search.",
    labels: [],
    buckets: requestSeconds,
  },
} as const satisfies Record<string, MetricDefinition>;
