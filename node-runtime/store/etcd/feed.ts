/** Follows all changes through a single etcd watch and maintains the cache. */
import { setTimeout as pause } from "node:timers/promises";
import { StoreClosedError } from "../errors.ts";
import { getPrefixEnd, toKeyInterval } from "../keys.ts";
import type { WatchEvent } from "../store.ts";
import { getEventKey } from "../watcher.ts";
import { Cache, entryBytes } from "./cache.ts";
import type { EtcdClient } from "./client.ts";
import { allKeys, toEntry, toKeyBytes } from "./convert.ts";
import type { EtcdContext } from "./health.ts";
import { RecentRevisions, type RevisionEvents } from "./revisions.ts";
import { Backoff, WatchCall } from "./watch-call.ts";

/** Target size of a page of keys. */
const pageBytes = 1024 * 1024;
const firstPageKeys = 64;
const maximumPageKeys = 4096;

/**
 * Reads the keys of a prefix in pages, at the cache's revision, and skips what the cache evicts. Works without a leader.
 * @throws GrpcError, also if the revision is compacted meanwhile, in which case start over
 */
async function loadPrefix(client: EtcdClient, cache: Cache, prefix: string): Promise<void> {
  const { revision } = cache;
  let range = toKeyBytes(toKeyInterval({ prefix }));
  let limit = firstPageKeys;
  while (cache.findEvictedPrefix(prefix) === undefined) {
    const page = await client.range({ ...range, limit, revision, serializable: true });
    const entries = page.kvs.map(toEntry);
    cache.load(entries);
    cache.enforceLimit();
    const last = page.kvs.at(-1);
    if (!page.more || last === undefined) return;
    const evicted = cache.findEvictedPrefix(last.key.toString());
    if (evicted === undefined) {
      const bytes = entries.reduce((sum, entry) => sum + entryBytes(entry), 0);
      limit = Math.max(1, Math.min(maximumPageKeys, 2 * limit, Math.round((pageBytes * entries.length) / bytes)));
      range = { ...range, key: Buffer.concat([last.key, Buffer.from([0])]) };
    } else {
      // Only the empty prefix has no end, and its eviction ends the loop.
      range = { ...range, key: Buffer.from(getPrefixEnd(evicted) ?? "") };
      limit = firstPageKeys;
    }
  }
}

interface KeySnapshot {
  readonly cache: Cache;
  /** Number of live keys, including the evicted ones. */
  readonly keys: number;
}

/** @throws GrpcError */
async function loadAll({ client, cacheBytes }: ChangeFeedOptions): Promise<KeySnapshot> {
  const { header, count } = await client.range({ ...allKeys, count_only: true, serializable: true });
  const cache = new Cache(Number(header.revision), cacheBytes);
  await loadPrefix(client, cache, "");
  return { cache, keys: Number(count) };
}

/** Delay after a failed attempt to restore an evicted prefix. */
const restoreRetryMilliseconds = 10_000;
/** Buffer size for recent revisions. */
const recentBytes = 1024 * 1024;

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
  /** Always at the tail. */
  #cache: Cache;
  #keys: number;
  #call: WatchCall | undefined;
  #retry: NodeJS.Timeout | undefined;
  /** Whether the watch requests previous entries from etcd, which it must while a prefix is evicted. */
  #requestsPrevious = false;
  /** The prefix that is being restored, and its events since the load began. */
  #restoring: { readonly prefix: string; readonly events: WatchEvent[] } | undefined;
  #resyncing = false;
  readonly #backoff = new Backoff();
  #waiting: { revision: number; reached: PromiseWithResolvers<void> }[] = [];
  #listener: ChangeFeedListener | undefined;
  #closed = false;
  readonly #unsubscribe: () => void;

  private constructor(options: ChangeFeedOptions, { cache, keys }: KeySnapshot) {
    this.#options = options;
    this.#cache = cache;
    this.#keys = keys;
    this.recent = new RecentRevisions(cache.revision);
    this.#unsubscribe = options.leadership.subscribe({
      changed: () => {
        if (this.#retry !== undefined) this.#connect();
      },
    });
    this.#connect();
  }

  /** @throws GrpcError if the endpoint cannot be read */
  static async open(options: ChangeFeedOptions): Promise<ChangeFeed> {
    return new ChangeFeed(options, await loadAll(options));
  }

  get cache(): Cache {
    return this.#cache;
  }

  /** The latest published revision. */
  get tail(): number {
    return this.#cache.revision;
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
    if (revision <= this.tail) return;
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
    for (const { reached } of this.#waiting.splice(0)) reached.reject(new StoreClosedError());
  }

  #connect(): void {
    clearTimeout(this.#retry);
    this.#retry = undefined;
    this.#call?.close();
    this.#requestsPrevious = !this.#cache.isComplete;
    const request = { ...allKeys, start_revision: this.tail + 1, prev_kv: this.#requestsPrevious };
    this.#call = new WatchCall(this.#options.client, request, {
      created: () => {
        this.#backoff.reset();
        this.#resizeCache();
      },
      revisions: (revisions) => {
        for (const item of revisions) this.#publish(item);
        this.#resizeCache();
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
    if (revision <= this.tail) return;
    for (const event of events) {
      if (event.type === "delete") this.#keys -= 1;
      else if (event.entry.version === 1) this.#keys += 1;
      if (this.#restoring && getEventKey(event).startsWith(this.#restoring.prefix)) this.#restoring.events.push(event);
    }
    const item = { revision, events: this.#cache.apply(revision, events) };
    this.recent.push(item, recentBytes);
    this.#releaseWaiters(revision);
    this.#listener?.publish(item);
  }

  #releaseWaiters(revision: number): void {
    if (this.#waiting.length === 0) return;
    const reached = this.#waiting.filter((item) => item.revision <= revision);
    this.#waiting = this.#waiting.filter((item) => item.revision > revision);
    for (const item of reached) item.reached.resolve();
  }

  /** Evicts prefixes if the cache has grown too large, and restores one that fits again. */
  #resizeCache(): void {
    if (this.#closed || this.#resyncing) return;
    this.#cache.enforceLimit();
    const needsPrevious = !this.#cache.isComplete;
    if (needsPrevious !== this.#requestsPrevious) this.#connect();
    const prefix = this.#restoring === undefined ? this.#cache.findRestorablePrefix() : undefined;
    if (prefix !== undefined) void this.#restore(prefix);
  }

  async #restore(prefix: string): Promise<void> {
    const cache = this.#cache;
    const events: WatchEvent[] = [];
    this.#restoring = { prefix, events };
    try {
      const loaded = new Cache(cache.revision, cache.freeBytes);
      await loadPrefix(this.#options.client, loaded, prefix);
      loaded.apply(cache.revision, events);
      // If a resync has replaced the cache meanwhile, this changes only the discarded one.
      cache.restore(prefix, loaded);
    } catch (error) {
      this.#options.failed(error);
      await pause(restoreRetryMilliseconds, undefined, { ref: false });
    }
    this.#restoring = undefined;
    this.#resizeCache();
  }

  /** Reloads all keys after revisions were compacted before delivery. The old data serves stale reads meanwhile. */
  async #resync(): Promise<void> {
    this.#resyncing = true;
    const loaded = await this.#reload();
    this.#resyncing = false;
    if (loaded === null) return;
    this.#cache = loaded.cache;
    this.#keys = loaded.keys;
    this.recent.reset(this.tail);
    this.#listener?.missed(this.tail);
    this.#releaseWaiters(this.tail);
    this.#connect();
  }

  /** @returns null if the feed was closed */
  async #reload(): Promise<KeySnapshot | null> {
    for (;;) {
      if (this.#isClosed()) return null;
      try {
        const loaded = await loadAll(this.#options);
        // Another endpoint may lag behind the revision that was already served.
        if (loaded.cache.revision >= this.tail) return this.#isClosed() ? null : loaded;
      } catch (error) {
        this.#options.failed(error);
      }
      await pause(this.#backoff.next(), undefined, { ref: false });
    }
  }

  #isClosed(): boolean {
    return this.#closed;
  }
}
