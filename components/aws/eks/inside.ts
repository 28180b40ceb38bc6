/** The access entries, add-ons and node groups of an EKS cluster, in the only order that works. */
import { LaunchTemplate } from "@pulumi/aws/ec2/launchTemplate.js";
import { AccessEntry } from "@pulumi/aws/eks/accessEntry.js";
import { AccessPolicyAssociation } from "@pulumi/aws/eks/accessPolicyAssociation.js";
import { Addon, type AddonArgs } from "@pulumi/aws/eks/addon.js";
import type { Cluster } from "@pulumi/aws/eks/cluster.js";
import { NodeGroup } from "@pulumi/aws/eks/nodeGroup.js";
import type * as pulumi from "@pulumi/pulumi";
import type { Parent } from "../../resources/children.ts";
import { child } from "../children.ts";
import { tags } from "../tags.ts";
import type { Network } from "./network.ts";
import { createRole, volumesAccount } from "./roles.ts";
import type { ChildName, EksClusterArgs } from "./spec.ts";

/** Returns the children that are created last. */
export function createInside(
  parent: Parent<ChildName>,
  args: EksClusterArgs,
  cluster: Cluster,
  network: Network,
): pulumi.CustomResource[] {
  const at = { region: args.region, clusterName: cluster.name };
  const admit = (who: string, principalArn: pulumi.Input<string>) => {
    const entry = child(parent, AccessEntry, ["access", who], { ...at, principalArn, tags });
    return child(parent, AccessPolicyAssociation, ["access-policy", who], {
      ...at,
      principalArn: entry.principalArn,
      policyArn: "arn:aws:eks::aws:cluster-access-policy/AmazonEKSClusterAdminPolicy",
      accessScope: { type: "cluster" },
    });
  };
  const add = (addonName: string, dependsOn: pulumi.Resource[], more: Partial<AddonArgs> = {}) =>
    child(parent, Addon, ["addon", addonName], { ...at, addonName, ...more, tags }, { dependsOn });

  const access = [admit("deploy", args.access.deployRoleArn), admit("emergency", args.access.emergencyRoleArn)];
  // Kubernetes nodes need these add-ons to become ready; the other add-ons need nodes.
  const first = [
    // Otherwise network policies would be accepted but not enforced.
    add("vpc-cni", access, { configurationValues: JSON.stringify({ enableNetworkPolicy: "true" }) }),
    add("kube-proxy", access),
    add("eks-pod-identity-agent", access),
  ];
  const nodes = createNodes(parent, args, cluster, network, first);
  const volumes = createRole(parent, args.name, "volumes");
  return [
    add("coredns", nodes),
    add("aws-ebs-csi-driver", [...nodes, ...volumes.policies], {
      podIdentityAssociations: [{ roleArn: volumes.arn, serviceAccount: volumesAccount }],
    }),
  ];
}

/** Creates one node group per zone, because a volume is bound to its zone. */
function createNodes(
  parent: Parent<ChildName>,
  { name, region, machineType = "m6i.large", machinesPerZone = 1 }: EksClusterArgs,
  cluster: Cluster,
  network: Network,
  after: pulumi.Resource[],
): NodeGroup[] {
  const role = createRole(parent, name, "nodes");
  // A new template version triggers a rolling update; setting these values on the group would replace the group.
  const template = child(parent, LaunchTemplate, ["machines"], {
    region,
    instanceType: machineType,
    // A hop limit of 1 keeps pods from using the instance's role.
    metadataOptions: { httpEndpoint: "enabled", httpTokens: "required", httpPutResponseHopLimit: 1 },
    blockDeviceMappings: [{ deviceName: "/dev/xvda", ebs: { volumeType: "gp3", volumeSize: 50, encrypted: "true" } }],
    tagSpecifications: ["instance", "volume"].map((resourceType) => ({ resourceType, tags: { ...tags, Name: name } })),
    tags,
  });
  const groups: NodeGroup[] = [];
  for (const { zone, subnetId } of network.zones) {
    const group = child(
      parent,
      NodeGroup,
      ["nodes", zone],
      {
        region,
        clusterName: cluster.name,
        nodeGroupNamePrefix: `${zone}-`,
        version: cluster.version,
        nodeRoleArn: role.arn,
        subnetIds: [subnetId],
        amiType: "AL2023_x86_64_STANDARD",
        launchTemplate: { id: template.id, version: template.latestVersion.apply(String) },
        scalingConfig: { minSize: machinesPerZone, desiredSize: machinesPerZone, maxSize: machinesPerZone },
        updateConfig: { maxUnavailable: 1 },
        tags,
      },
      // One zone at a time: concurrent drains that wait for the same disruption budget would time out.
      { dependsOn: [...after, ...role.policies, ...groups.slice(-1)] },
    );
    groups.push(group);
  }
  return groups;
}
