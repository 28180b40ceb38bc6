/**
 * The SDK's types as serialized JSON: without methods, with enums as their values, and with the SDK's `any` fields replaced
 * by its specific types.
 */
import type * as bargauge from "@grafana/grafana-foundation-sdk/bargauge";
import type {
  Dashboard,
  FieldConfig,
  FieldConfigSource,
  Panel,
  RowPanel,
} from "@grafana/grafana-foundation-sdk/dashboard";
import type * as gauge from "@grafana/grafana-foundation-sdk/gauge";
import type * as prometheus from "@grafana/grafana-foundation-sdk/prometheus";
import type * as stat from "@grafana/grafana-foundation-sdk/stat";
import type * as statetimeline from "@grafana/grafana-foundation-sdk/statetimeline";
import type * as table from "@grafana/grafana-foundation-sdk/table";
import type * as timeseries from "@grafana/grafana-foundation-sdk/timeseries";
import type { PrometheusAnnotation } from "../kit/prometheus-annotation.ts";

type Method = (...values: never[]) => unknown;

type Json<Value> = 0 extends 1 & Value
  ? Value
  : Value extends string
    ? `${Value}`
    : Value extends readonly (infer Item)[]
      ? Json<Item>[]
      : Value extends object
        ? { [Key in keyof Value as Value[Key] extends Method ? never : Key]: Json<Value[Key]> }
        : Value;

type PanelOf<Type extends string, Options, Custom> = Json<
  Omit<Panel, "type" | "options" | "targets" | "fieldConfig">
> & {
  type: Type;
  options: Json<Options>;
  targets: Json<prometheus.dataquery>[];
  fieldConfig: Json<Omit<FieldConfigSource, "defaults">> & {
    defaults: Json<Omit<FieldConfig, "custom">> & { custom?: Json<Custom> };
  };
};

type AnyPanel =
  | PanelOf<"timeseries", timeseries.Options, timeseries.FieldConfig>
  | PanelOf<"stat", stat.Options, never>
  | PanelOf<"gauge", gauge.Options, never>
  | PanelOf<"bargauge", bargauge.Options, never>
  | PanelOf<"state-timeline", statetimeline.Options, statetimeline.FieldConfig>
  | PanelOf<"table", table.Options, table.FieldConfig>
  | Json<RowPanel>;

export type EmittedDashboard = Json<Omit<Dashboard, "panels" | "annotations">> & {
  panels: AnyPanel[];
  annotations: { list: Json<PrometheusAnnotation>[] };
};
