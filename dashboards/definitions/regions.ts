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

const noDrill = "no failover drill has run yet";

export function regionsDashboard(context: DashboardContext): DashboardDefinition {
  return {
    name: "regions",
    title: "Regions",
    description: "The primary lease, witnesses, replication lag and failover drills, as seen from this region.",
    rows: [roleRow(context), replicationRow(context), drillRow(context)],
  };
}

function roleRow({ metrics: { node }, select: { nodes } }: DashboardContext): Row {
  return {
    title: "Primary and witnesses",
    panels: [
      stat("This region", {
        description: "The primary accepts writes. A standby serves reads from its replica.",
        width: 6,
        queries: [{ expression: maximum(nodes(node.regionPrimary)), legend: "role" }],
        mappings: yesOrNo({ text: "standby", color: "blue" }, { text: "primary", color: "green" }),
      }),
      stat("Primary lease", {
        description: "Whether a region is renewing the primary lease. If none is, all regions reject writes.",
        width: 6,
        queries: [{ expression: maximum(nodes(node.regionPrimaryAlive)), legend: "lease" }],
        mappings: yesOrNo({ text: "not renewed", color: "red" }, { text: "renewed", color: "green" }),
        alerts: ["RegionNoPrimary"],
      }),
      stat("Witnesses", {
        description:
          "Whether this region can reach a majority of the witnesses, which record which region is the primary.",
        width: 6,
        queries: [{ expression: maximum(nodes(node.regionWitnessed)), legend: "witnesses" }],
        mappings: yesOrNo({ text: "unreachable", color: "red" }, { text: "reachable", color: "green" }),
        alerts: ["RegionWitnessesUnreachable"],
      }),
      stat("Epoch", {
        description: "Increases by one with each switchover and failover.",
        width: 6,
        queries: [{ expression: maximum(nodes(node.regionEpoch)), legend: "epoch" }],
        thresholds: neutral(),
        trend: true,
      }),
      stat("Primary serves alone", {
        description:
          "The first region serves without the witnesses until all three regions are deployed. Until then, there is no regional failover.",
        width: 6,
        queries: [{ expression: maximum(nodes(node.regionPrimaryAlone)), legend: "alone" }],
        mappings: yesOrNo({ text: "no", color: "green" }, { text: "yes: no failover", color: "orange" }),
        alerts: ["RegionFailoverNotArmed"],
      }),
      timeSeries("Witness availability", {
        description: "1 if a node of this region can read the lease through the witness. Writes need two of three.",
        width: 12,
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
    title: "Replication",
    panels: [
      timeSeries("Replication lag", {
        description:
          "The writes that a failover to this region would lose, in seconds. It is 0 in the primary. A gap means that the copy was incomplete.",
        unit: units.seconds,
        width: 18,
        minimum: 0,
        queries: [
          { expression: `${minimum(nodes(node.regionLag))} < +Inf`, legend: "lag" },
          { expression: maximum(nodes(node.regionLagThreshold)), legend: "threshold" },
        ],
        alerts: ["RegionLagging", "RegionLagUnknown"],
      }),
      stat("Unreplicated writes", {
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
    title: "Failover drills",
    panels: [
      stat("Latest drill", {
        ...common,
        description: "Whether the latest drill failed over to another region and switched back.",
        queries: [{ expression: maximum(nodes(node.regionDrillSucceeded)), legend: "drill" }],
        mappings: yesOrNo({ text: "failed", color: "red" }, { text: "succeeded", color: "green" }),
        alerts: ["RegionDrillFailed"],
      }),
      stat("Time since latest drill", {
        ...common,
        description: "Time since the latest drill, whether it succeeded or failed.",
        unit: units.seconds,
        queries: [{ expression: `time() - ${maximum(nodes(node.regionDrillLastRun))}`, legend: "age" }],
        thresholds: neutral(),
      }),
      targetPanel(
        "Recovery point (RPO)",
        "The window of writes that a real failover would have lost.",
        node.regionDrillRecoveryPoint,
        node.regionRpoTarget,
      ),
      targetPanel(
        "Recovery time (RTO)",
        "How long no region accepted writes.",
        node.regionDrillRecoveryTime,
        node.regionRtoTarget,
      ),
    ],
  };
}
