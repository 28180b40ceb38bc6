/** The dashboards of a system. */
import type { Dashboard } from "@grafana/grafana-foundation-sdk/dashboard";
import { metricsOf, systems, type SystemName } from "@quorumkit/schema";
import { backupsDashboard } from "./definitions/backups.ts";
import { clusterDashboard } from "./definitions/cluster.ts";
import { consensusDashboard } from "./definitions/consensus.ts";
import { faultToleranceDashboard } from "./definitions/fault-tolerance.ts";
import { loadBalancerDashboard } from "./definitions/load-balancer.ts";
import { nodeDashboard } from "./definitions/node.ts";
import { sloDashboard } from "./definitions/slo.ts";
import { regionsDashboard } from "./definitions/regions.ts";
import type { AlertSettings, DashboardContext } from "./definition.ts";
import { buildDashboard } from "./kit/dashboard.ts";
import { createSelectors } from "./kit/query.ts";
import { workloadDashboards } from "./workloads/index.ts";

/** The settings that the dashboards depend on. */
export interface DashboardOptions {
  system: SystemName;
  /** `observability.alerts` of the spec. Panels draw its thresholds as lines. */
  alerts: AlertSettings;
  /** Base URL of the runbooks; `/<Alert>.md` is appended. */
  runbooks: string;
  /** Which supporting services export metrics, and whether the nodes run libp2p. Each defaults to true. */
  parts?: { loadBalancer?: boolean; nginxExporter?: boolean; nodeExporter?: boolean; peerToPeer?: boolean };
  /** Whether the cluster has standbys in other regions. Default: false. */
  standbys?: boolean;
}

/** Returns a system's dashboards, the overview first. The result is deterministic and the uids are stable. */
export function dashboardsFor({ system, alerts, runbooks, parts = {}, standbys }: DashboardOptions): Dashboard[] {
  const { loadBalancer = true, nginxExporter = true, nodeExporter = true, peerToPeer = true } = parts;
  const context: DashboardContext = {
    system,
    metrics: metricsOf(system),
    select: createSelectors(system),
    alerts,
    nodeExporter,
    nginx: nginxExporter,
    peerToPeer,
  };
  const definitions = [
    clusterDashboard,
    consensusDashboard,
    nodeDashboard,
    ...(workloadDashboards[systems[system].workload] ?? []),
    ...(loadBalancer ? [loadBalancerDashboard] : []),
    faultToleranceDashboard,
    backupsDashboard,
    ...(standbys === true ? [regionsDashboard] : []),
    sloDashboard,
  ];
  return definitions.map((define) => buildDashboard(define(context), context, runbooks.replace(/\/+$/, "")));
}
