/** Manages the size of the store's file: history retention, the size limit and the release of free pages. */
import type { DatabaseSync, StatementSync } from "node:sqlite";
import { queryNumber } from "./schema.ts";
import type { SpaceState, StoreState } from "./write-thread.ts";

/** Average history budget per retained revision, even with little live data. Fewer revisions are retained if they are larger. */
const bytesPerRevision = 10_000;
/** Fraction of the limit reserved for the history, so that watches keep working on a full store. */
const minHistoryShare = 0.01;
/** One trim step removes more than a batch adds, so that trimming keeps up. */
const trimRows = 512;
const trimBytes = 16 * 1024 * 1024;
/** Free pages are released only above this size and this fraction of the used bytes. Fewer would soon be reused. */
const minFreeBytesToShrink = 4 * 1024 * 1024;
const minFreeShareToShrink = 0.25;
/** Writes wait for each shrink step. The cost per page depends on the number of free pages, so the step is limited by time. */
const shrinkMilliseconds = 10;
const shrinkPages = 64;
const incrementalVacuum = 2;

/** Returns the fraction of the limit used by live data. The store is full at 1 or above. */
export function usedShare(liveBytes: number, maximumBytes: number): number {
  return liveBytes / getCapacityBytes(maximumBytes);
}

export function getCapacityBytes(maximumBytes: number): number {
  return maximumBytes * (1 - minHistoryShare);
}

export class SpaceManager {
  readonly #database: DatabaseSync;
  readonly #historyLimit: number;
  readonly #pageBytes: number;
  readonly #pages: StatementSync;
  readonly #freePages: StatementSync;
  readonly #oldest: StatementSync;
  readonly #deleteHistory: StatementSync;
  /** The database size limit, which can change with each batch. */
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
    this.#pageBytes = queryNumber(database, "PRAGMA page_size");
    this.#pages = database.prepare("PRAGMA page_count");
    this.#freePages = database.prepare("PRAGMA freelist_count");
    this.#oldest = database.prepare("SELECT revision, octet_length(events) FROM history ORDER BY revision LIMIT ?");
    this.#oldest.setReturnArrays(true);
    this.#deleteHistory = database.prepare("DELETE FROM history WHERE revision < ?");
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

  /** Reloads the counters that are otherwise maintained incrementally. */
  load(): void {
    this.#historyBytes = queryNumber(this.#database, "SELECT sum(octet_length(events)) FROM history");
    this.#first = 0;
    this.#canShrink = queryNumber(this.#database, "PRAGMA auto_vacuum") === incrementalVacuum;
    this.measure();
  }

  recordHistoryRow(events: string): void {
    this.#historyBytes += Buffer.byteLength(events);
  }

  /** Call after changes to update the sizes. */
  measure(): void {
    const empty = Number(this.#freePages.get()?.["freelist_count"]) * this.#pageBytes;
    const used = Number(this.#pages.get()?.["page_count"]) * this.#pageBytes - empty;
    this.#liveBytes = used - this.#historyBytes;
    const worthwhile = this.#shrinking
      ? empty > 0
      : empty > Math.max(minFreeBytesToShrink, used * minFreeShareToShrink);
    this.#shrinking = this.#canShrink && worthwhile;
  }

  state(store: StoreState): SpaceState {
    return {
      liveBytes: this.#liveBytes,
      needsCleanup: this.#shrinking || this.#needsTrim(store),
      canShrink: this.#canShrink,
    };
  }

  /**
   * Deletes one chunk of history that is compacted or exceeds the limits. Always keeps the latest revision.
   * @returns the new compact revision, or undefined if there was nothing to do
   */
  trim(store: StoreState): number | undefined {
    if (!this.#needsTrim(store)) return undefined;
    const targetRevision = Math.max(store.compactRevision, store.revision - this.#historyLimit + 1);
    const excess = this.#historyBytes - this.#historyBudget();
    let bytes = 0;
    this.#first = store.revision;
    const rows = this.#oldest.iterate(trimRows + 1) as Iterable<unknown> as Iterable<[number, number]>;
    let deleted = 0;
    for (const [revision, size] of rows) {
      const retained = revision === store.revision || (revision >= targetRevision && bytes >= excess);
      if (retained || deleted === trimRows || bytes >= trimBytes) {
        this.#first = revision;
        break;
      }
      bytes += size;
      deleted += 1;
    }
    if (deleted === 0 && targetRevision <= store.compactRevision) return undefined;
    this.#deleteHistory.run(this.#first);
    this.#historyBytes -= bytes;
    return Math.max(targetRevision, deleted === 0 ? 0 : this.#first);
  }

  /**
   * Releases one chunk of free pages. The file shrinks at the next checkpoint.
   * @returns whether there were any
   */
  shrink(): boolean {
    if (!this.#shrinking) return false;
    const end = performance.now() + shrinkMilliseconds;
    do {
      this.#database.exec(`PRAGMA incremental_vacuum(${shrinkPages})`);
    } while (performance.now() < end && this.#freePages.get()?.["freelist_count"] !== 0);
    return true;
  }

  /**
   * History larger than the live data is useless, because a lagging client can reread everything more cheaply. History also
   * yields to live data: it gets half of the remaining limit.
   */
  #historyBudget(): number {
    const left = Math.max((this.maximumBytes - this.#liveBytes) / 2, this.maximumBytes * minHistoryShare);
    return Math.min(left, Math.max(this.#liveBytes, this.#historyLimit * bytesPerRevision));
  }

  /** Allows 1 % over the limits before trimming, so that not every commit has to delete. */
  #needsTrim({ revision, compactRevision }: StoreState): boolean {
    if (this.#first < compactRevision) return true;
    if (revision - this.#historyLimit + 1 - compactRevision > Math.ceil(this.#historyLimit / 100)) return true;
    return this.#first < revision && this.#historyBytes > this.#historyBudget() * 1.01;
  }
}
