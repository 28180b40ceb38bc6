/** What the children of all components are made with. */
import * as pulumi from "@pulumi/pulumi";
import type { ClusterSpec } from "@quorumkit/schema";
import { applyOverride, type Override } from "../plan/args/overrides.ts";
import { problemsError } from "../plan/args/problems.ts";
import { drawsBackupPassword } from "../plan/backups.ts";
import { drawsAdminToken } from "../plan/credentials.ts";
import type { PlannedNode } from "../plan/plan.ts";
import { ClusterMembers, type ClusterMembersArgs } from "./host/cluster.ts";
import { ClusterCertificates, type ClusterCertificatesArgs, RandomToken, type RandomTokenArgs } from "./host/keys.ts";

/** The component whose children are made. */
export interface Parent<ChildName extends string> {
  component: pulumi.ComponentResource;
  /** Name of the component. Names of children start with it. */
  name: string;
  overrides: Partial<Record<ChildName, Override>>;
}

/** The config of a node as resources carry it, secrets apart. `known` is the node where it is known beforehand. */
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

/** Applies the user's overrides of a child; warns where they touch what the kit decides by itself. */
export function override<Args extends object, ChildName extends string>(
  { component, name, overrides }: Parent<ChildName>,
  child: ChildName,
  args: Args,
  owned: readonly (keyof Args & string)[],
): Args {
  const path = `overrides.${child}`;
  const result = applyOverride(args, overrides[child], owned);
  for (const key of result.ownedKeys) {
    const warning = "the kit decides this by itself; what you put there is taken, but may break the node";
    void pulumi.log.warn(`${path}.${key}: ${warning}`, component);
  }
  if (result.problems.length === 0) return result.args;
  const problems = result.problems.map((message) => ({
    severity: "error" as const,
    path,
    message,
    want: "an override that fits the arguments",
    rule: "override",
  }));
  throw problemsError(name, problems, () => path);
}

/** Draws a secret once for a component; it stays in the state. */
export function drawToken(
  parent: Parent<"token" | "admin-token" | "backup-password" | "password">,
  child: "token" | "admin-token" | "backup-password" | "password",
  options: pulumi.CustomResourceOptions,
  args: RandomTokenArgs = {},
): RandomToken {
  return new RandomToken(`${parent.name}-${child}`, override(parent, child, args, []), options);
}

/** Issues certificates for the traffic between nodes. */
export function issueCertificates(
  parent: Parent<"certificates">,
  args: ClusterCertificatesArgs,
  options: pulumi.CustomResourceOptions,
): ClusterCertificates {
  const owned = ["clusterName", "nodes"] as const;
  return new ClusterCertificates(`${parent.name}-certificates`, override(parent, "certificates", args, owned), options);
}

/** Waits until members are one cluster. */
export function joinMembers(
  parent: Parent<"members">,
  args: ClusterMembersArgs,
  options: pulumi.CustomResourceOptions,
): ClusterMembers {
  const owned = ["cluster", "nodes", "joinToken"] as const;
  return new ClusterMembers(`${parent.name}-members`, override(parent, "members", args, owned), options);
}

/** The password of Grafana's administrator where the spec gives none. */
export function drawnGrafanaPassword(
  plan: pulumi.Output<{ spec: Pick<ClusterSpec, "observability"> }>,
  password: RandomToken | undefined,
): pulumi.Output<string | undefined> {
  const chosen = plan.apply(({ spec }) => spec.observability.grafana.adminPassword !== undefined);
  return pulumi.all([chosen, pulumi.output(password?.token)]).apply(([own, drawn]) => (own ? undefined : drawn));
}

/** The admin token where the kit draws it. */
export function drawnAdminToken(
  plan: pulumi.Output<{ spec: Pick<ClusterSpec, "security"> }>,
  { token }: RandomToken,
): pulumi.Output<string | undefined> {
  return plan.apply(({ spec }) => pulumi.output(drawsAdminToken(spec) ? token : undefined));
}

/** The password of backups where the kit draws it. Where it doesn't, that is known before the token is. */
export function drawnBackupPassword(
  plan: pulumi.Output<{ spec: Pick<ClusterSpec, "backup"> }>,
  { token }: RandomToken,
): pulumi.Output<string | undefined> {
  return plan.apply(({ spec }) => pulumi.output(drawsBackupPassword(spec) ? token : undefined));
}

/** A resource that is there when what it waits for answers, and then says something of it. */
type Waiting = pulumi.CustomResource &
  ({ readonly status: pulumi.Output<string> } | { readonly clusterId: pulumi.Output<string> });

/**
 * A value of the plan as others get it: known when the resource is there that waits for what the value describes, and
 * depending on it. Children are given the value of the plan itself.
 */
export function onceThere<Value>(resource: Waiting, planned: pulumi.Output<Value>): pulumi.Output<Value> {
  // A preview knows the id of what is there already. An update may leave the resource out (--target), and then what it
  // says is unknown; the id isn't asked, since mocks of tests may have none.
  const said = "status" in resource ? resource.status : resource.clusterId;
  const there = pulumi.runtime.isDryRun() ? resource.id : said;
  return there.apply<Value>(() => planned);
}
