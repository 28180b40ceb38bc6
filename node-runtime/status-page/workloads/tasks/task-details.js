/** The details of one task, and its actions. */
import { send } from "../../actions.js";
import { client, toFailure } from "../../client.js";
import { detailsButton, openDetails } from "../../details-dialog.js";
import { element } from "../../dom.js";
import { formatDuration, formatTimestamp, shorten, shortId } from "../../format.js";
import { formatJson } from "../../json.js";

/** @import { Action } from "../../actions.js" */
/** @import { Task, TaskDetails } from "../responses.ts" */

/**
 * Returns a button that opens the task, followed by a remark.
 * @param {string} type
 * @param {string} id
 * @param {string | null | undefined} remark
 */
export function taskLink(type, id, remark) {
  const link = detailsButton(`Task ${id}`, () => loadTask(id), `${type} `, element("code", { title: id }, shortId(id)));
  return element("span", {}, link, remark ? element("span", { class: "remark" }, shorten(remark, 120)) : "");
}

/** Opens the task in the URL once. Each poll calls this, so that a link also works after a sign-in. */
export function openLinkedTask() {
  const id = /^#task=([0-9a-f-]{36})$/.exec(location.hash)?.[1];
  if (id === undefined) return;
  history.replaceState(null, "", location.pathname);
  openDetails(`Task ${id}`, () => loadTask(id));
}

/** @param {Task} task */
export function getState({ status, dead_letter_source: source }) {
  return status === "pending" && source !== null ? "dead letter" : status;
}

/**
 * @param {string} id
 * @returns {Promise<import("../../details-dialog.js").Details | string>}
 */
export async function loadTask(id) {
  /** @type {import("../../client.js").ApiResult<TaskDetails>} */
  const response = await client.get(`/api/v1/tasks/${id}`).catch(toFailure);
  if (!response.ok) return response.detail;
  const task = response.body;
  return {
    facts: [
      ["Type", task.type],
      ["State", task.error === null || task.status !== "failed" ? getState(task) : `failed (${task.error.reason})`],
      ["Dead letter of", task.dead_letter_source],
      ["Priority", String(task.priority)],
      ["Attempts", `${task.attempts} of ${task.max_attempts}`],
      ["Worker", task.claim?.worker_id],
      ["Claim expires", formatTimestamp(task.claim?.expires_at)],
      ["Submitted", formatTimestamp(task.submitted_at)],
      ["Scheduled for", formatTimestamp(task.not_before)],
      ["Started", formatTimestamp(task.started_at)],
      ["Finished", formatTimestamp(task.finished_at)],
      ["Deadline", formatTimestamp(task.deadline)],
      ["Timeout", task.timeout_seconds === null ? null : formatDuration(task.timeout_seconds)],
      ["Idempotency key", task.idempotency_key],
      ["Link", `${location.origin}/#task=${id}`],
    ],
    blocks: [
      ["Error", task.error?.message],
      ["Error details", formatJson(task.error?.details)],
      ["Labels", Object.keys(task.labels).length === 0 ? null : formatJson(task.labels)],
      ["Payload", formatJson(task.payload)],
      ["Result", formatJson(task.result)],
    ],
    actions: [
      ...(["failed", "cancelled", "scheduled"].includes(task.status) ? [retryAction(task)] : []),
      ...(["pending", "running", "scheduled"].includes(task.status) ? [cancelAction(task)] : []),
    ],
  };
}

/**
 * @param {TaskDetails} task
 * @returns {Action}
 */
function retryAction({ id, deadline }) {
  // The node rejects the retry of such a task unless the deadline changes.
  const isOverdue = deadline !== null && Date.parse(deadline) <= Date.now();
  return {
    label: "Retry task",
    subject: shortId(id),
    ...(isOverdue ? { question: "The deadline of this task has passed. Retry it without a deadline?" } : {}),
    run: () => send(`/api/v1/tasks/${id}/retry`, isOverdue ? { deadline: null } : {}).then(() => "Requeued the task."),
  };
}

/**
 * @param {TaskDetails} task
 * @returns {Action}
 */
function cancelAction({ id, type }) {
  return {
    label: "Cancel task",
    subject: shortId(id),
    question: `Cancel the ${type} task ${id}? If it is running, its result is discarded.`,
    run: () => send(`/api/v1/tasks/${id}/cancel`).then(() => "Cancelled the task."),
  };
}
