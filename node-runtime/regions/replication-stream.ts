/**
 * The primary's end of the replication stream: all changes after a standby's position, or a full image if the stream cannot
 * resume from there.
 */
import { setTimeout as delay } from "node:timers/promises";
import { RevisionCompactedError } from "../store/errors.ts";
import type { Store, WatchBatch } from "../store/store.ts";
import { getEventKey, getEventRevision } from "../store/watcher.ts";
import { replicatedPages, isReplicated } from "./replicated-keys.ts";
import { type Change, type StreamLine, type Position, sameSource } from "./schemas.ts";
import { heartbeatKey, type VersionedState, stateKey, withLatestHeartbeat } from "./state.ts";

/** Pause between two lines, so that the writes in between are sent and committed as one batch. */
const pauseMilliseconds = 25;

/** Ends when the signal aborts, or after the last write of a primary that steps down. */
export async function* streamReplication(
  store: Store,
  state: VersionedState & { position: Position },
  standbyPosition: Position | null,
  signal: AbortSignal,
): AsyncGenerator<StreamLine, void> {
  const ended = new AbortController();
  const open = (from: Position) => ChangeReader.after(store, state, from, AbortSignal.any([signal, ended.signal]));
  try {
    const from = standbyPosition && translatePosition(state, standbyPosition);
    let changes = from === null ? undefined : await open(from).catch(ignoreCompacted);
    yield { type: "head", image: changes === undefined, source: state.position, forks: state.forks };
    if (changes === undefined) {
      const start = (await withLatestHeartbeat(store, state.position)) ?? state.position;
      const { revision } = await store.range({ prefix: stateKey, keysOnly: true });
      changes = await open({ ...start, revision: state.role === "primary" ? revision : start.revision });
      yield* streamImage(store, state.base, changes);
    }
    yield { type: "changes", changes: [], position: changes.position };
    while (!changes.ended) {
      yield { type: "changes", changes: await changes.next(), position: changes.position };
      await delay(pauseMilliseconds);
    }
  } finally {
    ended.abort();
  }
}

/** Translates a standby's position into this primary's revisions. Returns null if the replica has a different history. */
function translatePosition(
  { position, forks, base }: VersionedState & { position: Position },
  standbyPosition: Position,
): Position | null {
  if (sameSource(standbyPosition, position)) return standbyPosition;
  const fork = forks.at(-1);
  const isFork = fork !== undefined && sameSource(standbyPosition, fork) && standbyPosition.revision === fork.revision;
  return isFork ? { ...position, revision: base, beat: standbyPosition.beat } : null;
}

function ignoreCompacted(error: unknown): undefined {
  if (!(error instanceof RevisionCompactedError)) throw error;
}

/**
 * Streams pages read at different revisions, each followed by the changes up to its revision. Together they form the state
 * at the last revision. The history only needs to reach back one page, however long the transfer takes.
 */
async function* streamImage(store: Store, base: number, changes: ChangeReader): AsyncGenerator<StreamLine, void> {
  for await (const { start, end, entries, revision } of replicatedPages(store)) {
    const sent = entries.map(({ key, value, modRevision }): [string, string, boolean] => [
      key,
      value,
      modRevision <= base,
    ]);
    yield { type: "entries", start, end, entries: sent };
    while (!changes.ended && changes.position.revision < revision) {
      yield { type: "changes", changes: await changes.next(), position: null };
    }
  }
  // Once the region is a standby, its keys come from a different primary.
  if (changes.ended && (await store.get(stateKey))?.modRevision !== changes.stateRevision) {
    throw new Error("the region stopped being the primary while its keys were being read");
  }
}

/** Watches a primary's store until the region's state changes, which ends its writes. */
class ChangeReader {
  position: Position;
  ended: boolean;
  readonly stateRevision: number;
  readonly #batches: AsyncIterator<WatchBatch>;
  /** The last revision, if the primary has already stepped down. */
  readonly #last: number;

  private constructor(batches: AsyncIterator<WatchBatch>, state: VersionedState, from: Position) {
    this.#batches = batches;
    this.#last = state.role === "primary" ? Number.POSITIVE_INFINITY : (state.position?.revision ?? 0);
    this.stateRevision = state.revision;
    this.position = from;
    this.ended = from.revision >= this.#last;
  }

  /** @throws RevisionCompactedError */
  static async after(store: Store, state: VersionedState, from: Position, signal: AbortSignal): Promise<ChangeReader> {
    const watch = store.watch({ prefix: "", fromRevision: from.revision + 1, joined: true, signal });
    const changes = new ChangeReader(watch[Symbol.asyncIterator](), state, from);
    changes.#first = await changes.#batches.next();
    return changes;
  }

  /** Read ahead to detect whether the history has been compacted. */
  #first: IteratorResult<WatchBatch> | undefined;

  /** Returns the latest value of each key that has changed since the previous call. */
  async next(): Promise<Change[]> {
    const next = this.#first ?? (await this.#batches.next());
    this.#first = undefined;
    if (next.done === true) throw new Error("the stream was closed");
    const { events } = next.value;
    const stateChange = events.find(
      (event) => getEventKey(event) === stateKey && getEventRevision(event) > this.stateRevision,
    );
    const last = Math.min(
      this.#last,
      stateChange === undefined ? Number.POSITIVE_INFINITY : getEventRevision(stateChange),
    );
    const changes = new Map<string, string | null>();
    let { beat } = this.position;
    for (const event of events) {
      if (getEventRevision(event) > last) break;
      const key = getEventKey(event);
      const value = event.type === "put" ? event.entry.value : null;
      if (key === heartbeatKey) beat = Number(value);
      else if (isReplicated(key)) changes.set(key, value);
    }
    this.position = { ...this.position, revision: Math.min(next.value.revision, last), beat };
    this.ended = this.position.revision === last;
    return [...changes];
  }
}
