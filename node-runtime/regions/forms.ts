/** What regions keep and say to each other, as JSON. */
import { z } from "zod";

export const regionsPath = "/api/v1/regions";

/** How far a copy has come: a revision in the store of the primary of one epoch. */
export const positionForm = z.object({
  epoch: z.int(),
  life: z.string().describe("Of that primary's store"),
  revision: z.int(),
  shift: z.int().describe("What that primary adds to revisions that clients see"),
  beat: z.number().describe("The latest time that it had written, in milliseconds since the epoch"),
});
export type Position = z.output<typeof positionForm>;

/** Whether both count revisions of the same primary. */
export function sameSource(one: Position, other: Pick<Position, "epoch" | "life">): boolean {
  return one.epoch === other.epoch && one.life === other.life;
}

/** Positive where the first is newer. */
export function comparePositions(one: Position, other: Position): number {
  return one.epoch - other.epoch || one.revision - other.revision;
}

/** Who the primary is. The witnesses keep it; each renewal of the lease writes it again. */
export const recordForm = z.object({
  epoch: z.int(),
  region: z.string(),
  /** A region that has lost its data has another one, and is not the primary. */
  life: z.string(),
  shift: z.int(),
  /** The primary's revision and time at the latest renewal: what a copy is measured against. */
  revision: z.int(),
  beat: z.number(),
  /** For the whole epoch, so that who holds it and who waits count the same. */
  lease_ms: z.number(),
});
export type PrimaryRecord = z.output<typeof recordForm>;

export const drillForm = z.object({
  at: z.iso.datetime(),
  ok: z.boolean().nullable().describe("Null until it has ended"),
  taken_by: z.string().nullable(),
  rto_seconds: z.number().nullable().describe("From the last write that was taken until another region took writes"),
  rpo_seconds: z.number().nullable().describe("The lag of that region when the drill began"),
  error: z.string().nullable(),
});
export type Drill = z.output<typeof drillForm>;

/** What a region says of itself. */
export const statusForm = z.object({
  region: z.string(),
  role: z.enum(["primary", "leaving", "standby"]),
  writable: z.boolean(),
  reason: z.string().nullable().describe("What is in the way; null where all is as it should be"),
  life: z.string(),
  position: positionForm.nullable().describe("Null where it has no whole copy"),
  lag_seconds: z.number().nullable().describe("Null where it is not known"),
  witnessed: z.boolean().describe("Whether the witnesses answer"),
  primary: z.object({ region: z.string(), epoch: z.int() }).nullable().describe("As the witnesses last said"),
  set_aside: z.int().describe("Writes that a failover left behind here"),
  time: z.number().describe("Milliseconds since the epoch"),
});
export type RegionStatus = z.output<typeof statusForm>;

/** All regions, as one of them sees them. */
export const overviewForm = z.object({
  first_primary: z.string(),
  automated_failover: z.boolean(),
  rto_target_seconds: z.number(),
  rpo_target_seconds: z.number(),
  drill: drillForm.nullable(),
  regions: z.array(
    z.object({
      name: z.string(),
      url: z.string(),
      status: statusForm.nullable(),
      error: z.string().nullable(),
      round_trip_ms: z.number().nullable(),
      clock_lead_ms: z.number().nullable().describe("How far its clock is ahead of that of the region that asks"),
    }),
  ),
});
export type Overview = z.output<typeof overviewForm>;

export const digestForm = z.object({ keys: z.int(), digest: z.string() });

/** A key with its value; null where it is gone. */
export type Change = readonly [key: string, value: string | null];

/** A line of the stream from the primary. */
export const lineForm = z.discriminatedUnion("type", [
  /** `forks`: where each primary up to this one took over, oldest first. With `image` all keys follow, among the changes. */
  z.object({ type: z.literal("head"), image: z.boolean(), source: positionForm, forks: z.array(positionForm) }),
  /** All keys from `start` to before `end`. `inherited`: unchanged since this primary took over. */
  z.object({
    type: z.literal("entries"),
    start: z.string(),
    end: z.string(),
    entries: z.array(z.tuple([z.string(), z.string(), z.boolean()])),
  }),
  /** With a position, all that has come is the whole state as of it. */
  z.object({
    type: z.literal("changes"),
    changes: z.array(z.tuple([z.string(), z.string().nullable()]).readonly()),
    position: positionForm.nullable(),
  }),
  /** The last line of an interrupted stream. */
  z.object({ type: z.literal("error"), error: z.string() }),
]);
export type Line = z.output<typeof lineForm>;

export const outcomeForm = z.object({
  primary: z.string(),
  /** How long no region took writes; of a failover, how long it waited. */
  seconds: z.number(),
  /** Writes of so long may have been left behind; null where that is not known. */
  lost_seconds: z.number().nullable(),
});
export type Outcome = z.output<typeof outcomeForm>;

/** A line in the answer to a switch, a failover or a drill. An empty one keeps the connection open. */
export const progressForm = z.object({
  step: z.string().optional(),
  outcome: outcomeForm.optional(),
  error: z.string().optional(),
});

export const setAsideForm = z.object({
  writes: z.array(
    z.object({
      epoch: z.int().describe("Of the primary that answered it"),
      key: z.string().describe("kv/KEY, or a key of the workload"),
      // Nodes of earlier versions don't send it, and their lists may contain guesses.
      uncertain: z
        .boolean()
        .default(true)
        .describe("True if the key differs from the primary's but this may not be a lost write. Don't replay it"),
      value: z.string().nullable().describe("As JSON text; null where the key was deleted"),
    }),
  ),
  next_cursor: z.string().nullable(),
});
