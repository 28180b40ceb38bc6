/** One constructor per kind of panel, with its default unit and size. */
import {
  units,
  type BarsPanel,
  type GaugePanel,
  type StatesPanel,
  type StatPanel,
  type TablePanel,
  type TimeSeriesPanel,
} from "../definition.ts";

type DefaultedField = "unit" | "width" | "height";

type Options<Panel> = Omit<Panel, "kind" | "title" | DefaultedField> &
  Partial<Pick<Panel, DefaultedField & keyof Panel>>;

export function timeSeries(title: string, options: Options<TimeSeriesPanel>): TimeSeriesPanel {
  return { kind: "time-series", title, unit: units.number, width: 8, height: 8, ...options };
}

export function stat(title: string, options: Options<StatPanel>): StatPanel {
  return { kind: "stat", title, unit: units.number, width: 4, height: 4, ...options };
}

/** Displays a ratio from 0 to 1. */
export function gauge(title: string, options: Options<GaugePanel>): GaugePanel {
  return { kind: "gauge", title, unit: units.share, minimum: 0, maximum: 1, width: 4, height: 4, ...options };
}

export function bars(title: string, options: Options<BarsPanel>): BarsPanel {
  return { kind: "bars", title, unit: units.number, minimum: 0, width: 8, height: 8, ...options };
}

export function states(title: string, options: Options<StatesPanel>): StatesPanel {
  return { kind: "states", title, unit: units.number, width: 12, height: 6, ...options };
}

export function table(title: string, options: Options<TablePanel>): TablePanel {
  return { kind: "table", title, width: 12, height: 8, ...options };
}
