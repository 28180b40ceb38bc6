/** The dashboard for a cluster with standby regions, as seen from this region. */
import {
  units,
  type DashboardDefinition,
  type DashboardContext,
  type PanelDefinition,
  type Row,
} from "../definition.ts";
import { stat, timeSeries } from "../kit/panel-kinds.ts";
import { maximum, minimum } from "../kit/query.ts";
import { badFrom, neutral, yesOrNo } from "../kit/thresholds.ts";

const noDrill = "No failover has been drilled yet.";

export function regionsDashboard(context: DashboardContext): DashboardDefinition {
  return {
    name: "regions",
    title: "Regions",
    description: "Does some region take writes, could this one take over, and what would be lost then?",
    rows: [roleRow(context), replicationRow(context), drillRow(context)],
  };
}

function roleRow({ metrics: { node }, select: { nodes } }: DashboardContext): Row {
  return {
    title: "Who takes writes",
    panels: [
      stat("This region", {
        description: "The primary takes writes; a standby answers reads from its copy.",
        width: 6,
        queries: [{ expression: maximum(nodes(node.regionPrimary)), legend: "role" }],
        meanings: yesOrNo({ text: "standby", color: "blue" }, { text: "primary", color: "green" }),
      }),
      stat("Lease of the primary", {
        description: "Whether some region renews it. Where none does, none takes writes.",
        width: 6,
        queries: [{ expression: maximum(nodes(node.regionPrimaryAlive)), legend: "lease" }],
        meanings: yesOrNo({ text: "not renewed", color: "red" }, { text: "renewed", color: "green" }),
        alerts: ["RegionNoPrimary"],
      }),
      stat("Witnesses", {
        description: "Whether the majority that keeps who the primary is answers this region.",
        width: 6,
        queries: [{ expression: maximum(nodes(node.regionWitnessed)), legend: "witnesses" }],
        meanings: yesOrNo({ text: "silent", color: "red" }, { text: "answer", color: "green" }),
        alerts: ["RegionWitnessesUnreachable"],
      }),
      stat("Epoch", {
        description: "Each switch and each failover adds one.",
        width: 6,
        queries: [{ expression: maximum(nodes(node.regionEpoch)), legend: "epoch" }],
        thresholds: neutral(),
        trend: true,
      }),
      timeSeries("Witness availability", {
        description: "1 if a node of this region can read the lease through the witness. Writes need two of three.",
        width: 18,
        minimum: 0,
        queries: [{ expression: `max by (witness) (${nodes(node.regionWitnessUp)})`, legend: "{{witness}}" }],
        alerts: ["RegionWitnessDown"],
      }),
      stat("Primaries", {
        description:
          "Regions that accept writes, among those that this region reaches. More than one is a split brain.",
        width: 6,
        queries: [{ expression: maximum(nodes(node.regionPrimaries)), legend: "primaries" }],
        thresholds: badFrom(2, "red"),
        alerts: ["RegionMultiplePrimaries"],
      }),
    ],
  };
}

function replicationRow({ metrics: { node }, select: { nodes } }: DashboardContext): Row {
  return {
    title: "The copy",
    panels: [
      timeSeries("Lag", {
        description: "What a failover to this region would lose; 0 in the primary. A gap: there was no whole copy.",
        unit: units.seconds,
        width: 18,
        minimum: 0,
        queries: [
          { expression: `${minimum(nodes(node.regionLag))} < +Inf`, legend: "lag" },
          { expression: maximum(nodes(node.regionLagThreshold)), legend: "threshold" },
        ],
        alerts: ["RegionLagging", "RegionLagUnknown"],
      }),
      stat("Writes set aside", {
        description: "Unreplicated writes that this region has listed after a failover, including uncertain ones.",
        unit: units.count,
        width: 6,
        queries: [{ expression: maximum(nodes(node.regionSetAside)), legend: "writes" }],
        thresholds: badFrom(1, "orange"),
        alerts: ["RegionWritesSetAside"],
      }),
    ],
  };
}

function drillRow({ metrics: { node }, select: { nodes } }: DashboardContext): Row {
  const common = { width: 6, mayBeEmpty: noDrill };
  const targetPanel = (title: string, description: string, measured: string, target: string): PanelDefinition =>
    timeSeries(title, {
      ...common,
      description,
      unit: units.seconds,
      minimum: 0,
      queries: [
        { expression: maximum(nodes(measured)), legend: "measured" },
        { expression: maximum(nodes(target)), legend: "target" },
      ],
      alerts: ["RegionDrillOverTarget"],
    });
  return {
    title: "Drills",
    panels: [
      stat("Latest drill", {
        ...common,
        description: "Whether another region took over and gave the primary back.",
        queries: [{ expression: maximum(nodes(node.regionDrillSucceeded)), legend: "drill" }],
        meanings: yesOrNo({ text: "failed", color: "red" }, { text: "succeeded", color: "green" }),
        alerts: ["RegionDrillFailed"],
      }),
      stat("Since the latest drill", {
        ...common,
        description: "Whatever came of it.",
        unit: units.seconds,
        queries: [{ expression: `time() - ${maximum(nodes(node.regionDrillLastRun))}`, legend: "age" }],
        thresholds: neutral(),
      }),
      targetPanel(
        "Recovery point (RPO)",
        "What the drill would have lost.",
        node.regionDrillRecoveryPoint,
        node.regionRpoTarget,
      ),
      targetPanel(
        "Recovery time (RTO)",
        "How long no region took writes.",
        node.regionDrillRecoveryTime,
        node.regionRtoTarget,
      ),
    ],
  };
}
