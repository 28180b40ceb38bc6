/** Parses metrics in the Prometheus text exposition format. */

export interface ExposedMetric {
  type: string;
  /** The sorted label names of each series, without those that a histogram or summary adds. */
  labels: string[][];
}

const samplePattern = /^([A-Za-z_:][A-Za-z0-9_:]*)(?:\{(.*)\})? \S+(?: \d+)?$/;

/** Returns the metrics by name. Throws on a malformed line or a series without a type. */
export function parseExposition(text: string): Map<string, ExposedMetric> {
  const metrics = new Map<string, ExposedMetric>();
  for (const line of text.split("\n")) {
    const [, name = "", type = ""] = /^# TYPE (\S+) (\S+)$/.exec(line) ?? [];
    if (name !== "") metrics.set(name, { type, labels: [] });
    if (line === "" || line.startsWith("#")) continue;
    const [, series = "", pairs = ""] = samplePattern.exec(line) ?? [];
    const metric = metrics.get(series) ?? metrics.get(series.replace(/_(?:bucket|sum|count)$/, ""));
    if (metric === undefined) throw new Error(`no metric was declared for: ${line}`);
    metric.labels.push(labelNames(pairs).filter((label) => !isImplicitLabel(metric.type, label)));
  }
  return metrics;
}

function isImplicitLabel(type: string, label: string): boolean {
  return (type === "histogram" && label === "le") || (type === "summary" && label === "quantile");
}

function labelNames(pairs: string): string[] {
  return [...pairs.matchAll(/([A-Za-z_][A-Za-z0-9_]*)="(?:[^"\\]|\\.)*"/g)].map(([, name = ""]) => name).sort();
}
