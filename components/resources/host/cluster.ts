/** Cluster-level resources: membership, file location, and leadership during a rollout. */
import type * as pulumi from "@pulumi/pulumi";
import { createGetter, createInstanceCheck, type Get, KitResource, type ResourceArgs } from "./resource-class.ts";
import type { clusterMembersInputs, clusterPlacementInputs, leaderLastInputs } from "./inputs/cluster.ts";

/** Arguments of {@link ClusterMembers}. */
export type ClusterMembersArgs = ResourceArgs<typeof clusterMembersInputs>;

/**
 * Waits until the nodes form one cluster: all ready, one leader, and no other voters. It removes surplus members one at a time,
 * unless that would lose the quorum, and fails if one was added through the API. Their processes stop afterwards, because Pulumi
 * deletes resources at the end of an update. Deleting it has no effect.
 */
export class ClusterMembers extends KitResource {
  static readonly __pulumiType = "quorumkit:cluster:ClusterMembers";
  static readonly get: Get<ClusterMembers, ClusterMembersArgs> = createGetter(ClusterMembers);
  static override readonly isInstance = createInstanceCheck<ClusterMembers>(ClusterMembers.__pulumiType);

  /** The cluster ID. Empty for a single node. */
  declare readonly clusterId: pulumi.Output<string>;

  constructor(name: string, args: ClusterMembersArgs, opts?: pulumi.CustomResourceOptions) {
    super(ClusterMembers.__pulumiType, name, { clusterId: undefined, ...args }, opts, ["joinToken"]);
  }
}

/** Arguments of {@link ClusterPlacement}. */
export type ClusterPlacementArgs = ResourceArgs<typeof clusterPlacementInputs>;

/**
 * Chooses once the directory of a cluster's files and the stack name in its container names. Both are kept if the component,
 * the stack, the project or the account that runs Pulumi is renamed.
 */
export class ClusterPlacement extends KitResource {
  static readonly __pulumiType = "quorumkit:host:ClusterPlace";
  static readonly get: Get<ClusterPlacement, ClusterPlacementArgs> = createGetter(ClusterPlacement);
  static override readonly isInstance = createInstanceCheck<ClusterPlacement>(ClusterPlacement.__pulumiType);

  /** The name of the cluster. */
  declare readonly cluster: pulumi.Output<string>;
  /** The absolute path of the cluster's directory on this host. */
  declare readonly directory: pulumi.Output<string>;
  /** `<project>/<stack>` at creation, with a numeric suffix if another cluster still uses those names. */
  declare readonly origin: pulumi.Output<string>;

  constructor(name: string, args: ClusterPlacementArgs, opts?: pulumi.CustomResourceOptions) {
    super(ClusterPlacement.__pulumiType, name, { ...args }, opts);
  }
}

export type PlacementOutputs = Pick<ClusterPlacement, "directory" | "origin">;

/** Arguments of {@link LeaderLast}. */
export type LeaderLastArgs = ResourceArgs<typeof leaderLastInputs>;

/**
 * Runs before the first member is stopped. It fails if the cluster cannot currently tolerate losing a member, and transfers
 * leadership to a member that is replaced last or not at all. If no member is ready, it only warns, so that an update can
 * recover the cluster. Creating or deleting it has no effect.
 */
export class LeaderLast extends KitResource {
  static readonly __pulumiType = "quorumkit:cluster:LeaderLast";
  static readonly get: Get<LeaderLast, LeaderLastArgs> = createGetter(LeaderLast);
  static override readonly isInstance = createInstanceCheck<LeaderLast>(LeaderLast.__pulumiType);

  /** The IDs of the members that are not healthy. They are started or restarted before the others. */
  declare readonly repairs: pulumi.Output<string[]>;

  constructor(name: string, args: LeaderLastArgs, opts?: pulumi.CustomResourceOptions) {
    super(LeaderLast.__pulumiType, name, { repairs: undefined, ...args }, opts, ["joinToken"]);
  }
}
