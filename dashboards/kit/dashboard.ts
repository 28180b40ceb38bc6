/** Builds Grafana dashboards from their definitions. */
import {
  DashboardBuilder,
  DashboardCursorSync,
  DashboardLinkBuilder,
  DashboardLinkType,
  type Dashboard,
} from "@grafana/grafana-foundation-sdk/dashboard";
import { systems } from "@quorumkit/schema";
import type { DashboardDefinition, DashboardContext } from "../definition.ts";
import { annotations } from "./annotations.ts";
import { layoutRows } from "./layout.ts";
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
