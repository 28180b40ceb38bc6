/** The list of task types, with the actions that apply to a whole type. */
import { actionButton, send } from "../../actions.js";
import { client } from "../../client.js";
import { button, byId, element, hint, render, table } from "../../dom.js";
import { formatDuration, formatName, formatNumber } from "../../format.js";
import { bulkAction } from "./bulk-operations.js";
import { filterTasks } from "./task-list.js";
import { countedStates, statuses, toTypeRows } from "./type-rows.js";

/** @import { Action } from "../../actions.js" */
/** @import { TypeRow } from "./type-rows.js" */

const headings = ["Type", ...countedStates.map(formatName), "Oldest pending", "Limits", "Actions"];

/**
 * Reads all pages, because the order and the totals depend on every type.
 * @param {import("../index.js").PanelContext["unwrap"]} unwrap
 */
export async function loadTaskTypes(unwrap) {
  const types = [];
  /** @type {string | null} */
  let cursor = "";
  while (cursor !== null) {
    /** @type {{ types: import("../responses.ts").TaskType[], next_cursor: string | null } | undefined} */
    const page = unwrap("task types", await client.get(`/api/v1/task-types?limit=1000&cursor=${cursor}`));
    if (page === undefined) return undefined;
    types.push(...page.types);
    cursor = page.next_cursor;
  }
  return toTypeRows(types);
}

/** @param {readonly TypeRow[]} rows */
export function showTaskTypes(rows) {
  const build = () => table(headings, rows.map(typeCells), "Task types");
  render(byId("type-list"), rows, () => [rows.length === 0 ? hint("No task types yet.") : build()]);
}

/** @param {TypeRow} row */
function typeCells(row) {
  const { type, shown, paused, warning, concurrency, rate_limit: rate, oldest_pending_seconds: oldest } = row;
  const limits = [
    ...(concurrency === null ? [] : [`${formatNumber(concurrency)} at a time`]),
    ...(rate === null ? [] : [`${formatNumber(rate.limit)} per ${formatDuration(rate.period_seconds)}`]),
  ];
  const path = `/api/v1/task-types/${encodeURIComponent(type)}`;
  const actions = [pauseAction(type, path, paused, "Workers cannot claim its tasks")];
  if (shown.failed > 0)
    actions.push({ ...bulkAction("retry", row, ["failed"]), label: "Retry failed", subject: `tasks of ${type}` });
  if (row.is_dead_letter_queue && row.counts.pending > 0)
    actions.push({ ...bulkAction("redrive", row, ["pending"]), subject: `dead letters of ${type}` });
  const name = [
    button({ class: "link", "data-key": type }, () => filterTasks(type, ""), type),
    paused ? element("span", { class: "mark degraded" }, "paused") : "",
    warning === undefined ? "" : element("span", { class: "mark unhealthy" }, warning),
    row.is_dead_letter_queue ? element("span", { class: "mark" }, "dead-letter queue") : "",
  ];
  const isCountedElsewhere = row.dead_letters > 0 && shown["dead letters"] === 0;
  const moved = `${formatNumber(row.dead_letters)} in ${row.dead_letter_queue ?? "a former queue"}`;
  return [
    element("span", { class: "row" }, ...name),
    ...statuses.map((state) => formatNumber(shown[state])),
    isCountedElsewhere ? element("span", { class: "remark" }, moved) : formatNumber(shown["dead letters"]),
    oldest === null ? "–" : formatDuration(oldest),
    limits.join(", ") || "–",
    element("span", { class: "row" }, ...actions.map((action) => actionButton(action, byId("type-outcome")))),
  ];
}

/**
 * @param {string} subject a type or a schedule
 * @param {string} path
 * @param {boolean} paused
 * @param {string} effect
 * @returns {Action}
 */
export function pauseAction(subject, path, paused, effect) {
  const toggle = { key: "pause", subject };
  const resume = () => send(`${path}/resume`).then(() => `Resumed ${subject}.`);
  if (paused) return { ...toggle, label: "Resume", run: resume };
  return {
    ...toggle,
    label: "Pause",
    question: `Pause ${subject}? ${effect} until you resume it.`,
    run: () => send(`${path}/pause`).then(() => `Paused ${subject}.`),
  };
}
