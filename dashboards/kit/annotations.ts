/** Annotations that appear in every panel: deployments, elections and alerts. */
import { AnnotationQueryBuilder, type AnnotationQuery } from "@grafana/grafana-foundation-sdk/dashboard";
import type { Builder } from "@grafana/grafana-foundation-sdk/cog";
import type { DashboardContext, Color } from "../definition.ts";
import type { PrometheusAnnotation } from "./prometheus-annotation.ts";
import { maximum, rateWindow, select, sum } from "./query.ts";
import { source } from "./source.ts";

/** The series in which Prometheus records its alerts, with the labels that quorumkit's alerts have. */
export const alertSeries = { name: "ALERTS", labels: ["alertname", "alertstate", "severity"] } as const;

export const firingAlerts = select(alertSeries.name, {
  cluster: "=$cluster",
  alertstate: "=firing",
  severity: "!=none",
});

interface AnnotationDefinition {
  name: string;
  color: Color;
  expression: string;
  title: string;
  text: string;
  tags?: string;
  valueIsTime?: boolean;
}

export function annotations({ metrics, select: { nodes } }: DashboardContext): Builder<AnnotationQuery>[] {
  const { node, process } = metrics;
  const starts = maximum(nodes(process.startTime), "cluster", "instance");
  const versions = maximum(nodes(node.buildInfo), "cluster", "instance", "version");
  return [
    annotation({
      name: "Node starts",
      color: "blue",
      expression: `1000 * ${starts} * on (cluster, instance) group_left (version) ${versions}`,
      title: "{{instance}} started",
      text: "version {{version}}",
      tags: "instance",
      valueIsTime: true,
    }),
    annotation({
      name: "Config reloads",
      color: "purple",
      expression: `${sum(`changes(${nodes(node.configGeneration)}[${rateWindow}])`, "cluster", "instance")} > bool 0`,
      title: "{{instance}} reloaded its config",
      text: "without a restart",
      tags: "instance",
    }),
    annotation({
      name: "Elections",
      color: "orange",
      expression: `${maximum(`changes(${nodes(node.leadershipChanges)}[${rateWindow}])`, "cluster")} > bool 0`,
      title: "The leader changed",
      text: "{{cluster}}",
    }),
    annotation({
      name: "Alerts",
      color: "red",
      expression: firingAlerts,
      title: "{{alertname}}",
      text: "{{instance}}",
      tags: "severity",
    }),
  ];
}

function annotation({
  name,
  color,
  expression,
  title,
  text,
  tags = "",
  valueIsTime = false,
}: AnnotationDefinition): Builder<AnnotationQuery> {
  const base = new AnnotationQueryBuilder()
    .name(name)
    .datasource(source)
    .enable(true)
    .iconColor(color)
    .expr(expression)
    .build();
  return {
    build: (): PrometheusAnnotation => ({
      ...base,
      titleFormat: title,
      textFormat: text,
      tagKeys: tags,
      useValueForTime: valueIsTime,
    }),
  };
}
