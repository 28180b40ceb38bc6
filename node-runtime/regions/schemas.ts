/** JSON schemas for the data that regions store and exchange. */
import {
  positionSchema,
  drillSchema,
  regionStatusSchema,
  overviewSchema,
} from "@quorumkit/schema/internal/node-api/regions.ts";
import * as z from "zod";

export const regionsPath = "/api/v1/regions";

export type Position = z.output<typeof positionSchema>;

/** Whether both positions refer to revisions of the same primary. */
export function sameSource(one: Position, other: Pick<Position, "epoch" | "life">): boolean {
  return one.epoch === other.epoch && one.life === other.life;
}

/** Returns a positive number if the first position is newer. */
export function comparePositions(one: Position, other: Position): number {
  return one.epoch - other.epoch || one.revision - other.revision;
}

/** Identifies the primary. The witnesses store it, and each lease renewal rewrites it. */
export const primaryRecordSchema = z.object({
  epoch: z.int(),
  region: z.string(),
  /** The store's incarnation. A region that has lost its data has a new one, and is then not the primary. */
  life: z.string(),
  shift: z.int(),
  /** The primary's revision and time at the latest renewal. Replicas are measured against them. */
  revision: z.int(),
  beat: z.number(),
  /** Fixed for the epoch, so that the holder and the standbys use the same duration. */
  lease_ms: z.number(),
});
export type PrimaryRecord = z.output<typeof primaryRecordSchema>;

export type Drill = z.output<typeof drillSchema>;

export type RegionStatus = z.output<typeof regionStatusSchema>;

export type Overview = z.output<typeof overviewSchema>;

export const digestSchema = z.object({ keys: z.int(), digest: z.string() });

/** A key and its value, which is null if the key was deleted. */
export type Change = readonly [key: string, value: string | null];

/** A line of the primary's replication stream. */
export const streamLineSchema = z.discriminatedUnion("type", [
  /**
   * `forks`: the position at which each primary up to this one was promoted, oldest first. If `image` is set, all keys
   * follow, interleaved with the changes.
   */
  z.object({ type: z.literal("head"), image: z.boolean(), source: positionSchema, forks: z.array(positionSchema) }),
  /** All keys in [`start`, `end`). `inherited`: unchanged since this primary was promoted. */
  z.object({
    type: z.literal("entries"),
    start: z.string(),
    end: z.string(),
    entries: z.array(z.tuple([z.string(), z.string(), z.boolean()])),
  }),
  /** If a position is present, the lines so far form a consistent state at that position. */
  z.object({
    type: z.literal("changes"),
    changes: z.array(z.tuple([z.string(), z.string().nullable()]).readonly()),
    position: positionSchema.nullable(),
  }),
  /** The last line of an interrupted stream. */
  z.object({ type: z.literal("error"), error: z.string() }),
]);
export type StreamLine = z.output<typeof streamLineSchema>;

export const outcomeSchema = z.object({
  primary: z.string(),
  /** How long no region accepted writes. For a failover, how long the procedure waited. */
  seconds: z.number(),
  /** The span of writes that may have been lost; null if unknown. */
  lost_seconds: z.number().nullable(),
});
export type Outcome = z.output<typeof outcomeSchema>;

/** A line of the response to a switchover, a failover or a drill. An empty one is a keepalive. */
export const progressSchema = z.object({
  step: z.string().optional(),
  outcome: outcomeSchema.optional(),
  error: z.string().optional(),
});

export const unreplicatedWritesSchema = z.object({
  writes: z.array(
    z.object({
      epoch: z.int().describe("The epoch of the primary that acknowledged the write"),
      key: z.string().describe("kv/KEY, or a key of the workload"),
      // Nodes of earlier versions omit this field, and their lists may contain uncertain entries.
      uncertain: z
        .boolean()
        .default(true)
        .describe("True if the key differs from the primary's but this may not be a lost write. Do not replay it"),
      value: z.string().nullable().describe("The value as JSON text; null if the key was deleted"),
    }),
  ),
  next_cursor: z.string().nullable(),
});
