/** The page header: the node's name, health and connection status. */
import { byId, setText } from "./dom.js";
import { formatClock, formatName, formatDuration } from "./format.js";

/** @import { Health, Ready, Status } from "./responses.ts" */

/**
 * Returns the state as one word, with its color level.
 *
 * @param {{ ready: Ready | undefined, health: Health | undefined, reachable: boolean }} known
 * @returns {{ word: string, level: "healthy" | "degraded" | "unhealthy" | "unknown" }}
 */
export function summarizeState({ ready, health, reachable }) {
  if (!reachable) return { word: "Unreachable", level: "unhealthy" };
  if (ready === undefined) return { word: "Connecting", level: "unknown" };
  if (health === undefined)
    return ready.ready ? { word: "Ready", level: "healthy" } : { word: "Not ready", level: "degraded" };
  if (health.phase !== "ready") return { word: formatName(health.phase), level: "degraded" };
  if (health.status === "unhealthy") return { word: "Unhealthy", level: "unhealthy" };
  if (!ready.ready) return { word: "Not ready", level: "unhealthy" };
  return { word: formatName(health.status), level: health.status };
}

/** @param {{ ready: Ready | undefined, health: Health | undefined, status: Status | undefined, reachable: boolean, respondedAt: number }} snapshot */
export function showHeader(snapshot) {
  const { ready, health, status, reachable, respondedAt } = snapshot;
  const { word, level } = summarizeState(snapshot);
  setText(byId("state"), word);
  byId("state").className = `state ${level}`;
  byId("lamp").className = `lamp ${level}`;
  if (ready === undefined) return;
  const name = status?.name ?? ready.node_id;
  setText(byId("node-id"), name);
  const cluster = status === undefined ? [] : [`cluster ${status.cluster}`, status.role];
  setText(byId("subtitle"), [`system ${ready.system}`, ...cluster, `version ${ready.version}`].join(" · "));
  // Uses the uptime that the node reports, because the browser's clock may differ from the node's.
  const sinceResponse = reachable ? Date.now() - respondedAt : 0;
  const uptime = health === undefined ? [] : [`up ${formatDuration(health.uptime_seconds + sinceResponse / 1000)}`];
  setText(byId("freshness"), [...uptime, `updated ${formatClock(new Date(respondedAt))}`].join(" · "));
  const title = `${word}: ${name}`;
  if (document.title !== title) document.title = title;
}

/** @param {{ reachable: boolean, respondedAt: number, due: number }} connection */
export function showConnection({ reachable, respondedAt, due }) {
  byId("no-answer").hidden = reachable;
  document.body.classList.toggle("stale", !reachable);
  if (reachable) return;
  const now = Date.now();
  const since =
    respondedAt === 0
      ? "No response from the node yet."
      : `No response since ${formatClock(new Date(respondedAt))} (${formatDuration((now - respondedAt) / 1000)}). Showing the last known data.`;
  const wait = Math.ceil((due - now) / 1000);
  setText(byId("no-answer-text"), since);
  setText(byId("next-try"), wait > 0 ? `Retrying in ${wait} s.` : "Retrying…");
}
