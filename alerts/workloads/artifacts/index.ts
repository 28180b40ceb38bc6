import { inhibit, matchAlerts } from "../../rule.ts";
import type { WorkloadAlerts } from "../definition.ts";
import { artifactAlerts } from "./alerts.ts";

const groups = { artifacts: artifactAlerts };

/** The rules of the `artifacts` workload. */
export const artifacts: WorkloadAlerts<typeof groups, never> = {
  groups,
  inhibitedByQuorumLoss: [
    "ArtifactReplicasDegraded",
    "ArtifactBlocksMissing",
    "ArtifactStorageErrors",
    "ArtifactScrubOverdue",
    "ArtifactGarbageCollectionOverdue",
  ],
  inhibitions: [
    inhibit(["ClusterSizeReduced"], ["ArtifactReplicasDegraded"]),
    // By default, the blocks are on the disk of the data directory. Rejected uploads are always reported.
    {
      sources: [matchAlerts("DiskSpace")],
      targets: [matchAlerts("ArtifactDiskSpace"), 'severity="warning"'],
      equal: ["cluster", "instance"],
    },
  ],
};
