import type { WorkloadData } from "../data.ts";

export const data: WorkloadData = {
  keyspaces: [
    {
      prefix: "vectors/",
      backup: true,
      replication: "standby",
      // These keys only schedule the cleanup of a deleted collection.
      isClientWrite: (key) => !key.startsWith("vectors/dropped/"),
    },
  ],
  datasets: [{ name: "vector-index", kind: "derived", backup: false, replication: "regional" }],
  // A drill runs beside the real node, which needs the memory for its own graphs.
  drillOptions: { index: { type: "flat" } },
};
