/** The access entries, add-ons and node groups of an EKS cluster, in the only order that works. */
import { LaunchTemplate } from "@pulumi/aws/ec2/launchTemplate.js";
import { AccessEntry } from "@pulumi/aws/eks/accessEntry.js";
import { AccessPolicyAssociation } from "@pulumi/aws/eks/accessPolicyAssociation.js";
import { Addon, type AddonArgs } from "@pulumi/aws/eks/addon.js";
import type { Cluster } from "@pulumi/aws/eks/cluster.js";
import { getAddonVersionOutput } from "@pulumi/aws/eks/getAddonVersion.js";
import { NodeGroup } from "@pulumi/aws/eks/nodeGroup.js";
import { getParameterOutput } from "@pulumi/aws/ssm/getParameter.js";
import * as pulumi from "@pulumi/pulumi";
import type { Parent } from "../../resources/children.ts";
import { createChild } from "../children.ts";
import { tags } from "../tags.ts";
import { createRole, ebsCsiServiceAccount } from "./roles.ts";
import type { addonNames, ChildName, EksClusterArgs } from "./spec.ts";

export const defaultMachineType = "m6i.large";

/** Makes an IAM role an administrator of the cluster. */
export function grantAdminAccess(
  parent: Parent<ChildName>,
  { region }: EksClusterArgs,
  cluster: Cluster,
  [purpose, principalArn]: readonly [string, pulumi.Input<string>],
): pulumi.CustomResource {
  const location = { region, clusterName: cluster.name };
  const entry = createChild(parent, AccessEntry, ["access", purpose], { ...location, principalArn, tags });
  return createChild(parent, AccessPolicyAssociation, ["access-policy", purpose], {
    ...location,
    principalArn: entry.principalArn,
    policyArn: "arn:aws:eks::aws:cluster-access-policy/AmazonEKSClusterAdminPolicy",
    accessScope: { type: "cluster" },
  });
}

/** Creates what Auto Mode would provide. Returns the children that are created last. */
export function createNodesAndAddons(
  parent: Parent<ChildName>,
  args: EksClusterArgs,
  cluster: Cluster,
  subnetIds: pulumi.Input<string>[],
  access: pulumi.Resource[],
): pulumi.CustomResource[] {
  const { region, addonVersions = {} } = args;
  const createAddon = (
    addonName: (typeof addonNames)[number],
    dependsOn: pulumi.Resource[],
    more: Partial<AddonArgs> = {},
  ) => {
    // EKS never updates an add-on, not even with the cluster.
    const query = { region, addonName, kubernetesVersion: cluster.version };
    const addonVersion = addonVersions[addonName] ?? getAddonVersionOutput(query, { parent: parent.component }).version;
    const addon = { region, clusterName: cluster.name, addonName, addonVersion, resolveConflictsOnUpdate: "PRESERVE" };
    return createChild(parent, Addon, ["addon", addonName], { ...addon, ...more, tags }, { dependsOn });
  };

  // Kubernetes nodes need these add-ons to become ready; the other add-ons need nodes.
  const coreAddons = [
    // Otherwise network policies would be accepted but not enforced.
    createAddon("vpc-cni", access, { configurationValues: JSON.stringify({ enableNetworkPolicy: "true" }) }),
    createAddon("kube-proxy", access),
    createAddon("eks-pod-identity-agent", access),
  ];
  const nodes = createNodeGroups(parent, args, cluster, subnetIds, coreAddons);
  const volumes = createRole(parent, args, "volumes");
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
  args: EksClusterArgs,
  cluster: Cluster,
  subnetIds: pulumi.Input<string>[],
  after: pulumi.Resource[],
): NodeGroup[] {
  const { name, region, zones, machineType = defaultMachineType, machinesPerZone = 1, machineRelease } = args;
  const role = createRole(parent, args, "nodes");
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
  const releaseVersion = machineRelease === "latest" ? findLatestRelease(parent, region, cluster) : machineRelease;
  const groups: NodeGroup[] = [];
  for (const [index, zone] of zones.entries()) {
    const group = createChild(
      parent,
      NodeGroup,
      ["nodes", zone],
      {
        region,
        clusterName: cluster.name,
        nodeGroupNamePrefix: `${zone}-`,
        version: cluster.version,
        ...(releaseVersion === undefined ? {} : { releaseVersion }),
        nodeRoleArn: role.arn,
        subnetIds: subnetIds.slice(index, index + 1),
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

function findLatestRelease(
  { component }: Parent<ChildName>,
  region: string,
  { version }: Cluster,
): pulumi.Output<string> {
  const name = pulumi.interpolate`/aws/service/eks/optimized-ami/${version}/amazon-linux-2023/x86_64/standard/recommended/release_version`;
  return getParameterOutput({ region, name }, { parent: component }).insecureValue;
}
