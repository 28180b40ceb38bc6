/** The reference of the Prometheus metrics. */
import { listMetrics, systemNames, systems } from "@quorumkit/schema";
import { code, formatPage, formatTable } from "./markdown.ts";

const sourceTitles = {
  node: "etcd and the Node.js process",
  "load-balancer": "Load balancer",
  exporter: "Third-party exporters",
};

export function generateMetricsPage(): string {
  const metrics = systemNames.flatMap((system) =>
    listMetrics(system).map((metric) => ({ ...metric, system, isPrefixed: metric.name !== metric.definition.name })),
  );
  const rows = [...Map.groupBy(metrics, ({ definition }) => definition).values()].flatMap(([metric, ...others]) => {
    if (metric === undefined) return [];
    const { name, definition, system, from, isPrefixed } = metric;
    const sharedSection = isPrefixed ? "All systems" : sourceTitles[from];
    const isShared = others.length > 0;
    const cells = [
      code(isShared && isPrefixed ? `PREFIX_${definition.name}` : name),
      definition.type,
      definition.labels.map(code).join(", "),
      definition.help,
    ];
    return [{ section: isShared ? sharedSection : system, cells }];
  });
  const sections = ["All systems", ...systemNames, ...Object.values(sourceTitles)].flatMap((title) => [
    `## ${title}`,
    formatTable(
      ["Metric", "Type", "Labels", "Description"],
      rows.filter(({ section }) => section === title).map(({ cells }) => cells),
    ),
  ]);
  return formatPage("schema/", [
    "# Metrics",
    "Each node serves Prometheus metrics on `monitoring.metrics_port`. [Monitoring](../monitoring.md) explains how they are scraped. " +
      "Replace `PREFIX_` with the prefix of your system:",
    formatTable(
      ["System", "Prefix"],
      systemNames.map((system) => [system, code(systems[system].metricPrefix)]),
    ),
    ...sections,
  ]);
}
