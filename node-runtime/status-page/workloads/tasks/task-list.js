/** The list of tasks, with its filters and the bulk actions for them. */
import { actionButton } from "../../actions.js";
import { openDetails } from "../../details-dialog.js";
import { age, button, byId, element, hint, render, setText, table } from "../../dom.js";
import { formatNumber } from "../../format.js";
import { PagedList } from "../../paged-list.js";
import { bulkAction } from "./bulk-operations.js";
import { getState, loadTask, taskLink } from "./task-details.js";
import { countedStates, countTasks, statuses } from "./type-rows.js";

/** @import { Task } from "../responses.ts" */
/** @import { TypeRow } from "./type-rows.js" */

const typeInput = byId("task-type", HTMLInputElement);
const labelInput = byId("task-label", HTMLInputElement);
const errorInput = byId("task-error", HTMLInputElement);
let selectedState = "";
/** @type {readonly TypeRow[]} */
let types = [];

/** @type {PagedList<Task>} */
export const tasks = new PagedList({
  id: "task",
  field: "tasks",
  empty: "No tasks found.",
  build: (page) =>
    table(["Task", "State", "Priority", "Attempts", "Worker", "Submitted"], page.map(taskCells), "Tasks"),
  reload: () => void loadTasks(),
});

/** Waiting tasks are listed in the order in which they will run, and other tasks newest first. */
export function loadTasks() {
  showBulkActions();
  const order = selectedState === "pending" || selectedState === "scheduled" ? "ascending" : "descending";
  const filter = { type: typeInput.value.trim(), label: labelInput.value, error_contains: errorInput.value };
  return tasks.load("/api/v1/tasks", { ...filter, status: selectedState, order });
}

/**
 * @param {string} type empty for all types
 * @param {string} state empty for all states
 */
export function filterTasks(type, state) {
  if (typeInput.value !== type) typeInput.value = type;
  selectedState = state;
  for (const tile of byId("counts").querySelectorAll("button"))
    tile.ariaPressed = String(tile.dataset["state"] === state);
  tasks.rewind();
}

/** @param {readonly TypeRow[]} rows */
export function showCounts(rows) {
  types = rows;
  const container = byId("counts");
  render(container, countedStates, () => countedStates.map(createTile));
  for (const [index, state] of countedStates.entries())
    setText(container.querySelectorAll("b").item(index), formatNumber(countTasks(rows, state)));
  showBulkActions();
}

function showBulkActions() {
  const actions = getBulkActions();
  const buttons = actions.map((action) => actionButton(action, byId("task-outcome")));
  const caption = actions.length === 0 ? "Filter by a type to change its tasks in bulk." : "All matching tasks:";
  render(byId("task-actions"), actions, () => [hint(caption), ...buttons]);
}

function getBulkActions() {
  const row = types.find(({ type }) => type === typeInput.value.trim());
  const [, name, value = ""] = /^([^=]+)=(.*)$/s.exec(labelInput.value) ?? [];
  // Ignoring an incomplete label would select more tasks than the user intends.
  if (row === undefined || (name === undefined && labelInput.value !== "")) return [];
  const filter = {
    ...(name !== undefined && { labels: { [name]: value } }),
    ...(errorInput.value !== "" && { error_contains: errorInput.value }),
  };
  /** @type {[Parameters<typeof bulkAction>[0], readonly Task["status"][]][]} */
  const applicable = [
    ["redrive", row.is_dead_letter_queue ? ["pending"] : []],
    ["retry", [selectedState === "cancelled" ? "cancelled" : "failed"]],
    ["cancel", ["pending", "running", "scheduled"]],
    ["delete", statuses],
  ];
  return applicable.flatMap(([action, possible]) => {
    const wanted = possible.filter((status) => selectedState === "" || status === selectedState);
    return wanted.length === 0 ? [] : [bulkAction(action, row, wanted, filter)];
  });
}

/** @param {string} state */
function createTile(state) {
  // The API has no filter for dead letters.
  if (state === "dead letters") return element("span", { class: "tile" }, element("b"), ` ${state}`);
  const attributes = { class: "tile", "data-state": state, "aria-pressed": String(state === selectedState) };
  const toggle = () => filterTasks(typeInput.value, selectedState === state ? "" : state);
  return button(attributes, toggle, element("b"), ` ${state}`);
}

/** @param {Task} task */
function taskCells(task) {
  return [
    taskLink(task.type, task.id, task.error?.message),
    element("span", { class: `tag ${getState(task)}` }, getState(task)),
    formatNumber(task.priority),
    `${task.attempts}/${task.max_attempts}`,
    task.claim?.worker_id ?? "–",
    age(task.submitted_at),
  ];
}

for (const input of [typeInput, labelInput, errorInput]) input.addEventListener("input", () => tasks.rewind());
byId("task-lookup").addEventListener("submit", (event) => {
  event.preventDefault();
  const id = byId("task-id", HTMLInputElement).value.trim();
  openDetails(`Task ${id}`, () => loadTask(id));
});
