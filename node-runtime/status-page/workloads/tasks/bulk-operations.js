/** The actions that change all tasks that match a filter, and the list of their progress. */
import { actionButton, RejectedError, send } from "../../actions.js";
import { age, byId, element, hint, render, table } from "../../dom.js";
import { formatCount, formatName, formatNumber } from "../../format.js";

/** @import { Action } from "../../actions.js" */
/** @import { BulkOperation, BulkRetry, Task, TaskType } from "../responses.ts" */
/** @typedef {{ labels?: Record<string, string>, error_contains?: string }} Filter */

/** Few enough that each request finishes within the client's timeout. */
const retriesPerRequest = 500;

const effects = {
  retry: "They are requeued, and their attempts are reset.",
  redrive: "Each dead letter returns to the type that it came from, and its attempts are reset.",
  cancel: "The results of running tasks are discarded.",
  delete: "They are deleted permanently, with their payloads and results.",
};

/** @param {readonly BulkOperation[]} operations newest first */
export function showBulkOperations(operations) {
  const shown = operations.filter(({ state }, index) => state === "running" || index < 10);
  const build = () => table(["Started", "Action", "Progress", "State"], shown.map(operationCells), "Bulk operations");
  render(byId("bulk-list"), shown, () => [shown.length === 0 ? hint("No recent bulk operations.") : build()]);
}

/**
 * @param {keyof typeof effects} action
 * @param {TaskType} entry
 * @param {readonly Task["status"][]} statuses a retry takes exactly one
 * @param {Filter} [filter]
 * @returns {Action}
 */
export function bulkAction(action, { type, counts }, statuses, filter = {}) {
  const conditions = Object.entries(filter.labels ?? {}).map(([name, value]) => `Label: ${name}=${value}`);
  if (filter.error_contains !== undefined) conditions.push(`Error contains: ${filter.error_contains}`);
  const candidates = statuses.reduce((sum, status) => sum + counts[status], 0);
  const amount = `${conditions.length === 0 ? "currently" : "at most"} ${formatNumber(candidates)}`;
  const scope = [`States: ${statuses.join(", ")}`, ...conditions].join("\n");
  const label = formatName(action);
  const question = `${label} all matching tasks of ${type} (${amount})? ${effects[action]}\n\n${scope}`;
  const run = async () => {
    try {
      await send("/api/v1/bulk-operations", { action, type, statuses, ...filter });
      return `Started to ${action} tasks of ${type}. See Bulk operations for the progress.`;
    } catch (error) {
      if (action !== "retry" || !(error instanceof RejectedError) || error.cause !== 403) throw error;
      return retryInPages({ type, status: statuses[0], ...filter });
    }
  };
  return { label, subject: `matching tasks of ${type}`, question, run };
}

/**
 * Unlike a bulk operation, this route does not require `tasks:manage`.
 * @param {Filter & { type: string, status: string | undefined }} selection
 */
async function retryInPages(selection) {
  let retried = 0;
  /** @type {string | null} */
  let cursor = null;
  do {
    /** @type {BulkRetry} */
    const page = await send("/api/v1/tasks/retry", { ...selection, cursor, limit: retriesPerRequest });
    retried += page.retried;
    cursor = page.next_cursor;
  } while (cursor !== null);
  return `Requeued ${formatCount(retried, "task")} of ${selection.type}.`;
}

/** @param {BulkOperation} operation */
function operationCells({ id, action, types, actor, state, candidates, changed, skipped, reason, started_at: start }) {
  const name = `${formatName(action)} ${types.join(", ") || "all types"}`;
  const total = state === "running" && candidates !== null ? ` of at most ${formatNumber(candidates)}` : "";
  const progress = `${formatNumber(changed)} changed${total}, ${formatNumber(skipped)} skipped`;
  const run = () => send(`/api/v1/bulk-operations/${id}/cancel`).then(() => `Stopped: ${name}. Its changes stay.`);
  const stop = actionButton({ label: "Stop", subject: `bulk operation ${id}`, run }, byId("bulk-outcome"));
  const tag = element("span", { class: `tag ${state}` }, state);
  return [
    age(start),
    element("span", {}, name, element("span", { class: "remark" }, actor)),
    element("span", {}, progress, element("span", { class: "remark" }, reason ?? "")),
    state === "running" ? element("span", { class: "row" }, tag, stop) : tag,
  ];
}
