/** The args of {@link EksCluster}. */
import type * as pulumi from "@pulumi/pulumi";
import { z } from "zod";
import type { Override } from "../../plan/args/overrides.ts";
import { type ArgsModel, awsRegion, createProblem } from "../args.ts";

export const childNames = [
  ...["vpc", "gateway", "subnet", "routes", "route", "routing", "address", "nat", "s3"],
  ...["role", "role-policy", "cluster", "access", "access-policy", "addon", "machines", "nodes"],
] as const;

export type ChildName = (typeof childNames)[number];

/** An EKS cluster with a dedicated VPC. */
export interface EksClusterArgs {
  /** The cluster's name in AWS. */
  name: string;
  /** The AWS region, independent of the provider's region. */
  region: string;
  /** Three availability zones. Their order determines their subnets. */
  zones: string[];
  /** The VPC's CIDR block, /16 to /20. Regions that will be connected need different blocks. */
  network: string;
  /** The Kubernetes version, for example `1.35`. Default: the version that EKS chooses at creation, which is then kept. */
  version?: pulumi.Input<string>;
  /** The only IAM roles with access, both as administrators: one runs Pulumi, the other is for emergencies. */
  access: { deployRoleArn: pulumi.Input<string>; emergencyRoleArn: pulumi.Input<string> };
  /** CIDR blocks that may reach the Kubernetes API from the internet. Default: none, it is reachable only from the VPC. */
  publicAccessCidrs?: pulumi.Input<string>[];
  /** An x86 instance type. Changing it replaces the instances of each zone one at a time. Default: `m6i.large`. */
  machineType?: pulumi.Input<string>;
  /** The number of Kubernetes nodes in each zone. Default: 1. */
  machinesPerZone?: number;
  /** Prevents Pulumi and AWS from deleting or replacing the cluster. Default: true. */
  deletionProtection?: boolean;
  /** Overrides for the arguments of child resources. Each applies to all children of its kind. */
  overrides?: Partial<Record<ChildName, Override>>;
}

const roleArn = z
  .string()
  .regex(/^arn:aws:iam::\d{12}:role\/.+$/, "the ARN of an IAM role, not of an assumed-role session");

const schema = z.strictObject({
  name: z.string().regex(/^[A-Za-z0-9][\w-]{0,99}$/, "up to 100 letters, digits, hyphens and underscores"),
  region: awsRegion,
  zones: z.array(z.string()).length(3),
  network: z.cidrv4(),
  version: z
    .string()
    .regex(/^1\.\d+$/, "a minor version, for example 1.35")
    .optional(),
  access: z.strictObject({ deployRoleArn: roleArn, emergencyRoleArn: roleArn }),
  publicAccessCidrs: z.array(z.cidrv4()).max(40).optional(),
  machineType: z.string().min(1).optional(),
  machinesPerZone: z.int().min(1).max(100).optional(),
  deletionProtection: z.boolean().optional(),
});

export const model: ArgsModel<z.output<typeof schema>> = {
  schema,
  late: {
    version: "1.0",
    "access.deployRoleArn": "arn:aws:iam::000000000000:role/deploy",
    "access.emergencyRoleArn": "arn:aws:iam::000000000000:role/emergency",
    "publicAccessCidrs.*": "192.0.2.0/24",
    machineType: "a",
  },
  crossValidate: ({ region, zones, network, access }) => {
    const { first, length } = parseCidr(network);
    const ownZones = new Set(zones.filter((zone) => new RegExp(`^${region}[a-z]$`).test(zone)));
    return [
      ...(ownZones.size === zones.length
        ? []
        : [
            createProblem(
              "zones",
              `got ${zones.join(", ")}`,
              `three different availability zones in the region, such as ${region}a`,
            ),
          ]),
      ...(length >= 16 && length <= 20 && first % 2 ** (32 - length) === 0
        ? []
        : [
            createProblem(
              "network",
              `got ${network}`,
              "a /16 to /20 CIDR block that starts at its network address, such as 10.1.0.0/16",
            ),
          ]),
      ...(access.deployRoleArn === access.emergencyRoleArn
        ? [
            createProblem(
              "access.emergency_role_arn",
              "the emergency role is the role that runs Pulumi, so it cannot help if that role is unavailable",
              "a different role",
            ),
          ]
        : []),
    ];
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
