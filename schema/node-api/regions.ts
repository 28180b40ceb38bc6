/** The status responses of `/api/v1/regions`, which the routes share with their clients. */
import * as z from "zod";

/** A replica's position: a revision in the store of one epoch's primary. */
export const positionSchema = z.object({
  epoch: z.int(),
  life: z.string().describe("Identifies the store of that epoch's primary"),
  revision: z.int(),
  shift: z.int().describe("The offset that this primary adds to the revisions that clients see"),
  beat: z.number().describe("The primary's latest heartbeat, in milliseconds since the Unix epoch"),
});

export const drillSchema = z.object({
  at: z.iso.datetime(),
  ok: z.boolean().nullable().describe("Null while the drill is running"),
  taken_by: z.string().nullable(),
  rto_seconds: z
    .number()
    .nullable()
    .describe("The time from the last accepted write until another region accepted writes (RTO)"),
  rpo_seconds: z.number().nullable().describe("The replication lag of that region when the drill started (RPO)"),
  error: z.string().nullable(),
});

export const regionStatusSchema = z.object({
  region: z.string(),
  role: z.enum(["primary", "leaving", "standby"]),
  writable: z.boolean(),
  reason: z.string().nullable().describe("The region's current problem; null if there is none"),
  life: z.string(),
  position: positionSchema.nullable().describe("Null if the region has no complete copy"),
  lag_seconds: z.number().nullable().describe("Null if unknown"),
  witnessed: z.boolean().describe("Whether the witnesses respond"),
  // Nodes of earlier releases omit these two fields, and never serve without the witnesses.
  alone: z.boolean().default(false).describe("Whether this region is the primary and serves without the witnesses"),
  failover_armed: z.boolean().default(true).describe("Whether this node has seen the witnesses' record of the primary"),
  primary: z.object({ region: z.string(), epoch: z.int() }).nullable().describe("The last known primary"),
  set_aside: z.int().describe("The number of unreplicated writes that a failover left in this region"),
  time: z.number().describe("Milliseconds since the Unix epoch"),
});

/** All regions, as seen from one of them. */
export const overviewSchema = z.object({
  first_primary: z.string(),
  automated_failover: z.boolean(),
  failover_armed: z
    .boolean()
    .default(true)
    .describe("False until the witnesses have recorded a primary. Until then, there is no regional failover"),
  rto_target_seconds: z.number(),
  rpo_target_seconds: z.number(),
  drill: drillSchema.nullable(),
  regions: z.array(
    z.object({
      name: z.string(),
      url: z.string(),
      status: regionStatusSchema.nullable(),
      error: z.string().nullable(),
      round_trip_ms: z.number().nullable(),
      clock_lead_ms: z.number().nullable().describe("How far its clock is ahead of the requesting region's clock"),
    }),
  ),
});
