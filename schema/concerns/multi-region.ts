/** Node options that describe the cluster's other regions. The plan derives them from the spec's `regions`. */
import { z } from "zod";
import { httpUrl } from "../kit/address.ts";
import { option, section } from "../kit/option.ts";
import { absolutePath, dnsLabel, token } from "../kit/string-formats.ts";
import { disasterRecovery } from "./disaster-recovery.ts";

export const regionModes = ["stretched", "standby"] as const;

const region = section(
  { title: "Region with data", description: "A region that can be the primary." },
  {
    name: option(dnsLabel(), { description: "Its name.", apply: "hot", example: "us-east-1" }),
    url: option(httpUrl(), {
      description: "Address of its load balancer. It is asked with the admin token, which all regions share.",
      apply: "hot",
      example: "https://us-east-1.orders.example.com",
    }),
  },
);

export const multiRegion = section(
  { title: "Several regions", description: "What a node knows of the other regions. Written by the plan." },
  {
    mode: option(z.enum(regionModes), {
      description:
        "Its cluster has members in other regions (stretched), or those have clusters of their own (standby).",
      apply: "migrate",
      example: "standby",
    }),
    region: option(dnsLabel(), {
      description: "The node's own region. In mode stretched node.region says the same.",
      apply: "migrate",
      example: "us-west-2",
    }),
    primary: option(dnsLabel(), {
      description:
        "Standby: the region that takes writes at first, and after fail-back. Stretched: where the leader is kept.",
      apply: "hot",
      example: "us-east-1",
    }),
    regions: option(z.array(region).max(32).default([]), {
      description:
        "Standby: all regions with data, this one too. Of two copies that are as new, the earlier takes over.",
      apply: "hot",
    }),
    witnesses: option(z.array(httpUrl()).max(7).default([]), {
      description: "Standby: the API of each member of the quorum that keeps who the primary is, the nearest first.",
      apply: "hot",
      example: ["https://orders-witness-us-west-2-1.us-west-2.orders.internal:8443"],
    }),
    witnessToken: option(token(32).optional(), {
      description: "Bearer token that the witnesses take.",
      apply: "hot",
      secret: true,
    }),
    caFile: option(absolutePath().optional(), {
      description: "Authority of the certificates of regions and witnesses, beside those that Node.js trusts.",
      apply: "rolling",
      reads: "file",
      example: "/etc/quorumkit/tls/ca.crt",
    }),
    disasterRecovery: disasterRecovery.prefault({}),
  },
);
