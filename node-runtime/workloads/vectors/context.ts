import type { WorkloadContext } from "../workload.ts";
import type { Capacity } from "./capacity.ts";
import type { Embedder } from "./embedder.ts";
import type { VectorEngine } from "./engine.ts";
import type { VectorMetrics } from "./metrics.ts";
import type { ReadBarrier } from "./read-barrier.ts";
import type { VectorSettings } from "./settings.ts";

/** What the workload's services and routes share. */
export interface VectorContext extends Pick<
  WorkloadContext,
  "nodeId" | "cluster" | "store" | "log" | "quotas" | "now"
> {
  readonly settings: () => VectorSettings;
  readonly metrics: VectorMetrics;
  readonly engine: VectorEngine;
  readonly barrier: ReadBarrier;
  readonly capacity: Capacity;
  readonly embedder: Embedder;
}
