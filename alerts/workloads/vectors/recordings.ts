import type { RuleContext } from "../../input.ts";
import { quantile } from "../../promql.ts";
import type { RecordingRule } from "../../rule.ts";

/** The names of the recorded series. */
export const records = {
  /** The p95 search latency, in seconds. */
  searchSeconds: "cluster:quorumkit_search_duration_seconds:p95",
} as const;

export function recordingRules({ node, metrics, window }: RuleContext): RecordingRule[] {
  const buckets = node(`${metrics.vectors.searchDuration}_bucket`, {}, window("5m"));
  return [{ record: records.searchSeconds, expression: quantile(0.95, "cluster", buckets) }];
}
