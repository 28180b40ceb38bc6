/** Retired options for replicating workload data. The engine always replicates synchronously. */
import * as z from "zod";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { topologyName } from "./node.ts";

const crossRegion = section(
  { title: "Cross-region replication", description: "Replication of workload data to other regions." },
  {
    enabled: option(z.boolean().default(false), {
      description: "Replicates data to the other regions.",
      apply: "rolling",
      impact: "none",
    }),
    regions: option(z.array(topologyName()).default([]), {
      description: "Regions that store replicas.",
      apply: "rolling",
      impact: "none",
      example: ["us-west-2", "us-east-1", "eu-west-1"],
    }),
    syncInterval: option(duration({ min: "1s", max: "24h" }).default("30s"), {
      description:
        "How often changes are sent to other regions. The loss of a region can lose the writes of one interval.",
      apply: "hot",
      impact: "none",
    }),
  },
);

export const replication = section(
  {
    title: "Replication",
    description: "Replication of workload data.",
    retired: {
      reason: "a quorum of the members stores every write, and only one region accepts writes",
      replacement: "members, and regions.mode between regions",
    },
  },
  {
    mode: option(z.enum(["sync", "async"]).default("sync"), {
      description:
        "Whether a write waits for min_replicas replicas before it is acknowledged (`sync`) or not (`async`).",
      apply: "rolling",
      impact: "none",
    }),
    minReplicas: option(z.int().min(1).max(7).optional(), {
      description:
        "Number of replicas that a write waits for in sync mode. Defaults to 2, or to 1 in a single-member cluster.",
      unit: "copies",
      apply: "rolling",
      impact: "none",
      example: 2,
    }),
    timeout: option(duration({ min: "100ms", max: "10m" }).default("30s"), {
      description: "How long a write waits for its replicas before it fails.",
      apply: "hot",
      impact: "none",
    }),
    conflictResolution: option(z.enum(["last_write_wins", "reject"]).default("last_write_wins"), {
      description:
        "How conflicting writes from different regions are resolved: `last_write_wins` keeps the newer write, and `reject` keeps the older one.",
      apply: "rolling",
      impact: "none",
    }),
    crossRegion: crossRegion.prefault({}),
  },
);
