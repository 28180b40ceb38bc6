/** The registry of the workloads that have dashboards. */
import type { WorkloadName } from "@quorumkit/schema/internal/workloads.ts";
import type { DashboardDefinition, DashboardContext } from "../definition.ts";
import { artifactsDashboard } from "./artifacts/dashboard.ts";
import { inferenceDashboard } from "./inference/dashboard.ts";
import { tasksDashboard } from "./tasks/dashboard.ts";
import { vectorsDashboard } from "./vectors/dashboard.ts";

export const workloadDashboards: Readonly<
  Partial<Record<WorkloadName, readonly ((context: DashboardContext) => DashboardDefinition)[]>>
> = {
  inference: [inferenceDashboard],
  tasks: [tasksDashboard],
  vectors: [vectorsDashboard],
  artifacts: [artifactsDashboard],
};
