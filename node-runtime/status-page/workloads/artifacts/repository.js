/** The tags and versions of the selected repository. */
import { client, toFailure } from "../../client.js";
import { detailsButton } from "../../details-dialog.js";
import { age, byId, element, hint, setText, table } from "../../dom.js";
import { formatBytes, formatTimestamp } from "../../format.js";
import { PagedList } from "../../paged-list.js";
import { describeType, pullCommand } from "./versions.js";

/** @import { ApiResult } from "../../client.js" */
/** @import { ArtifactTag, ArtifactVersion } from "../responses.ts" */

/** @type {string | undefined} */
let path;

/** @type {PagedList<ArtifactVersion>} */
const versions = new PagedList({
  id: "version",
  field: "versions",
  cursorParameter: "before",
  empty: "No versions found.",
  build: describeVersions,
  reload: () => void loadRepository(),
});
/** @type {PagedList<ArtifactTag>} */
const tags = new PagedList({
  id: "tag",
  field: "tags",
  cursorParameter: "after",
  empty: "No tags found.",
  build: (page) => table(["Tag", "Version"], page.map(tagCells), "Tags"),
  reload: () => void loadRepository(),
});

/** @param {string | undefined} name */
export function selectRepository(name) {
  path = name === undefined ? undefined : `/api/v1/artifacts/${name}/-`;
  versions.clear();
  tags.clear();
  for (const id of ["tags", "versions"]) byId(id).hidden = name === undefined;
  setText(byId("versions-title"), name === undefined ? "" : `Versions of ${name}`);
  void loadRepository();
}

export async function loadRepository() {
  if (path !== undefined) await Promise.all([versions.load(`${path}/versions`), tags.load(`${path}/tags`)]);
}

/** @param {ArtifactTag} tag */
function tagCells({ tag, version }) {
  // Signatures and attestations have the version 0.
  if (version === 0) return [tag, "–"];
  return [detailsButton(`Tag ${tag}`, () => loadVersion(version), tag), String(version)];
}

/** @param {readonly ArtifactVersion[]} page */
function describeVersions(page) {
  const rows = page.map((version) => [
    detailsButton(`Version ${version.version}`, () => loadVersion(version.version), String(version.version)),
    element("span", { class: "tags" }, ...version.tags.map((tag) => element("span", { class: "tag" }, tag))),
    formatBytes(version.file?.size ?? version.size),
    describeType(version),
    age(version.created_at),
    version.created_by ?? "–",
  ]);
  const command = page
    .slice(0, 1)
    .map((newest) =>
      hint(`Get version ${newest.version}: `, element("code", { id: "pull-command" }, getCommand(newest))),
    );
  return element("div", {}, ...command, table(["Version", "Tags", "Size", "Type", "Pushed", "By"], rows, "Versions"));
}

/** @param {ArtifactVersion} version */
function getCommand(version) {
  return pullCommand(version, new URL(location.href), client.hasCredential);
}

/**
 * @param {number} number
 * @returns {Promise<import("../../details-dialog.js").Details | string>}
 */
async function loadVersion(number) {
  /** @type {ApiResult<ArtifactVersion>} */
  const response = await client.get(`${path ?? ""}/versions/${number}`).catch(toFailure);
  if (!response.ok) return response.detail;
  const version = response.body;
  return {
    facts: [
      ["Repository", version.name],
      ["Version", String(version.version)],
      ["Tags", version.tags.join(", ")],
      ["Type", describeType(version)],
      ["Size", formatBytes(version.file?.size ?? version.size)],
      ["Manifest", version.manifest],
      ["File digest", version.file?.digest],
      ["Pushed", formatTimestamp(version.created_at)],
      ["By", version.created_by],
    ],
    blocks: [["Download", getCommand(version)]],
  };
}
