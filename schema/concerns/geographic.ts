/** Options for routing reads to the closest region. The global stack creates the records. */
import * as z from "zod";
import { option, section } from "../kit/option.ts";

const strategy = () => z.enum(["closest_region", "least_loaded_region"]);

const retiredStrategy = {
  reason: "DNS cannot see the load of a region, so it always selects the closest healthy one",
  replacement: "regions.list[].capacity.requests",
};

export const geographic = section(
  {
    title: "Geographic routing",
    description: "How Route 53 selects a region for regions.dns.read_host. The global stack applies these options.",
  },
  {
    enabled: option(z.boolean().default(false), {
      description:
        "Routes regions.dns.read_host by each region's location and capacity (geoproximity records) instead of by latency. Each region that stores data must have a location.",
      apply: "hot",
      impact: "none",
    }),
    latencyOptimization: option(z.boolean().default(true), {
      description: "Considers measured latency in addition to distance.",
      apply: "hot",
      impact: "none",
      retired: {
        reason: "a DNS name is routed either by latency or by distance",
        replacement: "regions.dns.read_host, which is routed by latency unless load_balancer.geographic.enabled is set",
      },
    }),
    primary: option(strategy().default("closest_region"), {
      description: "Strategy for choosing a client's region.",
      apply: "hot",
      impact: "none",
      retired: retiredStrategy,
    }),
    fallback: option(strategy().default("least_loaded_region"), {
      description: "Strategy for choosing a region while the first choice is down or at capacity.",
      apply: "hot",
      impact: "none",
      retired: retiredStrategy,
    }),
    dataLocality: option(z.boolean().default(true), {
      description:
        "Creates geoproximity records only for the regions in which artifacts.placement allows every repository. The other regions reject reads of some repositories with 403.",
      apply: "hot",
      impact: "none",
    }),
    complianceAware: option(z.boolean().default(true), {
      description: "Never routes a client to a region outside its jurisdictions (regions.list[].jurisdictions).",
      apply: "hot",
      impact: "none",
      retired: {
        reason: "DNS cannot determine a client's jurisdiction, and the data residency checks cannot be disabled",
        replacement: "regions.jurisdiction",
      },
    }),
  },
);
