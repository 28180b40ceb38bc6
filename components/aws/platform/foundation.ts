/**
 * The global stack's part of the regions with `platform: eks`: their VPCs, the peering and the shared secret. Each resource has
 * one owner, so the regions can be deployed and recreated in any order. A VPC costs nothing until its region is deployed.
 */
import { Route } from "@pulumi/aws/ec2/route.js";
import { VpcPeeringConnection } from "@pulumi/aws/ec2/vpcPeeringConnection.js";
import { VpcPeeringConnectionAccepter } from "@pulumi/aws/ec2/vpcPeeringConnectionAccepter.js";
import { getZoneOutput } from "@pulumi/aws/route53/getZone.js";
import { Secret } from "@pulumi/aws/secretsmanager/secret.js";
import { SecretVersion } from "@pulumi/aws/secretsmanager/secretVersion.js";
import * as pulumi from "@pulumi/pulumi";
import type { ClusterSpec, Problem, Region } from "@quorumkit/schema";
import { findPlaceholderHosts } from "../../plan/placeholder-hosts.ts";
import type { Parent } from "../../resources/children.ts";
import { FixedOptions } from "../../resources/host/cloud.ts";
import { RandomToken } from "../../resources/host/keys.ts";
import { createProblem, getRegionPath } from "../args.ts";
import type { BackupBucket } from "../backups/backup-bucket.ts";
import { afterCreated, createChild, withoutOverrides } from "../children.ts";
import { createVpc } from "../eks/network.ts";
import { toWarnings } from "../eks/preflight.ts";
import type { EksVpc } from "../eks/spec.ts";
import { checkZones } from "../eks/zones.ts";
import { type Providers, type StackOptions, withProvider } from "../global/account.ts";
import { tags } from "../tags.ts";
import { getHandoffName, getPlatformSettings, type PlatformSettings } from "./handoff.ts";
import { checkAwsCli, checkRegionAccount } from "./requirements.ts";

interface GlobalResources {
  zoneId: pulumi.Output<string>;
  /** `of` is a region's name. */
  buckets: readonly { of: string; component: BackupBucket }[];
}

export function listEksRegions({ regions }: ClusterSpec): Region[] {
  return regions.list.filter(({ platform }) => platform === "eks");
}

/** These problems would otherwise appear only after the buckets and the VPCs exist, and those cannot be changed. */
export async function checkFoundation(spec: ClusterSpec, context: StackOptions): Promise<Problem[]> {
  const checks = listEksRegions(spec).map(async (region) => {
    const [zones, { isNew, problems }] = await Promise.all([
      checkZones(
        getRegionPath(spec, region, "zones"),
        getPlatformSettings(spec, region),
        withProvider(context.providers?.aws),
      ),
      checkRegionAccount(spec, region, context),
    ]);
    // The first region comes next. The others can wait for a quota increase.
    const isNext = isNew && region.role === "primary";
    return [...zones, ...(isNext ? [...checkAwsCli(spec, region, context), ...problems] : toWarnings(problems))];
  });
  if (checks.length === 0) return [];
  const placeholders = findPlaceholderHosts(spec).map(({ name, option }) =>
    createProblem(option, `${name} is in a reserved domain`, "a domain that you control"),
  );
  return [...placeholders, ...(await Promise.all(checks)).flat()];
}

/** Returns the outputs for the global stack. Creates nothing if no region has `platform: eks`. */
export function createFoundation(
  name: string,
  spec: ClusterSpec,
  { zoneId, buckets }: GlobalResources,
  options: { dependsOn: pulumi.Resource[]; providers: Providers },
): { regionsSecret?: pulumi.Output<string> } {
  const { providers } = options;
  const regions = listEksRegions(spec);
  if (regions.length === 0) return {};
  warnAboutExistingClusters(spec);
  const given = spec.regions.secret === undefined ? {} : { given: pulumi.secret(spec.regions.secret) };
  const { token: regionsSecret } = new RandomToken(`${name}-regions-secret`, given, {
    ...withProvider(providers.quorumkit),
    // The backups outlive the stack, and their password is derived from it.
    protect: spec.backup.enabled || buckets.length > 0 || regions.some(({ eks }) => eks.deletionProtection),
  });
  const hostedZone = { id: zoneId, name: getZoneOutput({ zoneId }, withProvider(providers.aws)).name };

  const foundations = regions
    .map((region) => {
      const bucket = buckets.find(({ of }) => of === region.name)?.component;
      if (bucket !== undefined)
        storeWithBackups(
          withoutOverrides(bucket, `${name}-${region.name}`),
          getPlatformSettings(spec, region),
          regionsSecret,
        );
      // `bucket` resolves after Object Lock and replication are set up. Backups that are written earlier would get neither.
      const backupRoleArn = bucket?.bucket.apply(() => bucket.roleArn);
      return new RegionFoundation(
        `${name}-${region.name}-foundation`,
        spec,
        region,
        { regionsSecret, hostedZone, backupRoleArn },
        options,
      );
    })
    // Sorted, so that reordering regions.list replaces no connection.
    .sort((a, b) => (a.regionName < b.regionName ? -1 : 1));
  for (const [index, requester] of foundations.entries()) {
    for (const accepter of foundations.slice(index + 1)) {
      new RegionPeering(`${name}-${requester.regionName}-to-${accepter.regionName}`, requester, accepter, providers);
    }
  }
  return { regionsSecret };
}

/** Keeps the secret for as long as the bucket, so that the backups can be decrypted without the Pulumi state. */
function storeWithBackups(
  parent: Parent<string>,
  settings: PlatformSettings,
  secretString: pulumi.Output<string>,
): void {
  const { region, bucket } = settings;
  const description = `regions.secret, from which the password of the backups in ${bucket} is derived`;
  const secret = { region, name: `${getHandoffName(settings)}/regions-secret`, description, tags };
  const { id: secretId } = createChild(parent, Secret, ["backup-secret"], secret, { protect: true });
  createChild(
    parent,
    SecretVersion,
    ["backup-secret-version"],
    { region, secretId, secretString },
    { retainOnDelete: true },
  );
}

/** A region's VPC, and the secret that passes it to the region's stack together with `shared`. */
class RegionFoundation extends pulumi.ComponentResource {
  readonly regionName: string;
  readonly settings: PlatformSettings;
  readonly isProtected: boolean;
  readonly vpc: EksVpc;

  constructor(
    name: string,
    spec: ClusterSpec,
    one: Region,
    shared: pulumi.Inputs,
    options: pulumi.ComponentResourceOptions,
  ) {
    // The children inherit the protection, because a running region needs each of them.
    super("quorumkit:aws:RegionFoundation", name, {}, { ...options, protect: one.eks.deletionProtection });
    const parent = withoutOverrides(this, name);
    const settings = getPlatformSettings(spec, one);
    const { region, zones, network } = settings;
    const fixed = new FixedOptions(
      `${name}-fixed`,
      {
        values: { "machines.region": region, zones: zones.join(", "), "networks[0]": network },
        way: "To move, add a region with a new name and its own stack, switch over to it, and destroy the old one. Or move the data to a new cluster (docs/move.md).",
      },
      { parent: this },
    );
    const { vpc, routing } = createVpc(parent, settings, fixed);
    const description = `The shared secret and the network of ${settings.name}`;
    const secret = createChild(
      parent,
      Secret,
      ["secret"],
      // A recovery window would reserve the name, and block a second deployment. The content can be recreated.
      { region, name: getHandoffName(settings), description, recoveryWindowInDays: 0, tags },
      { dependsOn: [fixed] },
    );
    const secretString = pulumi.secret(afterCreated(routing, pulumi.jsonStringify({ settings, vpc, ...shared })));
    // New content replaces the version.
    createChild(
      parent,
      SecretVersion,
      ["secret-version"],
      { region, secretId: secret.id, secretString },
      { protect: false },
    );
    this.regionName = one.name;
    this.settings = settings;
    this.isProtected = one.eks.deletionProtection;
    this.vpc = vpc;
    this.registerOutputs({ vpcId: vpc.id });
  }
}

/** Connects the private subnets of two VPCs. */
class RegionPeering extends pulumi.ComponentResource {
  constructor(name: string, requester: RegionFoundation, accepter: RegionFoundation, providers: Providers) {
    super(
      "quorumkit:aws:RegionPeering",
      name,
      {},
      { providers, protect: requester.isProtected && accepter.isProtected },
    );
    const parent = withoutOverrides(this, name);
    const nameTags = { ...tags, Name: `${requester.settings.name} to ${accepter.settings.name}` };
    const connection = createChild(parent, VpcPeeringConnection, ["peering"], {
      region: requester.settings.region,
      vpcId: requester.vpc.id,
      peerRegion: accepter.settings.region,
      peerVpcId: accepter.vpc.id,
      tags: nameTags,
    });
    const { vpcPeeringConnectionId } = createChild(parent, VpcPeeringConnectionAccepter, ["accepter"], {
      region: accepter.settings.region,
      vpcPeeringConnectionId: connection.id,
      autoAccept: true,
      tags: nameTags,
    });
    const createRoutes = ({ regionName, settings: { region }, vpc }: RegionFoundation, to: RegionFoundation) => {
      for (const [index, { routeTableId }] of vpc.subnets.entries()) {
        const route = { region, routeTableId, destinationCidrBlock: to.settings.network, vpcPeeringConnectionId };
        createChild(parent, Route, ["route", `${regionName}-${index + 1}`], route);
      }
    };
    createRoutes(requester, accepter);
    createRoutes(accepter, requester);
    this.registerOutputs({});
  }
}

function warnAboutExistingClusters({ regions: { list, secret } }: ClusterSpec): void {
  const existing = list.filter(({ platform }) => platform !== "eks").map(({ name }) => name);
  if (existing.length === 0) return;
  const sharing =
    secret === undefined
      ? " If they already have a regions.secret, set it in this stack too. Otherwise set theirs to the output regionsSecret."
      : "";
  void pulumi.log.warn(
    `regions.list: only regions with platform: eks are peered. Connect the networks of ${existing.join(", ")} to their VPCs yourself.${sharing}`,
  );
}
