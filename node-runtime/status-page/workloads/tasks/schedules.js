/** The list of cron schedules. */
import { detailsButton } from "../../details-dialog.js";
import { age, element, table } from "../../dom.js";
import { formatTimestamp, shortId } from "../../format.js";
import { PagedList } from "../../paged-list.js";
import { loadTask } from "./task-details.js";

/** @import { Schedule } from "../responses.ts" */

const headings = ["Schedule", "Type", "Cron", "Time zone", "Next run (local time)", "Last run", "Last task"];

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
  return [
    schedule.name,
    schedule.type,
    element("code", {}, schedule.cron),
    schedule.time_zone,
    schedule.paused
      ? element("span", { class: "mark degraded" }, "paused")
      : (formatTimestamp(schedule.next_slot) ?? "–"),
    schedule.last_slot === null ? "–" : age(schedule.last_slot),
    id === null ? "–" : detailsButton(`Task ${id}`, () => loadTask(id), shortId(id)),
  ];
}
