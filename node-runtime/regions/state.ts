/** What a region is, kept in its own store. Every write of clients and of the copy is fenced by this key's revision. */
import { randomBytes } from "node:crypto";
import { z } from "zod";
import type { Compare, Operation, Store } from "../store/store.ts";
import { type Position, positionForm } from "./forms.ts";

export const stateKey = "regions/state";
/** The primary writes the time here once a second, so that lag is known also when nobody else writes. */
export const beatKey = "regions/beat";

const stateForm = z.object({
  /** Drawn with the store, and not in backups: data that was lost or restored is another life. */
  life: z.string(),
  /** `leaving`: it was the primary, takes no more writes, and still feeds the others. */
  role: z.enum(["standby", "primary", "leaving"]),
  /** Of a primary, its own at the time that it took over. Null where there is no whole copy. */
  position: positionForm.nullable(),
  /** Says that the position's revision is that of this very write, which can't be known before it. */
  as_of_now: z.boolean(),
  /** The revision at which it took over. */
  base: z.int(),
  /** What is added to revisions that clients see here. */
  shift: z.int(),
  /** Where each primary up to that of the position took over, oldest first. */
  forks: z.array(positionForm),
  /** Whether changes up to the position still wait among the staged ones. */
  staged: z.boolean(),
  /** Whether its keys are the part of a first copy. */
  seeding: z.boolean(),
  /** While leaving: when it takes the primary back, in milliseconds since the epoch, and whether it renews the lease. */
  leaving: z.object({ until: z.number(), renews: z.boolean() }).nullable(),
});

export type State = z.output<typeof stateForm>;

/** The state with the revision of its key. */
export interface HeldState extends State {
  readonly revision: number;
}

/** Another node has changed the state meanwhile; nothing was written. */
export class StateChangedError extends Error {
  override readonly name = "StateChangedError";

  constructor() {
    super("another node has changed the role of this region meanwhile");
  }
}

/** Reads with a quorum; a new store gets its first one. `now` is the store's revision. */
export async function readState(store: Store): Promise<{ state: HeldState; now: number }> {
  const { entries, revision: now } = await store.range({ start: stateKey, end: `${stateKey}\0` });
  const [entry] = entries;
  if (entry !== undefined) return { state: held(stateForm.parse(JSON.parse(entry.value)), entry.modRevision), now };
  const first: State = {
    ...{ life: randomBytes(8).toString("hex"), role: "standby", position: null, as_of_now: false, base: 0, shift: 0 },
    ...{ forks: [], staged: false, seeding: false, leaving: null },
  };
  await store.txn({ compare: [unchanged(0)], then: [put(first)] });
  return readState(store);
}

/** Changes the state, with these operations or not at all. @throws StateChangedError */
export async function writeState(
  store: Store,
  { revision, ...before }: HeldState,
  change: Partial<State>,
  along: readonly Operation[] = [],
): Promise<HeldState> {
  const state = { ...before, ...change };
  return held(state, await writeFenced(store, revision, [...along, put(state)]));
}

/** Writes only while the state is at this revision. @returns the revision of the write @throws StateChangedError */
export async function writeFenced(store: Store, revision: number, then: readonly Operation[]): Promise<number> {
  const result = await store.txn({ compare: [unchanged(revision)], then });
  if (!result.succeeded) throw new StateChangedError();
  return result.revision;
}

export function unchanged(revision: number): Compare {
  return { key: stateKey, target: "modRevision", operator: "=", value: revision };
}

export function putBeat(now: number): Operation {
  return { operation: "put", key: beatKey, value: String(now) };
}

/** Ends the writes of a primary: none is committed after the position that this gives it. @throws StateChangedError */
export async function stopWrites(store: Store, state: HeldState, next: Partial<State>): Promise<HeldState> {
  const position = await withLatestBeat(store, state.position);
  return writeState(store, state, { ...next, position, as_of_now: true });
}

export async function withLatestBeat(store: Store, position: Position | null): Promise<Position | null> {
  const beat = await store.get(beatKey);
  return position && { ...position, beat: Number(beat?.value ?? position.beat) };
}

function put(state: State): Operation {
  return { operation: "put", key: stateKey, value: JSON.stringify(state) };
}

function held(state: State, revision: number): HeldState {
  if (!state.as_of_now || state.position === null) return { ...state, revision };
  const base = state.role === "primary" ? revision : state.base;
  return { ...state, position: { ...state.position, revision }, base, as_of_now: false, revision };
}
