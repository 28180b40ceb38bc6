/** Rows for etcd: its database and its process. */
import { units, type DashboardContext, type Row } from "../definition.ts";
import { bars, stat, table, timeSeries } from "../kit/panel-kinds.ts";
import { maximum, minimum, rate, sum } from "../kit/query.ts";
import { badBelow, badFrom, yesOrNo } from "../kit/thresholds.ts";

export function databaseRow({
  metrics: { node, engine },
  select: { nodes, chosen },
  alerts: { thresholds },
}: DashboardContext): Row {
  const quotaUsage = `${maximum(chosen(engine.databaseSize), "instance")} / ${maximum(chosen(engine.quota), "instance")}`;
  return {
    title: "Database",
    panels: [
      stat("Writes are taken", {
        description: "Whether every node's store takes writes.",
        height: 8,
        queries: [{ expression: minimum(nodes(node.storeHealthy)), legend: "stores" }],
        meanings: yesOrNo({ text: "not by all", color: "red" }, { text: "by all", color: "green" }),
        alerts: ["StoreUnhealthy"],
      }),
      bars("Quota in use", {
        width: 6,
        description: "At the quota the database takes no writes. Compaction and defragmentation make room.",
        unit: units.share,
        maximum: 1,
        queries: [{ expression: quotaUsage, legend: "{{instance}}" }],
        thresholds: badFrom(thresholds.quotaUsage),
        alerts: ["QuotaUsage"],
      }),
      timeSeries("Size of the database", {
        width: 7,
        description: "On the disk, and what of it is in use: a defragmentation frees the rest.",
        unit: units.bytes,
        queries: [
          { expression: maximum(chosen(engine.databaseSize), "instance"), legend: "{{instance}}" },
          { expression: maximum(chosen(engine.databaseSizeInUse), "instance"), legend: "{{instance}} in use" },
        ],
      }),
      timeSeries("Keys and watches", {
        width: 7,
        description: "Live keys of the store, and open watches of clients.",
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

export function engineRow({ metrics: { engine }, select: { chosen } }: DashboardContext): Row {
  return {
    title: "Engine",
    panels: [
      timeSeries("Processor of etcd", {
        description: "Cores in use.",
        decimals: 2,
        width: 6,
        queries: [{ expression: sum(rate(chosen(engine.cpuSeconds)), "instance"), legend: "{{instance}}" }],
      }),
      timeSeries("Memory of etcd", {
        description: "Resident memory.",
        unit: units.bytes,
        width: 6,
        queries: [{ expression: maximum(chosen(engine.residentMemory), "instance"), legend: "{{instance}}" }],
      }),
      timeSeries("Open files of etcd", {
        description: "Files and connections.",
        unit: units.count,
        width: 6,
        queries: [{ expression: maximum(chosen(engine.openFiles), "instance"), legend: "{{instance}}" }],
      }),
      table("Engines", {
        description: "Whether each member's etcd answers, and how often it was started again.",
        width: 6,
        labels: [{ name: "instance", title: "Node" }],
        columns: [
          {
            title: "Up",
            expression: maximum(chosen(engine.up), "instance"),
            thresholds: badBelow(1),
          },
          { title: "Restarts", expression: maximum(chosen(engine.restarts), "instance") },
        ],
        alerts: ["EngineDown", "EngineRestarting"],
      }),
    ],
  };
}
