/** Metric declarations. A node can emit only declared metrics, and dashboards and alerts use the same declarations. */

/** A metric. Its Prometheus name is the system's prefix (`coordinator_`) followed by `name`. */
export interface MetricDefinition {
  /** Without the prefix. Ends with the unit and, for counters, `_total`. */
  name: string;
  type: "counter" | "gauge" | "histogram";
  help: string;
  labels: readonly string[];
  /** Upper bounds of a histogram's buckets, in the metric's unit. */
  buckets?: readonly number[];
}

/** Names and labels keep their literal types, so that the compiler rejects undeclared metrics and labels. */
function metricFactory<Type extends "counter" | "gauge">(type: Type) {
  return <Name extends string, const Labels extends readonly string[] = readonly []>(
    name: Name,
    help: string,
    labels?: Labels,
  ) => ({ name, type, help, labels: (labels ?? []) as Labels }) as const;
}

export const counter = metricFactory("counter");

export const gauge = metricFactory("gauge");

export function histogram<
  Name extends string,
  const Labels extends readonly string[],
  const Buckets extends readonly number[],
>(name: Name, help: string, labels: Labels, buckets: Buckets) {
  return { name, type: "histogram", help, labels, buckets } as const;
}

/** Histogram buckets for API request latency, in seconds. */
export const requestSeconds = [0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10] as const;

/** Histogram buckets for durable commit latency, in seconds. */
export const commitSeconds = [
  0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1,
] as const;
