/** Grafana's colors in its dark theme. */
import type { FieldConfig } from "@grafana/grafana-foundation-sdk/dashboard";

const named: Readonly<Record<string, string>> = {
  green: "#73bf69",
  yellow: "#fade2a",
  orange: "#ff9830",
  red: "#f2495c",
  blue: "#5794f2",
  purple: "#b877d9",
  text: "#ccccdc",
};

const palette = ["#73bf69", "#fade2a", "#5794f2", "#ff9830", "#f2495c", "#b877d9", "#8ab8ff", "#ffa6b0", "#96d98d"];

/** Resolves a Grafana color name. */
export function resolveColor(name: string): string {
  return named[name] ?? name;
}

export function seriesColor(position: number): string {
  return palette[position % palette.length] ?? "#73bf69";
}

/** Returns a value's text and color according to its field's mappings and thresholds. */
export function resolveDisplay(
  value: number,
  field: Pick<FieldConfig, "mappings" | "thresholds">,
): {
  text?: string;
  color: string;
} {
  for (const mapping of field.mappings ?? []) {
    const found = (mapping.options as Record<string, { text?: string; color?: string } | undefined>)[String(value)];
    if (found?.text !== undefined) return { text: found.text, color: resolveColor(found.color ?? "text") };
  }
  const step = field.thresholds?.steps.findLast(({ value: from }) => from === null || value >= from);
  return { color: resolveColor(step?.color ?? "text") };
}
