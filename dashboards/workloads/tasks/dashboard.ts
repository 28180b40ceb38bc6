/** The dashboard of the `tasks` workload: the queue, task outcomes and durations. */
import { units, type DashboardDefinition, type DashboardContext, type Row } from "../../definition.ts";
import { gauge, stat, timeSeries } from "../../kit/panel-kinds.ts";
import { counterBreakdown, maxBy, maximum, percentiles, quantileBy, rate, sum, sumBy } from "../../kit/query.ts";
import { badAbove, badFrom, neutral, toSeconds, yesOrNo } from "../../kit/thresholds.ts";

export function tasksDashboard(context: DashboardContext): DashboardDefinition {
  return {
    name: "tasks",
    title: "Tasks",
    description: "Task queue depth, throughput, latency and failures.",
    rows: [queueRow(context), flowRow(context), typeRow(context), latencyRow(context), failureRow(context)],
  };
}

function queueRow({ metrics: { tasks }, select: { nodes } }: DashboardContext): Row {
  // Every node reports cluster-wide values, but a node that is starting may not have them yet.
  const inStatus = (status: string): string => maximum(nodes(tasks.tasks, { status: `=${status}` }));
  const queued = sum(maximum(nodes(tasks.tasks, { status: "=~pending|scheduled" }), "status"));
  const queueUsage = `${queued} / ${maximum(nodes(tasks.queueLimit))}`;
  return {
    title: "Queue",
    panels: [
      stat("Pending", {
        description: "Tasks that are waiting to be claimed.",
        unit: units.count,
        trend: true,
        queries: [{ expression: inStatus("pending"), legend: "pending" }],
        thresholds: neutral(),
        alerts: ["TasksNotClaimed"],
      }),
      stat("Running", {
        description: "Tasks that a worker has claimed.",
        unit: units.count,
        trend: true,
        queries: [{ expression: inStatus("running"), legend: "running" }],
        thresholds: neutral(),
      }),
      gauge("Queue usage", {
        description:
          "Pending and scheduled tasks as a percentage of tasks.max_queued. At 100%, submissions are rejected.",
        queries: [{ expression: queueUsage, legend: "queue" }],
        thresholds: badAbove(0.9, 0.7),
        alerts: ["QueueFull"],
      }),
      stat("Completed", {
        description: "Tasks completed per second.",
        unit: units.perSecond,
        trend: true,
        queries: [{ expression: sum(rate(nodes(tasks.completed))), legend: "completed" }],
        thresholds: neutral("green"),
      }),
      stat("Idle workers", {
        description: "Claim requests that are waiting for a task.",
        unit: units.count,
        trend: true,
        queries: [{ expression: sum(nodes(tasks.claimsWaiting)), legend: "claims" }],
        thresholds: neutral(),
      }),
      stat("Maintenance", {
        description: "In maintenance mode, new tasks and claims are rejected, and running tasks can finish.",
        queries: [{ expression: maximum(nodes(tasks.maintenance)), legend: "maintenance" }],
        mappings: yesOrNo({ text: "off", color: "green" }, { text: "on", color: "orange" }),
        alerts: ["MaintenanceForgotten"],
      }),
    ],
  };
}

function flowRow({ metrics: { tasks }, select: { nodes, selected } }: DashboardContext): Row {
  return {
    title: "Throughput",
    panels: [
      timeSeries("Tasks by status", {
        description: "All tasks in the cluster, including finished tasks that are still retained.",
        unit: units.count,
        stacked: true,
        queries: [maxBy(nodes(tasks.tasks), "status")],
      }),
      timeSeries("Throughput", {
        description: "Tasks per second. The lines overlap if the workers keep up.",
        unit: units.perSecond,
        queries: [
          { expression: sum(rate(nodes(tasks.submitted))), legend: "submitted" },
          { expression: sum(rate(nodes(tasks.claimed))), legend: "claimed" },
          { expression: sum(rate(nodes(tasks.completed))), legend: "completed" },
        ],
      }),
      timeSeries("Claims by node", {
        description: "Claims per second that each node granted.",
        unit: units.perSecond,
        queries: [sumBy(rate(selected(tasks.claimed)), "instance")],
      }),
    ],
  };
}

function typeRow({ metrics: { tasks }, select: { nodes } }: DashboardContext): Row {
  return {
    title: "Types",
    panels: [
      timeSeries("Pending tasks by type", {
        description: "Held tasks are those of paused types and dead-letter queues.",
        unit: units.count,
        queries: [
          maxBy(nodes(tasks.byType, { status: "=pending" }), "type"),
          { expression: maximum(nodes(tasks.held)), legend: "(held)" },
        ],
      }),
      timeSeries("Oldest pending task by type", {
        description: "How long the oldest pending task of each type has waited, except for held types.",
        unit: units.seconds,
        queries: [maxBy(`${nodes(tasks.oldestPending)} unless on (type) ${nodes(tasks.typeHeld)} == 1`, "type")],
        alerts: ["QueueTimeHigh", "TasksNotClaimed"],
      }),
      timeSeries("Queue usage by type", {
        description: "Waiting tasks and dead letters, as a percentage of the type's limit or share.",
        unit: units.share,
        queries: [maxBy(nodes(tasks.typeQueueUsage), "type")],
        alerts: ["QueueFull"],
      }),
      timeSeries("Size by type", {
        description: "Estimated size of each type's unfinished and finished tasks.",
        unit: units.bytes,
        queries: [maxBy(nodes(tasks.typeBytes), "type", "state")],
      }),
      timeSeries("Dead letters by type", {
        description: "Unfinished dead letters, by the type that they came from.",
        unit: units.count,
        queries: [maxBy(nodes(tasks.deadLetters), "type")],
        alerts: ["TasksDeadLettered"],
      }),
      timeSeries("Failures and rejections by type", {
        description: "Permanently failed tasks and submissions rejected with queue-full, per second.",
        unit: units.perSecond,
        queries: [
          { expression: sum(rate(nodes(tasks.typeFailed)), "type"), legend: "{{type}} failed" },
          { expression: sum(rate(nodes(tasks.typeRejected)), "type"), legend: "{{type}} rejected" },
        ],
        alerts: ["TasksFailing", "QueueFull"],
      }),
      timeSeries("Completions by type", {
        description: "Tasks completed per second.",
        unit: units.perSecond,
        queries: [sumBy(rate(nodes(tasks.transitions, { action: "=complete" })), "type")],
      }),
      timeSeries("Missed cron slots", {
        description: "How often per second a schedule dropped missed slots.",
        unit: units.perSecond,
        queries: [{ expression: sum(rate(nodes(tasks.missedSlots))), legend: "missed" }],
      }),
    ],
  };
}

function latencyRow({ metrics: { tasks }, select: { nodes }, alerts: { thresholds } }: DashboardContext): Row {
  return {
    title: "Latency",
    panels: [
      timeSeries("Queue time", {
        description: "Time from when a task is queued until it is claimed.",
        unit: units.seconds,
        queries: percentiles(tasks.queueSeconds, nodes),
        thresholds: badFrom(toSeconds(thresholds.queueWait)),
        alerts: ["QueueTimeHigh"],
      }),
      timeSeries("Run time (p95)", {
        description: "Time from the start of a claim to its end, by outcome.",
        unit: units.seconds,
        queries: [quantileBy(0.95, tasks.runSeconds, nodes, "outcome")],
      }),
      timeSeries("Claim outcomes", {
        description: "Finished claims per second, by outcome.",
        unit: units.perSecond,
        queries: [sumBy(rate(nodes(`${tasks.runSeconds}_count`)), "outcome")],
      }),
    ],
  };
}

function failureRow({ metrics: { tasks }, select: { nodes, selected } }: DashboardContext): Row {
  const ratesBy = counterBreakdown(nodes, sum(rate(nodes(tasks.submitted))));
  return {
    title: "Failures",
    panels: [
      timeSeries("Permanently failed tasks", {
        description: "Per second, by reason.",
        unit: units.perSecond,
        queries: ratesBy(tasks.failed, "reason", [
          "error",
          "claim-expired",
          "deadline-exceeded",
          "result-too-large",
          "dead-letter",
        ]),
        alerts: ["TasksFailing"],
      }),
      timeSeries("Rejected submissions", {
        description: "Per second, by reason.",
        unit: units.perSecond,
        queries: ratesBy(tasks.rejected, "reason", ["queue-full", "maintenance"]),
        alerts: ["QueueFull"],
      }),
      timeSeries("Failed attempts and lost claims", {
        description:
          "Failed attempts, claims that expired without a heartbeat, and claim conflicts between nodes, per second.",
        unit: units.perSecond,
        queries: [
          { expression: sum(rate(nodes(tasks.attemptsFailed))), legend: "attempts failed" },
          { expression: sum(rate(nodes(tasks.expired))), legend: "claims expired" },
          { expression: sum(rate(nodes(tasks.claimConflicts))), legend: "conflicts" },
        ],
      }),
      timeSeries("Manual actions", {
        description: "Tasks per second that were cancelled or retried through the API.",
        unit: units.perSecond,
        queries: [
          { expression: sum(rate(nodes(tasks.cancelled))), legend: "cancelled" },
          { expression: sum(rate(nodes(tasks.retried))), legend: "retried" },
        ],
      }),
      timeSeries("Operations log", {
        description: "Records in the log of task changes.",
        unit: units.count,
        queries: [{ expression: maximum(nodes(tasks.logEntries)), legend: "records" }],
      }),
      timeSeries("Idle workers by node", {
        description: "Claim requests that are waiting for a task.",
        unit: units.count,
        queries: [maxBy(selected(tasks.claimsWaiting), "instance")],
      }),
    ],
  };
}
