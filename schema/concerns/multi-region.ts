/** Node options that describe the cluster's other regions. The plan derives them from the spec's `regions`. */
import * as z from "zod";
import { httpUrl } from "../kit/address.ts";
import { option, section } from "../kit/option.ts";
import { absolutePath, bucketName, dnsLabel, token } from "../kit/string-formats.ts";
import { disasterRecovery } from "./disaster-recovery.ts";
import { hides, weakens } from "../kit/impact.ts";
import { changed, entryRemoved, reduced } from "../kit/triggers.ts";

export const regionModes = ["stretched", "standby"] as const;

const region = section(
  { title: "Data region", description: "A region that stores data and can become the primary." },
  {
    name: option(dnsLabel(), {
      description: "Name of the region.",
      apply: "hot",
      impact: "none",
      example: "us-east-1",
    }),
    url: option(httpUrl(), {
      description: "URL of the region's load balancer. Requests to it use the admin token, which all regions share.",
      apply: "hot",
      impact: "none",
      example: "https://us-east-1.orders.example.com",
    }),
    bucket: option(bucketName().optional(), {
      description:
        "Backup bucket of the region, if this node can list it with the endpoint and credentials of backup.storage. The first region serves alone only if the buckets of all other regions show that they were never deployed.",
      apply: "hot",
      impact: "none",
      example: "orders-backups-us-east-1",
    }),
    bucketRegion: option(z.string().min(1).max(128).optional(), {
      description: "S3 region of that bucket. Defaults to backup.storage.region.",
      apply: "hot",
      impact: "none",
      example: "us-east-1",
    }),
  },
);

export const multiRegion = section(
  {
    title: "Multi-region node config",
    description:
      "A node's view of the other regions. The components generate this section of a node config from `regions` in the spec, so do not set it in a stack file.",
  },
  {
    mode: option(z.enum(regionModes), {
      description:
        "Multi-region mode: one cluster with members in several regions (`stretched`), or one cluster per region (`standby`).",
      apply: "migrate",
      impact: hides(changed, "the region's data"),
      example: "standby",
    }),
    region: option(dnsLabel(), {
      description: "The node's own region. In stretched mode, it is the same as node.region.",
      apply: "migrate",
      impact: hides(changed, "the region's data"),
      example: "us-west-2",
    }),
    primary: option(dnsLabel(), {
      description:
        "In standby mode, the region that accepts writes initially and after a failback. In stretched mode, the preferred region of the leader.",
      apply: "hot",
      impact: "none",
      example: "us-east-1",
    }),
    regions: option(z.array(region).max(32).default([]), {
      description:
        "In standby mode, all regions that store data, including this one. If two standbys are equally up to date, the one listed first is promoted.",
      apply: "hot",
      impact: weakens(entryRemoved(), "redundancy"),
      entries: { noun: "region", field: "name" },
    }),
    witnesses: option(z.array(httpUrl()).max(7).default([]), {
      description:
        "In standby mode, the API URLs of the witnesses, nearest first. The witnesses form the quorum that records which region is the primary.",
      apply: "hot",
      impact: weakens(reduced(), "disaster recovery"),
      example: ["https://orders-witness-us-west-2-1.us-west-2.orders.internal:8443"],
    }),
    witnessToken: option(token(32).optional(), {
      description: "Bearer token for requests to the witnesses.",
      apply: "hot",
      impact: "none",
      secret: true,
    }),
    caFile: option(absolutePath().optional(), {
      description:
        "Path of the CA certificate of the regions and witnesses. It is trusted in addition to the CAs that Node.js trusts.",
      apply: "rolling",
      impact: "none",
      reads: "file",
      example: "/etc/quorumkit/tls/ca.crt",
    }),
    disasterRecovery: disasterRecovery.prefault({}),
  },
);
