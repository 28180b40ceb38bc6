/** What a cluster of EKS has inside: who may enter, add-ons and machines, in the one order that works. */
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

/** Gives the children that come last. */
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
  // Machines aren't ready without these; the others aren't without machines.
  const first = [
    // Or network policies would be taken, and do nothing.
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

/** A group in each zone, since a volume stays in its own. */
function createNodes(
  parent: Parent<ChildName>,
  { name, region, machineType = "m6i.large", machinesPerZone = 1 }: EksClusterArgs,
  cluster: Cluster,
  network: Network,
  after: pulumi.Resource[],
): NodeGroup[] {
  const role = createRole(parent, name, "nodes");
  // A new version of it rolls the machines of a group; the same values in the group itself would replace the group.
  const template = child(parent, LaunchTemplate, ["machines"], {
    region,
    instanceType: machineType,
    // With one hop pods don't get the role of their machine.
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
      // One zone after the other: drains that wait for the same disruption budget would run out of time.
      { dependsOn: [...after, ...role.policies, ...groups.slice(-1)] },
    );
    groups.push(group);
  }
  return groups;
}
