/** A region's state, kept in its own store. This key's revision fences every client write and every replicated write. */
import { randomBytes } from "node:crypto";
import { positionSchema } from "@quorumkit/schema/internal/node-api/regions.ts";
import * as z from "zod";
import type { Compare, Operation, Store } from "../store/store.ts";
import type { Position } from "./schemas.ts";

export const stateKey = "regions/state";
/** The primary writes the time here every second, so that lag can be measured even without other writes. */
export const heartbeatKey = "regions/beat";

const stateSchema = z.object({
  /** The store's incarnation id. It is generated with the store and not backed up, so lost or restored data has a new one. */
  life: z.string(),
  /** `leaving`: a former primary that accepts no more writes but still streams to the standbys. */
  role: z.enum(["standby", "primary", "leaving"]),
  /** For a primary, its own position when it was promoted. Null if there is no complete replica. */
  position: positionSchema.nullable(),
  /** Means that the position's revision is the revision of this write, which is not known in advance. */
  as_of_now: z.boolean(),
  /** The revision at which the region was promoted. */
  base: z.int(),
  /** The offset added to the revisions that clients see. */
  shift: z.int(),
  /** The position at which each primary, up to that of `position`, was promoted. Oldest first. */
  forks: z.array(positionSchema),
  /** Whether changes up to the position are committed but still staged. */
  staged: z.boolean(),
  /** Whether the initial sync is incomplete. */
  seeding: z.boolean(),
  /** While leaving: when the region resumes as primary (milliseconds since the epoch), and whether it renews the lease. */
  leaving: z.object({ until: z.number(), renews: z.boolean() }).nullable(),
});

export type RegionState = z.output<typeof stateSchema>;

/** The state with the revision of its key. */
export interface VersionedState extends RegionState {
  readonly revision: number;
}

/** Another node changed the state concurrently. Nothing was written. */
export class StateChangedError extends Error {
  override readonly name = "StateChangedError";

  constructor() {
    super("another node changed the role of this region concurrently");
  }
}

/** Reads the state with a quorum, and initializes it in a new store. `now` is the store's revision. */
export async function readState(store: Store): Promise<{ state: VersionedState; now: number }> {
  const { entries, revision: now } = await store.range({ start: stateKey, end: `${stateKey}\0` });
  const [entry] = entries;
  if (entry !== undefined)
    return { state: withRevision(stateSchema.parse(JSON.parse(entry.value)), entry.modRevision), now };
  const first: RegionState = {
    life: randomBytes(8).toString("hex"),
    role: "standby",
    position: null,
    as_of_now: false,
    base: 0,
    shift: 0,
    forks: [],
    staged: false,
    seeding: false,
    leaving: null,
  };
  await store.txn({ compare: [stateUnchanged(0)], then: [put(first)] });
  return readState(store);
}

/**
 * Updates the state atomically with the given operations.
 * @throws StateChangedError
 */
export async function writeState(
  store: Store,
  { revision, ...before }: VersionedState,
  change: Partial<RegionState>,
  extraOperations: readonly Operation[] = [],
): Promise<VersionedState> {
  const state = { ...before, ...change };
  return withRevision(state, await writeFenced(store, revision, [...extraOperations, put(state)]));
}

/**
 * Writes only if the state is still at this revision.
 * @returns the revision of the write
 * @throws StateChangedError
 */
export async function writeFenced(store: Store, revision: number, then: readonly Operation[]): Promise<number> {
  const result = await store.txn({ compare: [stateUnchanged(revision)], then, ignoresSizeLimit: true });
  if (!result.succeeded) throw new StateChangedError();
  return result.revision;
}

export function stateUnchanged(revision: number): Compare {
  return { key: stateKey, target: "modRevision", operator: "=", value: revision };
}

export function putHeartbeat(now: number): Operation {
  return { operation: "put", key: heartbeatKey, value: String(now) };
}

/**
 * Stops a primary's writes. No write is committed after the position that this records.
 * @throws StateChangedError
 */
export async function stopWrites(
  store: Store,
  state: VersionedState,
  next: Partial<RegionState>,
): Promise<VersionedState> {
  const position = await withLatestHeartbeat(store, state.position);
  return writeState(store, state, { ...next, position, as_of_now: true });
}

export async function withLatestHeartbeat(store: Store, position: Position | null): Promise<Position | null> {
  const beat = await store.get(heartbeatKey);
  return position && { ...position, beat: Number(beat?.value ?? position.beat) };
}

function put(state: RegionState): Operation {
  return { operation: "put", key: stateKey, value: JSON.stringify(state) };
}

function withRevision(state: RegionState, revision: number): VersionedState {
  if (!state.as_of_now || state.position === null) return { ...state, revision };
  const base = state.role === "primary" ? revision : state.base;
  return { ...state, position: { ...state.position, revision }, base, as_of_now: false, revision };
}
