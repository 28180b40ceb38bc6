/** Lists a dashboard's queries as Prometheus would receive them. */
import type {
  AnnotationQuery,
  Dashboard,
  Panel,
  RowPanel,
  VariableModel,
} from "@grafana/grafana-foundation-sdk/dashboard";
import type { dataquery } from "@grafana/grafana-foundation-sdk/prometheus";
import { alertSeries } from "./kit/annotations.ts";

/** Values for the dashboard variables. */
export interface VariableValues {
  cluster: string;
  /** A regular expression for node IDs. Defaults to all nodes. */
  node?: string;
  /** The rate window, which Grafana computes from the scrape interval. Default `1m`. */
  rateInterval?: string;
}

/** A query and its origin. */
export interface ListedQuery {
  /** Uid of the dashboard. */
  dashboard: string;
  from: "panel" | "variable" | "annotation";
  /** Title of the panel, or name of the variable or annotation. */
  title: string;
  /** Id of the panel. */
  panel?: number;
  refId?: string;
  /** The PromQL expression. */
  expression: string;
  /** True for an instant query, false for a range query. */
  instant: boolean;
  /** For a variable, the label that provides its values. */
  label?: string;
  /** Why a healthy cluster may have no data here. */
  mayBeEmpty?: string;
}

/** Lists the queries of all panels, variables and annotations. Data source variables have no query. */
export function listQueries(dashboard: Dashboard, values: VariableValues): ListedQuery[] {
  const uid = dashboard.uid ?? "";
  const panels = (dashboard.panels ?? []).flatMap((panel) => (isRow(panel) ? panel.panels : [panel]));
  const queries = [
    ...panels.flatMap(panelQueries),
    ...(dashboard.templating.list ?? []).flatMap(variableQuery),
    ...(dashboard.annotations.list ?? []).flatMap(annotationQuery),
  ];
  return queries.map((query) => ({ ...query, dashboard: uid, expression: substitute(query.expression, values) }));
}

type PanelQuery = Omit<ListedQuery, "dashboard">;

function isRow(panel: Panel | RowPanel): panel is RowPanel {
  return panel.type === "row";
}

function panelQueries({ id, title = "", targets = [], fieldConfig }: Panel): PanelQuery[] {
  // The SDK types queries for any data source; all of ours are Prometheus queries.
  return (targets as dataquery[]).map(({ expr, refId, instant }) => ({
    from: "panel",
    title,
    ...(id === undefined ? {} : { panel: id }),
    refId,
    expression: expr,
    instant: instant === true,
    ...(fieldConfig?.defaults.noValue === undefined ? {} : { mayBeEmpty: fieldConfig.defaults.noValue }),
  }));
}

function variableQuery({ name, query }: VariableModel): PanelQuery[] {
  const [, expression, label] = typeof query === "string" ? (/^label_values\((.+), (\w+)\)$/.exec(query) ?? []) : [];
  if (expression === undefined || label === undefined) return [];
  return [{ from: "variable", title: name, expression, instant: true, label }];
}

function annotationQuery({ name, expr }: AnnotationQuery): PanelQuery[] {
  if (expr === undefined) return [];
  const query: PanelQuery = { from: "annotation", title: name, expression: expr, instant: false };
  return [expr.startsWith(`${alertSeries.name}{`) ? { ...query, mayBeEmpty: "no alert is firing" } : query];
}

function substitute(expression: string, { cluster, node = ".+", rateInterval = "1m" }: VariableValues): string {
  const replacements: Readonly<Record<string, string>> = {
    $cluster: cluster,
    $node: node,
    $__rate_interval: rateInterval,
  };
  return expression.replaceAll(/\$\w+/g, (variable) => {
    const value = replacements[variable];
    if (value === undefined) throw new Error(`unknown variable ${variable}: ${expression}`);
    return value;
  });
}
