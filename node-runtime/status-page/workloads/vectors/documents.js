/** Lists or searches the documents of a collection. Documents can be large, so they are loaded on request, not polled. */
import { client, toFailure } from "../../client.js";
import { detailsButton } from "../../details-dialog.js";
import { byId, element, hint, table } from "../../dom.js";
import { shorten } from "../../format.js";
import { formatJson, parseJson } from "../../json.js";
import { PagedList } from "../../paged-list.js";

/** @import { ApiResult } from "../../client.js" */
/** @import { SearchResults, VectorDocument } from "../responses.ts" */

const collectionInput = byId("search-collection", HTMLInputElement);
const filterInput = byId("search-filter", HTMLInputElement);
const queryInput = byId("search-query", HTMLInputElement);

/** The submitted form. Paging must not use text that the user is still typing. @type {Record<string, string>} */
let submitted = {};
/** Only the response to the latest search is shown. */
let latestSearch = 0;

/** @type {PagedList<VectorDocument>} */
const documents = new PagedList({
  id: "document",
  field: "documents",
  empty: "No documents found.",
  build: (page) => table(["ID", "Content", "Metadata"], page.map(documentCells), "Documents"),
  reload: () => void documents.load("/api/v1/documents", submitted),
});

/** @param {string} collection */
export function browseCollection(collection) {
  byId("search", HTMLFormElement).reset();
  collectionInput.value = collection;
  void submit();
}

export function clearDocuments() {
  latestSearch += 1;
  documents.clear();
  byId("search-results").replaceChildren();
}

byId("search").addEventListener("submit", (event) => {
  event.preventDefault();
  void submit();
});

async function submit() {
  clearDocuments();
  const collection = collectionInput.value.trim();
  const filter = filterInput.value.trim();
  const query = queryInput.value.trim();
  submitted = { collection, filter };
  if (query === "") return documents.load("/api/v1/documents", submitted);
  const own = latestSearch;
  const results = describeResults(await search(collection, query, filter));
  if (own === latestSearch) byId("search-results").replaceChildren(results);
}

/**
 * @param {string} collection
 * @param {string} query
 * @param {string} filter
 * @returns {Promise<ApiResult<SearchResults>>}
 */
async function search(collection, query, filter) {
  let parsed;
  try {
    parsed = filter === "" ? undefined : parseJson(filter);
  } catch {
    return { ok: false, status: 400, detail: "The filter must be JSON." };
  }
  return client.post("/api/v1/search", { collection, query, filter: parsed }).catch(toFailure);
}

/** @param {ApiResult<SearchResults>} response */
function describeResults(response) {
  if (!response.ok) return element("p", { role: "alert", class: "failure" }, response.detail);
  const { mode, results } = response.body;
  if (results.length === 0) return hint(`The ${mode} search found nothing.`);
  const rows = results.map((result) => [...documentCells(result), result.score.toPrecision(3)]);
  return table(["ID", "Content", "Metadata", `Score (${mode})`], rows, "Search results");
}

/** @param {VectorDocument} document */
function documentCells({ id, content, metadata }) {
  /** @type {import("../../details-dialog.js").Details} */
  const details = {
    facts: [["Collection", submitted["collection"]]],
    blocks: [
      ["Metadata", formatJson(metadata)],
      ["Content", content],
    ],
  };
  return [
    detailsButton(`Document ${id}`, () => details, shorten(id, 60)),
    shorten(content ?? "–"),
    element("code", {}, shorten(formatJson(metadata, 0))),
  ];
}
