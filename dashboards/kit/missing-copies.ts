import { type DashboardContext, type PanelDefinition, units } from "../definition.ts";
import { timeSeries } from "./panel-kinds.ts";
import { maxBy } from "./query.ts";

/** For the workloads that store data outside the Raft log. */
export function missingCopiesPanel({ metrics, select }: DashboardContext): PanelDefinition {
  return timeSeries("Missing copies", {
    width: 24,
    description: "Copies that a member should hold and does not. No other member may stop until it has them.",
    unit: units.count,
    minimum: 0,
    queries: [maxBy(select.selected(metrics.node.missingCopies), "instance")],
  });
}
