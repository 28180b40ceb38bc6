/** Charts of the node's load over the last few minutes. */
import { Chart } from "./chart.js";
import { byId, setText } from "./dom.js";
import { formatNumber } from "./format.js";
import { chartWindow } from "./scale.js";
import { workloadPanels } from "./workloads/index.js";

/**
 * @import { Column, Load } from "./responses.ts"
 * @import { ChartSpec } from "./chart.js"
 */

const mebibyte = 1024 ** 2;

/**
 * @typedef {object} ChartDefinition
 * @property {ChartSpec} shape
 * @property {(load: Load) => Column[] | undefined} columns returns undefined if the node has no such data
 * @property {number} [factor]
 */

/** @type {readonly ChartDefinition[]} */
const chartDefinitions = [
  {
    shape: { title: "Requests", unit: "/s", least: 10, lines: ["requests"] },
    columns: (load) => [load.requests_per_second],
  },
  {
    shape: { title: "Request latency", unit: "ms", least: 1, lines: ["p50", "p95"] },
    columns: (load) => [load.latency_p50_ms, load.latency_p95_ms],
  },
  {
    shape: { title: "Error rate (5xx)", unit: "%", least: 1, lines: ["failed"] },
    columns: (load) => [load.error_share],
    factor: 100,
  },
  {
    shape: { title: "Durable commits", unit: "/s", least: 10, lines: ["commits"] },
    columns: (load) => [load.commits_per_second],
  },
  {
    shape: { title: "CPU (100 % = one core)", unit: "%", least: 10, lines: ["CPU"] },
    columns: (load) => [load.cpu_share],
    factor: 100,
  },
  {
    shape: { title: "Memory (RSS)", unit: "MiB", least: 100, lines: ["memory"] },
    columns: (load) => [load.rss_bytes],
    factor: 1 / mebibyte,
  },
  {
    shape: { title: "Event loop delay", unit: "ms", least: 10, lines: ["mean", "max"] },
    columns: (load) => [load.event_loop_mean_delay_ms, load.event_loop_maximum_delay_ms],
  },
  ...workloadPanels.flatMap((panel) => panel.chart ?? []),
];

/** @type {Chart[]} */
const charts = [];

/** @param {Load} load */
export function showLoad(load) {
  byId("load").hidden = false;
  for (const [index, { shape, columns }] of chartDefinitions.entries()) {
    if (charts[index] !== undefined || columns(load) === undefined) continue;
    charts[index] = new Chart(shape);
    byId("charts").append(charts[index].element);
  }
  const times = load.times.map((time) => Date.parse(time));
  const windowMilliseconds = chartWindow(times, load.window_seconds * 1000);
  const minutes = formatNumber(windowMilliseconds / 60_000);
  setText(byId("load-window"), `last ${minutes} minutes, one point every ${load.interval_seconds} s`);
  const common = { times, windowMilliseconds, gap: load.interval_seconds * 2500 };
  for (const [index, { columns, factor = 1 }] of chartDefinitions.entries()) {
    const lines = columns(load)?.map((column) => column.map((value) => (value === null ? null : value * factor)));
    if (lines !== undefined) charts[index]?.show({ ...common, lines });
  }
}
