/** Dashboard definitions as plain data. kit/panel.ts converts them to Grafana panels. */
import type { ClusterSpec, SystemMetrics, SystemName } from "@quorumkit/schema";
import type { Selectors } from "./kit/query.ts";

/** Grafana's unit IDs by descriptive name. */
export const units = {
  number: "none",
  /** Abbreviated, for example 12.5 K. */
  count: "short",
  seconds: "s",
  bytes: "bytes",
  bytesPerSecond: "binBps",
  /** 0 to 1, displayed as a percentage. */
  share: "percentunit",
  requestsPerSecond: "reqps",
  perSecond: "ops",
} as const;

export type Unit = (typeof units)[keyof typeof units];

/** Grafana color names. */
export type Color = "green" | "yellow" | "orange" | "red" | "blue" | "purple" | "text";

/** The color for values at or above `from`. The first threshold has null. */
export interface Threshold {
  from: number | null;
  color: Color;
}

/** A query and its legend, which may contain labels such as `{{instance}}`. */
export interface Query {
  expression: string;
  legend: string;
}

export interface ValueMapping {
  text: string;
  color: Color;
}

interface PanelBase {
  title: string;
  /** Explains what the panel shows and how to interpret it. */
  description: string;
  unit: Unit;
  queries: readonly Query[];
  thresholds?: readonly Threshold[];
  minimum?: number;
  maximum?: number;
  decimals?: number;
  /** Related alerts. The panel links to their runbooks. */
  alerts?: readonly string[];
  /** Why a healthy cluster under load may have no data here. Displayed in the empty panel. */
  mayBeEmpty?: string;
  /** In grid columns, out of 24. */
  width: number;
  /** In grid rows of 30 pixels. */
  height: number;
}

export interface TimeSeriesPanel extends PanelBase {
  kind: "time-series";
  /** Stacked areas instead of lines. */
  stacked?: boolean;
}

export interface StatPanel extends PanelBase {
  kind: "stat";
  /** `name` displays the series name instead of its value. */
  shows?: "value" | "name";
  mappings?: Readonly<Record<string, ValueMapping>>;
  /** Adds a sparkline below the value. */
  trend?: boolean;
}

export interface GaugePanel extends PanelBase {
  kind: "gauge";
}

/** One bar per series. */
export interface BarsPanel extends PanelBase {
  kind: "bars";
}

/** A state timeline with one band per series. */
export interface StatesPanel extends PanelBase {
  kind: "states";
  mappings: Readonly<Record<string, ValueMapping>>;
}

/** One row per label set and one column per query. */
export interface TablePanel extends Omit<PanelBase, "queries" | "unit"> {
  kind: "table";
  labels: readonly { name: string; title: string }[];
  columns: readonly TableColumn[];
  /** Title of the column to sort by, in descending order. */
  sortBy?: string;
}

export interface TableColumn {
  title: string;
  expression: string;
  /** Default: a plain number. */
  unit?: Unit;
  decimals?: number;
  thresholds?: readonly Threshold[];
  mappings?: Readonly<Record<string, ValueMapping>>;
}

export type PanelDefinition = TimeSeriesPanel | StatPanel | GaugePanel | BarsPanel | StatesPanel | TablePanel;

export interface Row {
  title: string;
  panels: readonly PanelDefinition[];
}

export interface DashboardDefinition {
  /** The uid suffix. It must not change, because users bookmark it. */
  name: string;
  /** Without the system name. */
  title: string;
  description: string;
  rows: readonly Row[];
}

/** `observability.alerts` of a spec. */
export type AlertSettings = Omit<ClusterSpec["observability"]["alerts"], "rules">;

export interface DashboardContext {
  system: SystemName;
  metrics: SystemMetrics;
  select: Selectors;
  /** Panels draw the alert thresholds as lines. */
  alerts: AlertSettings;
  /** Whether host metrics are available. */
  nodeExporter: boolean;
  /** Whether nginx metrics are available. */
  nginx: boolean;
  /** Whether nodes run libp2p. */
  peerToPeer: boolean;
}
