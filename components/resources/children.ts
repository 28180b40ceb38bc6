/** Helpers for creating the child resources of components. */
import * as pulumi from "@pulumi/pulumi";
import type { ClusterSpec } from "@quorumkit/schema";
import { applyOverride, type Override, overrideProblem } from "../plan/args/overrides.ts";
import { problemsError } from "../plan/args/problems.ts";
import { generatesBackupPassword } from "../plan/backups.ts";
import { generatesAdminToken } from "../plan/credentials.ts";
import type { PlannedNode } from "../plan/plan.ts";
import { ClusterMembers, type ClusterMembersArgs } from "./host/cluster.ts";
import { ClusterCertificates, type ClusterCertificatesArgs, RandomToken, type RandomTokenArgs } from "./host/keys.ts";

export interface Parent<ChildName extends string> {
  component: pulumi.ComponentResource;
  /** The component's name, which prefixes the names of its children. */
  name: string;
  overrides: Partial<Record<ChildName, Override>>;
}

/** Returns a node's config as resource args, with secrets split off. `known` is the node if its plan is already known. */
export function configArgs(
  known: PlannedNode | undefined,
  node: pulumi.Output<PlannedNode>,
): {
  config: pulumi.Output<Record<string, unknown>>;
  secretConfig?: pulumi.Output<Record<string, unknown> | undefined>;
} {
  const config = node.apply(({ content }) => content.config);
  if (known !== undefined && known.content.secretConfig === undefined) return { config };
  return { config, secretConfig: pulumi.secret(node.apply(({ content }) => content.secretConfig)) };
}

/** Applies the user's overrides to a child's args. Warns if they change a key that the kit manages. */
export function override<Args extends object, ChildName extends string>(
  { component, name, overrides }: Parent<ChildName>,
  child: ChildName,
  args: Args,
  owned: readonly (keyof Args & string)[],
): Args {
  const path = `overrides.${child}`;
  const result = applyOverride(args, overrides[child], owned);
  for (const key of result.ownedKeys) {
    const warning = "quorumkit manages this property; your override is applied, but it may break the node";
    void pulumi.log.warn(`${path}.${key}: ${warning}`, component);
  }
  if (result.problems.length === 0) return result.args;
  const want = "an override that matches the resource's arguments";
  const problems = result.problems.map((message) => ({ ...overrideProblem(path, message), want }));
  throw problemsError(name, problems, () => path);
}

/** Generates a secret once and keeps it in the state. */
export function createToken(
  parent: Parent<"token" | "admin-token" | "backup-password" | "password">,
  child: "token" | "admin-token" | "backup-password" | "password",
  options: pulumi.CustomResourceOptions,
  args: RandomTokenArgs = {},
): RandomToken {
  return new RandomToken(`${parent.name}-${child}`, override(parent, child, args, []), options);
}

export function issueCertificates(
  parent: Parent<"certificates">,
  args: ClusterCertificatesArgs,
  options: pulumi.CustomResourceOptions,
): ClusterCertificates {
  const owned = ["clusterName", "nodes"] as const;
  return new ClusterCertificates(`${parent.name}-certificates`, override(parent, "certificates", args, owned), options);
}

/** Waits until the members have formed one cluster. */
export function joinMembers(
  parent: Parent<"members">,
  args: ClusterMembersArgs,
  options: pulumi.CustomResourceOptions,
): ClusterMembers {
  const owned = ["cluster", "nodes", "joinToken"] as const;
  return new ClusterMembers(`${parent.name}-members`, override(parent, "members", args, owned), options);
}

/** Returns Grafana's generated admin password, or undefined if the spec sets one. */
export function generatedGrafanaPassword(
  plan: pulumi.Output<{ spec: Pick<ClusterSpec, "observability"> }>,
  password: RandomToken | undefined,
): pulumi.Output<string | undefined> {
  const chosen = plan.apply(({ spec }) => spec.observability.grafana.adminPassword !== undefined);
  return pulumi
    .all([chosen, pulumi.output(password?.token)])
    .apply(([own, generated]) => (own ? undefined : generated));
}

/** Returns the admin token if the kit generates it. */
export function generatedAdminToken(
  plan: pulumi.Output<{ spec: Pick<ClusterSpec, "security"> }>,
  { token }: RandomToken,
): pulumi.Output<string | undefined> {
  return plan.apply(({ spec }) => pulumi.output(generatesAdminToken(spec) ? token : undefined));
}

/** Returns the backup password if the kit generates it. Otherwise resolves to undefined even while the token is unknown. */
export function generatedBackupPassword(
  plan: pulumi.Output<{ spec: Pick<ClusterSpec, "backup"> }>,
  { token }: RandomToken,
): pulumi.Output<string | undefined> {
  return plan.apply(({ spec }) => pulumi.output(generatesBackupPassword(spec) ? token : undefined));
}

/** A resource whose creation waits until its target responds, and that then outputs the target's state. */
type ReadinessResource = pulumi.CustomResource &
  ({ readonly status: pulumi.Output<string> } | { readonly clusterId: pulumi.Output<string> });

/**
 * Returns a planned value as an Output that depends on a readiness resource and is unknown until that exists. Children
 * receive the planned value directly.
 */
export function afterReady<Value>(resource: ReadinessResource, planned: pulumi.Output<Value>): pulumi.Output<Value> {
  // In a preview, the id of an existing resource is known. An update may skip the resource (--target), which leaves its
  // outputs unknown. Updates do not use the id, because test mocks may not have one.
  const readiness = "status" in resource ? resource.status : resource.clusterId;
  const trigger = pulumi.runtime.isDryRun() ? resource.id : readiness;
  return trigger.apply<Value>(() => planned);
}
