/** Options for the regions and clouds of a cluster, and for the loss of a region. */
import { z } from "zod";
import { host, httpUrl } from "../kit/address.ts";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { size } from "../kit/size.ts";
import { bucketName, cidr, dnsLabel, token } from "../kit/string-formats.ts";
import { disasterRecovery } from "./disaster-recovery.ts";
import { regionModes } from "./multi-region.ts";
import { topologyName } from "./node.ts";
import { regionsDns } from "./regions-dns.ts";

const resourceName = () =>
  z
    .string()
    .regex(
      /^[A-Za-z0-9][A-Za-z0-9 ._/-]{0,127}$/,
      "a letter or digit, then up to 127 letters, digits, spaces and . _ / -",
    );

const jurisdiction = () => z.string().regex(/^[A-Z]{2}$/, "a code of two capitals, for example EU or US");

const location = section(
  { title: "Location", description: "Where the region is, for geographic balancing.", planned: true },
  {
    latitude: option(z.number().min(-90).max(90), {
      description: "Degrees north.",
      unit: "degrees",
      apply: "hot",
      example: 39.0458,
    }),
    longitude: option(z.number().min(-180).max(180), {
      description: "Degrees east.",
      unit: "degrees",
      apply: "hot",
      example: -76.6413,
    }),
  },
);

const capacity = section(
  { title: "Capacity", description: "What the region can bear. Balancing and placement go by it.", planned: true },
  {
    requests: option(z.int().min(1).optional(), {
      description: "Requests a second that it is sent at most.",
      unit: "requests per second",
      apply: "hot",
      example: 1_000,
    }),
    cpu: option(z.int().min(1).optional(), {
      description: "Cores of all its machines.",
      unit: "cores",
      apply: "hot",
      example: 96,
    }),
    memory: option(size({ min: "1Gi" }).optional(), {
      description: "Memory of all its machines.",
      apply: "hot",
      example: "384GB",
    }),
    storage: option(size({ min: "1Gi" }).optional(), {
      description: "Storage of all its machines.",
      apply: "hot",
      example: "10TB",
    }),
  },
);

const machines = section(
  { title: "Machines", description: "What is rented from a cloud provider, in the provider's own words." },
  {
    region: option(resourceName().optional(), {
      description: "The provider's name of the region. Without it, the region's own name.",
      apply: "migrate",
      example: "us-east-1",
    }),
    machineType: option(resourceName().optional(), {
      description: "Type of the machines (instance_type, machine_type, vm_size).",
      apply: "rolling",
      planned: true,
      example: "c5.4xlarge",
    }),
    storageType: option(resourceName().optional(), {
      description: "Type of their volumes.",
      apply: "migrate",
      planned: true,
      example: "gp3",
    }),
    network: option(resourceName().optional(), {
      description: "Existing network (VPC, VNet) that they join.",
      apply: "migrate",
      planned: true,
      example: "vpc-12345",
    }),
  },
);

const backups = section(
  { title: "Backups of a region", description: "The region's own bucket, and where that is copied to." },
  {
    bucket: option(bucketName().optional(), {
      description: "Takes the place of backup.storage.bucket in this region.",
      apply: "hot",
      example: "orders-backups-us-east-1",
    }),
    copyTo: option(dnsLabel().optional(), {
      description: "Region of this list that gets a copy of the bucket.",
      apply: "hot",
      example: "us-west-2",
    }),
  },
);

const region = section(
  { title: "Region", description: "One place that the cluster is deployed to: a region of a cloud, or own premises." },
  {
    name: option(dnsLabel(), {
      description: "Name of the region in this spec.",
      apply: "migrate",
      example: "us-east-1",
    }),
    role: option(z.enum(["primary", "secondary", "witness"]).default("secondary"), {
      description:
        "Standby: the primary is the one that takes writes at first, a secondary keeps a copy and takes over, a witness is a third place without data. Stretched: the leader is kept in the primary.",
      apply: "rolling",
    }),
    provider: option(z.enum(["aws", "gcp", "azure", "on_premises"]).optional(), {
      description: "Whose machines they are.",
      apply: "migrate",
      example: "aws",
    }),
    members: option(z.union([z.literal(1), z.literal(3), z.literal(5), z.literal(7)]).default(3), {
      description:
        "Members of the region's cluster in mode standby. In mode stretched the spec's members are spread over the regions.",
      unit: "nodes",
      apply: "rolling",
    }),
    endpoint: option(httpUrl().optional(), {
      description:
        "Address of the region's load balancer under a name of its own: other regions and health checks go there.",
      apply: "hot",
      example: "https://maif-aws.example.com",
    }),
    domain: option(host().optional(), {
      description: "Members that vote across regions are reached at <node id>.<domain>, from every region.",
      apply: "migrate",
      example: "us-east-1.orders.internal",
    }),
    zones: option(z.array(topologyName()).max(16).default([]), {
      description: "Its availability zones. They take the place of placement.zones.",
      apply: "rolling",
      example: ["us-east-1a", "us-east-1b", "us-east-1c"],
    }),
    networks: option(z.array(cidr()).max(16).default([]), {
      description: "Addresses that other regions see it at. No two regions may overlap.",
      apply: "hot",
      onlyOn: "kubernetes",
      example: ["10.1.0.0/16"],
    }),
    roundTrips: option(z.record(dnsLabel(), duration({ min: "1ms", max: "2s" })).default({}), {
      description:
        "Measured time to other regions and back, by their names; one of a pair is enough. Time limits of members follow from the longest.",
      apply: "rolling",
      example: { "us-west-2": "70ms" },
    }),
    exposure: option(z.enum(["public", "private"]).default("private"), {
      description: "Whether other regions reach it over the internet or over a private network.",
      apply: "rolling",
    }),
    jurisdictions: option(z.array(jurisdiction()).max(64).default([]), {
      description: "Laws that data in the region is under, for data residency. Empty: not said.",
      apply: "hot",
      onlyChecked: true,
      example: ["EU"],
    }),
    backups: backups.prefault({}),
    location: location.optional(),
    capacity: capacity.prefault({}),
    machines: machines.prefault({}),
  },
);

const connectivity = section(
  {
    title: "Connections between regions",
    description: "How regions talk to each other. It is always TLS with AES-256 or better.",
    planned: true,
  },
  {
    mutualTls: option(z.boolean().default(true), {
      description: "Both sides show a certificate.",
      apply: "rolling",
    }),
    vpnTunnels: option(z.boolean().default(false), {
      description: "The regions are joined by VPN tunnels that exist already, and are reached at private addresses.",
      apply: "rolling",
    }),
  },
);

export const regions = section(
  { title: "Regions", description: "The places that a multi-region cluster is deployed to." },
  {
    mode: option(z.enum(regionModes).optional(), {
      description:
        "One quorum over three regions (stretched), or a cluster in each (standby), of which one takes writes. Without it the list is checked, and nothing is made of it.",
      apply: "migrate",
      decides: ["kubernetes", "global"],
      example: "standby",
    }),
    here: option(dnsLabel().optional(), {
      description: "The region that this stack makes. A stack without it is the global one, which joins the regions.",
      apply: "migrate",
      decides: ["kubernetes"],
      example: "us-west-2",
    }),
    secret: option(token(32).optional(), {
      description:
        "The same in the stack of each region: tokens and the authority of certificates that regions share are derived from it. Draw it: openssl rand -hex 32.",
      apply: "rolling",
      secret: true,
    }),
    jurisdiction: option(jurisdiction().optional(), {
      description: "Law that the data is under: every region that gets data or backups has to name it.",
      apply: "hot",
      onlyChecked: true,
      example: "EU",
    }),
    list: option(z.array(region).max(32).default([]), {
      description: "The regions. Empty: one, where the target is.",
      apply: "rolling",
      decides: ["global"],
    }),
    disasterRecovery: disasterRecovery.prefault({}),
    connectivity: connectivity.prefault({}),
    dns: regionsDns.optional(),
  },
);
