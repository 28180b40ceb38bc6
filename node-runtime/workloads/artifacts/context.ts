import { allNodesSupport } from "../format-version.ts";
import type { WorkloadContext } from "../workload.ts";
import type { Blocks } from "./blocks/blocks.ts";
import type { BlockDirectory } from "./blocks/directory.ts";
import type { Replicas } from "./blocks/replicas.ts";
import type { Topology } from "./blocks/topology.ts";
import type { Content } from "./content.ts";
import type { LostBlobs } from "./lost-blobs.ts";
import type { ArtifactMetrics } from "./metrics.ts";
import type { BucketOwnership } from "./ownership.ts";
import type { ReverseIndex } from "./reverse-index.ts";
import type { ArtifactSettings } from "./settings.ts";
import type { StorageGuard } from "./storage/guard.ts";
import type { RepositoryLocks } from "./transactions.ts";

/** What the workload's services, maintenance tasks and routes share. */
export interface ArtifactContext extends Omit<WorkloadContext, "metrics" | "peers"> {
  readonly settings: () => ArtifactSettings;
  readonly metrics: ArtifactMetrics;
  readonly topology: Topology;
  /** Undefined unless this node stores original blocks. */
  readonly directory: BlockDirectory | undefined;
  readonly replicas: Replicas;
  readonly blocks: Blocks;
  readonly content: Content;
  readonly lostBlobs: LostBlobs;
  readonly storageGuard: StorageGuard;
  readonly ownership: BucketOwnership;
  readonly locks: RepositoryLocks;
  readonly reverseIndex: ReverseIndex;
}

/** Nodes of earlier releases report none. They neither record pulls nor accept tokens, and make versions of signatures. */
export const protocolVersion = 1;

export function areAllNodesCurrent(context: Pick<WorkloadContext, "nodeId" | "cluster">): boolean {
  return allNodesSupport(context, protocolVersion);
}
