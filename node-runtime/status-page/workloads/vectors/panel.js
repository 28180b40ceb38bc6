/** The panel of the `vectors` workload: collections and a search box. */
import { byId, element, render, setText, table } from "../../dom.js";
import { formatBytes, formatNumber } from "../../format.js";

/** @import { ApiResult, Client } from "../../client.js" */
/** @import { SearchResults, VectorsActivity } from "../responses.ts" */

const previewLength = 300;

/** @type {Client | undefined} */
let api;
/** Only the response to the latest search is shown. */
let latestSearch = 0;

/** @type {import("../index.js").WorkloadPanel} */
export const vectorsPanel = {
  refresh({ client }) {
    api = client;
    return Promise.resolve();
  },
  show(health) {
    const activity = health?.activity.collections === undefined ? undefined : health.activity;
    byId("vectors").hidden = activity === undefined;
    if (activity !== undefined) showCollections(/** @type {VectorsActivity} */ (activity));
  },
  clear() {
    latestSearch += 1;
    byId("search-results").replaceChildren();
  },
};

byId("search").addEventListener("submit", (event) => {
  event.preventDefault();
  void search();
});

/** @param {VectorsActivity} activity */
function showCollections({ collections, ...totals }) {
  const memory = `${formatBytes(totals.index_memory_bytes)} of ${formatBytes(totals.index_memory_limit_bytes)}`;
  const shown = collections.length < totals.collection_count ? `, ${collections.length} largest collections` : "";
  setText(byId("vector-totals"), `${formatNumber(totals.documents)} documents, ${memory} of index memory${shown}`);
  byId("search").hidden = collections.length === 0;
  render(byId("collection-list"), collections, () => {
    if (collections.length === 0) return [element("p", { class: "hint" }, "No collections yet.")];
    const rows = collections.map((collection) => [
      collection.name,
      formatNumber(collection.documents),
      `${collection.dimension}, ${collection.distance}`,
      collection.embedding_model ?? "–",
      formatBytes(collection.size_bytes),
      collection.status,
    ]);
    return [table(["Collection", "Documents", "Vectors", "Embedding model", "Size", "Index"], rows, "Collections")];
  });
  const select = byId("search-collection", HTMLSelectElement);
  const names = collections.map(({ name }) => name).sort();
  const selected = select.value;
  render(select, names, () => names.map((name) => new Option(name, name, false, name === selected)));
}

async function search() {
  const own = (latestSearch += 1);
  const collection = byId("search-collection", HTMLSelectElement).value;
  const query = byId("search-query", HTMLInputElement).value;
  /** @type {ApiResult<SearchResults> | undefined} */
  const response = await api?.post("/api/v1/search", { collection, query }).catch(() => undefined);
  if (own === latestSearch) byId("search-results").replaceChildren(describeResults(response));
}

/** @param {ApiResult<SearchResults> | undefined} response */
function describeResults(response) {
  if (response?.ok !== true) return element("p", { role: "alert" }, response?.detail ?? "The node did not respond.");
  const { mode, results } = response.body;
  if (results.length === 0) return element("p", { class: "hint" }, `The ${mode} search found nothing.`);
  /** @param {string} text */
  const shorten = (text) => (text.length > previewLength ? `${text.slice(0, previewLength)}…` : text);
  const rows = results.map(({ id, score, content, metadata }) => [
    element("code", {}, id),
    score.toPrecision(3),
    shorten(content ?? "–"),
    element("code", {}, shorten(JSON.stringify(metadata))),
  ]);
  return table(["ID", `Score (${mode})`, "Content", "Metadata"], rows, "Search results");
}
