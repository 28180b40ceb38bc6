/** The node's services and the storage components that all parts of the workload share. */
import type { WorkloadContext } from "../workload.ts";
import type { Committer } from "./committer.ts";
import type { LedgerReader } from "./ledger.ts";
import type { MaintenanceMode } from "./maintenance.ts";
import type { TaskMetrics } from "./metrics.ts";
import type { RecentTasks } from "./recent-tasks.ts";
import type { TaskSettings } from "./settings.ts";
import type { TaskReader } from "./task-reader.ts";
import type { TransitionWriter } from "./transition-writer.ts";
import type { TypeCounts } from "./types/type-counts.ts";
import type { TypePolicies } from "./types/type-policies.ts";

export type NodeServices = Pick<
  WorkloadContext,
  "nodeId" | "store" | "localStore" | "log" | "now" | "outOfStep" | "term" | "cluster" | "permits" | "deletionPause"
>;

export interface TaskContext extends NodeServices {
  settings: () => TaskSettings;
  metrics: TaskMetrics;
  committer: Committer;
  reader: TaskReader;
  recent: RecentTasks;
  writer: TransitionWriter;
  ledgers: LedgerReader;
  maintenance: MaintenanceMode;
  policies: TypePolicies;
  counts: TypeCounts;
}
