/**
 * The primary's end of the replication stream: all changes after a standby's position, or a full image if the stream cannot
 * resume from there.
 */
import { setTimeout as delay } from "node:timers/promises";
import { RevisionCompactedError } from "../store/errors.ts";
import type { Store, WatchBatch } from "../store/store.ts";
import { keyOf, revisionOf } from "../store/watcher.ts";
import { copiedPages, isCopied } from "./copied.ts";
import { type Change, type Line, type Position, sameSource } from "./forms.ts";
import { beatKey, type HeldState, stateKey, withLatestBeat } from "./state.ts";

/** Pause between two lines, so that the writes in between are sent and committed as one batch. */
const pauseMilliseconds = 25;

/** Ends when the signal aborts, or after the last write of a primary that steps down. */
export async function* feed(
  store: Store,
  state: HeldState & { position: Position },
  theirs: Position | null,
  signal: AbortSignal,
): AsyncGenerator<Line, void> {
  const ended = new AbortController();
  const open = (from: Position) => Changes.after(store, state, from, AbortSignal.any([signal, ended.signal]));
  try {
    const from = theirs && ownPosition(state, theirs);
    let changes = from === null ? undefined : await open(from).catch(unlessCompacted);
    yield { type: "head", image: changes === undefined, source: state.position, forks: state.forks };
    if (changes === undefined) {
      const start = (await withLatestBeat(store, state.position)) ?? state.position;
      const { revision } = await store.range({ prefix: stateKey, keysOnly: true });
      changes = await open({ ...start, revision: state.role === "primary" ? revision : start.revision });
      yield* image(store, state.base, changes);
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
function ownPosition({ position, forks, base }: HeldState & { position: Position }, theirs: Position): Position | null {
  if (sameSource(theirs, position)) return theirs;
  const fork = forks.at(-1);
  const isFork = fork !== undefined && sameSource(theirs, fork) && theirs.revision === fork.revision;
  return isFork ? { ...position, revision: base, beat: theirs.beat } : null;
}

function unlessCompacted(error: unknown): undefined {
  if (!(error instanceof RevisionCompactedError)) throw error;
}

/**
 * Streams pages read at different revisions, each followed by the changes up to its revision. Together they form the state
 * at the last revision. The history only needs to reach back one page, however long the transfer takes.
 */
async function* image(store: Store, base: number, changes: Changes): AsyncGenerator<Line, void> {
  for await (const { start, end, entries, revision } of copiedPages(store)) {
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
    throw new Error("the region stopped being the primary while its keys were read");
  }
}

/** Watches a primary's store until the region's state changes, which ends its writes. */
class Changes {
  position: Position;
  ended: boolean;
  readonly stateRevision: number;
  readonly #batches: AsyncIterator<WatchBatch>;
  /** The last revision, if the primary has already stepped down. */
  readonly #last: number;

  private constructor(batches: AsyncIterator<WatchBatch>, state: HeldState, from: Position) {
    this.#batches = batches;
    this.#last = state.role === "primary" ? Number.POSITIVE_INFINITY : (state.position?.revision ?? 0);
    this.stateRevision = state.revision;
    this.position = from;
    this.ended = from.revision >= this.#last;
  }

  /** @throws RevisionCompactedError */
  static async after(store: Store, state: HeldState, from: Position, signal: AbortSignal): Promise<Changes> {
    const watch = store.watch({ prefix: "", fromRevision: from.revision + 1, joined: true, signal });
    const changes = new Changes(watch[Symbol.asyncIterator](), state, from);
    changes.#first = await changes.#batches.next();
    return changes;
  }

  /** Read ahead to detect whether the history has been compacted. */
  #first: IteratorResult<WatchBatch> | undefined;

  /** Returns the latest value of each key that has changed since the previous call. */
  async next(): Promise<Change[]> {
    const next = this.#first ?? (await this.#batches.next());
    this.#first = undefined;
    if (next.done === true) throw new Error("the stream was ended");
    const { events } = next.value;
    const left = events.find((event) => keyOf(event) === stateKey && revisionOf(event) > this.stateRevision);
    const last = Math.min(this.#last, left === undefined ? Number.POSITIVE_INFINITY : revisionOf(left));
    const changes = new Map<string, string | null>();
    let { beat } = this.position;
    for (const event of events) {
      if (revisionOf(event) > last) break;
      const [key, value] = [keyOf(event), event.type === "put" ? event.entry.value : null];
      if (key === beatKey) beat = Number(value);
      else if (isCopied(key)) changes.set(key, value);
    }
    this.position = { ...this.position, revision: Math.min(next.value.revision, last), beat };
    this.ended = this.position.revision === last;
    return [...changes];
  }
}
