/** The panel of the `tasks` workload: task types, tasks, bulk and recent operations, schedules and maintenance mode. */
import { client } from "../../client.js";
import { age, byId, element, render, setText, table } from "../../dom.js";
import { formatClock, formatName, formatNumber, formatDuration, shorten } from "../../format.js";
import { PagedList } from "../../paged-list.js";
import { showBulkOperations } from "./bulk-operations.js";
import { loadSchedules, schedules } from "./schedules.js";
import { openLinkedTask, taskLink } from "./task-details.js";
import { loadTasks, showCounts, tasks } from "./task-list.js";
import { loadTaskTypes, showTaskTypes } from "./task-types.js";
import { countTasks } from "./type-rows.js";

/** @import { ApiResult } from "../../client.js" */
/** @import { Activity, BulkOperation, Operation, TasksActivity } from "../responses.ts" */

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
    const { queue, maintenance } = unwrap("tasks", stats) ?? {};
    if (queue === undefined) return false;
    openLinkedTask();
    const [rows, bulk] = await Promise.all([
      loadTaskTypes(unwrap),
      /** @type {Promise<ApiResult<{ operations: BulkOperation[] }>>} */ (client.get("/api/v1/bulk-operations")),
      loadSchedules(),
      hasKeyboardFocus("task-list") ? undefined : loadTasks(),
      hasKeyboardFocus("operation-list") ? undefined : loadOperations(),
    ]);
    showBulkOperations(unwrap("bulk operations", bulk)?.operations ?? []);
    if (rows === undefined) return true;
    showTaskTypes(rows);
    showCounts(rows);
    showQueue(rows, queue.limit);
    showMaintenance(maintenance, countTasks(rows, "running"));
    return true;
  },
  clear() {
    for (const list of [tasks, operations, schedules]) list.clear();
    for (const show of [showTaskTypes, showCounts, showBulkOperations]) show([]);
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

/**
 * @param {readonly import("./type-rows.js").TypeRow[]} rows
 * @param {number} limit
 */
function showQueue(rows, limit) {
  const depth = countTasks(rows, "pending", "scheduled", "dead letters");
  const ages = rows.filter(({ shown }) => shown.pending > 0).map((row) => row.oldest_pending_seconds ?? 0);
  const waits = ages.length === 0 ? "nothing pending" : `oldest pending for ${formatDuration(Math.max(...ages))}`;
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
