/** The node's services and the components that all parts of the workload share. */
import type { WorkloadContext } from "../workload.ts";
import type { BulkOperations } from "./bulk/bulk-operations.ts";
import type { Engine } from "./engine/engine.ts";
import type { Ownership } from "./engine/ownership.ts";
import type { MaintenanceMode } from "./maintenance.ts";
import type { TaskMetrics } from "./metrics.ts";
import type { TaskSettings } from "./settings.ts";
import type { StoreSpace } from "./store-space.ts";
import type { TaskReader } from "./task-reader.ts";
import type { TypeCounts } from "./types/type-counts.ts";
import type { TypePolicies } from "./types/type-policies.ts";

export type NodeServices = Pick<
  WorkloadContext,
  | "nodeId"
  | "store"
  | "localStore"
  | "log"
  | "now"
  | "isPassive"
  | "term"
  | "cluster"
  | "leaderId"
  | "permits"
  | "deletionPause"
>;

export interface TaskContext extends NodeServices {
  settings: () => TaskSettings;
  metrics: TaskMetrics;
  engine: Engine;
  ownership: Ownership;
  reader: TaskReader;
  maintenance: MaintenanceMode;
  policies: TypePolicies;
  counts: TypeCounts;
  space: StoreSpace;
  bulk: BulkOperations;
}
