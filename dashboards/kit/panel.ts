/** Builds Grafana panels from their definitions. */
import type { Builder, Dataquery } from "@grafana/grafana-foundation-sdk/cog";
import {
  DashboardLinkBuilder,
  DashboardLinkType,
  FieldColorBuilder,
  FieldColorModeId,
  type GridPos,
  type Panel,
} from "@grafana/grafana-foundation-sdk/dashboard";
import { DataqueryBuilder, PromQueryFormat } from "@grafana/grafana-foundation-sdk/prometheus";
import type { PanelDefinition, Query } from "../definition.ts";
import { source } from "./source.ts";
import { buildValueMap, buildThresholds } from "./thresholds.ts";
import { visualization } from "./visualization.ts";

interface PanelOptions {
  id: number;
  grid: GridPos;
  /** Base URL of the runbooks, without a trailing slash. */
  runbooks: string;
}

export function buildPanel(definition: PanelDefinition, { id, grid, runbooks }: PanelOptions): Builder<Panel> {
  const { title, description, alerts = [], mayBeEmpty, minimum, maximum, decimals } = definition;
  const builder = visualization(definition)
    .id(id)
    .title(title)
    .description(mayBeEmpty === undefined ? description : `${description} Empty if ${mayBeEmpty}.`)
    .datasource(source)
    .gridPos(grid)
    .thresholds(buildThresholds(definition.thresholds ?? [{ from: null, color: "green" }]));
  builder.targets(buildTargets(definition));
  if (minimum !== undefined) builder.min(minimum);
  if (maximum !== undefined) builder.max(maximum);
  if (decimals !== undefined) builder.decimals(decimals);
  // Grafana displays this text if there is no data.
  if (mayBeEmpty !== undefined) builder.noValue(mayBeEmpty);
  if ("mappings" in definition) builder.mappings([buildValueMap(definition.mappings)]);
  if (alerts.length > 0) builder.links(alerts.map((alert) => runbookLink(runbooks, alert)));
  builder.colorScheme(new FieldColorBuilder().mode(colorMode(definition)));
  return builder;
}

/** Colors by series if color distinguishes the series, and otherwise by threshold. */
function colorMode({ kind, thresholds }: PanelDefinition): FieldColorModeId {
  const bySeries = kind === "time-series" || (kind === "bars" && thresholds === undefined);
  return bySeries ? FieldColorModeId.PaletteClassicByName : FieldColorModeId.Thresholds;
}

function buildTargets(definition: PanelDefinition): Builder<Dataquery>[] {
  if (definition.kind === "table") {
    return definition.columns.map(({ expression }, index) =>
      target({ expression, legend: "" }, index).format(PromQueryFormat.Table).instant(),
    );
  }
  const overTime =
    definition.kind === "time-series" || definition.kind === "states" || ("trend" in definition && definition.trend);
  return definition.queries.map((query, index) => {
    const builder = target(query, index).format(PromQueryFormat.TimeSeries).legendFormat(query.legend);
    return overTime ? builder.range() : builder.instant();
  });
}

function target({ expression }: Query, index: number): DataqueryBuilder {
  return new DataqueryBuilder()
    .datasource(source)
    .expr(expression)
    .refId(String.fromCharCode("A".charCodeAt(0) + index));
}

function runbookLink(runbooks: string, alert: string): DashboardLinkBuilder {
  return new DashboardLinkBuilder(`Runbook: ${alert}`)
    .type(DashboardLinkType.Link)
    .url(`${runbooks}/${alert}.md`)
    .targetBlank(true);
}
