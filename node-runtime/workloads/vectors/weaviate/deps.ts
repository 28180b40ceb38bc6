import type { Store } from "../../../store/store.ts";
import type { WorkloadContext } from "../../workload.ts";
import type { VectorSettings } from "../settings.ts";
import type { Mirror } from "./mirror.ts";
import type { InstancePool } from "./pool.ts";

/** What the parts of the Weaviate engine share. */
export interface WeaviateDeps extends Pick<WorkloadContext, "nodeId" | "config" | "cluster" | "log"> {
  /** Shows references instead of offloaded documents. */
  readonly store: Store;
  readonly settings: () => VectorSettings;
  readonly mirror: Mirror;
  readonly pool: InstancePool;
}
