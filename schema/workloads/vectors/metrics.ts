/** Metrics of the `vectors` workload. */
import { histogram, requestSeconds } from "../../metrics/definition.ts";

/** All metrics of the workload. */
export const vectorMetrics = {
  searchDuration: histogram("search_duration_seconds", "Time of a search.", [], requestSeconds),
} as const;
