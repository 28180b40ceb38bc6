/** Options for a node's identity, role and location. */
import * as z from "zod";
import { host } from "../kit/address.ts";
import { option, section } from "../kit/option.ts";
import { dnsLabel, labelValue } from "../kit/string-formats.ts";
import { matching } from "../kit/matching.ts";
import { hides } from "../kit/impact.ts";
import { changed } from "../kit/triggers.ts";

/** The name of a region, zone or rack: `us-west-2`, `us-west-2a`, `East US`, `rack-1`. */
export const topologyName = () =>
  matching(
    /^[A-Za-z0-9](?:[A-Za-z0-9 ._-]{0,62})$/,
    "a letter or digit, then up to 62 letters (A to Z), digits, spaces and . _ -",
  );

/** Kubernetes-style labels, with names and values of at most 63 characters. */
export const nodeLabels = () =>
  z.record(
    matching(
      /^[A-Za-z0-9](?:[A-Za-z0-9._/-]{0,61}[A-Za-z0-9])?$/,
      "a label name: up to 63 letters (A to Z) and digits, with . _ / - inside",
    ),
    labelValue(),
  );

/** Leader is not a role, because leaders are elected. A node's role for artifacts is `artifacts.role`. */
export const node = section(
  { title: "Node", description: "Identity and location of the node." },
  {
    id: option(dnsLabel(), {
      description:
        "ID of the node. It must be unique in the cluster and must not change for as long as the node's data exists.",
      apply: "migrate",
      impact: hides(changed, "the node's data"),
      env: ["NODE_ID", "GRAPE_NODE_ID", "MAIF_NODE_ID"],
      example: "node-1",
    }),
    name: option(matching(/^[^\p{Cc}\p{Cs}]{1,128}$/u, "1 to 128 characters without control characters").optional(), {
      description: "Display name of the node. Defaults to the node ID.",
      apply: "hot",
      impact: "none",
      env: ["NODE_NAME"],
      example: "primary-node",
    }),
    address: option(host().optional(), {
      description: "Host name or IP address at which other nodes reach this node. Defaults to api.host.",
      apply: "migrate",
      impact: "none",
      example: "node-1",
    }),
    role: option(z.enum(["member", "gateway"]).default("member"), {
      description:
        "Role of the node. A member votes and stores data. A gateway is stateless and uses the members' store. The leader is elected from the members.",
      apply: "migrate",
      impact: hides(changed, "a member's data"),
    }),
    region: option(topologyName().optional(), {
      description: "Region that the node runs in.",
      apply: "rolling",
      impact: "none",
      example: "us-west-2",
    }),
    zone: option(topologyName().optional(), {
      description: "Availability zone that the node runs in. It is reported in the node's status.",
      apply: "rolling",
      impact: "none",
      example: "us-west-2a",
    }),
    rack: option(topologyName().optional(), {
      description: "Rack that the node runs in. It is reported in the node's status.",
      apply: "rolling",
      impact: "none",
      example: "rack-1",
    }),
    labels: option(nodeLabels().default({}), {
      description: "Labels of the node. Each label is exported as a series of the metric node_label_info.",
      apply: "rolling",
      impact: "none",
      example: { disk: "nvme" },
    }),
  },
);
