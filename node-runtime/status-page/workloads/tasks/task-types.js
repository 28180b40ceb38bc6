/** The list of task types, with the actions that apply to a whole type. */
import { actionButton, RejectedError, send } from "../../actions.js";
import { button, byId, element, table } from "../../dom.js";
import { formatCount, formatDuration, formatName, formatNumber } from "../../format.js";
import { PagedList } from "../../paged-list.js";
import { filterTasks } from "./task-list.js";

/** @import { Action } from "../../actions.js" */
/** @import { BulkRetry, TaskType } from "../responses.ts" */

/** Few enough that each request finishes within the client's timeout. */
const retriesPerRequest = 500;

const states = /** @type {const} */ (["pending", "running", "scheduled", "completed", "failed"]);
const headings = ["Type", ...states.map(formatName), "Oldest pending", "Limits", "Actions"];

/** @type {PagedList<TaskType>} */
export const taskTypes = new PagedList({
  id: "type",
  field: "types",
  empty: "No task types yet.",
  build: (page) => table(headings, page.map(typeCells), "Task types"),
  reload: () => void loadTaskTypes(),
});

export function loadTaskTypes() {
  return taskTypes.load("/api/v1/task-types");
}

/** @param {TaskType} entry */
function typeCells({ type, counts, paused, concurrency, rate_limit: rate, oldest_pending_seconds: oldest }) {
  const limits = [
    ...(concurrency === null ? [] : [`${formatNumber(concurrency)} at a time`]),
    ...(rate === null ? [] : [`${formatNumber(rate.limit)} per ${formatDuration(rate.period_seconds)}`]),
  ];
  const actions = [pauseAction(type, paused), ...(counts.failed === 0 ? [] : [retryAction(type)])];
  const link = button({ class: "link", "data-key": type }, () => filterTasks(type, ""), type);
  return [
    element("span", {}, link, " ", paused ? element("span", { class: "mark degraded" }, "paused") : ""),
    ...states.map((state) => formatNumber(counts[state])),
    oldest === null ? "–" : formatDuration(oldest),
    limits.join(", ") || "–",
    element("span", { class: "row" }, ...actions.map((action) => actionButton(action, byId("type-outcome")))),
  ];
}

/**
 * @param {string} type
 * @param {boolean} paused
 * @returns {Action}
 */
function pauseAction(type, paused) {
  const path = `/api/v1/task-types/${encodeURIComponent(type)}`;
  const toggle = { key: "pause", subject: type };
  if (paused) return { ...toggle, label: "Resume", run: () => send(`${path}/resume`).then(() => `Resumed ${type}.`) };
  return {
    ...toggle,
    label: "Pause",
    question: `Pause ${type}? Workers cannot claim its tasks until you resume it.`,
    run: () => send(`${path}/pause`).then(() => `Paused ${type}.`),
  };
}

/**
 * @param {string} type
 * @returns {Action}
 */
function retryAction(type) {
  return {
    label: "Retry failed",
    subject: `tasks of ${type}`,
    question: `Retry all failed tasks of type ${type}?`,
    run: () => retryFailed(type),
  };
}

/** @param {string} type */
async function retryFailed(type) {
  let retried = 0;
  let skipped = 0;
  /** @type {string | undefined} */
  let cursor;
  try {
    do {
      /** @type {BulkRetry} */
      const page = await send("/api/v1/tasks/retry", { type, cursor, limit: retriesPerRequest });
      retried += page.retried;
      skipped += page.skipped;
      cursor = page.next_cursor ?? undefined;
    } while (cursor !== undefined);
  } catch (error) {
    if (!(error instanceof RejectedError) || retried === 0) throw error;
    throw new RejectedError(
      `At least ${formatCount(retried, "task")} were requeued before this error: ${error.message}`,
    );
  }
  const rest = skipped === 0 ? "" : ` Skipped ${formatNumber(skipped)} that had changed or passed their deadline.`;
  return `Requeued ${formatCount(retried, "task")} of ${type}.${rest}`;
}
