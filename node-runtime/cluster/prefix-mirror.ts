/**
 * An in-memory copy of all keys under a prefix, updated by a watch. If the watch is lost or compacted, the mirror lists
 * again without a gap.
 */
import { RevisionCompactedError } from "../store/errors.ts";
import type { Entry, Store } from "../store/store.ts";
import { Loop } from "../common/loop.ts";

/** A changed key. `before` is undefined for a created key and `after` for a deleted one. */
export interface MirrorChange<Value> {
  readonly key: string;
  readonly before: MirroredEntry<Value> | undefined;
  readonly after: MirroredEntry<Value> | undefined;
}

interface MirroredEntry<Value> {
  readonly value: Value;
  readonly createRevision: number;
  readonly modRevision: number;
}

interface PrefixMirrorOptions<Value> {
  store: Pick<Store, "range" | "watch">;
  prefix: string;
  /** Parses a value. Returns undefined for an invalid value, which is skipped. */
  parse: (text: string) => Value | undefined;
  /** Called for every change after the initial list. */
  onChange?: (change: MirrorChange<Value>) => void;
  /** Called on failures. The mirror retries automatically. */
  onError: (error: unknown, consecutiveFailures: number) => void;
  /** If false, the mirror stays empty until `start` is called. Default true. */
  autoStart?: boolean;
}

export class PrefixMirror<Value> {
  readonly #options: PrefixMirrorOptions<Value>;
  readonly #firstList = Promise.withResolvers<undefined>();
  #entries = new Map<string, MirroredEntry<Value>>();
  #listed = false;
  #loop: Loop | undefined;

  constructor(options: PrefixMirrorOptions<Value>) {
    this.#options = options;
    if (options.autoStart !== false) this.start();
  }

  start(): void {
    this.#loop ??= new Loop({ round: (signal) => this.#listAndWatch(signal), onError: this.#options.onError });
  }

  /** The values, keyed without the prefix. */
  get values(): ReadonlyMap<string, MirroredEntry<Value>> {
    return this.#entries;
  }

  /** Whether the initial list has been read. */
  get isListed(): boolean {
    return this.#listed;
  }

  /** Resolves after the initial list, or on close. */
  get ready(): Promise<void> {
    return this.#firstList.promise;
  }

  async close(): Promise<void> {
    this.#firstList.resolve(undefined);
    await this.#loop?.close();
  }

  /** Lists, then watches until the watch ends. */
  async #listAndWatch(signal: AbortSignal): Promise<number> {
    const { store, prefix } = this.#options;
    // A stale read is enough, because the watch delivers the missing changes.
    const { entries, revision } = await store.range({ prefix, consistency: "stale" });
    this.#replace(entries);
    this.#firstList.resolve(undefined);
    try {
      for await (const { events } of store.watch({ prefix, fromRevision: revision + 1, signal })) {
        for (const event of events) {
          if (event.type === "put") this.#set(event.entry.key, event.entry);
          else this.#set(event.key, undefined);
        }
      }
    } catch (error) {
      if (error instanceof RevisionCompactedError) return 0;
      throw error;
    }
    return 0;
  }

  #replace(entries: readonly Entry[]): void {
    const present = new Set(entries.map(({ key }) => key));
    for (const suffix of [...this.#entries.keys()]) {
      if (!present.has(this.#options.prefix + suffix)) this.#set(this.#options.prefix + suffix, undefined);
    }
    for (const entry of entries) this.#set(entry.key, entry);
    this.#listed = true;
  }

  #set(key: string, entry: Entry | undefined): void {
    const suffix = key.slice(this.#options.prefix.length);
    const before = this.#entries.get(suffix);
    const value = entry === undefined ? undefined : this.#options.parse(entry.value);
    const after =
      entry === undefined || value === undefined
        ? undefined
        : { value, createRevision: entry.createRevision, modRevision: entry.modRevision };
    if (before?.modRevision === after?.modRevision) return;
    if (after === undefined) this.#entries.delete(suffix);
    else this.#entries.set(suffix, after);
    if (this.#listed) this.#options.onChange?.({ key: suffix, before, after });
  }
}
