/** When the images of the selected repository expire, and the deleted ones that can be brought back. */
import { actionButton, send } from "../../actions.js";
import { age, byId, element, table } from "../../dom.js";
import { formatTimestamp } from "../../format.js";
import { PagedList } from "../../paged-list.js";

/** @import { ArtifactImage, DeletedArtifact } from "../responses.ts" */

/** For these lists, the node reads the whole repository, so not every poll loads them. */
const refreshMilliseconds = 15_000;

/** @type {string | undefined} */
let path;
let loadedAt = -Infinity;

/** @type {PagedList<ArtifactImage>} */
const images = new PagedList({
  id: "image",
  field: "images",
  cursorParameter: "after",
  empty: "No images found.",
  build: (page) =>
    table(["Image", "Version", "Tags", "Last pull", "Expires", "Reason"], page.map(imageCells), "Retention"),
  reload: () => void load(),
});
/** @type {PagedList<DeletedArtifact>} */
const deleted = new PagedList({
  id: "deleted",
  field: "deleted",
  cursorParameter: "after",
  empty: "Nothing was deleted recently.",
  build: (page) =>
    table(
      ["Item", "Version", "Deleted", "Reason", "Restorable until", "Action"],
      page.map(deletedCells),
      "Deleted images and tags",
    ),
  reload: () => void load(),
});
const onlyUntagged = byId("image-untagged", HTMLInputElement);

onlyUntagged.addEventListener("change", () => images.rewind());

/**
 * @param {string | undefined} name
 * @param {boolean} isDeleted whether the repository itself is deleted
 */
export function selectRetention(name, isDeleted) {
  path = name === undefined ? undefined : `/api/v1/artifacts/${name}/-`;
  images.clear();
  deleted.clear();
  byId("deleted-outcome").replaceChildren();
  byId("images").hidden = name === undefined || isDeleted;
  byId("deleted").hidden = name === undefined;
  void load();
}

export async function refreshRetention() {
  if (performance.now() - loadedAt >= refreshMilliseconds) await load();
}

async function load() {
  if (path === undefined) return;
  loadedAt = performance.now();
  const state = onlyUntagged.checked ? "untagged" : "";
  await Promise.all([
    deleted.load(`${path}/deleted`),
    byId("images").hidden || images.load(`${path}/images`, { state }),
  ]);
}

/** @param {string} digest */
function shortenDigest(digest) {
  return digest.slice(0, "sha256:".length + 12);
}

/** @param {ArtifactImage} image */
function imageCells(image) {
  const tags = image.tags.map(({ tag, expires_at: expiry, reason }) =>
    element("div", { title: reason }, expiry === null ? tag : `${tag} until ${formatTimestamp(expiry)}`),
  );
  const tagReasons = image.tags.flatMap(({ expires_at: expiry, reason }) => (expiry === null ? [] : [reason]));
  const reasons = [...new Set([...tagReasons, image.reason])];
  return [
    element("code", { title: image.manifest }, shortenDigest(image.manifest)),
    String(image.version ?? "–"),
    tags.length === 0 ? "untagged" : element("div", {}, ...tags),
    image.last_pulled_at === null ? "–" : age(image.last_pulled_at),
    formatTimestamp(image.expires_at) ?? "never",
    element("div", {}, ...reasons.map((reason) => element("div", {}, reason))),
  ];
}

/** @param {DeletedArtifact} item */
function deletedCells({ tag, manifest, version, deleted_at: deletedAt, reason, restorable_until: end }) {
  const subject = tag === null ? `image ${shortenDigest(manifest)}` : `tag ${tag}`;
  const url = `${path ?? ""}/undelete`;
  const run = async () => {
    /** @type {{ skipped_tags: string[] }} */
    const { skipped_tags: skipped } = await send(url, tag === null ? { digest: manifest } : { tag });
    await load();
    const note = skipped.length === 0 ? "" : ` These tags now name something else: ${skipped.join(", ")}.`;
    return `Undeleted the ${subject}.${note}`;
  };
  return [
    element("span", { title: manifest }, subject),
    String(version ?? "–"),
    age(deletedAt),
    reason,
    formatTimestamp(end) ?? "",
    actionButton({ label: "Undelete", subject, run }, byId("deleted-outcome")),
  ];
}
