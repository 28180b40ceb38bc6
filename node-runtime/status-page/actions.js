/** Buttons that change something on the node. Only the node knows a credential's permissions, so all users see them. */
import { client, NoResponseError } from "./client.js";
import { button, element } from "./dom.js";
import { requestPoll } from "./poller.js";

/**
 * @typedef {object} Action
 * @property {string} label
 * @property {string} subject what the action applies to
 * @property {string} [key] the same for both actions of a toggle, so that the button keeps the focus
 * @property {string} [question] asks for confirmation
 * @property {() => Promise<string>} run resolves to a message for the user
 */

/** The node rejected a request of an action. The message is for the user, and the cause is the HTTP status. */
export class RejectedError extends Error {}

/** The names of the running actions. A double click must not send a request twice. @type {Set<string>} */
const running = new Set();

/**
 * Sends a request of an action. A rejection ends the action.
 * @template Body
 * @param {string} path
 * @param {object} [body]
 * @returns {Promise<Body>}
 */
export async function send(path, body = {}) {
  /** @type {import("./client.js").ApiResult<Body>} */
  const response = await client.post(path, body);
  if (response.ok) return response.body;
  if (response.status === 401 && !client.hasCredential) throw new RejectedError("Sign in first.");
  const message = response.status === 403 ? `Permission denied: ${response.detail}` : response.detail;
  throw new RejectedError(message, { cause: response.status });
}

/**
 * @param {Action} action
 * @param {Element} output shows the outcome
 */
export function actionButton({ label, subject, key = label, question, run }, output) {
  const name = `${label} ${subject}`;
  const perform = async () => {
    if (running.has(name) || (question !== undefined && !confirm(question))) return;
    running.add(name);
    const outcome = element("p", {}, `${name}…`);
    output.replaceChildren(outcome);
    try {
      outcome.textContent = await run();
    } catch (error) {
      if (!(error instanceof RejectedError || error instanceof NoResponseError)) throw error;
      outcome.textContent =
        error instanceof RejectedError
          ? `${name} failed. ${error.message}`
          : `${name} may have failed. The node did not respond.`;
      outcome.className = "failure";
    } finally {
      running.delete(name);
    }
    outcome.scrollIntoView({ block: "nearest" });
    requestPoll();
  };
  return button({ "data-key": `${key} ${subject}`, "aria-label": name }, () => void perform(), label);
}
