/** The access entries, add-ons and node groups of an EKS cluster, in the only order that works. */
import { LaunchTemplate } from "@pulumi/aws/ec2/launchTemplate.js";
import { AccessEntry } from "@pulumi/aws/eks/accessEntry.js";
import { AccessPolicyAssociation } from "@pulumi/aws/eks/accessPolicyAssociation.js";
import { Addon, type AddonArgs } from "@pulumi/aws/eks/addon.js";
import type { Cluster } from "@pulumi/aws/eks/cluster.js";
import { NodeGroup } from "@pulumi/aws/eks/nodeGroup.js";
import type * as pulumi from "@pulumi/pulumi";
import type { Parent } from "../../resources/children.ts";
import { createChild } from "../children.ts";
import { tags } from "../tags.ts";
import type { Network } from "./network.ts";
import { createRole, ebsCsiServiceAccount } from "./roles.ts";
import type { ChildName, EksClusterArgs } from "./spec.ts";

/** Returns the children that are created last. */
export function createClusterResources(
  parent: Parent<ChildName>,
  args: EksClusterArgs,
  cluster: Cluster,
  network: Network,
): pulumi.CustomResource[] {
  const location = { region: args.region, clusterName: cluster.name };
  const grantAdminAccess = (purpose: string, principalArn: pulumi.Input<string>) => {
    const entry = createChild(parent, AccessEntry, ["access", purpose], { ...location, principalArn, tags });
    return createChild(parent, AccessPolicyAssociation, ["access-policy", purpose], {
      ...location,
      principalArn: entry.principalArn,
      policyArn: "arn:aws:eks::aws:cluster-access-policy/AmazonEKSClusterAdminPolicy",
      accessScope: { type: "cluster" },
    });
  };
  const createAddon = (addonName: string, dependsOn: pulumi.Resource[], more: Partial<AddonArgs> = {}) =>
    createChild(parent, Addon, ["addon", addonName], { ...location, addonName, ...more, tags }, { dependsOn });

  const access = [
    grantAdminAccess("deploy", args.access.deployRoleArn),
    grantAdminAccess("emergency", args.access.emergencyRoleArn),
  ];
  // Kubernetes nodes need these add-ons to become ready; the other add-ons need nodes.
  const coreAddons = [
    // Otherwise network policies would be accepted but not enforced.
    createAddon("vpc-cni", access, { configurationValues: JSON.stringify({ enableNetworkPolicy: "true" }) }),
    createAddon("kube-proxy", access),
    createAddon("eks-pod-identity-agent", access),
  ];
  const nodes = createNodeGroups(parent, args, cluster, network, coreAddons);
  const volumes = createRole(parent, args.name, "volumes");
  return [
    createAddon("coredns", nodes),
    createAddon("aws-ebs-csi-driver", [...nodes, ...volumes.policies], {
      podIdentityAssociations: [{ roleArn: volumes.arn, serviceAccount: ebsCsiServiceAccount }],
    }),
  ];
}

/** Creates one node group per zone, because a volume is bound to its zone. */
function createNodeGroups(
  parent: Parent<ChildName>,
  { name, region, machineType = "m6i.large", machinesPerZone = 1 }: EksClusterArgs,
  cluster: Cluster,
  network: Network,
  after: pulumi.Resource[],
): NodeGroup[] {
  const role = createRole(parent, name, "nodes");
  // A new template version triggers a rolling update; setting these values on the group would replace the group.
  const template = createChild(parent, LaunchTemplate, ["machines"], {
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
    const group = createChild(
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
