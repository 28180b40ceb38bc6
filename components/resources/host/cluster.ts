/** Cluster-level resources: membership, file location, and leadership during a rollout. */
import type * as pulumi from "@pulumi/pulumi";
import { type Get, createGetter, createInstanceCheck, KitResource } from "./resource-class.ts";

/** Arguments of {@link ClusterMembers}. */
export interface ClusterMembersArgs {
  /** Name of the cluster. It identifies the resource. */
  cluster: pulumi.Input<string>;
  /** The members: their ids, API addresses and expected config checksums. */
  nodes: pulumi.Input<{ id: string; address: string; checksum: string }[]>;
  /** The shared join token. It signs requests to the nodes and is never sent. */
  joinToken: pulumi.Input<string>;
  /** How long to wait for the nodes to form a cluster. Default: `60s`. */
  readyTimeout?: pulumi.Input<string>;
}

/**
 * Waits until the nodes form one cluster: all ready, all voters, and one leader. On scale-down, it first removes the surplus
 * members one at a time. Their processes stop afterwards, because Pulumi deletes resources at the end of an update. It
 * rejects a change that would lose the quorum. Deleting it has no effect.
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

/** Arguments of {@link ClusterPlace}. */
export interface ClusterPlaceArgs {
  /** Name of the cluster. A new resource uses it to find the cluster's existing directory. */
  cluster: pulumi.Input<string>;
  /** The directory to use if the cluster has none yet. */
  directory: pulumi.Input<string>;
  /** The current stack: `<project>/<stack>`. */
  stack: pulumi.Input<string>;
  /** The stack to record as the origin if the cluster does not exist yet. */
  origin: pulumi.Input<string>;
}

/**
 * Chooses once the directory of a cluster's files and the stack name in its container names. Both are kept if the component,
 * the stack, the project or the account that runs Pulumi is renamed.
 */
export class ClusterPlace extends KitResource {
  static readonly __pulumiType = "quorumkit:host:ClusterPlace";
  static readonly get: Get<ClusterPlace, ClusterPlaceArgs> = createGetter(ClusterPlace);
  static override readonly isInstance = createInstanceCheck<ClusterPlace>(ClusterPlace.__pulumiType);

  /** The name of the cluster. */
  declare readonly cluster: pulumi.Output<string>;
  /** The absolute path of the cluster's directory on this host. */
  declare readonly directory: pulumi.Output<string>;
  /** `<project>/<stack>` at creation, with a numeric suffix if another cluster still uses those names. */
  declare readonly origin: pulumi.Output<string>;

  constructor(name: string, args: ClusterPlaceArgs, opts?: pulumi.CustomResourceOptions) {
    super(ClusterPlace.__pulumiType, name, { ...args }, opts);
  }
}

export type PlacementOutputs = Pick<ClusterPlace, "directory" | "origin">;

/** Arguments of {@link LeaderLast}. */
export interface LeaderLastArgs {
  /** Name of the cluster. It identifies the resource. */
  cluster: pulumi.Input<string>;
  /**
   * The members in rollout order: their API addresses, containers, and desired `quorumkit.checksum` labels. A changed value
   * means that the container is replaced. For local processes: their config files, and the checksums of the options that
   * cannot be reloaded.
   */
  nodes: pulumi.Input<{ id: string; address: string; container: string; rolls: string }[]>;
  /** Docker endpoint, as in DOCKER_HOST. If unset, the members are local processes. */
  dockerHost?: pulumi.Input<string>;
  /** The shared join token. It signs requests to the nodes and is never sent. */
  joinToken: pulumi.Input<string>;
}

/**
 * Runs before the first member is stopped. It fails if the cluster cannot currently tolerate losing a member, and transfers
 * leadership to a member that is replaced last or not at all. If no member is ready, it only warns, so that an update can
 * recover the cluster. Creating or deleting it has no effect.
 */
export class LeaderLast extends KitResource {
  static readonly __pulumiType = "quorumkit:cluster:LeaderLast";
  static readonly get: Get<LeaderLast, LeaderLastArgs> = createGetter(LeaderLast);
  static override readonly isInstance = createInstanceCheck<LeaderLast>(LeaderLast.__pulumiType);

  constructor(name: string, args: LeaderLastArgs, opts?: pulumi.CustomResourceOptions) {
    super(LeaderLast.__pulumiType, name, { ...args }, opts, ["joinToken"]);
  }
}
