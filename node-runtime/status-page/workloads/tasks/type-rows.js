/** Derives the rows of the type list and their totals from one response, so that the counts agree. Pure. */

/** @import { TaskType } from "../responses.ts" */
/** @typedef {(typeof countedStates)[number]} CountedState */
/** @typedef {TaskType & { shown: Record<CountedState, number>, warning: string | undefined }} TypeRow */

export const statuses = /** @type {const} */ (["pending", "running", "scheduled", "completed", "failed", "cancelled"]);
export const countedStates = /** @type {const} */ ([...statuses, "dead letters"]);

/** The same threshold as the node's `task_age` health check. */
const stalledSeconds = 3_600;

/**
 * Returns the types with troubled ones first. Each dead letter counts once: in the row of its dead-letter queue, or in the
 * row of its source if the credential cannot read that queue.
 * @param {readonly TaskType[]} types sorted by name
 * @returns {TypeRow[]}
 */
export function toTypeRows(types) {
  const queues = new Set(types.filter((entry) => entry.is_dead_letter_queue).map(({ type }) => type));
  const rows = types.map((entry) => {
    const held = entry.is_dead_letter_queue ? entry.counts.pending : 0;
    const hidden = entry.dead_letter_queue === null || queues.has(entry.dead_letter_queue) ? 0 : entry.dead_letters;
    const shown = { ...entry.counts, pending: entry.counts.pending - held, "dead letters": held + hidden };
    return { ...entry, shown, warning: getWarning(entry) };
  });
  return rows.sort((a, b) => getSeverity(b) - getSeverity(a) || b.counts.failed - a.counts.failed);
}

/**
 * @param {readonly TypeRow[]} rows
 * @param {readonly CountedState[]} states
 */
export function countTasks(rows, ...states) {
  return rows.flatMap(({ shown }) => states.map((state) => shown[state])).reduce((sum, count) => sum + count, 0);
}

/** @param {TaskType} entry */
function getWarning(entry) {
  if (entry.queued >= (entry.max_queued ?? Infinity)) return "full";
  const expectsWorkers = !entry.paused && !entry.is_dead_letter_queue;
  return expectsWorkers && (entry.oldest_pending_seconds ?? 0) >= stalledSeconds ? "stalled" : undefined;
}

/** @param {TypeRow} row */
function getSeverity({ warning, shown, dead_letters: deadLetters, paused }) {
  if (warning !== undefined) return 4;
  if (deadLetters > 0 || shown["dead letters"] > 0) return 3;
  if (shown.failed > 0) return 2;
  return paused ? 1 : 0;
}
