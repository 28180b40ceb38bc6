/** Creates the child that checks backups and `restore` before any member starts. */
import * as pulumi from "@pulumi/pulumi";
import type { ClusterSpec } from "@quorumkit/schema";
import type { Plan } from "../plan/plan.ts";
import { getBackupConfig, type PathAccess, whyUnreachable } from "../plan/restore.ts";
import { generatedBackupPassword, type Parent } from "./children.ts";
import { BootstrapCheck, type MemberStorage } from "./host/backup.ts";
import type { RandomToken } from "./host/keys.ts";

export interface BackupsParent extends Parent<"backup-password"> {
  plan: pulumi.Output<{ spec: ClusterSpec; plan: Plan }>;
  /** Decided from the args, before Outputs are known. */
  usesBackups: boolean;
  runtime?: pulumi.Input<string> | undefined;
}

interface Target {
  members: pulumi.Input<MemberStorage>;
  paths: PathAccess;
  password: RandomToken;
}

/** @returns the resources that the members' volumes must depend on; empty for a cluster without backups */
export function checkBootstrap(parent: BackupsParent, { members, paths, password }: Target): pulumi.Resource[] {
  const { name, component, overrides, plan, usesBackups, runtime } = parent;
  if (!usesBackups) return [];
  const first = plan.apply(({ spec, plan: { nodes } }) => {
    const config = nodes[0]?.config;
    if (config === undefined) throw new Error("the plan has no nodes");
    return { ...getBackupConfig(spec, config), unreachable: whyUnreachable(spec, config, paths) };
  });
  const args = {
    config: first.config,
    secretConfig: pulumi.secret(first.secretConfig),
    password: pulumi.secret(generatedBackupPassword(plan, password)),
    randomPassword: plan.apply(({ spec }) => spec.regions.mode === undefined && !("backup-password" in overrides)),
    unreachable: first.unreachable,
    members,
    ...(runtime === undefined ? {} : { runtime }),
  };
  return [new BootstrapCheck(`${name}-bootstrap-check`, args, { parent: component })];
}
