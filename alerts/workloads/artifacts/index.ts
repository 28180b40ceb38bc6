import { inhibit, inhibitIf, matchAlerts } from "../../rule.ts";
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
    // A block that cannot be repaired was usually found corrupted first.
    inhibit(["ArtifactBlocksMissing"], ["ArtifactBlocksCorrupted"], ["cluster", "instance"]),
    // A write to a full disk also counts as a storage error.
    {
      sources: [matchAlerts("ArtifactDiskSpace"), 'severity="critical"'],
      targets: [matchAlerts("ArtifactStorageErrors"), 'operation="write"'],
      equal: ["cluster"],
    },
    // By default, the blocks are on the disk of the data directory. Rejected uploads are always reported.
    inhibitIf(["DiskSpace"], "ArtifactDiskSpace", 'severity="warning"', ["cluster", "instance"]),
  ],
};
