/** Hands the events of each commit to the watches. They are decoded, or read from the history, only where one may be concerned. */
import { setImmediate as nextTurn } from "node:timers/promises";
import { RevisionCompactedError, StoreClosedError } from "../errors.ts";
import type { WatchBatch, WatchOptions } from "../store.ts";
import { Watcher as StoreWatcher } from "../watcher.ts";
import { decodeRevisions, type StoredEvent, type StoredRevision, toWatchEvent } from "./queries.ts";
import type { Reader } from "./reader.ts";
import type { Changes } from "./write-thread.ts";

/** Revisions read from the history in one go. */
const historyStep = 256;

/** One watch: follows the hub while it keeps up, and reads the history where it does not. */
class Watcher extends StoreWatcher {
  look({ revision, events }: StoredRevision): void {
    this.lookAt(revision, events, keyOf, toWatchEvent);
  }

  /** Whether keys that begin like this can be among those that are watched. */
  concerns(root: string): boolean {
    const { options } = this;
    if ("key" in options) return options.key.startsWith(root);
    return !("prefix" in options) || options.prefix.startsWith(root) || root.startsWith(options.prefix);
  }
}

function keyOf([, key]: StoredEvent): string {
  return key;
}

export class WatchHub {
  readonly #reader: Reader;
  readonly #progressInterval: NodeJS.Timeout;
  /** Every revision up to here was handed to the watches that keep up. */
  #tail: number;
  readonly #following = new Set<Watcher>();
  /** All watches being iterated, to be woken when the store closes. */
  readonly #iterated = new Set<Watcher>();
  #closed = false;

  constructor(reader: Reader, revision: number, progressIntervalMilliseconds: number) {
    this.#reader = reader;
    this.#tail = revision;
    this.#progressInterval = setInterval(() => {
      this.#reportProgress();
    }, progressIntervalMilliseconds);
    this.#progressInterval.unref();
  }

  /** Revisions up to this one are committed. @param changes those of the last commit, where no other has come since the call before */
  advance(revision: number, changes?: Changes): void {
    if (changes?.roots.some((root) => this.#concerns(root)) === false) this.#passed(revision);
    else if (typeof changes?.events === "string") this.#show(decodeRevisions(changes.events, revision), revision);
    try {
      while (this.#tail < revision && this.#following.size > 0) this.#followStep(revision);
    } catch {
      // The commit stands. Each watch reads the history for itself, and gets the error if it is still there.
      for (const watcher of this.#following) watcher.wake();
      this.#following.clear();
    }
    this.#tail = Math.max(this.#tail, revision);
  }

  #concerns(root: string): boolean {
    for (const watcher of this.#following) if (watcher.concerns(root)) return true;
    return false;
  }

  #followStep(revision: number): void {
    const { revisions } = this.#reader.history(this.#tail + 1, revision, historyStep);
    this.#show(revisions, revisions.at(-1)?.revision ?? revision);
  }

  #show(revisions: readonly StoredRevision[], last: number): void {
    for (const stored of revisions) {
      for (const watcher of this.#following) watcher.look(stored);
    }
    this.#passed(last);
  }

  #passed(revision: number): void {
    this.#tail = revision;
    for (const watcher of this.#following) {
      if (watcher.crowded) this.#following.delete(watcher);
      else watcher.cursor = Math.max(watcher.cursor, this.#tail + 1);
    }
  }

  watch(options: WatchOptions): AsyncIterable<WatchBatch> {
    const current = this.#reader.state();
    const watcher = new Watcher(options);
    watcher.begin(options.fromRevision ?? current.revision + 1);
    return this.#iterate(watcher, options.signal);
  }

  close(): void {
    this.#closed = true;
    clearInterval(this.#progressInterval);
    for (const watcher of this.#iterated) watcher.wake();
  }

  async *#iterate(watcher: Watcher, signal: AbortSignal | undefined): AsyncGenerator<WatchBatch, void> {
    const onAbort = (): void => {
      watcher.wake();
    };
    signal?.addEventListener("abort", onAbort);
    this.#iterated.add(watcher);
    try {
      let begun = false;
      while (signal?.aborted !== true) {
        if (this.#closed) throw new StoreClosedError();
        if (!begun) {
          begun = true;
          const { compactRevision } = this.#reader.state();
          if (watcher.cursor < compactRevision) throw new RevisionCompactedError(watcher.cursor, compactRevision);
          // From here on a compaction takes nothing away from a watch that needs no history.
          if (watcher.cursor > this.#tail) this.#following.add(watcher);
          yield { revision: watcher.reported, events: [] };
          continue;
        }
        const batch = watcher.take();
        if (batch !== undefined) yield batch;
        else if (this.#following.has(watcher)) await watcher.wait();
        else await this.#catchUp(watcher);
      }
    } finally {
      signal?.removeEventListener("abort", onAbort);
      this.#iterated.delete(watcher);
      this.#following.delete(watcher);
    }
  }

  /** One step through the history; at its end the watch follows the hub. */
  async #catchUp(watcher: Watcher): Promise<void> {
    if (watcher.cursor <= this.#tail) {
      const { revisions, compactRevision } = this.#reader.history(watcher.cursor, this.#tail, historyStep);
      if (watcher.cursor < compactRevision) throw new RevisionCompactedError(watcher.cursor, compactRevision);
      for (const stored of revisions) watcher.look(stored);
      if (watcher.cursor <= this.#tail) {
        // A long history with few matches must not hold up the event loop.
        await nextTurn();
        return;
      }
    }
    this.#following.add(watcher);
  }

  #reportProgress(): void {
    for (const watcher of this.#following) {
      if (watcher.hasPending || watcher.reported >= this.#tail || watcher.cursor > this.#tail + 1) continue;
      watcher.pushProgress(this.#tail);
    }
  }
}
