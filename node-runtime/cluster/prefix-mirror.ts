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
  readonly before: Mirrored<Value> | undefined;
  readonly after: Mirrored<Value> | undefined;
}

interface Mirrored<Value> {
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
  onError: (error: unknown) => void;
}

export class PrefixMirror<Value> {
  readonly #options: PrefixMirrorOptions<Value>;
  readonly #loop: Loop;
  readonly #first = Promise.withResolvers<undefined>();
  #entries = new Map<string, Mirrored<Value>>();
  #listed = false;

  constructor(options: PrefixMirrorOptions<Value>) {
    this.#options = options;
    this.#loop = new Loop({ round: (signal) => this.#follow(signal), onError: options.onError });
  }

  /** The values, keyed without the prefix. */
  get values(): ReadonlyMap<string, Mirrored<Value>> {
    return this.#entries;
  }

  /** Resolves after the initial list. */
  get ready(): Promise<void> {
    return this.#first.promise;
  }

  async close(): Promise<void> {
    this.#first.resolve(undefined);
    await this.#loop.close();
  }

  /** Lists, then watches until the watch ends. */
  async #follow(signal: AbortSignal): Promise<number> {
    const { store, prefix } = this.#options;
    // A stale read is enough, because the watch delivers the missing changes.
    const { entries, revision } = await store.range({ prefix, consistency: "stale" });
    this.#replace(entries);
    this.#first.resolve(undefined);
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
    for (const rest of [...this.#entries.keys()]) {
      if (!present.has(this.#options.prefix + rest)) this.#set(this.#options.prefix + rest, undefined);
    }
    for (const entry of entries) this.#set(entry.key, entry);
    this.#listed = true;
  }

  #set(key: string, entry: Entry | undefined): void {
    const rest = key.slice(this.#options.prefix.length);
    const before = this.#entries.get(rest);
    const value = entry === undefined ? undefined : this.#options.parse(entry.value);
    const after =
      entry === undefined || value === undefined
        ? undefined
        : { value, createRevision: entry.createRevision, modRevision: entry.modRevision };
    if (before?.modRevision === after?.modRevision) return;
    if (after === undefined) this.#entries.delete(rest);
    else this.#entries.set(rest, after);
    if (this.#listed) this.#options.onChange?.({ key: rest, before, after });
  }
}
