/** Follows all changes through a single etcd watch and maintains the cache. */
import { StoreClosedError } from "../errors.ts";
import type { Entry, WatchEvent } from "../store.ts";
import { Cache, entryBytes } from "./cache.ts";
import type { EtcdClient } from "./client.ts";
import { allKeys, toEntry } from "./convert.ts";
import type { EtcdContext } from "./health.ts";
import { RecentRevisions, type RevisionEvents } from "./revisions.ts";
import { Backoff, WatchCall } from "./watch-call.ts";

/** Target size of a page of keys. */
const pageBytes = 1024 * 1024;
const firstPageKeys = 64;
const maximumPageKeys = 4096;

/** All keys at one revision. `entries` is null if they exceed the size limit. */
interface KeySnapshot {
  readonly revision: number;
  readonly keys: number;
  readonly entries: readonly Entry[] | null;
}

/**
 * Counts the endpoint's keys without loading them. Works without a leader.
 * @throws GrpcError
 */
async function countAll(client: EtcdClient): Promise<KeySnapshot> {
  const { header, count } = await client.range({ ...allKeys, count_only: true, serializable: true });
  return { revision: Number(header.revision), keys: Number(count), entries: null };
}

/**
 * Reads all of the endpoint's keys in pages, at one revision. Works without a leader.
 * @throws GrpcError, also if the revision is compacted meanwhile, in which case start over
 */
async function loadAll(client: EtcdClient, maximumBytes: number): Promise<KeySnapshot> {
  if (maximumBytes === 0) return countAll(client);
  const entries: Entry[] = [];
  let revision = 0;
  let keys = 0;
  let bytes = 0;
  let limit = firstPageKeys;
  for (let key = allKeys.key; ;) {
    const page = await client.range({ key, range_end: allKeys.range_end, limit, revision, serializable: true });
    if (revision === 0) {
      revision = Number(page.header.revision);
      keys = Number(page.count);
    }
    for (const kv of page.kvs) {
      const entry = toEntry(kv);
      bytes += entryBytes(entry);
      entries.push(entry);
    }
    if (bytes > maximumBytes) return { revision, keys, entries: null };
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined) return { revision, keys, entries };
    limit = Math.max(1, Math.min(maximumPageKeys, Math.round((pageBytes * entries.length) / bytes)));
    key = Buffer.concat([last.key, Buffer.from([0])]);
  }
}

/** A dropped cache is restored when the data is smaller than this fraction of the cache limit. */
const cacheRestoreFraction = 0.75;
/** Interval between attempts to restore the cache if the data size is unknown. */
const cacheRestoreMilliseconds = 300_000;

/** Buffer size for recent revisions. Restoring the cache needs all revisions that arrived while it was loading. */
const recentBytes = { withCache: 1024 * 1024, withoutCache: 4 * 1024 * 1024 };

interface ChangeFeedOptions extends EtcdContext {
  readonly cacheBytes: number;
}

interface ChangeFeedListener {
  /** Called for each revision, in order. */
  publish(item: RevisionEvents): void;
  /** Called if revisions were missed. The feed continues after `tail`. */
  missed(tail: number): void;
}

export class ChangeFeed {
  readonly recent: RecentRevisions;
  readonly #options: ChangeFeedOptions;
  /** Null while the data exceeds the cache limit. */
  #cache: Cache | null;
  /** Total data size while there is no cache, if known. */
  #bytes: number | null = null;
  #tail: number;
  #keys: number;
  #call: WatchCall | undefined;
  #retry: NodeJS.Timeout | undefined;
  #restoreTimer: NodeJS.Timeout | undefined;
  #loading = false;
  #resyncing = false;
  readonly #backoff = new Backoff();
  #waiting: { revision: number; reached: PromiseWithResolvers<void> }[] = [];
  #listener: ChangeFeedListener | undefined;
  #closed = false;
  readonly #unsubscribe: () => void;

  private constructor(options: ChangeFeedOptions, { revision, keys, entries }: KeySnapshot) {
    this.#options = options;
    this.#cache = entries === null ? null : new Cache(revision, entries);
    this.#tail = revision;
    this.#keys = keys;
    this.recent = new RecentRevisions(revision);
    this.#unsubscribe = options.leadership.subscribe({
      changed: () => {
        if (this.#retry !== undefined) this.#connect();
      },
    });
    this.#connect();
    this.#scheduleCacheRestore();
  }

  /** @throws GrpcError if the endpoint cannot be read */
  static async open(options: ChangeFeedOptions): Promise<ChangeFeed> {
    return new ChangeFeed(options, await loadAll(options.client, options.cacheBytes));
  }

  get cache(): Cache | null {
    return this.#cache;
  }

  /** The latest published revision. */
  get tail(): number {
    return this.#tail;
  }

  /** Number of live keys at the tail. Counted here, because etcd would scan all keys for each probe. */
  get keys(): number {
    return this.#keys;
  }

  /** Sets the single listener for future revisions. */
  setListener(listener: ChangeFeedListener): void {
    this.#listener = listener;
  }

  async waitForRevision(revision: number): Promise<void> {
    if (revision <= this.#tail) return;
    if (this.#closed) throw new StoreClosedError();
    const reached = Promise.withResolvers<undefined>();
    this.#waiting.push({ revision, reached: reached as PromiseWithResolvers<void> });
    await reached.promise;
  }

  close(): void {
    this.#closed = true;
    this.#unsubscribe();
    this.#call?.close();
    clearTimeout(this.#retry);
    clearTimeout(this.#restoreTimer);
    for (const { reached } of this.#waiting.splice(0)) reached.reject(new StoreClosedError());
  }

  #connect(): void {
    clearTimeout(this.#retry);
    this.#retry = undefined;
    this.#call?.close();
    const request = { ...allKeys, start_revision: this.#tail + 1, prev_kv: this.#cache === null };
    this.#call = new WatchCall(this.#options.client, request, {
      created: () => {
        this.#backoff.reset();
      },
      revisions: (revisions) => {
        for (const item of revisions) this.#publish(item);
        this.#enforceCacheLimit();
      },
      compacted: () => {
        void this.#resync();
      },
      lost: (error) => {
        this.#options.failed(error);
        this.#retry = setTimeout(() => {
          this.#connect();
        }, this.#backoff.next());
        this.#retry.unref();
      },
    });
  }

  #publish({ revision, events }: RevisionEvents): void {
    if (revision <= this.#tail) return;
    for (const event of events) {
      if (event.type === "delete") this.#keys -= 1;
      else if (event.entry.version === 1) this.#keys += 1;
    }
    const cache = this.#cache;
    const known = cache !== null && revision > cache.revision ? cache.apply(revision, events) : events;
    if (cache === null) this.#countBytes(known);
    const item = { revision, events: known };
    this.recent.push(item, cache === null ? recentBytes.withoutCache : recentBytes.withCache);
    this.#advance(revision);
    this.#listener?.publish(item);
  }

  #advance(revision: number): void {
    this.#tail = revision;
    if (this.#waiting.length === 0) return;
    const reached = this.#waiting.filter((item) => item.revision <= revision);
    this.#waiting = this.#waiting.filter((item) => item.revision > revision);
    for (const item of reached) item.reached.resolve();
  }

  #countBytes(events: readonly WatchEvent[]): void {
    for (const event of events) {
      if (this.#bytes === null) return;
      if (event.type === "put") this.#bytes += entryBytes(event.entry);
      if (event.previous !== null) this.#bytes -= entryBytes(event.previous);
      else if (event.type === "delete" || event.entry.version > 1) this.#bytes = null;
    }
  }

  /** Drops the cache if it has grown too large, and restores it when the data fits again. */
  #enforceCacheLimit(): void {
    const { cacheBytes } = this.#options;
    if (this.#cache !== null && this.#cache.bytes > cacheBytes) {
      this.#bytes = this.#cache.bytes;
      this.#cache = null;
      // Without the cache, etcd has to supply the previous entries.
      this.#connect();
      this.#scheduleCacheRestore();
    } else if (this.#cache === null && this.#bytes !== null && this.#bytes < cacheBytes * cacheRestoreFraction) {
      void this.#restoreCache();
    }
  }

  #scheduleCacheRestore(): void {
    if (this.#cache !== null || this.#options.cacheBytes === 0) return;
    clearTimeout(this.#restoreTimer);
    this.#restoreTimer = setTimeout(() => {
      if (this.#bytes === null) void this.#restoreCache();
      else this.#scheduleCacheRestore();
    }, cacheRestoreMilliseconds);
    this.#restoreTimer.unref();
  }

  async #restoreCache(): Promise<void> {
    if (this.#loading) return;
    this.#loading = true;
    try {
      const { revision, entries } = await loadAll(this.#options.client, this.#options.cacheBytes);
      const since = this.recent.since(revision + 1);
      if (entries === null || since === null || this.#closed || this.#resyncing || this.#cache !== null) return;
      const cache = new Cache(revision, entries);
      for (const item of since) cache.apply(item.revision, item.events);
      this.#cache = cache;
      this.#connect();
    } catch (error) {
      this.#options.failed(error);
    } finally {
      this.#loading = false;
      this.#scheduleCacheRestore();
    }
  }

  /** Reloads all keys after revisions were compacted before delivery. The old data serves stale reads meanwhile. */
  async #resync(): Promise<void> {
    this.#resyncing = true;
    const loaded = await this.#reload();
    this.#resyncing = false;
    if (loaded === null) return;
    this.#cache = loaded.entries === null ? null : new Cache(loaded.revision, loaded.entries);
    this.#bytes = null;
    this.#keys = loaded.keys;
    this.recent.reset(loaded.revision);
    this.#listener?.missed(loaded.revision);
    this.#advance(loaded.revision);
    this.#connect();
    this.#scheduleCacheRestore();
  }

  /** @returns null if the feed was closed */
  async #reload(): Promise<KeySnapshot | null> {
    const { client, cacheBytes } = this.#options;
    for (;;) {
      if (this.#isClosed()) return null;
      try {
        const loaded = await loadAll(client, this.#cache === null ? 0 : cacheBytes);
        // Another endpoint may lag behind the revision that was already served.
        if (loaded.revision >= this.#tail) return this.#isClosed() ? null : loaded;
      } catch (error) {
        this.#options.failed(error);
      }
      await new Promise<void>((resolve) => setTimeout(resolve, this.#backoff.next()).unref());
    }
  }

  #isClosed(): boolean {
    return this.#closed;
  }
}
