/** An EKS cluster, for users who have no Kubernetes cluster yet. */
import { Cluster } from "@pulumi/aws/eks/cluster.js";
import * as pulumi from "@pulumi/pulumi";
import { hideSecrets } from "../../plan/args/secrets.ts";
import { FixedOptions } from "../../resources/host/cloud.ts";
import { createInstanceCheck } from "../../resources/host/resource-class.ts";
import { requireComponentArgs } from "../args.ts";
import { createChild, afterCreated } from "../children.ts";
import { tags } from "../tags.ts";
import { createClusterResources } from "./cluster-resources.ts";
import { createNetwork } from "./network.ts";
import { createRole } from "./roles.ts";
import { childNames, type EksClusterArgs, model } from "./spec.ts";

export type { EksClusterArgs };

const type = "quorumkit:aws:EksCluster";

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
   * A kubeconfig for a Kubernetes provider. It resolves with `clusterName` and contains no secret: the `aws` CLI fetches
   * tokens.
   */
  readonly kubeconfig: pulumi.Output<string>;
  /** The ID of the VPC. */
  readonly vpcId: pulumi.Output<string>;
  /** The IDs of the private subnets, one in each zone. */
  readonly privateSubnetIds: pulumi.Output<string[]>;

  /** Throws a single `pulumi.InputPropertiesError` that lists every problem in the args. */
  constructor(name: string, args: EksClusterArgs, opts?: pulumi.ComponentResourceOptions) {
    const { overrides, given } = requireComponentArgs(`${name} (${type})`, args, model, childNames);
    super(type, name, given, opts);
    const parent = { component: this, name, overrides: hideSecrets(overrides) };
    const { region, version, publicAccessCidrs = [], deletionProtection = true } = given;
    const fixed = new FixedOptions(
      `${name}-fixed`,
      {
        values: { name: given.name, region, zones: given.zones.join(", "), network: given.network },
        way: "To replace the cluster, create a new stack, switch over to it, and destroy the old one.",
      },
      { parent: this },
    );
    const network = createNetwork(parent, given, fixed);
    const subnetIds = network.zones.map(({ subnetId }) => subnetId);
    const role = createRole(parent, given.name, "cluster");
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
          endpointPrivateAccess: true,
          // Without a CIDR list, AWS would open the endpoint to the whole internet.
          endpointPublicAccess: publicAccessCidrs.length > 0,
          ...(publicAccessCidrs.length > 0 ? { publicAccessCidrs } : {}),
        },
        accessConfig: { authenticationMode: "API", bootstrapClusterCreatorAdminPermissions: false },
        bootstrapSelfManagedAddons: false,
        deletionProtection,
        tags,
      },
      {
        protect: deletionProtection,
        ignoreChanges: replacementTriggers,
        dependsOn: [...role.policies, ...network.ways],
      },
    );
    const last = createClusterResources(parent, given, cluster, network);

    this.clusterName = afterCreated(last, cluster.name);
    this.kubeconfig = afterCreated(last, createKubeconfig(cluster, given));
    this.vpcId = network.vpcId;
    this.privateSubnetIds = pulumi.all(subnetIds);
    this.registerOutputs({
      clusterName: this.clusterName,
      kubeconfig: this.kubeconfig,
      vpcId: this.vpcId,
      privateSubnetIds: this.privateSubnetIds,
    });
  }
}

function createKubeconfig({ endpoint, certificateAuthority }: Cluster, { name, region }: EksClusterArgs) {
  const exec = {
    apiVersion: "client.authentication.k8s.io/v1beta1",
    command: "aws",
    args: ["eks", "get-token", "--region", region, "--cluster-name", name, "--output", "json"],
  };
  return pulumi.jsonStringify({
    apiVersion: "v1",
    kind: "Config",
    clusters: [{ name, cluster: { server: endpoint, "certificate-authority-data": certificateAuthority.data } }],
    users: [{ name, user: { exec } }],
    contexts: [{ name, context: { cluster: name, user: name } }],
    "current-context": name,
  });
}
