/** Creates the children that check a cluster's data, its backups and `restore` before any member starts. */
import * as pulumi from "@pulumi/pulumi";
import type { ClusterSpec } from "@quorumkit/schema";
import { getRestoreKey } from "@quorumkit/schema/internal/identity.ts";
import type { Plan, PlannedNode } from "../plan/plan.ts";
import { getBackupConfig, type PathAccess, whyUnreachable } from "../plan/restore.ts";
import { generatedBackupPassword, type Parent } from "./children.ts";
import { BootstrapCheck, type MemberStorage } from "./host/backup.ts";
import { ClusterIdentity, IdentityConfirmation } from "./host/identity.ts";
import type { RandomToken } from "./host/keys.ts";

export interface GuardedParent extends Parent<"backup-password"> {
  plan: pulumi.Output<{ spec: ClusterSpec; plan: Plan }>;
  /** Decided from the args, before Outputs are known. */
  usesBackups: boolean;
  runtime?: pulumi.Input<string> | undefined;
}

interface Target {
  /** Where the members, without the gateways, have their data and their config. */
  members: pulumi.Input<MemberStorage>;
  paths: PathAccess;
  password: RandomToken;
  readyTimeout: pulumi.Input<string>;
  /** What must exist before the deployment records can be written. */
  dependsOn?: pulumi.Resource[];
}

export interface IdentityChildren {
  /** Runs before the members: rejects missing or foreign data, and a cluster that another state owns. */
  identity: ClusterIdentity;
  /** Runs after the members: from then on, they do not start without their data. */
  identityConfirmation: IdentityConfirmation;
}

export interface DataGuard {
  /** The members and their volumes must depend on these. */
  checks: pulumi.Resource[];
  /** Call it with the resource that waits until the members are ready. */
  confirm: (ready: pulumi.Resource, isFormed?: pulumi.Input<boolean>) => IdentityChildren;
}

export function guardData(parent: GuardedParent, target: Target): DataGuard {
  const { name, component, plan, usesBackups } = parent;
  const { readyTimeout, dependsOn = [] } = target;
  const members = pulumi.all([plan, target.members]).apply(([planned, storage]): MemberStorage => {
    const nodes = listMembers(planned.plan);
    return { ...storage, ids: nodes.map(({ id }) => id), elsewhere: hasDataElsewhere(nodes) };
  });
  const cluster = plan.apply(({ spec }) => spec.name);
  const args = {
    cluster,
    members,
    memberConfig: plan.apply((planned) => getFirstNode(planned.plan).content.config),
    stack: pulumi.getStack(),
    restore: plan.apply((planned) => getRestoreKey(getFirstNode(planned.plan).config)),
    acceptDataLoss: plan.apply(({ spec }) => spec.target.acceptDataLoss),
    takeOver: plan.apply(({ spec }) => spec.target.takeOver),
  };
  // Waiting members act on a permit at once, so the backups are checked first.
  const backupChecks = usesBackups ? [checkBackups(parent, { ...target, members })] : [];
  const options = { parent: component, dependsOn: [...dependsOn, ...backupChecks] };
  const identity = new ClusterIdentity(`${name}-identity`, args, options);
  const { owner, grant } = identity;
  return {
    checks: [...backupChecks, identity],
    confirm(ready, isFormed = true) {
      const confirmation = { cluster, members, owner, grant, isFormed, readyTimeout };
      const after = { parent: component, dependsOn: [ready] };
      const identityConfirmation = new IdentityConfirmation(`${name}-identity-confirmation`, confirmation, after);
      return { identity, identityConfirmation };
    },
  };
}

export function listMembers({ nodes }: Plan): PlannedNode[] {
  return nodes.filter(({ role }) => role === "member");
}

function getFirstNode({ nodes: [first] }: Plan): PlannedNode {
  if (first === undefined) throw new Error("the plan has no nodes");
  return first;
}

/** An external etcd, or members that another stack deploys. */
function hasDataElsewhere(members: readonly PlannedNode[]): boolean {
  return members.some(
    ({ config: { consensus, cluster } }) =>
      consensus.mode === "external" ||
      cluster.joinAddress !== undefined ||
      cluster.peers.some((peer) => peer.role === "member" && !members.some(({ id }) => id === peer.id)),
  );
}

function checkBackups(parent: GuardedParent, { members, paths, password }: Target): BootstrapCheck {
  const { name, component, overrides, plan, runtime } = parent;
  const first = plan.apply(({ spec, plan: planned }) => {
    const { config } = getFirstNode(planned);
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
  return new BootstrapCheck(`${name}-bootstrap-check`, args, { parent: component });
}
