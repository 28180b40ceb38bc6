/** Delivers each commit's events to the watches. Events are decoded or read from the history only if a watch may match. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { Loop } from "../../common/loop.ts";
import { RevisionCompactedError, StoreClosedError } from "../errors.ts";
import type { WatchBatch, WatchEvent, WatchOptions } from "../store.ts";
import { Watcher as StoreWatcher } from "../watcher.ts";
import { type StoredEvent, StoredRevisions, toWatchEvent } from "./history.ts";
import type { Reader } from "./reader.ts";
import type { CommitChanges } from "./write-thread.ts";

/** Revisions read from the history per step. */
const historyStep = 256;

/** One watch. It receives live events while it keeps up, and otherwise catches up from the history. */
abstract class Watcher<Output = unknown> extends StoreWatcher<Output> {
  /** @param isLive whether the writers of these revisions still wait for their responses */
  abstract consume(stored: StoredRevisions, isLive: boolean): void;

  /** Returns whether a key with this prefix could be among the watched keys. */
  mayMatch(root: string): boolean {
    const { options } = this;
    if ("key" in options) return options.key.startsWith(root);
    return !("prefix" in options) || options.prefix.startsWith(root) || root.startsWith(options.prefix);
  }
}

class EventWatcher extends Watcher<WatchEvent> {
  consume(stored: StoredRevisions): void {
    for (let revision = stored.first; revision <= stored.last; revision += 1) {
      this.dispatch(revision, stored.getEvents(revision), getStoredEventKey, toWatchEvent);
    }
  }
}

/** Watches all keys. Its events are undecoded history rows. */
class RevisionWatcher extends Watcher<StoredRevisions> {
  readonly #now: () => number;

  constructor(now: () => number) {
    super({ prefix: "", joined: true });
    this.#now = now;
  }

  consume(stored: StoredRevisions, isLive: boolean): void {
    const { first, last, rows } = stored;
    const unseen = this.cursor <= first ? stored : new StoredRevisions(last, rows.slice(this.cursor - first));
    if (isLive) unseen.publishedAt = this.#now();
    this.dispatch(last, [unseen], emptyKey, identity);
  }
}

const emptyKey = (): string => "";
const identity = (stored: StoredRevisions): StoredRevisions => stored;

function getStoredEventKey([, key]: StoredEvent): string {
  return key;
}

export class WatchHub {
  readonly #reader: Reader;
  readonly #progressLoop: Loop;
  /** Every revision up to this one has been delivered to the synced watches. */
  #tail: number;
  readonly #synced = new Set<Watcher>();
  /** All watches being iterated, to be woken when the store closes. */
  readonly #iterated = new Set<Watcher>();
  #closed = false;

  constructor(reader: Reader, revision: number, progressIntervalMilliseconds: number) {
    this.#reader = reader;
    this.#tail = revision;
    this.#progressLoop = Loop.every(progressIntervalMilliseconds, () => {
      for (const watcher of this.#synced) watcher.reportProgress(this.#tail);
    });
  }

  /**
   * Publishes the revisions committed up to `revision`.
   * @param changes the changes of the last commit, if it is the only commit since the previous call
   */
  advance(revision: number, changes?: CommitChanges): void {
    const affected = [...this.#synced].filter(
      (watcher) => changes?.roots.some((root) => watcher.mayMatch(root)) ?? true,
    );
    try {
      if (affected.length === 0) this.#advanceTail(revision);
      else if (typeof changes?.events === "string")
        this.#publish(affected, [new StoredRevisions(revision, changes.events.split("\n"))], revision);
      while (this.#tail < revision && this.#synced.size > 0) this.#publishFromHistory(affected, revision);
    } catch {
      // The commit is unaffected. Each watch reads the history itself and gets the error if it persists.
      for (const watcher of this.#synced) watcher.wake();
      this.#synced.clear();
    }
    this.#tail = Math.max(this.#tail, revision);
  }

  #publishFromHistory(affected: readonly Watcher[], revision: number): void {
    const { revisions } = this.#reader.history(this.#tail + 1, revision, historyStep);
    const stillSynced = affected.filter((watcher) => this.#synced.has(watcher));
    this.#publish(stillSynced, revisions, revisions.at(-1)?.last ?? revision);
  }

  #publish(watchers: readonly Watcher[], revisions: readonly StoredRevisions[], last: number): void {
    for (const stored of revisions) {
      for (const watcher of watchers) watcher.consume(stored, true);
    }
    this.#advanceTail(last);
  }

  #advanceTail(revision: number): void {
    this.#tail = revision;
    for (const watcher of this.#synced) {
      if (watcher.isBacklogged) this.#synced.delete(watcher);
      else watcher.cursor = Math.max(watcher.cursor, this.#tail + 1);
    }
  }

  watch(options: WatchOptions): AsyncIterable<WatchBatch> {
    const current = this.#reader.state();
    const watcher = new EventWatcher(options);
    watcher.begin(options.fromRevision ?? current.revision + 1);
    return this.#iterate(watcher, options.signal);
  }

  revisions(
    fromRevision: number,
    signal: AbortSignal,
    now: () => number = Date.now,
  ): AsyncIterable<WatchBatch<StoredRevisions>> {
    const watcher = new RevisionWatcher(now);
    watcher.begin(fromRevision);
    return this.#iterate(watcher, signal);
  }

  close(): void {
    this.#closed = true;
    void this.#progressLoop.close();
    for (const watcher of this.#iterated) watcher.wake();
  }

  async *#iterate<Output>(
    watcher: Watcher<Output>,
    signal: AbortSignal | undefined,
  ): AsyncGenerator<WatchBatch<Output>, void> {
    const onAbort = (): void => {
      watcher.wake();
    };
    signal?.addEventListener("abort", onAbort);
    this.#iterated.add(watcher);
    try {
      let isStarted = false;
      while (signal?.aborted !== true) {
        if (this.#closed) throw new StoreClosedError();
        if (!isStarted) {
          isStarted = true;
          const { compactRevision } = this.#reader.state();
          if (watcher.cursor < compactRevision) throw new RevisionCompactedError(watcher.cursor, compactRevision);
          // From here on, a compaction cannot affect a watch that needs no history.
          if (watcher.cursor > this.#tail) this.#synced.add(watcher);
          yield { revision: watcher.reported, events: [] };
          continue;
        }
        const batch = watcher.take();
        if (batch !== undefined) yield batch;
        else if (this.#synced.has(watcher)) await watcher.wait();
        else await this.#catchUp(watcher);
      }
    } finally {
      signal?.removeEventListener("abort", onAbort);
      this.#iterated.delete(watcher);
      this.#synced.delete(watcher);
    }
  }

  /** Reads one chunk of history. At the end of the history, the watch becomes synced. */
  async #catchUp(watcher: Watcher): Promise<void> {
    if (watcher.cursor <= this.#tail) {
      const { revisions, compactRevision } = this.#reader.history(watcher.cursor, this.#tail, historyStep);
      if (watcher.cursor < compactRevision) throw new RevisionCompactedError(watcher.cursor, compactRevision);
      for (const stored of revisions) watcher.consume(stored, false);
      if (watcher.cursor <= this.#tail) {
        // A long history with few matches must not block the event loop.
        await nextTurn();
        return;
      }
    }
    this.#synced.add(watcher);
  }
}
