/** An EKS cluster, for users who have no Kubernetes cluster yet. */
import { SecurityGroup } from "@pulumi/aws/ec2/securityGroup.js";
import { Cluster } from "@pulumi/aws/eks/cluster.js";
import { SecurityGroupIngressRule } from "@pulumi/aws/vpc/securityGroupIngressRule.js";
import * as pulumi from "@pulumi/pulumi";
import type { Problem } from "@quorumkit/schema";
import { hideSecrets } from "../../plan/args/secrets.ts";
import { FixedOptions } from "../../resources/host/cloud.ts";
import { createInstanceCheck } from "../../resources/host/resource-class.ts";
import { reportProblems, requireComponentArgs } from "../args.ts";
import { createChild, afterCreated } from "../children.ts";
import { tags } from "../tags.ts";
import type { Parent } from "../../resources/children.ts";
import { createNodesAndAddons, defaultMachineType, grantAdminAccess } from "./cluster-resources.ts";
import { createKubeconfig } from "./kubeconfig.ts";
import { createEgress, createVpc } from "./network.ts";
import { checkEks } from "./preflight.ts";
import { createRole } from "./roles.ts";
import { type ChildName, childNames, type EksClusterArgs, type EksVpc, model } from "./spec.ts";
import { checkZones } from "./zones.ts";

export type { EksClusterArgs };

const type = "quorumkit:aws:EksCluster";

/** This parent has already checked the account, for the pods that it will run. */
export const platformType = "quorumkit:aws:EksPlatform";

/** Inputs whose change makes AWS replace the cluster. Changes of name and region are rejected instead. */
const replacementTriggers = [
  "roleArn",
  "bootstrapSelfManagedAddons",
  "accessConfig.bootstrapClusterCreatorAdminPermissions",
  "kubernetesNetworkConfig",
];

/**
 * A protected EKS cluster in a dedicated VPC, with Kubernetes nodes in three zones. **Tested with mocks only**: it has never
 * been deployed to AWS.
 *
 * ```typescript
 * const eks = new EksCluster("west", {
 *   name: "prod-us-west",
 *   region: "us-west-2",
 *   zones: ["us-west-2a", "us-west-2b", "us-west-2c"],
 *   network: "10.1.0.0/16",
 *   access: { deployRoleArn, emergencyRoleArn },
 *   publicAccessCidrs: ["203.0.113.0/24"],
 * });
 * ```
 *
 * Cost: the cluster, three NAT gateways with their addresses and traffic, and the instances with their disks.
 */
export class EksCluster extends pulumi.ComponentResource {
  static override readonly isInstance = createInstanceCheck<EksCluster>(type);

  /**
   * The name of the EKS cluster. It resolves once pods can run, so resources that use it are created after the access
   * entries, node groups and add-ons, and deleted before them.
   */
  readonly clusterName: pulumi.Output<string>;
  /**
   * A kubeconfig for `target.kubernetes.kubeconfig` or a Kubernetes provider. It resolves with `clusterName` and contains no secret: the `aws` CLI fetches
   * tokens.
   */
  readonly kubeconfig: pulumi.Output<string>;
  /** The ID of the VPC. */
  readonly vpcId: pulumi.Output<string>;
  /** The IDs of the private subnets, one in each zone. */
  readonly privateSubnetIds: pulumi.Output<string[]>;
  /** The IDs of the private subnets' route tables, for routes to other networks. */
  readonly privateRouteTableIds: pulumi.Output<string[]>;
  /** The public IP addresses from which the pods reach the internet. */
  readonly natAddresses: pulumi.Output<string[]>;
  /** The ID of the security group of the private Kubernetes API endpoint. It admits the VPC; add rules for other networks. */
  readonly apiSecurityGroupId: pulumi.Output<string>;

  /** Throws a single `pulumi.InputPropertiesError` that lists every problem in the args. */
  constructor(name: string, args: EksClusterArgs, opts?: pulumi.ComponentResourceOptions) {
    const subject = `${name} (${type})`;
    const { overrides, given } = requireComponentArgs(subject, args, model, childNames);
    super(type, name, given, opts);
    const parent = { component: this, name, overrides: hideSecrets(overrides) };
    const { region, version, access, autoMode = false, publicAccessCidrs = [], deletionProtection = true } = given;
    // The network depends on `fixed`, so it waits for this check. A rejected input would repeat the error for every child.
    const zones = new Promise<string>((resolve) => {
      const account = createInstanceCheck(platformType)(opts?.parent) ? [] : checkAccount(given, { parent: this });
      void Promise.all([checkZones("zones", given, { parent: this }), account]).then((problems) => {
        reportProblems(subject, problems.flat());
        resolve(given.zones.join(", "));
      });
    });
    const fixed = new FixedOptions(
      `${name}-fixed`,
      {
        values: pulumi.output({
          name: given.name,
          region,
          zones,
          network: given.network,
          autoMode: String(autoMode),
        }),
        way: "To replace the cluster, create a new stack, move the data to it (docs/move.md), and destroy the old one.",
      },
      { parent: this },
    );
    const { vpc, routing } =
      given.vpc === undefined ? createVpc(parent, given, fixed) : { vpc: given.vpc, routing: [] };
    const egress = createEgress(parent, given, vpc, [fixed, ...routing]);
    const subnetIds = vpc.subnets.map(({ privateSubnetId }) => privateSubnetId);
    const apiGroupId = createApiSecurityGroup(parent, given, vpc);
    const role = createRole(parent, given, "cluster");
    const nodeRole = autoMode ? createRole(parent, given, "nodes") : undefined;
    const cluster = createChild(
      parent,
      Cluster,
      ["cluster"],
      {
        region,
        name: given.name,
        ...(version === undefined ? {} : { version }),
        roleArn: role.arn,
        vpcConfig: {
          subnetIds,
          securityGroupIds: [apiGroupId],
          endpointPrivateAccess: true,
          // Without a CIDR list, AWS would open the endpoint to the whole internet.
          endpointPublicAccess: publicAccessCidrs.length > 0,
          ...(publicAccessCidrs.length > 0 ? { publicAccessCidrs } : {}),
        },
        accessConfig: { authenticationMode: "API", bootstrapClusterCreatorAdminPermissions: access === undefined },
        bootstrapSelfManagedAddons: false,
        ...(nodeRole && {
          computeConfig: { enabled: true, nodePools: ["general-purpose"], nodeRoleArn: nodeRole.arn },
          kubernetesNetworkConfig: { elasticLoadBalancing: { enabled: true } },
          storageConfig: { blockStorage: { enabled: true } },
        }),
        deletionProtection,
        tags,
      },
      {
        protect: deletionProtection,
        ignoreChanges: replacementTriggers,
        dependsOn: [...role.policies, ...(nodeRole?.policies ?? []), ...egress.routes],
      },
    );
    const grant = (purpose: string, arn: pulumi.Input<string>) =>
      grantAdminAccess(parent, given, cluster, [purpose, arn]);
    const entries =
      access === undefined ? [] : [grant("deploy", access.deployRoleArn), grant("emergency", access.emergencyRoleArn)];
    // The outputs do not wait for these. A new role would make them unknown, and the preview would replace their consumers.
    for (const arn of new Set(given.adminRoleArns)) grant(arn.replace(/^arn:aws:iam::(\d+):.*\//, "$1-"), arn);
    const last = autoMode ? [cluster, ...entries] : createNodesAndAddons(parent, given, cluster, subnetIds, entries);

    this.clusterName = afterCreated(last, cluster.name);
    this.kubeconfig = afterCreated(last, createKubeconfig(cluster, given));
    this.vpcId = pulumi.output(vpc.id);
    this.privateSubnetIds = pulumi.all(subnetIds);
    this.privateRouteTableIds = pulumi.all(vpc.subnets.map(({ routeTableId }) => routeTableId));
    this.natAddresses = pulumi.all(egress.addresses);
    this.apiSecurityGroupId = apiGroupId;
    this.registerOutputs({
      clusterName: this.clusterName,
      kubeconfig: this.kubeconfig,
      vpcId: this.vpcId,
      privateSubnetIds: this.privateSubnetIds,
      privateRouteTableIds: this.privateRouteTableIds,
      natAddresses: this.natAddresses,
      apiSecurityGroupId: this.apiSecurityGroupId,
    });
  }
}

/** Skips what depends on an Output. */
async function checkAccount(args: EksClusterArgs, opts: pulumi.InvokeOptions): Promise<Problem[]> {
  const { version, zones, autoMode = false, machineType = defaultMachineType, machinesPerZone = 1 } = args;
  const perInstance = autoMode || typeof machineType !== "string" ? undefined : countStandardVcpus(machineType);
  const cluster = {
    ...args,
    version: typeof version === "string" ? version : undefined,
    vcpus: perInstance && perInstance * machinesPerZone * zones.length,
    paths: { region: "region", version: "version" },
  };
  return (await checkEks(cluster, opts)).problems;
}

/** Returns undefined for the families that have a quota of their own, and for sizes below `large`. */
function countStandardVcpus(machineType: string): number | undefined {
  const [size, factor = "", extra] = /^[cdhimrtz]\d[\w-]*\.(\d*)(x)?large$/.exec(machineType) ?? [];
  return size === undefined ? undefined : extra === undefined ? 2 : 4 * Number(factor || 1);
}

/** The group that EKS creates admits only the Kubernetes nodes. A rule in that group would also open the port on every pod. */
function createApiSecurityGroup(
  parent: Parent<ChildName>,
  { name, region, network }: EksClusterArgs,
  vpc: EksVpc,
): pulumi.Output<string> {
  const description = `Kubernetes API of ${name}`;
  const { id } = createChild(parent, SecurityGroup, ["api-group"], { region, vpcId: vpc.id, description, tags });
  const rule = { region, securityGroupId: id, cidrIpv4: network, ipProtocol: "tcp", fromPort: 443, toPort: 443, tags };
  return afterCreated([createChild(parent, SecurityGroupIngressRule, ["api-rule"], rule)], id);
}
