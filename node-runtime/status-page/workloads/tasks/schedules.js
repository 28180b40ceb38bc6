/** The list of cron schedules. */
import { actionButton, send } from "../../actions.js";
import { detailsButton } from "../../details-dialog.js";
import { age, byId, element, table } from "../../dom.js";
import { formatTimestamp, shortId } from "../../format.js";
import { PagedList } from "../../paged-list.js";
import { loadTask } from "./task-details.js";
import { pauseAction } from "./task-types.js";

/** @import { Schedule } from "../responses.ts" */

const headings = ["Schedule", "Type", "Cron", "Time zone", "Next run (local time)", "Last run", "Last task", "Actions"];

/** @type {PagedList<Schedule>} */
export const schedules = new PagedList({
  id: "schedule",
  field: "schedules",
  empty: "No schedules yet.",
  build: (page) => table(headings, page.map(scheduleCells), "Schedules"),
  reload: () => void loadSchedules(),
});

export function loadSchedules() {
  return schedules.load("/api/v1/schedules");
}

/** @param {Schedule} schedule */
function scheduleCells({ last_task_id: id, ...schedule }) {
  const subject = `schedule ${schedule.type}/${schedule.name}`;
  const path = `/api/v1/schedules/${encodeURIComponent(schedule.type)}/${encodeURIComponent(schedule.name)}`;
  const run = () => send(`${path}/run`).then(() => `Submitted a task of ${subject}.`);
  const actions = [
    pauseAction(subject, path, schedule.paused, "It submits no tasks"),
    { label: "Run now", subject, question: `Submit a task of ${subject} now?`, run },
  ];
  const origin = schedule.declared ? element("span", { class: "remark" }, "declared in the stack file") : "";
  return [
    element("span", {}, schedule.name, origin),
    schedule.type,
    element("code", {}, schedule.cron),
    schedule.time_zone,
    schedule.paused
      ? element("span", { class: "mark degraded" }, "paused")
      : (formatTimestamp(schedule.next_slot) ?? "–"),
    schedule.last_slot === null ? "–" : age(schedule.last_slot),
    id === null ? "–" : detailsButton(`Task ${id}`, () => loadTask(id), shortId(id)),
    element("span", { class: "row" }, ...actions.map((action) => actionButton(action, byId("schedule-outcome")))),
  ];
}
