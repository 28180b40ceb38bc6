/** The args of {@link EksCluster}. */
import type * as pulumi from "@pulumi/pulumi";
import { clusterSpecSchema, snakeCase, type Problem } from "@quorumkit/schema";
import * as z from "zod";
import type { Override } from "../../plan/args/overrides.ts";
import { type ArgsModel, awsRegion, createProblem } from "../args.ts";

export const childNames = [
  "vpc",
  "gateway",
  "subnet",
  "routes",
  "route",
  "routing",
  "address",
  "nat",
  "s3",
  "api-group",
  "api-rule",
  "role",
  "role-policy",
  "cluster",
  "access",
  "access-policy",
  "addon",
  "machines",
  "nodes",
] as const;

export type ChildName = (typeof childNames)[number];

export const addonNames = ["vpc-cni", "kube-proxy", "eks-pod-identity-agent", "coredns", "aws-ebs-csi-driver"] as const;

/** A VPC with an internet gateway. Its subnets have the tags `kubernetes.io/role/elb` and `kubernetes.io/role/internal-elb`. */
export interface EksVpc {
  /** The ID of the VPC. */
  id: pulumi.Input<string>;
  /** In the order of `zones`. `routeTableId` is the private subnet's own route table, which has no default route yet. */
  subnets: Record<"publicSubnetId" | "privateSubnetId" | "routeTableId", pulumi.Input<string>>[];
}

/** An EKS cluster and its network. */
export interface EksClusterArgs {
  /** The cluster's name in AWS. */
  name: string;
  /** The AWS region, independent of the provider's region. */
  region: string;
  /** Three availability zones. Their order determines their subnets. */
  zones: string[];
  /** The VPC's CIDR block, /16 to /20. Regions that will be connected need different blocks. */
  network: string;
  /** An existing VPC with the CIDR block `network`. The component adds the NAT gateways. Default: a new VPC. */
  vpc?: EksVpc;
  /**
   * Uses EKS Auto Mode: AWS runs and patches the Kubernetes nodes, the add-ons and the load balancer controller. It cannot be
   * changed later. Default: false, which uses managed node groups.
   */
  autoMode?: boolean;
  /** The Kubernetes version, 1.31 or later. Default: the version that EKS chooses at creation, which is then kept. */
  version?: pulumi.Input<string>;
  /**
   * The IAM roles with access, both as administrators: one runs Pulumi, the other is for emergencies. Default: the principal
   * that creates the cluster is its administrator.
   */
  access?: { deployRoleArn: pulumi.Input<string>; emergencyRoleArn: pulumi.Input<string> };
  /** More IAM roles that are administrators. Do not list a role that already is one. Default: none. */
  adminRoleArns?: string[];
  /** The AWS profile and IAM role with which the kubeconfig requests tokens. Default: `aws:profile` and `aws:assumeRoles`. */
  credentials?: { profile?: string | undefined; roleArn?: pulumi.Input<string> | undefined };
  /** CIDR blocks that may reach the Kubernetes API from the internet. Default: none, it is reachable only from the VPC. */
  publicAccessCidrs?: pulumi.Input<string>[];
  /** An x86 instance type. Changing it replaces the instances of each zone one at a time. Default: `m6i.large`. */
  machineType?: pulumi.Input<string>;
  /** The number of Kubernetes nodes in each zone. Default: 1. */
  machinesPerZone?: number;
  /**
   * The release of the nodes' machine image, such as `1.35.0-20260101`. With `latest`, every update after a new release
   * replaces the instances one at a time. Default: the latest release when `version` was last changed.
   */
  machineRelease?: string;
  /** Versions of add-ons, by name. Default: the version that EKS recommends for the cluster's `version` at each update. */
  addonVersions?: Partial<Record<(typeof addonNames)[number], string>>;
  /** Prevents Pulumi and AWS from deleting or replacing the cluster. Default: true. */
  deletionProtection?: boolean;
  /** Overrides for the arguments of child resources. Each applies to all children of its kind. */
  overrides?: Partial<Record<ChildName, Override>>;
}

const eks = clusterSpecSchema.shape.regions.unwrap().shape.list.unwrap().element.shape.eks.unwrap().shape;
const roleArn = eks.adminRoles.unwrap().element;

/** Graviton families: a1, and those with a g after the generation, such as m7g and c6gn. */
const armMachineType = /^(?:a1\.|[a-z]+\d+g)/;

const nodeGroupArgs = ["machineType", "machinesPerZone", "machineRelease", "addonVersions"] as const;

const schema = z.strictObject({
  name: z.string().regex(/^[A-Za-z0-9][\w-]{0,99}$/, "up to 100 letters, digits, hyphens and underscores"),
  region: awsRegion,
  zones: z.array(z.string()).length(3),
  network: z.cidrv4(),
  vpc: z
    .strictObject({
      id: z.string(),
      subnets: z
        .array(z.strictObject({ publicSubnetId: z.string(), privateSubnetId: z.string(), routeTableId: z.string() }))
        .length(3),
    })
    .optional(),
  autoMode: z.boolean().optional(),
  version: eks.version,
  access: z.strictObject({ deployRoleArn: roleArn, emergencyRoleArn: roleArn }).optional(),
  adminRoleArns: z.array(roleArn).optional(),
  credentials: z.strictObject({ profile: z.string().min(1).optional(), roleArn: roleArn.optional() }).optional(),
  publicAccessCidrs: z.array(z.cidrv4()).max(40).optional(),
  machineType: z.string().min(1).optional(),
  machinesPerZone: z.int().min(1).max(100).optional(),
  machineRelease: z
    .string()
    .regex(/^(?:latest|1\.\d+\.\d+-\d{8})$/, "latest, or a release such as 1.35.0-20260101")
    .optional(),
  addonVersions: z
    .partialRecord(z.enum(addonNames), z.string().regex(/^v\d/, "a version such as v1.20.4-eksbuild.2"))
    .optional(),
  deletionProtection: z.boolean().optional(),
});

export const model: ArgsModel<z.output<typeof schema>> = {
  schema,
  late: {
    version: "1.35",
    "vpc.id": "vpc",
    "vpc.subnets.*.publicSubnetId": "subnet",
    "vpc.subnets.*.privateSubnetId": "subnet",
    "vpc.subnets.*.routeTableId": "rtb",
    "credentials.roleArn": "arn:aws:iam::000000000000:role/deploy",
    "access.deployRoleArn": "arn:aws:iam::000000000000:role/deploy",
    "access.emergencyRoleArn": "arn:aws:iam::000000000000:role/emergency",
    "publicAccessCidrs.*": "192.0.2.0/24",
    machineType: "a",
  },
  crossValidate: (args) => {
    const { region, zones, network, access, autoMode = false, machineType = "" } = args;
    const { first, length } = parseCidr(network);
    const ownZones = new Set(zones.filter((zone) => new RegExp(`^${region}[a-z]$`).test(zone)));
    const problems: Problem[] = [];
    if (ownZones.size !== zones.length) {
      const want = `three different availability zones in the region, such as ${region}a`;
      problems.push(createProblem("zones", `got ${zones.join(", ")}`, want));
    }
    if (length < 16 || length > 20 || first % 2 ** (32 - length) !== 0) {
      const want = "a /16 to /20 CIDR block that starts at its network address, such as 10.1.0.0/16";
      problems.push(createProblem("network", `got ${network}`, want));
    }
    if (access !== undefined && access.deployRoleArn === access.emergencyRoleArn) {
      const message = "the emergency role is the role that runs Pulumi, so it cannot help if that role is unavailable";
      problems.push(createProblem("access.emergency_role_arn", message, "a different role"));
    }
    if (armMachineType.test(machineType)) {
      const message = `${machineType} has an Arm CPU, but the machine image is for x86`;
      problems.push(createProblem("machine_type", message, "an x86 type, such as m6i.large"));
    }
    for (const arg of nodeGroupArgs.filter((each) => autoMode && args[each] !== undefined)) {
      problems.push(createProblem(snakeCase(arg), "in Auto Mode, AWS chooses the instances and add-ons", "no value"));
    }
    return problems;
  },
};

function parseCidr(network: string): { first: number; length: number } {
  const [address = "", length] = network.split("/");
  return { first: address.split(".").reduce((sum, part) => sum * 256 + Number(part), 0), length: Number(length) };
}

/**
 * Returns a zone's subnets. Each pod needs an address, so each private subnet is a quarter of the VPC; load balancers and
 * NAT share the last quarter.
 */
export function computeSubnets(network: string, zone: number): Record<"private" | "public", string> {
  const { first, length } = parseCidr(network);
  const part = (bits: number, index: number) => {
    const start = first + index * 2 ** (32 - length - bits);
    return `${[24, 16, 8, 0].map((shift) => (start >>> shift) & 255).join(".")}/${length + bits}`;
  };
  return { private: part(2, zone), public: part(4, 12 + zone) };
}
