/** The panel of the `inference` workload: model servers, their models and request statistics. */
import { actionButton, send } from "../../actions.js";
import { client } from "../../client.js";
import { byId, svgElement, element, render, setText, showFields, table } from "../../dom.js";
import { formatBytes, formatNumber } from "../../format.js";
import { modelGrid, shortNames } from "./model-grid.js";

/**
 * @import { Backend, Backends, InferenceStats, Model, Models } from "../responses.ts"
 * @import { ApiResult } from "../../client.js"
 * @import { Child, Field } from "../../dom.js"
 * @import { Cell, Grid, Row } from "./model-grid.js"
 */

/** With more nodes than this, the columns are narrow. */
const maxWideColumns = 6;

/** @type {import("../index.js").WorkloadPanel} */
export const inferencePanel = {
  name: "inference",
  system: "ollamamax",
  async refresh({ unwrap }) {
    /** @type {[ApiResult<Backends>, ApiResult<Models>, ApiResult<InferenceStats>]} */
    const [backends, models, stats] = await Promise.all([
      client.get("/api/v1/inference/backends"),
      client.get("/api/v1/inference/models"),
      client.get("/api/v1/inference/stats"),
    ]);
    // A node without the workload has no such routes.
    if (!backends.ok && backends.status === 404) return false;
    const servers = unwrap("backends", backends)?.backends;
    const catalog = unwrap("models", models)?.models;
    const figures = unwrap("inference", stats);
    if (servers === undefined) return false;
    if (figures !== undefined) showStats(figures);
    showProblems(servers, catalog ?? []);
    showBackends(servers);
    if (catalog !== undefined) showModels(modelGrid(servers, catalog));
    return true;
  },
  clear() {
    showProblems([], []);
    showBackends([]);
    showModels(modelGrid([], []));
  },
};

/**
 * A reason can contain a model runner's crash output. It is not in the table, whose figures change with each poll, so that
 * the user can select and copy it.
 * @param {readonly Backend[]} backends
 * @param {readonly Model[]} models
 */
function showProblems(backends, models) {
  /** @type {Field[]} */
  const problems = [
    ...backends.map(({ id, reason }) => /** @type {Field} */ ([`Model server ${id}`, reason])),
    ...models.map(({ name, reason }) => /** @type {Field} */ ([`Model ${name}`, reason])),
  ];
  byId("problems").hidden = !problems.some(([, reason]) => reason);
  showFields(byId("problem-list"), problems);
}

/** @param {InferenceStats} stats */
function showStats(stats) {
  const { time_to_first_token_ms: first, overhead_ms: overhead } = stats;
  /** @type {[string, string][]} */
  const entries = [
    ["Requests", `${formatNumber(stats.requests_per_second)} /s`],
    ["Tokens", `${formatNumber(stats.tokens_per_second)} /s`],
    ["In flight", formatNumber(stats.in_flight)],
    ["Queued", formatNumber(stats.queued)],
    ["First token p50", formatLatency(first.p50)],
    ["First token p95", formatLatency(first.p95)],
    ["Overhead p50", formatLatency(overhead.p50)],
    ["Overhead p99", formatLatency(overhead.p99)],
    ["Retries", formatNumber(stats.retries)],
    ["Aborted streams", formatNumber(stats.cut_streams)],
  ];
  showFields(byId("inference-stats"), entries);
}

/** @param {number | null} value */
function formatLatency(value) {
  if (value === null) return "–";
  return value < 1_000 ? `${formatNumber(value)} ms` : `${formatNumber(value / 1_000)} s`;
}

/** @param {readonly Backend[]} backends */
function showBackends(backends) {
  const healthy = backends.filter((backend) => backend.healthy).length;
  setText(byId("backend-count"), backends.length === 0 ? "" : `${healthy} of ${backends.length} healthy`);
  render(byId("backend-list"), backends, () => {
    if (backends.length === 0) {
      return [element("p", { class: "hint" }, "No model servers. Configure them in inference.backends.")];
    }
    const headings = ["Model server", "State", "Breaker", "Load", "First token", "Models", "Route", "Actions"];
    return [table(headings, backends.map(backendCells), "Model servers")];
  });
}

/**
 * @param {Backend} backend
 * @returns {Child[]}
 */
function backendCells(backend) {
  const { id, api, tier, version, breaker, models, via, url, local, node_id: node } = backend;
  const tags = [api === "openai" ? "OpenAI API" : version, tier > 1 ? `tier ${tier}` : null].filter(
    (tag) => tag !== null,
  );
  const loaded = models.filter((model) => model.loaded !== null).length;
  return [
    element("span", { class: "backend" }, id, ...tags.flatMap((tag) => [" ", element("code", {}, tag)])),
    renderState(backend),
    element("span", { class: `mark ${breakerLevels[breaker]}` }, breaker),
    renderLoad(backend),
    formatLatency(backend.latency_ms),
    `${models.length}${loaded === 0 ? "" : `, ${loaded} loaded`}`,
    via === "direct" ? url : local ? "this node" : `through ${node}`,
    actionButton(drainAction(backend), byId("backend-outcome")),
  ];
}

/**
 * @param {Backend} backend
 * @returns {import("../../actions.js").Action}
 */
function drainAction({ id, node_id: node, name, draining }) {
  const path = `/api/v1/inference/backends/${encodeURIComponent(node)}/${encodeURIComponent(name)}`;
  const toggle = { key: "drain", subject: id };
  if (draining)
    return { ...toggle, label: "Undrain", run: () => send(`${path}/undrain`).then(() => `Undrained ${id}.`) };
  return {
    ...toggle,
    label: "Drain",
    question: `Drain ${id}? It receives no new requests until you undrain it.`,
    run: () => send(`${path}/drain`).then(() => `Drained ${id}.`),
  };
}

const breakerLevels = { closed: "healthy", open: "unhealthy", "half-open": "degraded" };

/** @param {Backend} backend */
function renderState({ healthy, draining, warmth }) {
  const [word, level] = !healthy ? ["down", "unhealthy"] : draining ? ["drained", "degraded"] : ["healthy", "healthy"];
  const remarks = [
    ...(!healthy && draining ? ["drained"] : []),
    ...(healthy && warmth < 1 ? [`warming up, at ${formatNumber(warmth * 100)} % of its traffic share`] : []),
  ];
  return element(
    "span",
    {},
    element("span", { class: `mark ${level}` }, word),
    ...remarks.map((remark) => element("span", { class: "remark" }, remark)),
  );
}

const barWidth = 64;

/** @param {Backend} backend */
function renderLoad({ load, in_flight: localInFlight, max_concurrent: limit }) {
  const share = Math.min(1, load / Math.max(1, limit));
  const bar = svgElement(
    "svg",
    { class: "bar", width: barWidth, height: 8, "aria-hidden": "true" },
    svgElement("rect", { class: "room", width: barWidth, height: 8, rx: 4 }),
    svgElement("rect", { class: share < 1 ? "used" : "used full", width: share * barWidth, height: 8, rx: 4 }),
  );
  const title = `${localInFlight} of them from this node`;
  return element("span", { class: "load", title }, bar, ` ${formatNumber(load)}/${formatNumber(limit)}`);
}

/** @param {Grid} grid */
function showModels({ nodes, rows }) {
  const lacking = rows.filter(({ copies, wanted }) => copies < wanted).length;
  const { prefix } = getHeadings(nodes);
  const parts = [
    String(rows.length),
    ...(lacking === 0 ? [] : [`${lacking} under-replicated`]),
    ...(prefix === "" ? [] : [`node names omit the prefix ${prefix}`]),
  ];
  setText(byId("model-count"), rows.length === 0 ? "" : parts.join(", "));
  byId("model-key").hidden = rows.length === 0;
  render(byId("model-grid"), [nodes, rows], () => {
    if (rows.length === 0) return [element("p", { class: "hint" }, "No model server has a model yet.")];
    return [gridTable(nodes, rows)];
  });
}

/** @param {readonly string[]} nodes */
function getHeadings(nodes) {
  const narrow = nodes.length > maxWideColumns;
  return { narrow, ...(narrow ? shortNames(nodes) : { prefix: "", names: nodes }) };
}

/**
 * @param {readonly string[]} nodes
 * @param {readonly Row[]} rows
 */
function gridTable(nodes, rows) {
  const { narrow, names } = getHeadings(nodes);
  const heading = (/** @type {string} */ text, /** @type {string} */ kind = "") =>
    element("th", { scope: "col", ...(kind === "" ? {} : { class: kind }) }, text);
  const columns = nodes.map((node, index) => {
    const shown = element("abbr", { title: node, "aria-label": node }, names[index] ?? node);
    return element("th", { scope: "col", class: "node" }, narrow ? shown : node);
  });
  const head = element(
    "tr",
    {},
    heading("Model"),
    heading("Size", "figure"),
    heading("Replicas", "figure"),
    ...columns,
  );
  const body = rows.map(({ name, size, copies, wanted, cells }) =>
    element(
      "tr",
      {},
      element("th", { scope: "row", title: name }, name),
      element("td", { class: "figure" }, size === 0 ? "–" : formatBytes(size)),
      element("td", { class: copies < wanted ? "figure lacking" : "figure" }, `${copies}/${wanted}`),
      ...cells.map((cell) => element("td", { class: "node" }, ...cellContent(cell, narrow))),
    ),
  );
  return element(
    "table",
    { class: narrow ? "grid-table narrow" : "grid-table" },
    element("caption", { class: "unseen" }, "Models by node"),
    element("thead", {}, head),
    element("tbody", {}, ...body),
  );
}

/**
 * @param {Cell} cell
 * @param {boolean} narrow
 * @returns {Child[]}
 */
function cellContent({ state, usable, current, memory, backends }, narrow) {
  if (state === "none") return [element("span", { class: "unseen" }, "not present")];
  const description = [
    state === "loaded" ? `loaded${memory > 0 ? `, ${formatBytes(memory)} in memory` : ""}` : "on disk",
    ...(current ? [] : ["different version"]),
    ...(usable ? [] : ["out of rotation"]),
  ].join(", ");
  const classes = ["dot", state, ...(current ? [] : ["older"]), ...(usable ? [] : ["out"])].join(" ");
  const dot = element("span", { class: classes, "aria-hidden": "true" });
  const title = `${backends.join(", ")}: ${description}`;
  const shown = !narrow && memory > 0 ? [" ", element("span", { "aria-hidden": "true" }, formatBytes(memory))] : [];
  return [element("span", { title }, dot, ...shown, element("span", { class: "unseen" }, description))];
}
