/** Programs that together create every type of AWS resource that the components use. */
import { readFileSync } from "node:fs";
import { join } from "node:path";
import type { StackArgs } from "@quorumkit/components";
import { BackupBucket, createEksRegion, EksCluster, joinRegions, RegionRecords } from "@quorumkit/components/aws";
import { account as context, createEksArgs } from "@quorumkit/components/internal/aws/testing/eks-account.ts";
import { readPlainStack } from "@quorumkit/components/internal/plan/stack-file/plain-stack.ts";
import { root } from "../support/toolchain.ts";
import { account } from "./record.ts";

const keyIn = (region: string) => `arn:aws:kms:${region}:${account}:key/11111111-2222-3333-4444-555555555555`;
const roleNamed = (name: string) => `arn:aws:iam::${account}:role/${name}`;

const platformRegions = [
  {
    backups: { bucket: "orders-west" },
    eks: { apiNetworks: ["203.0.113.0/24"], version: "1.35", adminRoles: [roleNamed("emergency")] },
  },
  { backups: { bucket: "orders-east" } },
  { role: "witness" },
];

function readStack(folder: string, stack: string) {
  const directory = join(root, folder);
  const file = `Pulumi.${stack}.yaml`;
  return readPlainStack(file, readFileSync(join(directory, file), "utf8"), directory).cluster;
}

/** The stacks reject the placeholder domain. Without `eks.api_networks`, a region would ask AWS for this host's address. */
function readExample(stack: string): StackArgs {
  const text = JSON.stringify(readStack("examples/aws-production", stack));
  const args = JSON.parse(text.replaceAll("example.com", "kit.home.arpa")) as StackArgs;
  const regions = args.regions as { list: object[] };
  const list = regions.list.map((region) => ({ ...region, eks: { apiNetworks: ["203.0.113.0/24"] } }));
  return { ...args, regions: { ...regions, list } } as StackArgs;
}

/** The production stack with geoproximity records for reads. */
function readGeographicStack(): StackArgs {
  const args = readStack("stacks", "prod-global");
  const regions = args.regions as { dns: object; list: object[] };
  const list = regions.list.map((region, index) => ({
    ...region,
    location: { latitude: 45.8399 - index, longitude: -119.7006 + 55 * index },
    capacity: { requests: 1_000 - 200 * index },
  }));
  const dns = { ...regions.dns, readHost: "read.coordinator.example.com" };
  return { ...args, loadBalancer: { geographic: { enabled: true } }, regions: { ...regions, dns, list } } as StackArgs;
}

export const scenarios: Record<string, () => unknown> = {
  "prod-global": () => joinRegions("cluster", readStack("stacks", "prod-global"), context),
  "geographic-global": () => joinRegions("cluster", readGeographicStack(), context),
  "bucket-with-kms": () =>
    new BackupBucket("orders", {
      bucket: "orders.backups",
      region: "us-west-2",
      prefix: "",
      kmsKeyArn: keyIn("us-west-2"),
      copy: { bucket: "orders-backups-copy", region: "us-east-1", kmsKeyArn: keyIn("us-east-1") },
      writer: { clusterName: "prod-us-west", namespace: "orders", serviceAccount: "orders" },
      standby: { cluster: "orders", region: "west", otherBuckets: ["orders-east"] },
    }),
  "records-in-new-zone": () =>
    new RegionRecords("orders", {
      host: "api.orders.example.com",
      zone: "orders.example.com",
      readHost: "read.orders.example.com",
      createZone: true,
      certificate: "acm",
      mode: "stretched",
      checkInterval: "30s",
      regions: [
        { name: "west", region: "us-west-2", endpoint: "http://west.orders.example.com:8080/orders" },
        { name: "east", region: "us-east-1", endpoint: "http://east.orders.example.com:8080/orders" },
      ],
    }),
  eks: () =>
    new EksCluster("west", {
      name: "prod-us-west",
      region: "us-west-2",
      zones: ["us-west-2a", "us-west-2b", "us-west-2c"],
      network: "10.1.0.0/16",
      access: { deployRoleArn: roleNamed("deploy"), emergencyRoleArn: roleNamed("emergency") },
      publicAccessCidrs: ["203.0.113.0/24"],
      version: "1.35",
      machineRelease: "latest",
    }),
  "example-global": () => joinRegions("orders", readExample("global"), context),
  ...Object.fromEntries(
    ["us-west", "us-east", "eu-west"].map((stack) => [
      `example-${stack}`,
      () => createEksRegion("orders", readExample(stack), context),
    ]),
  ),
  "platform-global": () => joinRegions("cluster", createEksArgs({}, platformRegions), context),
  "platform-west": () => createEksRegion("cluster", createEksArgs({ here: "west" }, platformRegions), context),
  "platform-witness": () => createEksRegion("cluster", createEksArgs({ here: "eu" }, platformRegions), context),
};
