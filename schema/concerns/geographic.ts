/** Options for balancing between regions. */
import { z } from "zod";
import { option, section } from "../kit/option.ts";

export const geographic = section(
  {
    title: "Geographic balancing",
    description: "Routes each client to a region, using DNS in front of the regions' load balancers.",
    planned: true,
  },
  {
    enabled: option(z.boolean().default(false), {
      description: "Enables geographic balancing. Each region must have a location.",
      apply: "hot",
    }),
    latencyOptimization: option(z.boolean().default(true), {
      description: "Considers measured latency in addition to distance.",
      apply: "hot",
    }),
    primary: option(z.enum(["closest_region", "least_loaded_region"]).default("closest_region"), {
      description: "Strategy for choosing a client's region.",
      apply: "hot",
    }),
    fallback: option(z.enum(["closest_region", "least_loaded_region"]).default("least_loaded_region"), {
      description: "Strategy for choosing a region while the first choice is down or at capacity.",
      apply: "hot",
    }),
    dataLocality: option(z.boolean().default(true), {
      description: "Prefers a region that stores the requested data.",
      apply: "hot",
    }),
    complianceAware: option(z.boolean().default(true), {
      description: "Never routes a client to a region outside its jurisdictions (regions.list[].jurisdictions).",
      apply: "hot",
    }),
  },
);
