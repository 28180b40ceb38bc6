/** The check that runs before a cluster with backups, or with `restore`, is bootstrapped. */
import * as pulumi from "@pulumi/pulumi";
import type { z } from "zod";
import { createGetter, createInstanceCheck, type Get, KitResource, type ResourceArgs } from "./resource-class.ts";
import type { bootstrapCheckInputs, memberStorageSchema } from "./inputs/backup.ts";

export type MemberStorage = z.input<typeof memberStorageSchema>;

type BootstrapCheckArgs = ResourceArgs<typeof bootstrapCheckInputs, "secretConfig" | "password" | "unreachable">;

/**
 * Reads the backups in previews. It reports the backup that `restore` selects, and fails if the restore cannot work, or
 * if an empty cluster finds another timeline at its backup location. It exists only in the state.
 */
export class BootstrapCheck extends KitResource {
  static readonly __pulumiType = "quorumkit:backup:BootstrapCheck";
  static readonly get: Get<BootstrapCheck, BootstrapCheckArgs> = createGetter(BootstrapCheck);
  static override readonly isInstance = createInstanceCheck<BootstrapCheck>(BootstrapCheck.__pulumiType);

  constructor(name: string, args: BootstrapCheckArgs, opts?: pulumi.CustomResourceOptions) {
    super(BootstrapCheck.__pulumiType, name, { ...args }, opts);
  }
}
