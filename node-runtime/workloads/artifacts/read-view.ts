/** The store as a read request sees it: current values, or the last known ones while there is no quorum. */
import { LRUCache } from "lru-cache";
import { StoreError } from "../../store/errors.ts";
import type { Entry, RangeOptions, RangeResult, Store } from "../../store/store.ts";
import type { Reader } from "./layout.ts";

interface Reply {
  header(name: string, value: string): unknown;
}

const rememberedCharacters = 16 * 1024 * 1024;

/** A failing read can take seconds, so for this long after one, known values are served without waiting. */
const holdOffMilliseconds = 2_000;

export class ReadView implements Reader {
  readonly #source: ReadViews;
  readonly #reply: Reply;
  #isStale = false;

  constructor(source: ReadViews, reply: Reply) {
    this.#source = source;
    this.#reply = reply;
  }

  /** Whether any value may be outdated. The response then says so. */
  get isStale(): boolean {
    return this.#isStale;
  }

  /** Says in the response that it may be outdated for a reason other than the store. */
  markOutdated(): void {
    this.#reply.header("x-quorumkit-stale", "true");
  }

  async get(key: string): Promise<Entry | null> {
    const source = this.#source;
    try {
      const entry = source.isFailing ? await this.#getLastKnown(key) : null;
      return entry ?? source.remember(key, await source.store.get(key));
    } catch (error) {
      source.noteFailure(error);
      // Only a current read can establish that something does not exist.
      const entry = await this.#getLastKnown(key);
      if (entry === null) throw error;
      return entry;
    }
  }

  async range(options: RangeOptions): Promise<RangeResult> {
    const source = this.#source;
    try {
      if (!this.isStale) return await source.store.range(options);
    } catch (error) {
      source.noteFailure(error);
    }
    this.#markStale();
    return source.store.range({ ...options, consistency: "stale" });
  }

  async #getLastKnown(key: string): Promise<Entry | null> {
    const entry = await this.#source.getLastKnown(key);
    if (entry !== null) this.#markStale();
    return entry;
  }

  #markStale(): void {
    this.#isStale = true;
    this.markOutdated();
  }
}

export class ReadViews {
  readonly store: Store;
  /** A member has its own replica of the store. A gateway has only what it has read. */
  readonly #remembered: LRUCache<string, Entry> | undefined;
  #failedAt = -Infinity;

  constructor(store: Store, isGateway: boolean) {
    this.store = store;
    const sizeCalculation = ({ key, value }: Entry): number => 200 + key.length + value.length;
    this.#remembered = isGateway ? new LRUCache({ maxSize: rememberedCharacters, sizeCalculation }) : undefined;
  }

  open(reply: Reply): ReadView {
    return new ReadView(this, reply);
  }

  get isFailing(): boolean {
    return performance.now() - this.#failedAt < holdOffMilliseconds;
  }

  /** @throws the error, unless it is a failure of the store */
  noteFailure(error: unknown): void {
    if (!(error instanceof StoreError)) throw error;
    this.#failedAt = performance.now();
  }

  remember(key: string, entry: Entry | null): Entry | null {
    if (entry === null) this.#remembered?.delete(key);
    else if (entry.modRevision > (this.#remembered?.get(key)?.modRevision ?? 0)) this.#remembered?.set(key, entry);
    return entry;
  }

  async getLastKnown(key: string): Promise<Entry | null> {
    if (this.#remembered !== undefined) return this.#remembered.get(key) ?? null;
    return this.store.get(key, { consistency: "stale" }).catch(() => null);
  }
}
