/** One row per label set and one column per query, named and ordered by the panel's transformations. */
import type { FieldConfig, Panel } from "@grafana/grafana-foundation-sdk/dashboard";
import type { Options as TableOptions } from "@grafana/grafana-foundation-sdk/table";
import { resolveDisplay } from "./colors.ts";
import type { PanelData } from "./data.ts";
import { noData } from "./stats.ts";
import { format } from "./format.ts";
import { escape } from "./text.ts";

interface Organize {
  excludeByName: Record<string, boolean>;
  indexByName: Record<string, number>;
  renameByName: Record<string, string>;
}

type Line = Record<string, string | number>;

/** Renders a `table` panel. */
export function table(data: PanelData, height: number): string {
  const { panel, answers: responses } = data;
  const organize = panel.transformations?.find(({ id }) => id === "organize")?.options as Organize;
  const lines = merge(responses);
  if (lines.length === 0) return noData(data);
  const columns = Object.entries(organize.indexByName)
    .sort(([, a], [, b]) => a - b)
    .map(([field]) => ({ field, title: organize.renameByName[field] ?? field }));
  const [sort] = (panel.options as TableOptions).sortBy ?? [];
  const sorted = columns.find(({ title }) => title === sort?.displayName)?.field;
  if (sorted !== undefined) lines.sort((a, b) => Number(b[sorted] ?? -1) - Number(a[sorted] ?? -1));
  const maxRows = Math.floor((height - 32) / 27);
  const rows = lines.slice(0, maxRows).map((line) => {
    const cells = columns.map(({ field, title }) => cell(line[field], getFieldConfig(panel, title)));
    return `<tr>${cells.join("")}</tr>`;
  });
  const numeric = new Set(columns.filter(({ field }) => field.startsWith("Value")).map(({ field }) => field));
  const heads = columns.map(
    ({ field, title }) => `<th${numeric.has(field) ? ' class="number"' : ""}>${escape(title)}</th>`,
  );
  return `<table class="data"><tr>${heads.join("")}</tr>${rows.join("")}</table>`;
}

function merge(responses: PanelData["answers"]): Line[] {
  const lines = new Map<string, Line>();
  for (const { refId, series } of responses) {
    const field = responses.length === 1 ? "Value" : `Value #${refId}`;
    for (const { labels, values } of series) {
      const key = JSON.stringify(Object.entries(labels).sort());
      const value = values.at(-1)?.value;
      lines.set(key, { ...labels, ...lines.get(key), ...(value === undefined ? {} : { [field]: value }) });
    }
  }
  return [...lines.values()];
}

function getFieldConfig({ fieldConfig }: Panel, title: string): FieldConfig & { colored: boolean } {
  const properties = fieldConfig?.overrides.find(({ matcher }) => matcher.options === title)?.properties ?? [];
  const values = Object.fromEntries(properties.map(({ id, value }) => [id, value as unknown]));
  return { ...(values as FieldConfig), colored: "custom.cellOptions" in values };
}

function cell(value: string | number | undefined, field: FieldConfig & { colored: boolean }): string {
  if (typeof value !== "number") return `<td>${escape(value ?? "")}</td>`;
  const { text = format(value, field.unit ?? "none", field.decimals), color } = resolveDisplay(value, field);
  return `<td class="number"${field.colored ? ` style="color:${color}"` : ""}>${escape(text)}</td>`;
}
