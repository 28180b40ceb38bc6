/**
 * Options for replicating workload data (models, vectors, artifacts). The engine always replicates the cluster's state
 * synchronously.
 */
import { z } from "zod";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { topologyName } from "./node.ts";

const crossRegion = section(
  { title: "Cross-region replication", description: "Copies in other regions." },
  {
    enabled: option(z.boolean().default(false), {
      description: "Copies data to the other regions.",
      apply: "rolling",
    }),
    regions: option(z.array(topologyName()).default([]), {
      description: "Regions that hold copies.",
      apply: "rolling",
      example: ["us-west-2", "us-east-1", "eu-west-1"],
    }),
    syncInterval: option(duration({ min: "1s", max: "24h" }).default("30s"), {
      description: "How often changes are sent; what a lost region may take with it.",
      apply: "hot",
    }),
  },
);

export const replication = section(
  { title: "Replication", description: "Copies of workload data.", planned: true },
  {
    mode: option(z.enum(["sync", "async"]).default("sync"), {
      description: "Whether a write waits for min_replicas copies before it is acknowledged.",
      apply: "rolling",
    }),
    minReplicas: option(z.int().min(1).max(7).optional(), {
      description: "Copies that a write waits for in mode sync; 2, or 1 on a single member, where none is given.",
      unit: "copies",
      apply: "rolling",
      example: 2,
    }),
    timeout: option(duration({ min: "100ms", max: "10m" }).default("30s"), {
      description: "How long a write waits for its copies before it fails.",
      apply: "hot",
    }),
    conflictResolution: option(z.enum(["last_write_wins", "reject"]).default("last_write_wins"), {
      description:
        "What happens to the older of two writes made in different regions: replaced, or kept and the newer refused.",
      apply: "rolling",
    }),
    crossRegion: crossRegion.prefault({}),
  },
);
