/** The node's services and the storage components that all parts of the workload share. */
import type { WorkloadContext } from "../workload.ts";
import type { Committer } from "./committer.ts";
import type { LedgerReader } from "./ledger.ts";
import type { MaintenanceMode } from "./maintenance.ts";
import type { TaskMetrics } from "./metrics.ts";
import type { TaskSettings } from "./settings.ts";
import type { TaskReader } from "./task-reader.ts";
import type { TransitionWriter } from "./transition-writer.ts";

export type NodeServices = Pick<WorkloadContext, "nodeId" | "store" | "log" | "now" | "outOfStep" | "term">;

export interface TaskContext extends NodeServices {
  settings: () => TaskSettings;
  metrics: TaskMetrics;
  committer: Committer;
  reader: TaskReader;
  writer: TransitionWriter;
  ledgers: LedgerReader;
  maintenance: MaintenanceMode;
}
