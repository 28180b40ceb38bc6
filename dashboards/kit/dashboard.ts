/** Builds Grafana dashboards from their definitions. */
import {
  type Dashboard,
  DashboardBuilder,
  DashboardCursorSync,
  DashboardLinkBuilder,
  DashboardLinkType,
  type GridPos,
  RowBuilder,
} from "@grafana/grafana-foundation-sdk/dashboard";
import { systems } from "@quorumkit/schema";
import type { DashboardContext, DashboardDefinition, PanelDefinition, Row } from "../definition.ts";
import { annotations } from "./annotations.ts";
import { buildPanel } from "./panel.ts";
import { variables } from "./variables.ts";

/** @param runbooks base URL of the runbooks */
export function buildDashboard(dashboard: DashboardDefinition, context: DashboardContext, runbooks: string): Dashboard {
  const { system } = context;
  const { title } = systems[system];
  const builder = new DashboardBuilder(`${title} / ${dashboard.title}`)
    .uid(`quorumkit-${system}-${dashboard.name}`)
    .description(dashboard.description)
    .tags(["quorumkit", `quorumkit-${system}`])
    .readonly()
    .time({ from: "now-1h", to: "now" })
    .refresh("30s")
    .timezone("browser")
    .tooltip(DashboardCursorSync.Crosshair)
    .variables(variables(context))
    .annotations(annotations(context))
    .links([
      new DashboardLinkBuilder(`${title} dashboards`)
        .type(DashboardLinkType.Dashboards)
        .tags([`quorumkit-${system}`])
        .asDropdown(true)
        .includeVars(true)
        .keepTime(true),
      new DashboardLinkBuilder("Runbooks").type(DashboardLinkType.Link).icon("doc").url(runbooks).targetBlank(true),
    ]);
  for (const { heading, panels } of layoutRows(dashboard.rows)) {
    builder.withRow(heading);
    for (const { definition, id, grid } of panels) builder.withPanel(buildPanel(definition, { id, grid, runbooks }));
  }
  return builder.build();
}

const columns = 24;

interface PlacedRow {
  heading: RowBuilder;
  panels: { definition: PanelDefinition; id: number; grid: GridPos }[];
}

/** Places panels from left to right. A panel that does not fit starts a new line below the tallest panel of the previous one. */
function layoutRows(rows: readonly Row[]): PlacedRow[] {
  let id = 0;
  let y = 0;
  return rows.map(({ title, panels }) => {
    const heading = new RowBuilder(title)
      .id((id += 1))
      .collapsed(false)
      .gridPos({ x: 0, y, w: columns, h: 1 });
    y += 1;
    let x = 0;
    let height = 0;
    const placed = panels.map((definition) => {
      const { width: w, height: h } = definition;
      if (x + w > columns) {
        x = 0;
        y += height;
        height = 0;
      }
      const grid = { x, y, w, h };
      x += w;
      height = Math.max(height, h);
      return { definition, id: (id += 1), grid };
    });
    y += height;
    return { heading, panels: placed };
  });
}
