/** The panel of the `tasks` workload: tasks, maintenance mode and recent operations. */
import { age, byId, element, render, setText, table } from "../../dom.js";
import { formatClock, formatName, formatNumber, formatDuration, shortId } from "../../format.js";

/** @import { Health } from "../../responses.ts" */
/** @import { Operations, Task, Tasks, TasksActivity } from "../responses.ts" */
/** @import { ApiResult } from "../../client.js" */

const rows = 12;

/** @type {string | undefined} */
let selectedState;
/** @type {TasksActivity | undefined} */
let latest;

/** Counts of finished tasks only grow, so the chart shows these states. */
const openStates = ["pending", "running", "scheduled"];

/** @type {import("../index.js").WorkloadPanel} */
export const tasksPanel = {
  chart: {
    shape: { title: "Open tasks", unit: "", least: 10, lines: openStates },
    columns: ({ tasks }) => (tasks === null ? undefined : openStates.map((state) => tasks[state] ?? [])),
  },
  async refresh({ client, health, unwrap }) {
    if (getActivity(health) === undefined) return;
    /** @type {[ApiResult<Tasks>, ApiResult<Operations>]} */
    const [tasks, operations] = await Promise.all([client.get(tasksPath()), client.get(operationsPath)]);
    const list = unwrap("tasks", tasks);
    if (list !== undefined) showTasks(list.tasks);
    const log = unwrap("operations", operations);
    if (log !== undefined) showOperations(log.operations);
  },
  show(health, poll) {
    latest = getActivity(health);
    showCounts(latest, () => {
      showCounts(latest, () => undefined);
      poll();
    });
  },
};

/**
 * @param {Health | undefined} health
 * @returns {TasksActivity | undefined} undefined on nodes of other workloads
 */
function getActivity(health) {
  const { counts, queue, maintenance } = health?.activity ?? {};
  if (counts === undefined || queue === undefined || maintenance === undefined) return undefined;
  return { counts, queue, maintenance };
}

/** Returns the path of the task list: newest first, except that pending and scheduled tasks are in ascending order. */
function tasksPath() {
  if (selectedState === undefined) return `/api/v1/tasks?limit=${rows}&order=descending`;
  const waiting = selectedState === "pending" || selectedState === "scheduled";
  return `/api/v1/tasks?limit=${rows}&status=${encodeURIComponent(selectedState)}&order=${waiting ? "ascending" : "descending"}`;
}

const operationsPath = `/api/v1/operations?limit=${rows}&order=descending`;

/**
 * @param {TasksActivity | undefined} activity undefined for other workloads
 * @param {() => void} onSelect reloads the tasks
 */
function showCounts(activity, onSelect) {
  byId("tasks").hidden = activity === undefined;
  byId("operations").hidden = activity === undefined;
  showMaintenance(activity);
  if (activity === undefined) return;
  const { depth, limit, oldest_pending_seconds: oldest } = activity.queue;
  const waits = oldest === null ? "nothing pending" : `oldest pending for ${formatDuration(oldest)}`;
  setText(byId("queue"), `${formatNumber(depth)} queued (limit ${formatNumber(limit)}), ${waits}`);
  const container = byId("counts");
  render(container, Object.keys(activity.counts), () =>
    Object.keys(activity.counts).map((state) => tile(state, onSelect)),
  );
  for (const button of container.querySelectorAll("button")) {
    const state = button.dataset["state"] ?? "";
    const counter = button.querySelector("b");
    if (counter !== null) setText(counter, formatNumber(activity.counts[state] ?? 0));
    button.setAttribute("aria-pressed", String(state === selectedState));
  }
}

/**
 * @param {string} state
 * @param {() => void} onSelect
 */
function tile(state, onSelect) {
  const button = element("button", { type: "button", class: "tile", "data-state": state }, element("b"), ` ${state}`);
  button.addEventListener("click", () => {
    selectedState = selectedState === state ? undefined : state;
    onSelect();
  });
  return button;
}

/** @param {TasksActivity | undefined} activity */
function showMaintenance(activity) {
  const banner = byId("maintenance");
  const { enabled, since, reason } = activity?.maintenance ?? { enabled: false, since: null, reason: null };
  banner.hidden = !enabled;
  if (!enabled || since === null) return;
  const running = activity?.counts["running"] ?? 0;
  const remaining = running === 0 ? "no tasks are running" : `${formatNumber(running)} still running`;
  render(banner, [since, reason, remaining], () => [
    element("strong", {}, "Maintenance"),
    ` since ${formatClock(new Date(since))}${reason === null ? "" : `: ${reason}`}. New tasks and claims are rejected; ${remaining}.`,
  ]);
}

/** @param {readonly Task[]} tasks */
function showTasks(tasks) {
  render(byId("task-list"), [selectedState, tasks], () => {
    if (tasks.length === 0)
      return [
        element("p", { class: "hint" }, selectedState === undefined ? "No tasks yet." : `No ${selectedState} tasks.`),
      ];
    const caption = selectedState === undefined ? "Latest tasks" : `Tasks that are ${selectedState}`;
    return [table(["Task", "State", "Priority", "Attempts", "Worker", "Submitted"], tasks.map(taskCells), caption)];
  });
}

/** @param {Task} task */
function taskCells(task) {
  return [
    taskLabel(task.type, task.id, task.error?.message),
    element("span", { class: `tag ${task.status}` }, task.status),
    formatNumber(task.priority),
    `${task.attempts}/${task.max_attempts}`,
    task.claim?.worker_id ?? "–",
    age(task.submitted_at),
  ];
}

/** @param {Operations["operations"]} operations */
function showOperations(operations) {
  render(byId("operation-list"), operations, () => {
    if (operations.length === 0) return [element("p", { class: "hint" }, "No operations yet.")];
    const cells = operations.map((operation) => [
      age(operation.at),
      formatName(operation.action),
      operation.task_id === null
        ? (operation.reason ?? "–")
        : taskLabel(operation.type ?? "", operation.task_id, operation.reason ?? undefined),
      operation.from === null && operation.to === null ? "–" : `${operation.from ?? "new"} → ${operation.to ?? "gone"}`,
      operation.actor,
    ]);
    return [table(["Time", "Operation", "Task", "State", "By"], cells, "Latest operations")];
  });
}

/**
 * @param {string} type
 * @param {string} id
 * @param {string | undefined} remark
 */
function taskLabel(type, id, remark) {
  const short = element("code", { title: id }, shortId(id));
  return element(
    "span",
    {},
    `${type} `,
    short,
    ...(remark === undefined ? [] : [element("span", { class: "remark" }, remark)]),
  );
}
