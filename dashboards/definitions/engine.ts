/** Rows for etcd: its database and its process. */
import { units, type DashboardContext, type Row } from "../definition.ts";
import { bars, stat, table, timeSeries } from "../kit/panel-kinds.ts";
import { maxBy, maximum, minimum, rate, sum, sumBy } from "../kit/query.ts";
import { badBelow, badFrom, yesOrNo } from "../kit/thresholds.ts";

export function databaseRow({
  metrics: { node, engine },
  select: { nodes, selected },
  alerts: { thresholds },
}: DashboardContext): Row {
  const quotaUsage = `${maximum(selected(engine.databaseSize), "instance")} / ${maximum(selected(engine.quota), "instance")}`;
  return {
    title: "Database",
    panels: [
      stat("Store health", {
        description: "Whether the store of every node accepts writes.",
        height: 8,
        queries: [{ expression: minimum(nodes(node.storeHealthy)), legend: "stores" }],
        mappings: yesOrNo({ text: "unhealthy", color: "red" }, { text: "healthy", color: "green" }),
        alerts: ["StoreUnhealthy"],
      }),
      bars("Quota usage", {
        width: 6,
        description: "At the quota, the database rejects writes. Compaction and defragmentation free space.",
        unit: units.share,
        maximum: 1,
        queries: [{ expression: quotaUsage, legend: "{{instance}}" }],
        thresholds: badFrom(thresholds.quotaUsage),
        alerts: ["QuotaUsage"],
      }),
      timeSeries("Database size", {
        width: 7,
        description: "Total size on disk, and the size in use. Defragmentation reclaims the difference.",
        unit: units.bytes,
        queries: [
          maxBy(selected(engine.databaseSize), "instance"),
          { expression: maximum(selected(engine.databaseSizeInUse), "instance"), legend: "{{instance}} in use" },
        ],
      }),
      timeSeries("Keys and watches", {
        width: 7,
        description: "Keys in the store, and open client watches.",
        unit: units.count,
        queries: [
          { expression: maximum(nodes(node.keys)), legend: "keys" },
          { expression: sum(nodes(node.watches)), legend: "watches" },
        ],
        alerts: ["WatchesNearLimit"],
      }),
    ],
  };
}

export function engineRow({ metrics: { engine }, select: { selected } }: DashboardContext): Row {
  return {
    title: "etcd",
    panels: [
      timeSeries("etcd CPU", {
        description: "CPU cores in use.",
        decimals: 2,
        width: 6,
        queries: [sumBy(rate(selected(engine.cpuSeconds)), "instance")],
      }),
      timeSeries("etcd memory", {
        description: "Resident memory.",
        unit: units.bytes,
        width: 6,
        queries: [maxBy(selected(engine.residentMemory), "instance")],
      }),
      timeSeries("etcd file descriptors", {
        description: "Open files and connections.",
        unit: units.count,
        width: 6,
        queries: [maxBy(selected(engine.openFiles), "instance")],
      }),
      table("etcd status", {
        description: "Whether each member's etcd is responding, and how often it has restarted.",
        width: 6,
        labels: [{ name: "instance", title: "Node" }],
        columns: [
          {
            title: "Up",
            expression: maximum(selected(engine.up), "instance"),
            thresholds: badBelow(1),
          },
          { title: "Restarts", expression: maximum(selected(engine.restarts), "instance") },
        ],
        alerts: ["EngineDown", "EngineRestarting"],
      }),
    ],
  };
}
