/** The dashboard of the `tasks` workload: the queue, task outcomes and durations. */
import { units, type DashboardDefinition, type DashboardContext, type Row } from "../../definition.ts";
import { gauge, stat, timeSeries } from "../../kit/panel-kinds.ts";
import { maximum, orZero, percentiles, quantile, rate, sum } from "../../kit/query.ts";
import { badAbove, badFrom, neutral, toSeconds, yesOrNo } from "../../kit/thresholds.ts";

export function tasksDashboard(context: DashboardContext): DashboardDefinition {
  return {
    name: "tasks",
    title: "Tasks",
    description: "How many tasks wait and run, what becomes of them, and how long they take.",
    rows: [queueRow(context), flowRow(context), latencyRow(context), failureRow(context)],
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
      stat("Waiting", {
        description: "Tasks that wait to be claimed.",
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
      gauge("Queue", {
        description: "Pending and scheduled tasks as a share of tasks.max_queued. At 100 %, submissions are rejected.",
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
      stat("Workers waiting", {
        description: "Claims that wait for a task: workers with nothing to do.",
        unit: units.count,
        trend: true,
        queries: [{ expression: sum(nodes(tasks.claimsWaiting)), legend: "claims" }],
        thresholds: neutral(),
      }),
      stat("Maintenance", {
        description: "In maintenance mode new tasks and claims are refused, and running tasks come to an end.",
        queries: [{ expression: maximum(nodes(tasks.maintenance)), legend: "maintenance" }],
        meanings: yesOrNo({ text: "off", color: "green" }, { text: "on", color: "orange" }),
        alerts: ["MaintenanceForgotten"],
      }),
    ],
  };
}

function flowRow({ metrics: { tasks }, select: { nodes, chosen } }: DashboardContext): Row {
  return {
    title: "Flow",
    panels: [
      timeSeries("Tasks by status", {
        description: "All tasks that the cluster knows; finished ones are kept for a while.",
        unit: units.count,
        stacked: true,
        queries: [{ expression: maximum(nodes(tasks.tasks), "status"), legend: "{{status}}" }],
      }),
      timeSeries("Flow", {
        description: "Tasks per second. The lines lie upon each other where workers keep up.",
        unit: units.perSecond,
        queries: [
          { expression: sum(rate(nodes(tasks.submitted))), legend: "submitted" },
          { expression: sum(rate(nodes(tasks.claimed))), legend: "claimed" },
          { expression: sum(rate(nodes(tasks.completed))), legend: "completed" },
        ],
      }),
      timeSeries("Claims by node", {
        description: "Claims per second that a node gave out.",
        unit: units.perSecond,
        queries: [{ expression: sum(rate(chosen(tasks.claimed)), "instance"), legend: "{{instance}}" }],
      }),
    ],
  };
}

function latencyRow({ metrics: { tasks }, select: { nodes }, alerts: { thresholds } }: DashboardContext): Row {
  return {
    title: "Time",
    panels: [
      timeSeries("Waiting in the queue", {
        description: "From being queued to being claimed.",
        unit: units.seconds,
        queries: percentiles(tasks.queueSeconds, nodes),
        thresholds: badFrom(toSeconds(thresholds.queueWait)),
        alerts: ["QueueTimeHigh"],
      }),
      timeSeries("Running (p95)", {
        description: "From a claim to its end, by what became of it.",
        unit: units.seconds,
        queries: [{ expression: quantile(0.95, tasks.runSeconds, nodes, "outcome"), legend: "{{outcome}}" }],
      }),
      timeSeries("Outcome of claims", {
        description: "Claims per second that ended so.",
        unit: units.perSecond,
        queries: [{ expression: sum(rate(nodes(`${tasks.runSeconds}_count`)), "outcome"), legend: "{{outcome}}" }],
      }),
    ],
  };
}

function failureRow({ metrics: { tasks }, select: { nodes, chosen } }: DashboardContext): Row {
  const accepted = sum(rate(nodes(tasks.submitted)));
  const reasons = (name: string, names: readonly string[]) =>
    names.map((reason) => ({
      expression: orZero(sum(rate(nodes(name, { reason: `=${reason}` }))), accepted),
      legend: reason,
    }));
  return {
    title: "Trouble",
    panels: [
      timeSeries("Tasks failed for good", {
        description: "Per second, by reason.",
        unit: units.perSecond,
        queries: reasons(tasks.failed, ["error", "claim-expired", "deadline-exceeded"]),
        alerts: ["TasksFailing"],
      }),
      timeSeries("Submissions refused", {
        description: "Per second, by reason.",
        unit: units.perSecond,
        queries: reasons(tasks.rejected, ["queue-full", "maintenance"]),
        alerts: ["QueueFull"],
      }),
      timeSeries("Attempts and claims lost", {
        description: "Attempts that failed, claims without a heartbeat, and claims that another node won, per second.",
        unit: units.perSecond,
        queries: [
          { expression: sum(rate(nodes(tasks.attemptsFailed))), legend: "attempts failed" },
          { expression: sum(rate(nodes(tasks.expired))), legend: "claims expired" },
          { expression: sum(rate(nodes(tasks.claimConflicts))), legend: "conflicts" },
        ],
      }),
      timeSeries("By hand", {
        description: "Tasks that people cancelled or queued again, per second.",
        unit: units.perSecond,
        queries: [
          { expression: sum(rate(nodes(tasks.cancelled))), legend: "cancelled" },
          { expression: sum(rate(nodes(tasks.retried))), legend: "queued again" },
        ],
      }),
      timeSeries("Operations log", {
        description: "Records that the log of all changes of tasks keeps.",
        unit: units.count,
        queries: [{ expression: maximum(nodes(tasks.logEntries)), legend: "records" }],
      }),
      timeSeries("Workers waiting by node", {
        description: "Claims that wait for a task.",
        unit: units.count,
        queries: [{ expression: maximum(chosen(tasks.claimsWaiting), "instance"), legend: "{{instance}}" }],
      }),
    ],
  };
}
