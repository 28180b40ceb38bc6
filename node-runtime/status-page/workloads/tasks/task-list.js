/** The list of tasks, with its filters by state and type. */
import { openDetails } from "../../details-dialog.js";
import { age, button, byId, element, render, setText, table } from "../../dom.js";
import { formatNumber } from "../../format.js";
import { PagedList } from "../../paged-list.js";
import { loadTask, taskLink } from "./task-details.js";

/** @import { Task } from "../responses.ts" */

const typeInput = byId("task-type", HTMLInputElement);
let selectedState = "";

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
  const order = selectedState === "pending" || selectedState === "scheduled" ? "ascending" : "descending";
  return tasks.load("/api/v1/tasks", { status: selectedState, type: typeInput.value.trim(), order });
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

/** @param {Readonly<Record<string, number>>} counts */
export function showCounts(counts) {
  const container = byId("counts");
  render(container, Object.keys(counts), () => Object.keys(counts).map(createTile));
  const values = Object.values(counts);
  for (const [index, counter] of container.querySelectorAll("b").entries())
    setText(counter, formatNumber(values[index] ?? 0));
}

/** @param {string} state */
function createTile(state) {
  const attributes = { class: "tile", "data-state": state, "aria-pressed": String(state === selectedState) };
  const toggle = () => filterTasks(typeInput.value, selectedState === state ? "" : state);
  return button(attributes, toggle, element("b"), ` ${state}`);
}

/** @param {Task} task */
function taskCells(task) {
  return [
    taskLink(task.type, task.id, task.error?.message),
    element("span", { class: `tag ${task.status}` }, task.status),
    formatNumber(task.priority),
    `${task.attempts}/${task.max_attempts}`,
    task.claim?.worker_id ?? "–",
    age(task.submitted_at),
  ];
}

typeInput.addEventListener("input", () => tasks.rewind());
byId("task-lookup").addEventListener("submit", (event) => {
  event.preventDefault();
  const id = byId("task-id", HTMLInputElement).value.trim();
  openDetails(`Task ${id}`, () => loadTask(id));
});
