import type { WorkloadData } from "../data.ts";
import { modelsVolume } from "./engine.ts";

/** Every region has its own model servers. Models are large and can be pulled again, so they are not backed up. */
export const data: WorkloadData = {
  keyspaces: [{ prefix: "inference/", backup: true, replication: "regional" }],
  datasets: [{ name: modelsVolume.name, kind: "primary", backup: false, replication: "regional" }],
  drillOptions: { backends: [] },
};
