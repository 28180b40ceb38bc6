/** Positions panels on Grafana's 24-column grid. */
import { RowBuilder, type GridPos } from "@grafana/grafana-foundation-sdk/dashboard";
import type { PanelDefinition, Row } from "../definition.ts";

const columns = 24;

interface PlacedRow {
  heading: RowBuilder;
  panels: { definition: PanelDefinition; id: number; grid: GridPos }[];
}

/** Places panels from left to right. A panel that does not fit starts a new line below the tallest panel of the previous one. */
export function layoutRows(rows: readonly Row[]): PlacedRow[] {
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
