/** Alerts for the `tasks` workload. They are per type, so that a busy type cannot hide another type's outage. */
import { clusterRate, toPromDuration, seconds } from "../../promql.ts";
import { records } from "./recordings.ts";
import type { RuleContext } from "../../input.ts";
import type { AlertDefinitions } from "../../rule.ts";

const maxQueueUsage = 0.9;
/** Fraction of tasks that may fail permanently. */
const maxFailureRatio = 0.1;

// The gauges are cluster-wide, so every node reports the same value.
const inCluster = (gauge: string) => `max by (cluster) (${gauge})`;
const perType = (gauge: string) => `max by (cluster, type) (${gauge})`;
const typeRate = (counter: string) => `sum by (cluster, type) (rate(${counter}))`;
/** Labels a cluster total. `(all)` is not a valid type. */
const allTypes = (total: string) => `label_replace(${total}, "type", "(all)", "", "")`;
/** Nodes of earlier releases lack metrics by type, so the total applies while no type meets the condition. */
const orTotal = (byType: string, total: string) => `(${byType}) or on (cluster) ${allTypes(total)}`;

export function taskAlerts({ node, nodeIncrease, recorded, metrics, input, window }: RuleContext) {
  const { tasks, queueLimit, rejected, claimed, maintenance, held } = metrics.tasks;
  const { byType, oldestPending, transitions, typeHeld, typeQueueUsage, typeRejected, typeFailed } = metrics.tasks;
  const { queueWait } = input.thresholds;
  const range = window("10m");
  const recentMaximum = (gauge: string) => perType(`max_over_time(${node(gauge, {}, window("5m"))})`);
  const ifEarlierRelease = (condition: string) => `(${condition} unless on (cluster) ${node(typeHeld)})`;
  // An earlier release does not report which types are held, so any type could be.
  const mayBeHeld = ifEarlierRelease(`${node(held)} > 0`);
  const unlessMaintenance = `unless on (cluster) ${node(maintenance)} == 1`;
  const unlessHeld = `unless on (cluster, type) ${recentMaximum(typeHeld)} == 1 unless on (cluster) ${mayBeHeld} ${unlessMaintenance}`;
  const inStatus = (status: string) => perType(node(byType, { status }));
  // For `(other)`, the pending count includes held types, but the age does not.
  const waiting = `${inStatus("pending")} > 0 and ${perType(node(oldestPending))} > 0`;
  const claims = nodeIncrease(transitions, { action: "claim" }, range);
  const stalled = `${waiting} and ${inStatus("running")} == 0 unless on (cluster, type) ${claims} > 0`;
  const slow = `${recentMaximum(oldestPending)} > ${seconds(queueWait)}`;
  const pending = inCluster(node(tasks, { status: "pending" }));
  const claimable = `(${pending} - ${inCluster(node(held))} or ${pending})`;
  const allStalled = `${claimable} > 0 and ${clusterRate(node(claimed, {}, range))} == 0 ${unlessMaintenance}`;
  const allSlow = `${recorded(records.queueSeconds)} > ${seconds(queueWait)}`;
  const queued = `sum by (cluster) (max by (cluster, status) (${node(tasks, { status: { matches: "pending|scheduled" } })}))`;
  const totalUsage = `${queued} / ${inCluster(node(queueLimit))}`;
  const totalRejected = clusterRate(node(rejected, { reason: "queue-full" }, window("5m")));
  const failed = typeRate(node(typeFailed, {}, window("15m")));
  const completed = typeRate(node(transitions, { action: "complete" }, window("15m")));
  // A type that has never completed a task has no series for it.
  const failing = `${failed} / (${failed} + ${completed} or ${failed}) > ${maxFailureRatio}`;
  return {
    "QueueTimeHigh/warning": {
      expression: orTotal(`${slow} unless (${stalled}) ${unlessHeld}`, ifEarlierRelease(allSlow)),
      for: "10m",
      summary: "Tasks of type {{ $labels.type }} in {{ $labels.cluster }} are waiting too long",
      description: `Tasks of type {{ $labels.type }} wait {{ $value | humanizeDuration }} for a worker (threshold ${toPromDuration(queueWait)}).`,
    },
    "TasksNotClaimed/warning": {
      expression: orTotal(`${stalled} ${unlessHeld}`, ifEarlierRelease(allStalled)),
      for: "5m",
      summary: "No worker is claiming tasks of type {{ $labels.type }} in {{ $labels.cluster }}",
      description: `{{ $value }} tasks of type {{ $labels.type }} are pending, and no worker has claimed one for ${range}.`,
    },
    "QueueFull/warning": {
      // Many types can fill the queue together, while each stays below its own limit.
      expression: `(${perType(node(typeQueueUsage))} or ${allTypes(totalUsage)}) > ${maxQueueUsage}`,
      for: "5m",
      summary: "The queue for type {{ $labels.type }} in {{ $labels.cluster }} is almost full",
      description: "Tasks of type {{ $labels.type }} use {{ $value | humanizePercentage }} of their queue limit.",
    },
    "QueueFull/critical": {
      expression: orTotal(`${typeRate(node(typeRejected, {}, window("5m")))} > 0`, `${totalRejected} > 0`),
      for: "1m",
      summary: "Cluster {{ $labels.cluster }} is rejecting tasks of type {{ $labels.type }}",
      description: "{{ $value | humanize }} submissions of type {{ $labels.type }} are rejected per second.",
    },
    "TasksFailing/warning": {
      expression: orTotal(failing, `${recorded(records.taskFailures)} > ${maxFailureRatio}`),
      for: "15m",
      summary: "Tasks of type {{ $labels.type }} in {{ $labels.cluster }} are failing",
      description: "{{ $value | humanizePercentage }} of finished {{ $labels.type }} tasks failed permanently.",
    },
    "TasksDeadLettered/warning": {
      expression: `${perType(node(metrics.tasks.deadLetters))} > 0`,
      // Longer than that of TasksFailing, which inhibits this alert.
      for: "30m",
      summary: "Type {{ $labels.type }} in {{ $labels.cluster }} has dead letters",
      description: "{{ $value }} tasks of type {{ $labels.type }} are in a dead-letter queue.",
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
