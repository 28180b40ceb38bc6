/** Options for recovery from the loss of a region. */
import * as z from "zod";
import { duration } from "../kit/duration.ts";
import { option, section } from "../kit/option.ts";
import { cron } from "../kit/string-formats.ts";
import { weakens } from "../kit/impact.ts";
import { disabled, raised, removed } from "../kit/triggers.ts";

/** The `regions.disaster_recovery` section of a spec, and `multi_region.disaster_recovery` of a node config. */
export const disasterRecovery = section(
  {
    title: "Disaster recovery",
    description: "Recovery objectives (RTO and RPO) and failover behavior for the loss of a region.",
  },
  {
    rtoTarget: option(duration({ min: "1s", max: "7d" }).default("15m"), {
      description:
        "Recovery time objective (RTO): the maximum time until the cluster works again after the loss of a region. Drills measure it, and an alert fires if it is missed.",
      apply: "hot",
      impact: "none",
    }),
    rpoTarget: option(duration({ min: "0s", max: "7d" }).default("5m"), {
      description: "Recovery point objective (RPO): the maximum period of recent writes that a failover may lose.",
      apply: "hot",
      impact: weakens(raised, "the limit on the writes that a failover may lose"),
    }),
    replicationLagThreshold: option(duration({ min: "100ms", max: "24h" }).default("30s"), {
      description:
        "Replication lag of a standby region above which an alert fires, and regions.dns.read_host stops resolving to it.",
      apply: "hot",
      impact: "none",
    }),
    automatedFailover: option(z.boolean().default(true), {
      description:
        "Promotes a standby region automatically if the primary is lost. If false, you must fail over manually.",
      apply: "hot",
      impact: weakens(disabled, "disaster recovery"),
    }),
    lease: option(duration({ min: "3s", max: "10m" }).default("15s"), {
      description:
        "How long the primary region accepts writes without renewing its lease with the witnesses. A standby waits 20% longer than this before it is promoted. A change takes effect at the next switchover or failover.",
      apply: "hot",
      impact: "none",
    }),
    drillSchedule: option(cron().optional(), {
      description:
        "Cron schedule (UTC) for failover drills, which fail over to a standby region and switch back. If unset, drills run only on demand.",
      apply: "hot",
      impact: weakens(removed, "disaster recovery"),
      example: "0 5 1 * *",
    }),
    validateData: option(z.boolean().default(true), {
      description: "Compares the data of both regions during a switchover, while neither accepts writes.",
      apply: "hot",
      impact: weakens(disabled, "disaster recovery"),
    }),
    rollback: option(z.boolean().default(true), {
      description: "Saves the writes that were not replicated before a failover, so that you can resubmit them.",
      apply: "hot",
      impact: "none",
      retired: {
        reason: "unreplicated writes are always saved",
        replacement: "quorumkit regions fail-back, which undoes a failover",
      },
    }),
  },
);
