/** The dialog that shows one task, document or version. */
import { actionButton } from "./actions.js";
import { button, byId, rememberFocus, render, setText, showFields } from "./dom.js";

/** @import { Child, Field } from "./dom.js" */

/**
 * @typedef {object} Details
 * @property {Field[]} facts
 * @property {Field[]} blocks long or multi-line values
 * @property {import("./actions.js").Action[]} [actions]
 */

/** @typedef {() => Details | Promise<Details | string>} DetailsSource returns a string if it fails */

const dialog = byId("details", HTMLDialogElement);

/** @type {{ load: DetailsSource, restoreFocus: () => void } | undefined} */
let opened;

/**
 * @param {string} title
 * @param {DetailsSource} load is called again on each poll
 */
export function openDetails(title, load) {
  reset();
  opened = { load, restoreFocus: rememberFocus() };
  setText(byId("details-title"), title);
  dialog.showModal();
  void refreshDetails();
}

/**
 * @param {string} title
 * @param {DetailsSource} load
 * @param {Child[]} label
 */
export function detailsButton(title, load, ...label) {
  return button({ class: "link", "data-key": title }, () => openDetails(title, load), ...label);
}

export function closeDetails() {
  dialog.close();
}

export async function refreshDetails() {
  const requested = opened;
  const details = await requested?.load();
  if (details === undefined || requested !== opened) return;
  // After a failure, the last known details remain readable.
  setText(byId("details-error"), typeof details === "string" ? details : "");
  if (typeof details !== "string") show(details);
}

/** @param {Details} details */
function show({ facts, blocks, actions = [] }) {
  showFields(byId("details-facts"), facts);
  showFields(byId("details-blocks"), blocks);
  render(byId("details-actions"), actions, () =>
    actions.map((action) => actionButton(action, byId("details-outcome"))),
  );
}

dialog.addEventListener("close", () => {
  // The event is asynchronous, so the user may have reopened the dialog.
  if (dialog.open) return;
  // The browser cannot return the focus to a button that a poll has replaced.
  opened?.restoreFocus();
  opened = undefined;
  reset();
});

function reset() {
  show({ facts: [], blocks: [] });
  for (const id of ["details-title", "details-error", "details-outcome"]) byId(id).replaceChildren();
}
