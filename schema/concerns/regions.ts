/** Options for the regions and clouds of a cluster, and for the loss of a region. */
import * as z from "zod";
import { host, httpUrl } from "../kit/address.ts";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { size } from "../kit/size.ts";
import { bucketName, cidr, dnsLabel, token } from "../kit/string-formats.ts";
import { matching } from "../kit/matching.ts";
import { disasterRecovery } from "./disaster-recovery.ts";
import { regionModes } from "./multi-region.ts";
import { topologyName } from "./node.ts";
import { regionsDns } from "./regions-dns.ts";
import { regionEks } from "./regions-eks.ts";
import { coversNetwork } from "../kit/covers.ts";
import { hides, locksOut, weakens } from "../kit/impact.ts";
import { changed, entryRemoved, lowered, movedTowards, reduced, replaced, when } from "../kit/triggers.ts";

const resourceName = () =>
  matching(
    /^[A-Za-z0-9][A-Za-z0-9 ._/-]{0,127}$/,
    "a letter or digit, then up to 127 letters, digits, spaces and . _ / -",
  );

const jurisdiction = () => matching(/^[A-Z]{2}$/, "a code of two upper-case letters, for example EU or US");

const location = section(
  { title: "Location", description: "Coordinates of the region's geoproximity record (load_balancer.geographic)." },
  {
    latitude: option(z.number().min(-90).max(90), {
      description:
        "Latitude of the region's geoproximity record, rounded to two decimal places. Positive values are north.",
      unit: "degrees",
      apply: "hot",
      impact: "none",
      example: 39.0458,
    }),
    longitude: option(z.number().min(-180).max(180), {
      description:
        "Longitude of the region's geoproximity record, rounded to two decimal places. Positive values are east.",
      unit: "degrees",
      apply: "hot",
      impact: "none",
      example: -76.6413,
    }),
  },
);

const retiredHostCapacity = {
  reason: "the Kubernetes scheduler knows the capacity of the hosts",
  replacement: "resources to size the nodes, and regions.list[].capacity.requests to route reads",
};

const capacity = section(
  { title: "Capacity", description: "Capacity of the region, for geographic routing (load_balancer.geographic)." },
  {
    requests: option(z.int().min(1).optional(), {
      description:
        "Request rate that the region can serve. Its ratio to the smallest capacity sets the bias of the region's geoproximity record, so a larger region attracts reads from farther away. It is not a rate limit. If unset, the region counts as the smallest.",
      unit: "requests per second",
      apply: "hot",
      impact: "none",
      example: 1_000,
    }),
    cpu: option(z.int().min(1).optional(), {
      description: "Total CPU cores of the region's hosts.",
      unit: "cores",
      apply: "hot",
      impact: "none",
      example: 96,
      retired: retiredHostCapacity,
    }),
    memory: option(size({ min: "1Gi" }).optional(), {
      description: "Total memory of the region's hosts.",
      apply: "hot",
      impact: "none",
      example: "384GB",
      retired: retiredHostCapacity,
    }),
    storage: option(size({ min: "1Gi" }).optional(), {
      description: "Total storage of the region's hosts.",
      apply: "hot",
      impact: "none",
      example: "10TB",
      retired: retiredHostCapacity,
    }),
  },
);

const machines = section(
  { title: "Machines", description: "The region's cloud infrastructure, in the provider's own terms." },
  {
    region: option(resourceName().optional(), {
      description: "The cloud provider's name for the region. Defaults to the region's name in this spec.",
      apply: "migrate",
      impact: hides(changed, "the region's data"),
      example: "us-east-1",
    }),
    machineType: option(resourceName().optional(), {
      description: "Instance type of the hosts (instance_type, machine_type or vm_size, depending on the provider).",
      apply: "rolling",
      impact: "none",
      retired: {
        reason: "an existing cluster has its own hosts, and EKS Auto Mode selects instances that fit the pods",
        replacement: "resources, or machineType of the EksCluster component",
      },
      example: "c5.4xlarge",
    }),
    storageType: option(resourceName().optional(), {
      description: "Volume type of the hosts.",
      apply: "migrate",
      impact: "none",
      retired: {
        reason: "the storage class determines the volume type",
        replacement: "target.kubernetes.storage_class",
      },
      example: "gp3",
    }),
    network: option(resourceName().optional(), {
      description: "Existing network (VPC or VNet) for the hosts.",
      apply: "migrate",
      impact: "none",
      retired: {
        reason: "an existing cluster already has a network, and `platform: eks` creates its own VPC",
        replacement: "regions.list[].networks, or an existing cluster in that network",
      },
      example: "vpc-12345",
    }),
  },
);

const backups = section(
  { title: "Regional backups", description: "The region's own backup bucket and its replication." },
  {
    bucket: option(bucketName().optional(), {
      description: "Backup bucket of this region. It overrides backup.storage.bucket.",
      apply: "hot",
      impact: weakens(changed, "backups, because the existing ones stay in the old bucket"),
      example: "orders-backups-us-east-1",
    }),
    copyTo: option(dnsLabel().optional(), {
      description: "Name of the region in regions.list to which the backup bucket is replicated.",
      apply: "hot",
      impact: weakens(replaced, "the redundancy of backups"),
      example: "us-west-2",
    }),
  },
);

const region = section(
  { title: "Region", description: "A cloud region or an on-premises site that the cluster is deployed to." },
  {
    name: option(dnsLabel(), {
      description: "Name of the region in this spec.",
      apply: "migrate",
      impact: "none",
      example: "us-east-1",
    }),
    role: option(z.enum(["primary", "secondary", "witness"]).default("secondary"), {
      description:
        "Role of the region. In standby mode, the `primary` initially accepts writes, a `secondary` keeps a replica and can be promoted, and a `witness` is a tiebreaker without data. In stretched mode, the leader is kept in the `primary`.",
      apply: "rolling",
      impact: weakens(
        when("set to `witness`", ({ after }) => after === "witness"),
        "redundancy",
      ),
    }),
    provider: option(z.enum(["aws", "gcp", "azure", "on_premises"]).optional(), {
      description: "Infrastructure provider of the region.",
      apply: "migrate",
      impact: hides(changed, "the region's data"),
      example: "aws",
    }),
    platform: option(z.enum(["existing", "eks"]).default("existing"), {
      description:
        "Kubernetes cluster of the region: an `existing` one, or `eks`, which the stacks create together with its network, images and DNS records. With `eks`, provider defaults to `aws`, and backups.bucket to a name that is derived from regions.dns.host.",
      apply: "migrate",
      impact: hides(changed, "the region's data"),
    }),
    members: option(z.union([z.literal(1), z.literal(3), z.literal(5), z.literal(7)]).default(3), {
      description:
        "Number of members of the region's cluster in standby mode. In stretched mode, the top-level `members` are spread across the regions instead.",
      unit: "nodes",
      apply: "rolling",
      impact: weakens(lowered, "redundancy"),
    }),
    endpoint: option(httpUrl().optional(), {
      description:
        "URL of the region's load balancer, with a host name that is unique to the region. Other regions and health checks connect to it.",
      apply: "hot",
      impact: locksOut(replaced, "clients that use the old URL"),
      example: "https://maif-aws.example.com",
    }),
    domain: option(host().optional(), {
      description:
        "DNS domain of the members that vote across regions. Every region must be able to reach them at `<node id>.<domain>`.",
      apply: "migrate",
      impact: "none",
      example: "us-east-1.orders.internal",
    }),
    zones: option(z.array(topologyName()).max(16).default([]), {
      description: "Availability zones of the region. They override placement.zones.",
      apply: "rolling",
      impact: "none",
      example: ["us-east-1a", "us-east-1b", "us-east-1c"],
    }),
    networks: option(z.array(cidr()).max(16).default([]), {
      description:
        "Networks from which other regions see this region's traffic. They must not overlap with those of another region. With `platform: eks`, the first is the VPC's CIDR block.",
      apply: "hot",
      impact: locksOut(reduced(coversNetwork), "that region's traffic from those networks"),
      onlyOn: "kubernetes",
      example: ["10.1.0.0/16"],
    }),
    roundTrips: option(z.record(dnsLabel(), duration({ min: "1ms", max: "2s" })).default({}), {
      description:
        "Measured round-trip times to other regions, by region name. One direction of each pair is enough. The members' timeouts are derived from the longest.",
      apply: "rolling",
      impact: "none",
      example: { "us-west-2": "70ms" },
    }),
    exposure: option(z.enum(["public", "private"]).default("private"), {
      description:
        "Whether other regions reach this region over the internet (`public`) or over a private network (`private`).",
      apply: "rolling",
      impact: [
        locksOut(changed, "clients that use the load balancer's old address"),
        weakens(movedTowards("private", "public"), "network isolation"),
      ],
    }),
    jurisdictions: option(z.array(jurisdiction()).max(64).default([]), {
      description:
        "Jurisdictions that apply to data in this region, for data residency checks. Empty means unspecified.",
      apply: "hot",
      impact: "none",
      onlyChecked: true,
      example: ["EU"],
    }),
    backups: backups.prefault({}),
    location: location.optional(),
    capacity: capacity.prefault({}),
    machines: machines.prefault({}),
    eks: regionEks.prefault({}),
  },
);

const connectivity = section(
  {
    title: "Connections between regions",
    description: "Connections between regions. They always use TLS with AES-256 or stronger.",
    retired: {
      reason: "connections between regions are always encrypted and authenticated, over any network that you provide",
      replacement: "regions.list[].exposure and regions.list[].networks",
    },
  },
  {
    mutualTls: option(z.boolean().default(true), {
      description: "Requires mutual TLS (mTLS) between regions.",
      apply: "rolling",
      impact: "none",
    }),
    vpnTunnels: option(z.boolean().default(false), {
      description: "Declares that existing VPN tunnels connect the regions, which are reached at private addresses.",
      apply: "rolling",
      impact: "none",
    }),
  },
);

export const regions = section(
  { title: "Regions", description: "The regions of a multi-region cluster, and failover between them." },
  {
    mode: option(z.enum(regionModes).optional(), {
      description:
        "Multi-region mode: one quorum across three regions (`stretched`), or one cluster per region, of which one accepts writes (`standby`). If unset, regions.list is validated but not deployed.",
      apply: "migrate",
      impact: hides(changed, "the region's data"),
      decides: ["kubernetes", "global"],
      example: "standby",
    }),
    here: option(dnsLabel().optional(), {
      description:
        "Name of the region that this stack deploys. A stack without it is the global stack, which connects the regions.",
      apply: "migrate",
      impact: hides(changed, "the region's data"),
      decides: ["kubernetes"],
      example: "us-west-2",
    }),
    secret: option(token(32).optional(), {
      description:
        "Secret from which the regions derive their shared tokens and CA. It must be the same in every region's stack. Generate it with `openssl rand -hex 32`. Regions with `platform: eks` get it from the global stack, which generates it if it is unset.",
      apply: "rolling",
      impact: locksOut(replaced, "clients that use the old admin token or trust the old CA"),
      secret: true,
    }),
    jurisdiction: option(jurisdiction().optional(), {
      description:
        "Jurisdiction that the data must stay in. Every region that receives data or backups must list it in its jurisdictions.",
      apply: "hot",
      impact: weakens(replaced, "data residency"),
      onlyChecked: true,
      example: "EU",
    }),
    list: option(z.array(region).max(32).default([]), {
      description: "The regions of the cluster. If empty, the cluster runs in one region, wherever its target is.",
      apply: "rolling",
      impact: weakens(entryRemoved(), "redundancy"),
      entries: { noun: "region", field: "name" },
      decides: ["global"],
    }),
    disasterRecovery: disasterRecovery.prefault({}),
    connectivity: connectivity.prefault({}),
    dns: regionsDns.optional(),
  },
);
