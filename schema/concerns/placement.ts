/** Options for the location of a cluster's nodes. A node config has its own location under `node`. */
import * as z from "zod";
import { option, section } from "../kit/option.ts";
import { nodeLabels, topologyName } from "./node.ts";

export const placement = section(
  {
    title: "Placement",
    description: "The region, zones, racks and labels of the nodes.",
  },
  {
    region: option(topologyName().optional(), {
      description: "Region that all nodes run in.",
      apply: "rolling",
      impact: "none",
      example: "us-west-2",
    }),
    zones: option(z.array(topologyName()).max(16).default([]), {
      description: "Availability zones, assigned to the nodes round-robin.",
      apply: "rolling",
      impact: "none",
      example: ["us-west-2a", "us-west-2b", "us-west-2c"],
    }),
    racks: option(z.array(topologyName()).max(64).default([]), {
      description: "Racks, assigned to the nodes round-robin.",
      apply: "rolling",
      impact: "none",
      example: ["rack-1", "rack-2", "rack-3"],
    }),
    labels: option(nodeLabels().default({}), {
      description: "Labels for all nodes. Each label is exported as a series of the metric node_label_info.",
      apply: "rolling",
      impact: "none",
      example: { disk: "nvme" },
    }),
  },
);
