/** The room that the store's file takes: how much history stays, whether the limit is reached, and pages given back. */
import type { DatabaseSync, StatementSync } from "node:sqlite";
import { pragmaNumber } from "./schema.ts";
import type { SpaceState, StoreState } from "./write-thread.ts";

/** What the revisions that are kept may take on average, also beside little live data; of larger ones fewer stay. */
const bytesPerRevision = 10_000;
/** Share of the limit that stays with the history of a full store, so that watches go on. */
const leastHistoryShare = 0.01;
/** One step of trimming: more than a batch adds, so that it keeps up. */
const trimRows = 512;
const trimBytes = 16 * 1024 * 1024;
/** Empty pages go back from so many bytes on, and such a share of those in use: fewer would soon be taken again. */
const spareBytes = 4 * 1024 * 1024;
const spareShare = 0.25;
/** Writes wait for a step of shrinking. What a page costs depends on how many are empty, so time ends the step. */
const shrinkMilliseconds = 10;
const shrinkPages = 64;
const incrementalVacuum = 2;

/** Share of the limit that live data takes; from 1 on the store is full. */
export function usedShare(liveBytes: number, maximumBytes: number): number {
  return liveBytes / (maximumBytes * (1 - leastHistoryShare));
}

export class Space {
  readonly #database: DatabaseSync;
  readonly #historyLimit: number;
  readonly #pageBytes: number;
  readonly #pages: StatementSync;
  readonly #emptyPages: StatementSync;
  readonly #oldest: StatementSync;
  readonly #forget: StatementSync;
  /** The limit of the database; it can change with each batch. */
  maximumBytes: number;
  #historyBytes = 0;
  /** The oldest revision that may still have a row. */
  #first = 0;
  #liveBytes = 0;
  #canShrink = false;
  #shrinking = false;

  constructor(database: DatabaseSync, historyLimit: number, maximumBytes: number) {
    this.#database = database;
    this.#historyLimit = historyLimit;
    this.maximumBytes = maximumBytes;
    this.#pageBytes = pragmaNumber(database, "PRAGMA page_size");
    this.#pages = database.prepare("PRAGMA page_count");
    this.#emptyPages = database.prepare("PRAGMA freelist_count");
    this.#oldest = database.prepare("SELECT revision, octet_length(events) FROM history ORDER BY revision LIMIT ?");
    this.#oldest.setReturnArrays(true);
    this.#forget = database.prepare("DELETE FROM history WHERE revision < ?");
    this.load();
  }

  get full(): boolean {
    return usedShare(this.#liveBytes, this.maximumBytes) >= 1;
  }

  get shrinking(): boolean {
    return this.#shrinking;
  }

  get usedBytes(): number {
    return this.#liveBytes + this.#historyBytes;
  }

  /** Reads anew what is counted along otherwise. */
  load(): void {
    this.#historyBytes = pragmaNumber(this.#database, "SELECT sum(octet_length(events)) FROM history");
    this.#first = 0;
    this.#canShrink = pragmaNumber(this.#database, "PRAGMA auto_vacuum") === incrementalVacuum;
    this.measure();
  }

  /** A revision was added to the history. */
  remembered(events: string): void {
    this.#historyBytes += Buffer.byteLength(events);
  }

  /** After changes. */
  measure(): void {
    const empty = Number(this.#emptyPages.get()?.["freelist_count"]) * this.#pageBytes;
    const used = Number(this.#pages.get()?.["page_count"]) * this.#pageBytes - empty;
    this.#liveBytes = used - this.#historyBytes;
    const worthwhile = this.#shrinking ? empty > 0 : empty > Math.max(spareBytes, used * spareShare);
    this.#shrinking = this.#canShrink && worthwhile;
  }

  state(store: StoreState): SpaceState {
    return { liveBytes: this.#liveBytes, untidy: this.#shrinking || this.#overdue(store), canShrink: this.#canShrink };
  }

  /**
   * Deletes one step of the history that is compacted, or beyond its limits. The latest revision stays.
   * @returns the revision up to which it is compacted now; undefined where nothing was to be done
   */
  trim(store: StoreState): number | undefined {
    if (!this.#overdue(store)) return undefined;
    const wanted = Math.max(store.compactRevision, store.revision - this.#historyLimit + 1);
    const excess = this.#historyBytes - this.#historyRoom();
    let bytes = 0;
    this.#first = store.revision;
    const rows = this.#oldest.iterate(trimRows + 1) as Iterable<unknown> as Iterable<[number, number]>;
    let deleted = 0;
    for (const [revision, size] of rows) {
      const stays = revision === store.revision || (revision >= wanted && bytes >= excess);
      if (stays || deleted === trimRows || bytes >= trimBytes) {
        this.#first = revision;
        break;
      }
      bytes += size;
      deleted += 1;
    }
    if (deleted === 0 && wanted <= store.compactRevision) return undefined;
    this.#forget.run(this.#first);
    this.#historyBytes -= bytes;
    return Math.max(wanted, deleted === 0 ? 0 : this.#first);
  }

  /** Gives one step of empty pages back; the file follows with the next checkpoint. @returns whether there were any */
  shrink(): boolean {
    if (!this.#shrinking) return false;
    const end = performance.now() + shrinkMilliseconds;
    do {
      this.#database.exec(`PRAGMA incremental_vacuum(${shrinkPages})`);
    } while (performance.now() < end && this.#emptyPages.get()?.["freelist_count"] !== 0);
    return true;
  }

  /**
   * More history than live data helps nobody who is behind: reading everything anew is less. And it gives way: it has half of
   * what live data leaves of the limit.
   */
  #historyRoom(): number {
    const left = Math.max((this.maximumBytes - this.#liveBytes) / 2, this.maximumBytes * leastHistoryShare);
    return Math.min(left, Math.max(this.#liveBytes, this.#historyLimit * bytesPerRevision));
  }

  /** Limits are passed by a hundredth before anything goes, so that not every commit has to delete. */
  #overdue({ revision, compactRevision }: StoreState): boolean {
    if (this.#first < compactRevision) return true;
    if (revision - this.#historyLimit + 1 - compactRevision > Math.ceil(this.#historyLimit / 100)) return true;
    return this.#first < revision && this.#historyBytes > this.#historyRoom() * 1.01;
  }
}
