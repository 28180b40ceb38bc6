/** The panel of the `artifacts` workload: repositories, and the versions of the selected one. */
import { age, byId, element, setText, table } from "../../dom.js";
import { formatBytes, formatNumber } from "../../format.js";
import { PagedList } from "./paged-list.js";
import { describeType, pullCommand } from "./versions.js";

/** @import { Client } from "../../client.js" */
/** @import { ArtifactVersion, Repository } from "../responses.ts" */

const basePath = "/api/v1/artifacts";

/** @type {Client | undefined} */
let api;
/** @type {string | undefined} */
let selected;

/** @type {PagedList<Repository>} */
const repositories = new PagedList({
  id: "repository",
  field: "repositories",
  cursorParameter: "after",
  build: describeRepositories,
  reload,
});
/** @type {PagedList<ArtifactVersion>} */
const versions = new PagedList({
  id: "version",
  field: "versions",
  cursorParameter: "before",
  build: describeVersions,
  reload,
});
const filter = byId("repository-prefix", HTMLInputElement);

/** @type {import("../index.js").WorkloadPanel} */
export const artifactsPanel = {
  async refresh({ client, health }) {
    api = health.activity.repositories === undefined ? undefined : client;
    await load();
  },
  show(health) {
    const { repositories: count, blobs = 0, stored_bytes: bytes = 0, uploads = 0 } = health?.activity ?? {};
    byId("artifacts").hidden = count === undefined;
    if (count === undefined) return;
    const totals = [
      countOf(count, "repository", "repositories"),
      countOf(blobs, "blob", "blobs"),
      `${formatBytes(bytes)} stored`,
      countOf(uploads, "incomplete upload", "incomplete uploads"),
    ];
    setText(byId("artifact-totals"), totals.join(", "));
  },
  clear() {
    api = undefined;
    repositories.clear();
    select(undefined);
  },
};

filter.addEventListener("input", () => {
  repositories.rewind();
  reload();
});

/**
 * @param {number} count
 * @param {string} one
 * @param {string} many
 */
function countOf(count, one, many) {
  return `${formatNumber(count)} ${count === 1 ? one : many}`;
}

async function load() {
  if (api === undefined) return;
  const prefix = filter.value.trim();
  await Promise.all([
    repositories.load(api, basePath, prefix === "" ? {} : { prefix }),
    selected === undefined ? undefined : versions.load(api, `${basePath}/${selected}/-/versions`),
  ]);
}

function reload() {
  void load();
}

/** @param {string | undefined} name */
function select(name) {
  selected = name;
  versions.clear();
  byId("versions").hidden = name === undefined;
  setText(byId("versions-title"), name ?? "");
  for (const button of byId("repository-list").querySelectorAll("button")) {
    button.setAttribute("aria-pressed", String(button.textContent === name));
  }
}

/** @param {readonly Repository[]} page */
function describeRepositories(page) {
  if (page.length === 0) return element("p", { class: "hint" }, "No repositories found.");
  const rows = page.map(({ name, updated_at: updated }) => {
    const button = element("button", { type: "button", "aria-pressed": String(name === selected) }, name);
    button.addEventListener("click", () => {
      select(name);
      reload();
    });
    return [button, age(updated)];
  });
  return table(["Repository", "Updated"], rows, "Repositories");
}

/** @param {readonly ArtifactVersion[]} page */
function describeVersions(page) {
  const [newest] = page;
  if (newest === undefined) return element("p", { class: "hint" }, "No versions found.");
  const rows = page.map((version) => [
    element("span", { title: version.manifest }, String(version.version)),
    element("span", { class: "tags" }, ...version.tags.map((tag) => element("span", { class: "tag" }, tag))),
    formatBytes(version.file?.size ?? version.size),
    describeType(version),
    age(version.created_at),
    version.created_by ?? "–",
  ]);
  const command = pullCommand(newest, new URL(location.href), api?.hasCredential === true);
  return element(
    "div",
    {},
    element(
      "p",
      { class: "hint" },
      `Get version ${newest.version}: `,
      element("code", { id: "pull-command" }, command),
    ),
    table(["Version", "Tags", "Size", "Type", "Pushed", "By"], rows, "Versions"),
  );
}
