/**
 * Finds where this region's history diverged from the primary's, to distinguish unreplicated writes from the primary's newer
 * ones.
 */
import { positionSchema } from "@quorumkit/schema/internal/node-api/regions.ts";
import { RevisionCompactedError } from "../store/errors.ts";
import type { Store, WatchEvent } from "../store/store.ts";
import { isReplicated } from "./replicated-keys.ts";
import { type Position, sameSource } from "./schemas.ts";
import { type VersionedState, stateKey } from "./state.ts";

/** Revisions are those of this region's own store. Changes between the two bounds may or may not have been replicated. */
interface Bounds {
  /** The primary received every change up to this revision. 0 if unknown. */
  readonly replicatedUpTo: number;
  /** The primary received no change after this revision. Infinity if unknown. */
  readonly unreplicatedAfter: number;
}

export interface Divergence extends Bounds {
  /** Whether the primary directly succeeded this region's source. Its unchanged keys are then the state at the fork. */
  readonly direct: boolean;
  /** The keys that were deleted here after `replicatedUpTo`, each with the revision of its last deletion. */
  readonly deletions: ReadonlyMap<string, number>;
  /** Whether compaction may have removed some of those deletions from the history. */
  readonly deletionsIncomplete: boolean;
}

const unknownBounds: Bounds = { replicatedUpTo: 0, unreplicatedAfter: Number.POSITIVE_INFINITY };

/**
 * Returns undefined if this region is merely behind the primary.
 * @param primary its position, and the position at which each primary up to it was promoted
 */
export async function findDivergence(
  store: Store,
  state: VersionedState,
  primary: { source: Position; forks: readonly Position[] },
): Promise<Divergence | undefined> {
  const { position } = state;
  // Data that was restored, or written before the region followed a primary.
  if (position === null) return { ...unknownBounds, direct: false, deletions: new Map(), deletionsIncomplete: false };
  if (sameSource(position, primary.source)) return undefined;
  const fork = primary.forks.find((each) => sameSource(each, position));
  if (fork !== undefined && position.revision <= fork.revision) return undefined;
  const bounds = await (fork === undefined
    ? boundsOfAbandonedEpoch(store, state, position, primary.forks)
    : boundsAt(store, state, fork));
  const deletions = new Map<string, number>();
  const complete = await scanHistory(store, state, bounds.replicatedUpTo, (event) => {
    if (event.type === "delete" && isReplicated(event.key)) deletions.set(event.key, event.modRevision);
  });
  const direct = fork !== undefined && fork === primary.forks.at(-1);
  return { ...bounds, direct, deletions, deletionsIncomplete: !complete };
}

/** The primary does not descend from any state of this region's epoch, but the two may share an earlier epoch. */
async function boundsOfAbandonedEpoch(
  store: Store,
  state: VersionedState,
  position: Position,
  primaryForks: readonly Position[],
): Promise<Bounds> {
  for (const own of state.forks.toReversed()) {
    const remote = primaryForks.find((each) => sameSource(each, own));
    if (remote === undefined) continue;
    const { replicatedUpTo } = await boundsAt(store, state, own.revision < remote.revision ? own : remote);
    // A standby's later history also contains the rollbacks by which it joined this epoch.
    const wasPrimary = position.life === state.life;
    return { replicatedUpTo, unreplicatedAfter: wasPrimary ? state.base : Number.POSITIVE_INFINITY };
  }
  return unknownBounds;
}

/** Translates a position into revisions of this store. A standby commits in batches, and one batch may span the position. */
async function boundsAt(store: Store, state: VersionedState, fork: Position): Promise<Bounds> {
  if (fork.life === state.life) return { replicatedUpTo: fork.revision, unreplicatedAfter: fork.revision };
  let { replicatedUpTo, unreplicatedAfter } = unknownBounds;
  let firstReached: number | undefined;
  await scanHistory(store, state, 0, (event) => {
    if (event.type !== "put" || event.entry.key !== stateKey) return;
    const { value, modRevision } = event.entry;
    const recorded = positionSchema.safeParse((JSON.parse(value) as { position: unknown }).position).data;
    if (recorded === undefined || !sameSource(recorded, fork)) return;
    if (recorded.revision <= fork.revision) replicatedUpTo = modRevision;
    if (recorded.revision >= fork.revision) firstReached ??= recorded.revision;
    // A staged batch records its position twice: before and after its keys are written.
    if (recorded.revision === firstReached) unreplicatedAfter = modRevision;
  });
  return { replicatedUpTo, unreplicatedAfter };
}

/** Visits the retained events after a revision, up to the state's revision. Returns false if compaction removed any. */
async function scanHistory(
  store: Store,
  state: VersionedState,
  after: number,
  visit: (event: WatchEvent) => void,
): Promise<boolean> {
  const { compactRevision } = await store.status();
  const fromRevision = Math.max(after, compactRevision) + 1;
  if (fromRevision > state.revision) return after >= state.revision;
  try {
    for await (const { revision, events } of store.watch({ prefix: "", fromRevision, joined: true })) {
      for (const event of events) visit(event);
      if (revision >= state.revision) return after >= compactRevision;
    }
  } catch (error) {
    if (!(error instanceof RevisionCompactedError)) throw error;
  }
  return false;
}
