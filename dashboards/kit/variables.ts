/** The dashboard variables: data source, cluster and nodes. */
import {
  DatasourceVariableBuilder,
  QueryVariableBuilder,
  VariableRefresh,
  VariableSort,
  type VariableModel,
} from "@grafana/grafana-foundation-sdk/dashboard";
import type { Builder } from "@grafana/grafana-foundation-sdk/cog";
import { nodeJobs } from "@quorumkit/schema";
import type { DashboardContext } from "../definition.ts";
import { select } from "./query.ts";
import { datasourceUid, source } from "./source.ts";

export function variables({ system, metrics, select: selectors }: DashboardContext): Builder<VariableModel>[] {
  const clusters = select(metrics.exporter.up, { job: `=${nodeJobs[system]}` });
  return [
    new DatasourceVariableBuilder("datasource")
      .label("Data source")
      .description("The Prometheus server that scrapes the cluster.")
      .type("prometheus")
      .current({ selected: true, text: "Prometheus", value: datasourceUid }),
    labelVariable("cluster", "Cluster", "The cluster to show.", clusters, "cluster"),
    labelVariable(
      "node",
      "Node",
      "The nodes to show in per-node panels.",
      selectors.nodes(metrics.exporter.up),
      "instance",
    )
      .multi(true)
      .includeAll(true)
      // Includes nodes that no longer exist but did in the displayed time range.
      .allValue(".+")
      .current({ selected: true, text: ["All"], value: ["$__all"] }),
  ];
}

function labelVariable(
  name: string,
  title: string,
  description: string,
  series: string,
  label: string,
): QueryVariableBuilder {
  return new QueryVariableBuilder(name)
    .label(title)
    .description(description)
    .datasource(source)
    .query(`label_values(${series}, ${label})`)
    .refresh(VariableRefresh.OnTimeRangeChanged)
    .sort(VariableSort.NaturalAsc);
}
