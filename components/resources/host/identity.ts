/** The resources that record whose data a cluster has, and which Pulumi state deploys it. */
import type * as pulumi from "@pulumi/pulumi";
import type { clusterIdentityInputs, identityConfirmationInputs } from "./inputs/identity.ts";
import { createGetter, createInstanceCheck, type Get, KitResource, type ResourceArgs } from "./resource-class.ts";

type ClusterIdentityArgs = ResourceArgs<typeof clusterIdentityInputs, "restore" | "acceptDataLoss" | "takeOver">;

/**
 * Compares the members' data with the recorded identity, also in previews. It fails if the data is missing or another cluster's,
 * or if a different Pulumi state owns the cluster. It writes a record beside each member's config, so that a member makes the same
 * comparison whenever it starts. Deleting it removes the records.
 */
export class ClusterIdentity extends KitResource {
  static readonly __pulumiType = "quorumkit:cluster:ClusterIdentity";
  static readonly get: Get<ClusterIdentity, ClusterIdentityArgs> = createGetter(ClusterIdentity);
  static override readonly isInstance = createInstanceCheck<ClusterIdentity>(ClusterIdentity.__pulumiType);

  /** The ID of the cluster's data. It changes if the data is given up. */
  declare readonly identity: pulumi.Output<string>;
  /** The ID of this Pulumi state as the cluster's owner. */
  declare readonly owner: pulumi.Output<string>;
  /** Changes whenever the members are permitted to start without the recorded data. */
  declare readonly grant: pulumi.Output<string>;

  constructor(name: string, args: ClusterIdentityArgs, opts?: pulumi.CustomResourceOptions) {
    const outputs = { identity: undefined, owner: undefined, grant: undefined };
    super(ClusterIdentity.__pulumiType, name, { ...outputs, ...args }, opts);
  }
}

type IdentityConfirmationArgs = ResourceArgs<typeof identityConfirmationInputs>;

/** Revokes the members' permit to start without data, once they have some. Deleting it has no effect. */
export class IdentityConfirmation extends KitResource {
  static readonly __pulumiType = "quorumkit:cluster:IdentityConfirmation";
  static readonly get: Get<IdentityConfirmation, IdentityConfirmationArgs> = createGetter(IdentityConfirmation);
  static override readonly isInstance = createInstanceCheck<IdentityConfirmation>(IdentityConfirmation.__pulumiType);

  constructor(name: string, args: IdentityConfirmationArgs, opts?: pulumi.CustomResourceOptions) {
    super(IdentityConfirmation.__pulumiType, name, { ...args }, opts);
  }
}
