/** The panel of the `vectors` workload: collections and their documents. */
import { client } from "../../client.js";
import { button, byId, hint, render, setText, table } from "../../dom.js";
import { formatBytes, formatNumber } from "../../format.js";
import { browseCollection, clearDocuments } from "./documents.js";

/** @import { ApiResult } from "../../client.js" */
/** @import { Collection, VectorsActivity } from "../responses.ts" */

/** Whether the documents of the first collection have been requested. */
let browsing = false;

/** @type {import("../index.js").WorkloadPanel} */
export const vectorsPanel = {
  name: "vectors",
  system: "grape",
  async refresh({ health, unwrap }) {
    if (health === undefined) {
      /** @type {ApiResult<{ collections: Collection[] }>} */
      const response = await client.get("/api/v1/collections");
      showCollections(unwrap("collections", response)?.collections ?? []);
      return true;
    }
    if (health.activity.collections === undefined) return false;
    showTotals(/** @type {VectorsActivity} */ (health.activity));
    showCollections(health.activity.collections);
    return true;
  },
  clear() {
    browsing = false;
    setText(byId("vector-totals"), "");
    byId("search", HTMLFormElement).reset();
    showCollections([]);
    clearDocuments();
  },
};

/** @param {VectorsActivity} activity */
function showTotals({ collections, ...totals }) {
  const memory = `${formatBytes(totals.index_memory_bytes)} of ${formatBytes(totals.index_memory_limit_bytes)}`;
  const shown = collections.length < totals.collection_count ? `, ${collections.length} largest collections` : "";
  setText(byId("vector-totals"), `${formatNumber(totals.documents)} documents, ${memory} of index memory${shown}`);
}

/** @param {readonly Collection[]} collections */
function showCollections(collections) {
  render(byId("collection-list"), collections, () => {
    if (collections.length === 0) return [hint("No collections yet.")];
    const headings = ["Collection", "Documents", "Vectors", "Embedding model", "Size", "Index"];
    return [table(headings, collections.map(collectionCells), "Collections")];
  });
  const names = collections.map(({ name }) => name).sort();
  render(byId("collection-names"), names, () => names.map((name) => new Option(name)));
  const [first] = collections;
  if (browsing || first === undefined) return;
  browsing = true;
  if (!byId("search").contains(document.activeElement)) browseCollection(first.name);
}

/** @param {Collection} collection */
function collectionCells({ name, documents, dimension, distance, embedding_model: model, size_bytes: size, status }) {
  return [
    button({ class: "link", "data-key": name }, () => browseCollection(name), name),
    formatNumber(documents),
    `${dimension}, ${distance}`,
    model ?? "–",
    size === null ? "–" : formatBytes(size),
    status,
  ];
}
