/** The panel of the `artifacts` workload: repositories, and the tags, versions and retention of the selected one. */
import { age, button, byId, setText, table } from "../../dom.js";
import { formatBytes, formatCount } from "../../format.js";
import { PagedList } from "../../paged-list.js";
import { loadRepository, selectRepository } from "./repository.js";
import { refreshRetention, selectRetention } from "./retention.js";

/** @import { Activity, Repository } from "../responses.ts" */

/** @type {string | undefined} */
let selected;

/** @type {PagedList<Repository>} */
const repositories = new PagedList({
  id: "repository",
  field: "repositories",
  cursorParameter: "after",
  empty: "No repositories found.",
  build: (page) => table(["Repository", "Updated"], page.map(repositoryCells), "Repositories"),
  reload: () => void loadRepositories(),
});
const filter = byId("repository-prefix", HTMLInputElement);
const showsDeleted = byId("repository-deleted", HTMLInputElement);

/** @type {import("../index.js").WorkloadPanel} */
export const artifactsPanel = {
  name: "artifacts",
  system: "maif",
  async refresh({ health }) {
    if (health !== undefined && health.activity.repositories === undefined) return false;
    setText(byId("artifact-totals"), health === undefined ? "" : formatTotals(health.activity));
    await Promise.all([loadRepositories(), loadRepository(), refreshRetention()]);
    return true;
  },
  clear() {
    repositories.clear();
    select(undefined);
  },
};

filter.addEventListener("input", () => repositories.rewind());
showsDeleted.addEventListener("change", () => {
  select(undefined);
  repositories.rewind();
});

/** @param {Activity} activity */
function formatTotals({ repositories: count = 0, blobs = 0, stored_bytes: bytes = 0, uploads = 0 }) {
  return [
    formatCount(count, "repository", "repositories"),
    formatCount(blobs, "blob"),
    `${formatBytes(bytes)} stored`,
    formatCount(uploads, "incomplete upload"),
  ].join(", ");
}

function loadRepositories() {
  return repositories.load("/api/v1/artifacts", {
    prefix: filter.value.trim(),
    deleted: showsDeleted.checked ? "true" : "",
  });
}

/** @param {string | undefined} name */
function select(name) {
  selected = name;
  selectRepository(showsDeleted.checked ? undefined : name);
  selectRetention(name, showsDeleted.checked);
  for (const link of byId("repository-list").querySelectorAll("button"))
    link.ariaPressed = String(link.textContent === name);
}

/** @param {Repository} repository */
function repositoryCells({ name, updated_at: updated }) {
  const attributes = { class: "link", "data-key": name, "aria-pressed": String(name === selected) };
  return [button(attributes, () => select(name), name), age(updated)];
}
