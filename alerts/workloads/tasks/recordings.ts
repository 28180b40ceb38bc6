import type { RuleContext } from "../../input.ts";
import { quantile, clusterRate } from "../../promql.ts";
import type { RecordingRule } from "../../rule.ts";

/** The names of the recorded series. */
export const records = {
  /** The p95 of the time that a task waits to be claimed, in seconds. */
  queueSeconds: "cluster:quorumkit_task_queue_wait_seconds:p95",
  /** The ratio of permanently failed tasks to all tasks that ended in the last 15 minutes. */
  taskFailures: "cluster:quorumkit_task_failures:ratio_rate15m",
} as const;

export function recordingRules({ node, metrics: { tasks }, window }: RuleContext): RecordingRule[] {
  const waits = node(`${tasks.queueSeconds}_bucket`, {}, window("5m"));
  const failed = clusterRate(node(tasks.failed, {}, window("15m")));
  const completed = clusterRate(node(tasks.completed, {}, window("15m")));
  return [
    { record: records.queueSeconds, expression: quantile(0.95, "cluster", waits) },
    { record: records.taskFailures, expression: `${failed} / (${failed} + ${completed})` },
  ];
}
