/** The dashboards of a system. */
import type { Dashboard } from "@grafana/grafana-foundation-sdk/dashboard";
import { metricsOf, systems, type SystemName } from "@quorumkit/schema";
import { backupsBoard } from "./boards/backups.ts";
import { clusterBoard } from "./boards/cluster.ts";
import { consensusBoard } from "./boards/consensus.ts";
import { faultToleranceBoard } from "./boards/fault-tolerance.ts";
import { loadBalancerBoard } from "./boards/load-balancer.ts";
import { nodeBoard } from "./boards/node.ts";
import { objectivesBoard } from "./boards/objectives.ts";
import { regionsBoard } from "./boards/regions.ts";
import type { AlertSettings, BoardContext } from "./definition.ts";
import { dashboardOf } from "./kit/dashboard.ts";
import { selectorsOf } from "./kit/query.ts";
import { workloadBoards } from "./workloads/index.ts";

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
  const context: BoardContext = {
    system,
    metrics: metricsOf(system),
    select: selectorsOf(system),
    alerts,
    machine: nodeExporter,
    nginx: nginxExporter,
    peerToPeer,
  };
  const boards = [
    clusterBoard,
    consensusBoard,
    nodeBoard,
    ...(workloadBoards[systems[system].workload] ?? []),
    ...(loadBalancer ? [loadBalancerBoard] : []),
    faultToleranceBoard,
    backupsBoard,
    ...(standbys === true ? [regionsBoard] : []),
    objectivesBoard,
  ];
  return boards.map((board) => dashboardOf(board(context), context, runbooks.replace(/\/+$/, "")));
}
