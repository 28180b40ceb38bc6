/** Alerts for the `tasks` workload. */
import { toPromDuration, seconds } from "../../promql.ts";
import { records } from "./recordings.ts";
import type { RuleContext } from "../../input.ts";
import type { AlertDefinitions } from "../../rule.ts";

const maxQueueUsage = 0.9;
/** Fraction of tasks that may fail permanently. */
const maxFailureRatio = 0.1;

export function taskAlerts({ node, recorded, metrics, input, window }: RuleContext) {
  const { tasks, queueLimit, rejected, claimed, maintenance, held } = metrics.tasks;
  const { queueWait } = input.thresholds;
  // The gauges are cluster-wide, so every node reports the same value.
  const inCluster = (selector: string) => `max by (cluster) (${selector})`;
  const waiting = `sum by (cluster) (max by (cluster, status) (${node(tasks, { status: { matches: "pending|scheduled" } })}))`;
  const pending = inCluster(node(tasks, { status: "pending" }));
  // Nodes of earlier releases do not report held tasks.
  const claimable = `(${pending} - ${inCluster(node(held))} or ${pending})`;
  const range = window("10m");
  return {
    "QueueTimeHigh/warning": {
      expression: `${recorded(records.queueSeconds)} > ${seconds(queueWait)}`,
      for: "10m",
      summary: "Tasks in {{ $labels.cluster }} are waiting too long",
      description: `The p95 time until a worker claims a task is {{ $value | humanizeDuration }} (threshold ${toPromDuration(queueWait)}).`,
    },
    "TasksNotClaimed/warning": {
      // Queue wait is measured on claim, so QueueTimeHigh cannot fire if no worker claims tasks.
      expression: `${claimable} > 0 and on (cluster) sum by (cluster) (rate(${node(claimed, {}, range)})) == 0 and on (cluster) ${inCluster(node(maintenance))} == 0`,
      for: "5m",
      summary: "No worker is claiming tasks in {{ $labels.cluster }}",
      description: `{{ $value }} tasks in {{ $labels.cluster }} are pending, and no worker has claimed a task for ${range}.`,
    },
    "QueueFull/warning": {
      expression: `${waiting} / on (cluster) ${inCluster(node(queueLimit))} > ${maxQueueUsage}`,
      for: "5m",
      summary: "The task queue of {{ $labels.cluster }} is almost full",
      description: "The task queue of {{ $labels.cluster }} is {{ $value | humanizePercentage }} full.",
    },
    "QueueFull/critical": {
      expression: `sum by (cluster) (rate(${node(rejected, { reason: "queue-full" }, window("5m"))})) > 0`,
      for: "1m",
      summary: "Cluster {{ $labels.cluster }} is rejecting tasks",
      description:
        "The task queue of {{ $labels.cluster }} is full. {{ $value | humanize }} tasks per second are rejected.",
    },
    "TasksFailing/warning": {
      expression: `${recorded(records.taskFailures)} > ${maxFailureRatio}`,
      for: "15m",
      summary: "Tasks in {{ $labels.cluster }} are failing",
      description:
        "{{ $value | humanizePercentage }} of the finished tasks in {{ $labels.cluster }} failed permanently.",
    },
    "MaintenanceForgotten/info": {
      expression: `${inCluster(node(maintenance))} == 1`,
      for: "4h",
      summary: "Cluster {{ $labels.cluster }} is still in maintenance mode",
      description:
        "Cluster {{ $labels.cluster }} has been in maintenance mode for more than four hours. New tasks and claims are rejected.",
    },
  } satisfies AlertDefinitions;
}
