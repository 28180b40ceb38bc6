/** A sorted in-memory cache of the live keys, so that reads need not query etcd. */
import { compareKeys, getPrefixEnd, toKeyInterval, type KeyInterval } from "../keys.ts";
import { SortedKeys } from "../sorted-keys.ts";
import type { Entry, RangeResult, RangeShape, WatchEvent } from "../store.ts";
import { getEventKey } from "../watcher.ts";
import { isEmptyInterval } from "./convert.ts";

/** Approximate memory use of an entry beyond its key and value. */
const entryOverheadBytes = 200;

export function entryBytes({ key, value }: Entry): number {
  return Buffer.byteLength(key) + Buffer.byteLength(value) + entryOverheadBytes;
}

/** Eviction shrinks the cache to this fraction of its limit. A prefix is restored if it fits below the same fraction. */
const targetFraction = 0.75;
/** A child prefix is evicted instead of its top-level prefix if it contains at least this fraction of the cache. */
const largeChildFraction = 1 / 8;
/** Every read and event scans the evicted prefixes. From this count on, only top-level prefixes are added. */
const manyEvictions = 32;

interface Eviction {
  readonly prefix: string;
  readonly end: string | null;
  /** A lower bound for the size of the prefix, without the children that were evicted before it. */
  bytes: number;
}

/** All live keys at one revision, except those under the evicted prefixes. */
export class Cache {
  /** The cache reflects all changes up to this revision. */
  #revision: number;
  readonly #maximumBytes: number;
  #bytes = 0;
  readonly #entries = new Map<string, Entry>();
  readonly #keys = new SortedKeys();
  /** A child precedes its parent. */
  #evictions: Eviction[] = [];

  constructor(revision: number, maximumBytes: number) {
    this.#revision = revision;
    this.#maximumBytes = maximumBytes;
    if (maximumBytes === 0) this.#evict("");
  }

  get revision(): number {
    return this.#revision;
  }

  get freeBytes(): number {
    return this.#maximumBytes - this.#bytes;
  }

  /** Whether no prefix is evicted. */
  get isComplete(): boolean {
    return this.#evictions.length === 0;
  }

  /** Returns the shortest evicted prefix of the key, or undefined if the cache covers the key. */
  findEvictedPrefix(key: string): string | undefined {
    return this.#evictions.findLast(({ prefix }) => key.startsWith(prefix))?.prefix;
  }

  /** Whether the interval touches no evicted prefix. */
  covers({ start, end }: KeyInterval): boolean {
    const isBefore = (key: string, bound: string | null): boolean => bound === null || compareKeys(key, bound) < 0;
    return !this.#evictions.some((eviction) => isBefore(eviction.prefix, end) && isBefore(start, eviction.end));
  }

  get(key: string): Entry | null {
    return this.#entries.get(key) ?? null;
  }

  range(interval: KeyInterval, { limit = Infinity, keysOnly = false, order }: RangeShape): RangeResult {
    const entries: Entry[] = [];
    const result = (more: boolean): RangeResult => ({ entries, more, revision: this.#revision });
    if (isEmptyInterval(interval)) return result(false);
    const keys = order === "descending" ? this.#keys.descending(interval) : this.#keys.ascending(interval);
    for (const key of keys) {
      const entry = this.#entries.get(key);
      if (entry === undefined) continue;
      if (entries.length >= limit) return result(true);
      entries.push(keysOnly ? { ...entry, value: "" } : entry);
    }
    return result(false);
  }

  /** Adds entries that were read at the cache's revision. */
  load(entries: Iterable<Entry>): void {
    for (const entry of entries) this.#apply({ type: "put", entry, previous: null });
  }

  /**
   * Applies all events of a revision. Events under an evicted prefix must include their previous entries.
   * @returns the events, with their previous entries
   */
  apply(revision: number, events: readonly WatchEvent[]): WatchEvent[] {
    this.#revision = revision;
    return events.map((event) => this.#apply(event));
  }

  /** Evicts the largest prefixes if the cache exceeds its limit. */
  enforceLimit(): void {
    if (this.#bytes <= this.#maximumBytes) return;
    while (this.#bytes > this.#maximumBytes * targetFraction) {
      const parent = this.#findLargestChild("");
      // Keys without a slash can only be evicted together with all other keys.
      const child = parent.prefix === "" ? parent : this.#findLargestChild(parent.prefix);
      const prefersChild = child.bytes >= this.#bytes * largeChildFraction && this.#evictions.length < manyEvictions;
      this.#evict(prefersChild ? child.prefix : parent.prefix);
    }
  }

  /** Returns an evicted prefix that may fit again. Only loading it shows whether it does. */
  findRestorablePrefix(): string | undefined {
    const availableBytes = this.#maximumBytes * targetFraction - this.#bytes;
    return this.#evictions.find(
      ({ prefix, bytes }) => bytes < availableBytes && this.findEvictedPrefix(prefix) === prefix,
    )?.prefix;
  }

  /**
   * Restores an evicted prefix, unless its parent has been evicted too.
   * @param loaded a cache of only this prefix, at the same revision. Whatever it has evicted stays evicted.
   */
  restore(prefix: string, loaded: Cache): void {
    if (this.findEvictedPrefix(prefix) !== prefix) return;
    const others = this.#evictions.filter((eviction) => !eviction.prefix.startsWith(prefix));
    this.#evictions = [...others, ...loaded.#evictions];
    this.load(loaded.#entries.values());
  }

  #apply(event: WatchEvent): WatchEvent {
    const key = getEventKey(event);
    const eviction = this.#evictions.find(({ prefix }) => key.startsWith(prefix));
    if (eviction === undefined) {
      return { ...event, previous: event.type === "put" ? this.#put(event.entry) : this.#delete(key) };
    }
    const addedBytes = event.type === "put" ? entryBytes(event.entry) : 0;
    const removedBytes = event.previous === null ? 0 : entryBytes(event.previous);
    eviction.bytes = Math.max(0, eviction.bytes + addedBytes - removedBytes);
    return event;
  }

  /** @returns the previous entry */
  #put(entry: Entry): Entry | null {
    const previous = this.get(entry.key);
    this.#entries.set(entry.key, entry);
    this.#bytes += entryBytes(entry);
    if (previous === null) this.#keys.add(entry.key);
    else this.#bytes -= entryBytes(previous);
    return previous;
  }

  /** @returns the previous entry */
  #delete(key: string): Entry | null {
    const previous = this.get(key);
    if (previous === null) return null;
    this.#entries.delete(key);
    this.#keys.delete(key);
    this.#bytes -= entryBytes(previous);
    return previous;
  }

  #evict(prefix: string): void {
    const bytesBefore = this.#bytes;
    const keys = [...this.#keys.ascending(toKeyInterval({ prefix }))];
    for (const key of keys) this.#delete(key);
    this.#evictions.push({ prefix, end: getPrefixEnd(prefix), bytes: bytesBefore - this.#bytes });
  }

  /** Groups the keys of a prefix by their next path segment. Keys without a further slash count as the prefix itself. */
  #findLargestChild(parent: string): { prefix: string; bytes: number } {
    const sizes = new Map<string, number>();
    let largest = { prefix: parent, bytes: 0 };
    for (const [key, entry] of this.#entries) {
      if (!key.startsWith(parent)) continue;
      const slash = key.indexOf("/", parent.length);
      const prefix = slash === -1 ? parent : key.slice(0, slash + 1);
      const bytes = (sizes.get(prefix) ?? 0) + entryBytes(entry);
      sizes.set(prefix, bytes);
      if (bytes > largest.bytes) largest = { prefix, bytes };
    }
    return largest;
  }
}
