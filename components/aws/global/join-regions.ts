/** Creates the AWS resources of the global stack. */
import * as pulumi from "@pulumi/pulumi";
import { type ClusterSpec, readClusterArgs } from "@quorumkit/schema";
import { healthCheckRule } from "@quorumkit/schema/internal/rules/regions-dns.ts";
import { structuralArgs, requirePlain } from "../../plan/args/plain.ts";
import { problemsError } from "../../plan/args/problems.ts";
import type { StackArgs } from "../../plan/stack-file/stack-file.ts";
import { FixedOptions } from "../../resources/host/cloud.ts";
import { resolveOutput } from "../../resources/outputs.ts";
import { requireOverrides } from "../../resources/planning.ts";
import { reportProblems } from "../args.ts";
import { BackupBucket } from "../backups/backup-bucket.ts";
import { childNames as bucketChildren } from "../backups/spec.ts";
import { describeCosts, getMonthlyCost } from "../costs.ts";
import { checkFoundation, createFoundation, listEksRegions } from "../platform/foundation.ts";
import { estimateRegion } from "../platform/requirements.ts";
import { RegionRecords } from "../records/region-records.ts";
import { childNames as recordChildren } from "../records/spec.ts";
import { findImplicitZone } from "../records/zone.ts";
import { checkAwsAccount, completeOptions, type StackOptions, withProvider } from "./account.ts";
import { type GlobalPlan, planGlobal } from "./plan.ts";

/** The outputs of the global stack. */
export interface GlobalOutputs {
  /** The cluster's client address, if `regions.dns` is set. */
  address?: pulumi.Output<string>;
  /** The address for reads that may be stale, if `regions.dns.read_host` is set. */
  readAddress?: pulumi.Output<string>;
  /** The ID of the hosted zone, if `regions.dns` is set. */
  zoneId?: pulumi.Output<string>;
  /** The name servers to delegate the domain to, if this stack creates the zone. */
  nameServers?: pulumi.Output<string[]>;
  /** The `regions.secret` of the regions with `platform: eks`. Secret. Keep a copy: the backup password is derived from it. */
  regionsSecret?: pulumi.Output<string>;
  /**
   * Keyed by region name. `podIdentity` is the command that gives the role to the region's pods, unless the region has
   * `platform: eks`, whose stack does that. `alarmTopicArns` lists the SNS topics of the replication alarms, separated by a space.
   */
  backups: Record<string, Record<string, pulumi.Input<string>>>;
}

/**
 * Creates the AWS buckets in `regions.list[].backups` and the records in `regions.dns`.
 * For the regions with `platform: eks`, it also creates the VPCs, their peering and the shared secret.
 * Before creating anything, rejects with a single `pulumi.InputPropertiesError` that lists every problem.
 */
export async function joinRegions(
  name: string,
  args: StackArgs,
  stackOptions: StackOptions = {},
): Promise<GlobalOutputs> {
  const context = completeOptions(stackOptions);
  const { providers } = context;
  const subject = `the global stack ${pulumi.getStack()}`;
  requirePlain(subject, args, structuralArgs.global);
  const { overrides = {}, ...cluster } = args;
  requireOverrides(subject, overrides, [...bucketChildren, ...recordChildren]);
  const { buckets, records, awsRegions, spec } = await resolvePlan(subject, cluster, "check" in overrides);
  if (buckets.length === 0 && records === undefined) return { backups: {} };
  reportProblems(subject, checkAwsAccount(context));
  reportProblems(subject, await checkFoundation(spec, context));
  // RegionRecords would report a missing zone option only after the buckets exist.
  if (records !== undefined && (records.zone ?? records.zoneId) === undefined)
    await findImplicitZone(records.host, withProvider(providers.aws));
  void pulumi.log.info(describeGlobalCosts(spec, { buckets, records }));

  const fixed = new FixedOptions(
    `${name}-fixed`,
    {
      values: {
        ...(providers.aws === undefined && { "aws:region": context.config["aws:region"] ?? "" }),
        ...awsRegions,
      },
      way: "To move, add a region with a new name and its own stack, switch over to it, and destroy the old one. Or move the data to a new cluster (docs/move.md).",
    },
    withProvider(providers.quorumkit),
  );
  const options = { dependsOn: [fixed], providers };
  const pickOverrides = (children: readonly string[]) =>
    Object.fromEntries(Object.entries(overrides).filter(([child]) => children.includes(child)));
  const created = buckets.map((planned) => {
    const args = { ...planned.args, overrides: pickOverrides(bucketChildren) };
    return { ...planned, component: new BackupBucket(`${name}-${planned.of}`, args, options) };
  });
  for (const { copyTo, component } of created) {
    const replicaRegion = created.find(({ of }) => of === copyTo);
    if (replicaRegion !== undefined) component.grantReplicaRead(replicaRegion.of, replicaRegion.component.roleName);
  }
  const backups = Object.fromEntries(
    created.map(({ of, args: { region, writer, copy }, component: { bucket, roleArn, alarmTopicArns } }) => {
      const podIdentity = pulumi.interpolate`aws eks create-pod-identity-association --region ${region} --namespace ${writer.namespace} --service-account ${writer.serviceAccount} --role-arn ${roleArn} --cluster-name "$CLUSTER"`;
      const replica = copy && { copy: copy.bucket, alarmTopicArns: alarmTopicArns.apply((arns) => arns.join(" ")) };
      const isAssociated = spec.regions.list.some((one) => one.name === of && one.platform === "eks");
      return [of, { bucket, ...replica, roleArn, ...(!isAssociated && { podIdentity }) }];
    }),
  );
  if (records === undefined) return { backups };
  const { address, readAddress, zoneId, nameServers } = new RegionRecords(
    name,
    { ...records, overrides: pickOverrides(recordChildren) },
    options,
  );
  return {
    address,
    ...(readAddress && { readAddress }),
    zoneId,
    nameServers,
    backups,
    ...createFoundation(name, spec, { zoneId, buckets: created }, options),
  };
}

/** With `hasCustomChecks`, the user may have adapted the health checks to settings that the default ones cannot pass. */
async function resolvePlan(
  subject: string,
  cluster: object,
  hasCustomChecks: boolean,
): Promise<GlobalPlan & { spec: ClusterSpec }> {
  // Secrets in a stack file are Outputs that resolve immediately.
  const resolved = await resolveOutput(pulumi.output(cluster));
  const read = readClusterArgs(resolved);
  const { value, errors, warnings } = read.value === undefined ? { ...read, value: undefined } : planGlobal(read.value);
  const failingChecks = read.warnings.filter(({ rule }) => rule === healthCheckRule.id);
  const [rejected, tolerated] = hasCustomChecks ? [[], failingChecks] : [failingChecks, []];
  reportProblems(subject, [...new Set([...warnings, ...tolerated])]);
  if (value === undefined || read.value === undefined || rejected.length > 0)
    throw problemsError(subject, [...errors, ...rejected], ({ path }) => path);
  return { ...value, spec: read.value };
}

function describeGlobalCosts(spec: ClusterSpec, { buckets, records }: Omit<GlobalPlan, "awsRegions">): string {
  const regions = listEksRegions(spec);
  const checksPerRegion = records?.readHost !== undefined && records.mode === "standby" ? 2 : 1;
  const own = describeCosts("The global stack", {
    "hosted zone": records?.createZone === true ? 1 : 0,
    "health check": (records?.regions.length ?? 0) * checksPerRegion,
    "monitored bucket replica": buckets.filter(({ copyTo }) => copyTo !== undefined).length,
    secret: regions.length + regions.filter(({ name }) => buckets.some(({ of }) => of === name)).length,
  });
  const others = regions.map(
    (region) => `${region.name} $${getMonthlyCost(estimateRegion(spec, region).quantities).toFixed(0)}`,
  );
  return others.length === 0 ? own : `${own}\nOnce they are deployed, the regions add: ${others.join(", ")}.`;
}
