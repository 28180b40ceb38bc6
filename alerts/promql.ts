/** Formats PromQL fragments: selectors, durations and numbers. */
import { parseDuration } from "@quorumkit/schema";

/** A condition on a label value. */
export type Matcher = string | { not: string } | { matches: string } | { matchesNot: string };

/** Matchers by label name. Undefined omits the label. */
export type Matchers = Readonly<Record<string, Matcher | undefined>>;

/** Formats a selector: `select("up", { job: "coordinator" }, "5m")` is `up{job="coordinator"}[5m]`. */
export function select(metric: string, matchers: Matchers = {}, window?: string): string {
  const formatted = Object.entries(matchers).flatMap(([label, matcher]) =>
    matcher === undefined ? [] : [formatMatcher(label, matcher)],
  );
  const labels = formatted.length === 0 ? "" : `{${formatted.join(",")}}`;
  return `${metric}${labels}${window === undefined ? "" : `[${window}]`}`;
}

function formatMatcher(label: string, matcher: Matcher): string {
  if (typeof matcher === "string") return `${label}=${JSON.stringify(matcher)}`;
  if ("not" in matcher) return `${label}!=${JSON.stringify(matcher.not)}`;
  if ("matches" in matcher) return `${label}=~${JSON.stringify(matcher.matches)}`;
  return `${label}!~${JSON.stringify(matcher.matchesNot)}`;
}

const units = [
  ["d", 86_400_000],
  ["h", 3_600_000],
  ["m", 60_000],
  ["s", 1_000],
  ["ms", 1],
] as const;

/**
 * Formats a duration for Prometheus and Alertmanager: integers, each unit once, largest first. Fractions of a millisecond
 * are rounded up.
 */
export function promDuration(milliseconds: number): string {
  let rest = Math.ceil(milliseconds);
  let text = "";
  for (const [unit, length] of units) {
    const count = Math.floor(rest / length);
    if (count > 0) text += `${count}${unit}`;
    rest -= count * length;
  }
  return text === "" ? "0s" : text;
}

/** Converts a spec duration (`1.5h`) to Prometheus syntax (`1h30m`). */
export function toPromDuration(text: string): string {
  return promDuration(parseDuration(text));
}

/** Formats a spec duration as a number of seconds. */
export function seconds(text: string): string {
  return decimal(parseDuration(text) / 1_000);
}

/** Formats a number without floating-point noise. */
export function decimal(value: number): string {
  return String(Number(value.toPrecision(12)));
}

/** Formats `0.8` as `80%`. */
export function percent(fraction: number): string {
  return `${decimal(fraction * 100)}%`;
}

/** Like `increase()`, but a series that started within the window counts from 0. */
export function increaseFromZero(metric: string, matchers: Matchers, window: string): string {
  const now = select(metric, matchers);
  // increase() misses the first sample, and a labelled counter often only appears with its first event.
  return `(${now} unless ${now} offset ${window} or increase(${select(metric, matchers, window)}))`;
}

export function clusterRate(selector: string): string {
  return `sum by (cluster) (rate(${selector}))`;
}

/** A quantile of a histogram, grouped by the labels `by`. */
export function quantile(fraction: number, by: string, buckets: string): string {
  return `histogram_quantile(${fraction}, sum by (${by}, le) (rate(${buckets})))`;
}
