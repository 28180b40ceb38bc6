/** Options for recovery from the loss of a region. */
import { z } from "zod";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { cron } from "../kit/string-formats.ts";

/** The `regions.disaster_recovery` section of a spec, and `multi_region.disaster_recovery` of a node config. */
export const disasterRecovery = section(
  {
    title: "Disaster recovery",
    description: "What is promised when a region is lost, and how it is kept.",
  },
  {
    rtoTarget: option(duration({ min: "1s", max: "7d" }).default("15m"), {
      description: "Time until the cluster works again. Drills measure it; an alert fires when it isn't kept.",
      apply: "hot",
    }),
    rpoTarget: option(duration({ min: "0s", max: "7d" }).default("5m"), {
      description: "How much of the latest writes may be lost.",
      apply: "hot",
    }),
    replicationLagThreshold: option(duration({ min: "100ms", max: "24h" }).default("30s"), {
      description: "How far a secondary region may be behind before an alert fires.",
      apply: "hot",
    }),
    automatedFailover: option(z.boolean().default(true), {
      description: "Makes a secondary the primary when the primary is lost. Off, a person does it.",
      apply: "hot",
    }),
    lease: option(duration({ min: "3s", max: "10m" }).default("15s"), {
      description:
        "How long the primary takes writes without word from the witnesses; another region waits that long, and a fifth more. A change holds from the next switch on.",
      apply: "hot",
    }),
    drillSchedule: option(cron().optional(), {
      description:
        "When the primary is given up for a drill, and taken back, in UTC. Without it drills are run by hand.",
      apply: "hot",
      example: "0 5 1 * *",
    }),
    validateData: option(z.boolean().default(true), {
      description: "Compares the data of both regions in a switch, while neither takes writes.",
      apply: "hot",
    }),
    rollback: option(z.boolean().default(true), {
      description: "Writes that a failover left behind are set aside, to be sent again.",
      apply: "hot",
      planned: "they are always set aside",
    }),
  },
);
