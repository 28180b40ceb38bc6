import { defaultReplicationFactor } from "../../redundancy.ts";
import type { WorkloadData } from "../data.ts";
import { usesWeaviate } from "./engine.ts";

export const data: WorkloadData = {
  keyspaces: [
    { prefix: "vectors/aliases/", backup: true, replication: "standby", isClientWrite: () => true },
    { prefix: "vectors/collections/", backup: true, replication: "standby", isClientWrite: () => true },
    { prefix: "vectors/documents/", backup: true, replication: "standby", isClientWrite: () => true },
    // These keys only schedule the cleanup of a deleted collection.
    { prefix: "vectors/dropped/", backup: true, replication: "standby", isClientWrite: () => false },
    { prefix: "vectors/weaviate/", backup: false, replication: "regional" },
  ],
  offload: { prefix: "vectors/documents/", isEnabled: usesWeaviate },
  datasets: [{ name: "vector-index", kind: "derived", backup: false, replication: "regional" }],
  replicationFactor: (config) =>
    usesWeaviate(config) ? (config.vectors.replicationFactor ?? defaultReplicationFactor) : undefined,
  // A drill runs beside the real node, which needs the memory for its own graphs.
  drillOptions: { index: { type: "flat" } },
};
