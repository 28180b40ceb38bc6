/** Options for the location of a cluster's nodes. A node config has its own location under `node`. */
import { z } from "zod";
import { option, section } from "../kit/option.ts";
import { nodeLabels, topologyName } from "./node.ts";

export const placement = section(
  {
    title: "Placement",
    description: "Region, zones and racks of the nodes, and what they are labelled with.",
  },
  {
    region: option(topologyName().optional(), {
      description: "Region of all nodes.",
      apply: "rolling",
      example: "us-west-2",
    }),
    zones: option(z.array(topologyName()).max(16).default([]), {
      description: "Availability zones, given to the nodes in turn.",
      apply: "rolling",
      example: ["us-west-2a", "us-west-2b", "us-west-2c"],
    }),
    racks: option(z.array(topologyName()).max(64).default([]), {
      description: "Racks, given to the nodes in turn.",
      apply: "rolling",
      example: ["rack-1", "rack-2", "rack-3"],
    }),
    labels: option(nodeLabels().default({}), {
      description: "Labels of every node; each is a series of its metric node_label_info.",
      apply: "rolling",
      example: { disk: "nvme" },
    }),
  },
);
