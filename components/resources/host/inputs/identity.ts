/** The inputs of the resources in ../identity.ts. */
import * as z from "zod";
import { memberStorageSchema } from "./backup.ts";
import { defineInputs, durationInput, wireMap } from "./common.ts";

export const clusterIdentityInputs = defineInputs({
  /** Name of the cluster. */
  cluster: z.string().min(1),
  members: memberStorageSchema,
  /** The first member's config, without secrets. Its `migrate` options cannot change while the cluster is stopped. */
  memberConfig: wireMap,
  /** The name of the stack. The records name it, so they are written again if it is renamed. */
  stack: z.string(),
  /** A checksum of what the option `restore` selects, if it is set. */
  restore: z.string().optional(),
  /** The option `target.acceptDataLoss`. */
  acceptDataLoss: z.string().optional(),
  /** The option `target.takeOver`. */
  takeOver: z.string().optional(),
});

export const identityConfirmationInputs = defineInputs({
  /** Name of the cluster. */
  cluster: z.string().min(1),
  members: memberStorageSchema,
  /** The output of the cluster's ClusterIdentity. */
  owner: z.string(),
  /** The output of the cluster's ClusterIdentity. */
  grant: z.string(),
  /** False while the members wait for those of other regions. Default: true. */
  isFormed: z.boolean().default(true),
  /** How long to wait for the members to mark their data. */
  readyTimeout: durationInput,
});
