/** The panel of the `tasks` workload: task types, tasks, recent operations, schedules and maintenance mode. */
import { client } from "../../client.js";
import { age, byId, element, render, setText, table } from "../../dom.js";
import { formatClock, formatName, formatNumber, formatDuration, shorten } from "../../format.js";
import { PagedList } from "../../paged-list.js";
import { loadSchedules, schedules } from "./schedules.js";
import { taskLink } from "./task-details.js";
import { loadTasks, showCounts, tasks } from "./task-list.js";
import { loadTaskTypes, taskTypes } from "./task-types.js";

/** @import { ApiResult } from "../../client.js" */
/** @import { Activity, Operation, TasksActivity } from "../responses.ts" */

/** Counts of finished tasks only grow, so the chart shows these states. */
const openStates = ["pending", "running", "scheduled"];

/** @type {PagedList<Operation>} */
const operations = new PagedList({
  id: "operation",
  field: "operations",
  empty: "No operations found.",
  build: (page) => table(["Time", "Operation", "Task", "State", "By"], page.map(operationCells), "Latest operations"),
  reload: () => void loadOperations(),
});

/** @type {import("../index.js").WorkloadPanel} */
export const tasksPanel = {
  name: "tasks",
  system: "coordinator",
  chart: {
    shape: { title: "Open tasks", unit: "", least: 10, lines: openStates },
    columns: ({ tasks }) => (tasks === null ? undefined : openStates.map((state) => tasks[state] ?? [])),
  },
  async refresh({ health, unwrap }) {
    /** @type {ApiResult<Activity>} */
    const stats = health === undefined ? await client.get("/api/v1/tasks/stats") : { ok: true, body: health.activity };
    const { counts, queue, maintenance } = unwrap("tasks", stats) ?? {};
    if (counts === undefined || queue === undefined) return false;
    showCounts(counts);
    showQueue(queue);
    showMaintenance(maintenance, counts["running"] ?? 0);
    await Promise.all([
      loadTaskTypes(),
      loadSchedules(),
      hasKeyboardFocus("task-list") ? undefined : loadTasks(),
      hasKeyboardFocus("operation-list") ? undefined : loadOperations(),
    ]);
    return true;
  },
  clear() {
    for (const list of [taskTypes, tasks, operations, schedules]) list.clear();
    showMaintenance(undefined, 0);
  },
};

/**
 * On a busy queue, each poll replaces all rows, so a keyboard user could never reach one.
 * @param {string} list
 */
function hasKeyboardFocus(list) {
  return byId(list).querySelector(":focus-visible") !== null;
}

function loadOperations() {
  return operations.load("/api/v1/operations", { order: "descending" });
}

/** @param {TasksActivity["queue"]} queue */
function showQueue({ depth, limit, oldest_pending_seconds: oldest }) {
  const waits = oldest === null ? "nothing pending" : `oldest pending for ${formatDuration(oldest)}`;
  setText(byId("queue"), `${formatNumber(depth)} queued (limit ${formatNumber(limit)}), ${waits}`);
}

/**
 * @param {TasksActivity["maintenance"] | undefined} maintenance
 * @param {number} running
 */
function showMaintenance(maintenance, running) {
  const banner = byId("maintenance");
  const { enabled, since, reason } = maintenance ?? { enabled: false, since: null, reason: null };
  banner.hidden = !enabled;
  if (!enabled || since === null) return;
  const remaining = running === 0 ? "no tasks are running" : `${formatNumber(running)} still running`;
  render(banner, [since, reason, remaining], () => [
    element("strong", {}, "Maintenance"),
    ` since ${formatClock(new Date(since))}`,
    ...(reason === null ? [] : [": ", element("bdi", {}, reason)]),
    `. New tasks and claims are rejected; ${remaining}.`,
  ]);
}

/** @param {Operation} operation */
function operationCells({ at, action, type, task_id: id, reason, from, to, actor }) {
  return [
    age(at),
    formatName(action),
    id === null ? shorten(reason ?? type ?? "–", 120) : taskLink(type ?? "", id, reason),
    from === null && to === null ? "–" : `${from ?? "new"} → ${to ?? "gone"}`,
    actor,
  ];
}
