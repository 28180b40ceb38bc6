/** The registry of the workloads that have dashboards. */
import type { WorkloadName } from "@quorumkit/schema/internal/workloads.ts";
import type { DashboardDefinition, DashboardContext } from "../definition.ts";
import { inferenceDashboard } from "./inference/board.ts";
import { tasksDashboard } from "./tasks/board.ts";

export const workloadDashboards: Readonly<
  Partial<Record<WorkloadName, readonly ((context: DashboardContext) => DashboardDefinition)[]>>
> = {
  inference: [inferenceDashboard],
  tasks: [tasksDashboard],
};
