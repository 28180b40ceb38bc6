/** The counters of the workload. Its gauges come from `monitor.ts`. */
import { workloadMetrics } from "@quorumkit/schema";
import type { CounterSeries, Metrics, TypedCounter } from "../../metrics/metrics.ts";

export type ArtifactMetrics = Readonly<ReturnType<typeof createArtifactMetrics>>;

export function createArtifactMetrics(metrics: Metrics) {
  const definitions = workloadMetrics.artifacts;
  return {
    transferred: byLabel(metrics.counter(definitions.transferred), "direction", ["upload", "download"]),
    rejected: byLabel(metrics.counter(definitions.rejected), "reason", [
      "size",
      "digest",
      "disk",
      "placement",
      "quota",
    ]),
    blockReads: byLabel(metrics.counter(definitions.blockReads), "source", ["disk", "cache", "peer", "bucket"]),
    storageErrors: byLabel(metrics.counter(definitions.storageErrors), "operation", ["read", "write"]),
    upstreamFetches: byLabel(metrics.counter(definitions.upstreamFetches), "result", ["stored", "failed"]),
    pushes: metrics.counter(definitions.pushes),
    corrupted: metrics.counter(definitions.corrupted),
    repaired: metrics.counter(definitions.repaired),
    collectedBytes: metrics.counter(definitions.collectedBytes),
  };
}

/** `increase()` misses the first event of a series that does not start at 0. */
function byLabel<Label extends string, const Value extends string>(
  counter: Pick<TypedCounter<Label>, "labels">,
  label: Label,
  values: readonly Value[],
): Record<Value, CounterSeries> {
  const entries = values.map((value) => {
    const series = counter.labels(Object.fromEntries([[label, value]]) as Record<Label, Value>);
    series.inc(0);
    return [value, series];
  });
  return Object.fromEntries(entries) as Record<Value, CounterSeries>;
}
