/** What the components of all targets have in common. */
import type * as pulumi from "@pulumi/pulumi";
import type { Parent } from "../resources/children.ts";
import type { GuardedParent } from "../resources/data-guard.ts";
import type { RandomToken } from "../resources/host/keys.ts";

/** What a component creates its children from. */
export interface TargetContext<ChildName extends string, Plan>
  extends Parent<ChildName>, Pick<GuardedParent, "usesBackups"> {
  /** The plan, if all args are plain. */
  known: Plan | undefined;
  plan: pulumi.Output<Plan>;
}

/** The children that every cluster has. */
export interface CommonChildren {
  /** The API's admin token, used if the spec sets none. Always generated. */
  adminToken: RandomToken;
  /** Password for encrypted backups, used if the spec sets no file. Always generated, and kept if backups are disabled. */
  backupPassword: RandomToken;
}
