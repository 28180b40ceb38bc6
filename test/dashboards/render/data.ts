/** Fetches a dashboard's data from the Prometheus of a live cluster. */
import type { Dashboard, Panel, RowPanel } from "@grafana/grafana-foundation-sdk/dashboard";
import { listQueries, type ListedQuery } from "@quorumkit/dashboards";
import type { RunningPrometheus, Series } from "../../support/prometheus.ts";

export interface TimeRange {
  start: Date;
  end: Date;
  /** Seconds between two points. */
  step: number;
}

/** A query's series, with their legend names. */
export interface QueryResult {
  refId: string;
  series: (Series & { name: string })[];
}

/** A panel and its query results. */
export interface PanelData {
  panel: Panel;
  answers: QueryResult[];
}

/** A point in time that is marked in every time series panel. */
export interface Annotation {
  /** Seconds since the epoch. */
  at: number;
  color: string;
}

/** A dashboard with all of its data. */
export interface DashboardData {
  dashboard: Dashboard;
  rows: RowPanel[];
  panels: PanelData[];
  marks: Annotation[];
  shown: TimeRange;
  cluster: string;
}

/** Runs all queries of a dashboard. */
export async function queryDashboard(
  dashboard: Dashboard,
  prometheus: Pick<RunningPrometheus, "query" | "queryRange">,
  cluster: string,
  shown: TimeRange,
): Promise<DashboardData> {
  const queries = listQueries(dashboard, { cluster, rateInterval: "20s" });
  const runQuery = async ({ expression, instant }: ListedQuery): Promise<Series[]> => {
    if (!instant) return prometheus.queryRange(expression, shown.start, shown.end, shown.step);
    const samples = await prometheus.query(expression, shown.end);
    return samples.map(({ labels, at, value }) => ({ labels, values: [{ at, value }] }));
  };
  const all = dashboard.panels ?? [];
  const panels = await Promise.all(
    all.filter(isPanel).map(async (panel): Promise<PanelData> => {
      const own = queries.filter((query) => query.from === "panel" && query.panel === panel.id);
      const responses = own.map(async (query, position): Promise<QueryResult> => {
        const legend = (panel.targets as unknown as { legendFormat?: string }[])[position]?.legendFormat ?? "";
        const series = (await runQuery(query)).map((found) => ({ ...found, name: formatLegend(legend, found.labels) }));
        return { refId: query.refId ?? "", series };
      });
      return { panel, answers: await Promise.all(responses) };
    }),
  );
  const marks = await Promise.all(
    queries
      .filter(({ from }) => from === "annotation")
      .map(async (query) => toAnnotations(dashboard, query, await runQuery(query), shown)),
  );
  return {
    dashboard,
    rows: all.filter((panel) => panel.type === "row") as RowPanel[],
    panels,
    marks: marks.flat(),
    shown,
    cluster,
  };
}

function isPanel(panel: Panel | RowPanel): panel is Panel {
  return panel.type !== "row";
}

function formatLegend(legend: string, labels: Readonly<Record<string, string>>): string {
  return legend.replaceAll(/\{\{(\w+)\}\}/g, (_whole, label: string) => labels[label] ?? "");
}

/** Marks the times at which a value changes to 1, or the times that the values themselves specify. */
function toAnnotations(
  { annotations }: Dashboard,
  { title }: ListedQuery,
  series: readonly Series[],
  shown: TimeRange,
): Annotation[] {
  const annotation = annotations.list?.find(({ name }) => name === title);
  const color = annotation?.iconColor ?? "text";
  const valueIsTime = (annotation as { useValueForTime?: boolean } | undefined)?.useValueForTime === true;
  const times = series.flatMap(({ values }) =>
    valueIsTime
      ? values.map(({ value }) => value / 1000)
      : values.filter(({ value }, index) => value === 1 && values[index - 1]?.value !== 1).map(({ at }) => at),
  );
  return [...new Set(times)]
    .filter((at) => at > shown.start.getTime() / 1000 && at < shown.end.getTime() / 1000)
    .map((at) => ({ at, color }));
}
