/** Builds PromQL expressions from parts, so that no metric, label or window is repeated. */
import { jobs, nodeJobs, type SystemName } from "@quorumkit/schema";
import type { Query } from "../definition.ts";

/** A PromQL operator followed by its value: `=ready`, `=~5..`, `!=idle`. */
export type Matcher = `=${string}` | `!=${string}` | `!~${string}`;

export type Matchers = Readonly<Record<string, Matcher>>;

/** Selects a metric's series, filtered by the dashboard variables and the given matchers. */
type Selector = (metric: string, matchers?: Matchers) => string;

export interface Selectors {
  /** All nodes of the cluster. */
  nodes: Selector;
  /** The nodes selected in the `$node` variable. */
  selected: Selector;
  loadBalancer: Selector;
  nginx: Selector;
  host: Selector;
}

/** Grafana derives this window from the scrape interval and the time range. */
export const rateWindow = "$__rate_interval";

export function select(metric: string, matchers: Matchers): string {
  const parts = Object.entries(matchers).map(([label, matcher]) => {
    const operator = /^(?:=~|!=|!~|=)/.exec(matcher)?.[0] ?? "=";
    return `${label}${operator}${JSON.stringify(matcher.slice(operator.length))}`;
  });
  return `${metric}{${parts.join(", ")}}`;
}

/** `$cluster` and `$node` are dashboard variables. */
export function createSelectors(system: SystemName): Selectors {
  const selector =
    (matchers: Matchers): Selector =>
    (metric, extra = {}) =>
      select(metric, { ...matchers, ...extra });
  const job = (name: string): Matchers => ({ job: `=${name}`, cluster: "=$cluster" });
  return {
    nodes: selector(job(nodeJobs[system])),
    selected: selector({ ...job(nodeJobs[system]), instance: "=~$node" }),
    loadBalancer: selector(job(jobs.loadBalancer)),
    nginx: selector(job(jobs.nginx)),
    host: selector(job(jobs.nodeExporter)),
  };
}

export function rate(series: string, window = rateWindow): string {
  return `rate(${series}[${window}])`;
}

export function increase(series: string, window: string): string {
  return `increase(${series}[${window}])`;
}

/** Aggregates by the given labels, or over all series if there are none. */
function aggregate(operator: "sum" | "min" | "max", expression: string, by: readonly string[]): string {
  return by.length === 0 ? `${operator}(${expression})` : `${operator} by (${by.join(", ")}) (${expression})`;
}

export function sum(expression: string, ...by: readonly string[]): string {
  return aggregate("sum", expression, by);
}

export function maximum(expression: string, ...by: readonly string[]): string {
  return aggregate("max", expression, by);
}

export function minimum(expression: string, ...by: readonly string[]): string {
  return aggregate("min", expression, by);
}

/** The median is unaffected by a single node that restarts and counts from 0. */
export function median(expression: string): string {
  return `quantile(0.5, ${expression})`;
}

/**
 * Returns a quantile of a histogram.
 * @param series returns the selector for the bucket metric's name
 */
export function quantile(fraction: number, metric: string, series: Selector, ...by: readonly string[]): string {
  const buckets = sum(rate(series(`${metric}_bucket`)), "le", ...by);
  return `histogram_quantile(${fraction}, ${buckets})`;
}

/** Returns the p50, p95 and p99 of a histogram. */
export function percentiles(metric: string, series: Selector): Query[] {
  return [0.5, 0.95, 0.99].map((share) => ({ expression: quantile(share, metric, series), legend: `p${share * 100}` }));
}

export function mean(metric: string, series: Selector, ...by: readonly string[]): string {
  const part = (suffix: string): string => sum(rate(series(`${metric}_${suffix}`)), ...by);
  return `${part("sum")} / ${part("count")}`;
}

/**
 * Falls back to zero, because a counter has no series before its first event.
 * @param present an expression that always has values, with the labels for the zero
 */
export function orZero(expression: string, present: string): string {
  return `(${expression} or 0 * ${present})`;
}

/** Returns a query with one series for each combination of the labels, named after their values. */
function seriesBy(expression: string, ...labels: readonly string[]): Query {
  return { expression, legend: labels.map((label) => `{{${label}}}`).join(" ") };
}

export const sumBy = (expression: string, ...by: readonly string[]): Query => seriesBy(sum(expression, ...by), ...by);
export const maxBy = (expression: string, ...by: readonly string[]): Query =>
  seriesBy(maximum(expression, ...by), ...by);
export const minBy = (expression: string, ...by: readonly string[]): Query =>
  seriesBy(minimum(expression, ...by), ...by);

export function quantileBy(fraction: number, metric: string, series: Selector, label: string): Query {
  return seriesBy(quantile(fraction, metric, series, label), label);
}

/** Returns the request rate of each class of HTTP status. */
export function statusClasses(requests: string, series: Selector): Query[] {
  return ["2", "3", "4", "5"].map((digit) => ({
    expression: orZero(sum(rate(series(requests, { status: `=~${digit}..` }))), sum(rate(series(requests)))),
    legend: `${digit}xx`,
  }));
}

/**
 * Returns a function that gives a counter one query for each value of a label, even before its first event.
 * @param present see {@link orZero}
 * @param window counts the events in this window, instead of per second
 */
export function counterBreakdown(series: Selector, present: string, window?: string) {
  return (metric: string, label: string, values: readonly string[]): Query[] =>
    values.map((value) => {
      const counter = series(metric, { [label]: `=${value}` });
      return {
        expression: orZero(sum(window === undefined ? rate(counter) : increase(counter, window)), present),
        legend: value,
      };
    });
}
