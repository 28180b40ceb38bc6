/** Delivers the feed's revisions to the watches. */
import { Loop } from "../../common/loop.ts";
import { RevisionCompactedError, StoreClosedError } from "../errors.ts";
import { toKeyInterval } from "../keys.ts";
import type { WatchBatch, WatchEvent, WatchOptions } from "../store.ts";
import { getEventKey, Watcher as StoreWatcher } from "../watcher.ts";
import type { EtcdClient } from "./client.ts";
import { toKeyBytes, isEmptyInterval, type KeyBytes } from "./convert.ts";
import { toReadError } from "./failures.ts";
import type { RecentRevisions, RevisionEvents } from "./revisions.ts";
import { Backoff, type CompactionProbe, WatchCall } from "./watch-call.ts";

/** etcd responds to a progress request only if the watch has caught up, and drops it otherwise. */
const progressRequestMilliseconds = 50;

interface CatchUpEvents {
  /** The watcher's cursor has advanced. */
  advanced(): void;
  compacted: (compactRevision: number) => void;
}

function getWatchedKeyBytes({ options }: Watcher): { key: Buffer } | KeyBytes {
  return "key" in options ? { key: Buffer.from(options.key) } : toKeyBytes(toKeyInterval(options));
}

/** Feeds a watcher from etcd's history through a dedicated etcd watch, which resumes from the cursor if it is lost. */
class CatchUp {
  readonly #client: EtcdClient;
  readonly #watcher: Watcher;
  readonly #events: CatchUpEvents;
  readonly #backoff = new Backoff();
  #call: WatchCall | undefined;
  #timer: NodeJS.Timeout | undefined;
  #paused = false;

  constructor(client: EtcdClient, watcher: Watcher, events: CatchUpEvents) {
    this.#client = client;
    this.#watcher = watcher;
    this.#events = events;
    this.#connect();
  }

  /** Resumes after a pause for a slow consumer. */
  resume(): void {
    if (!this.#paused) return;
    this.#paused = false;
    this.#call?.resume();
  }

  close(): void {
    clearTimeout(this.#timer);
    this.#call?.close();
  }

  #connect(): void {
    const { cursor, options } = this.#watcher;
    const request = {
      ...getWatchedKeyBytes(this.#watcher),
      start_revision: cursor,
      prev_kv: options.previousValue ?? false,
    };
    this.#call = new WatchCall(this.#client, request, {
      created: () => {
        this.#backoff.reset();
        this.#pollProgress();
      },
      revisions: (revisions) => {
        for (const item of revisions) this.#watcher.consume(item);
        if (this.#watcher.isBacklogged && !this.#paused) {
          this.#paused = true;
          this.#call?.pause();
        }
        this.#events.advanced();
      },
      progress: (revision) => {
        this.#watcher.cursor = Math.max(this.#watcher.cursor, revision + 1);
        this.#events.advanced();
      },
      compacted: this.#events.compacted,
      lost: () => {
        clearTimeout(this.#timer);
        this.#timer = setTimeout(() => {
          this.#connect();
        }, this.#backoff.next());
      },
    });
  }

  #pollProgress(): void {
    this.#call?.requestProgress();
    clearTimeout(this.#timer);
    this.#timer = setTimeout(() => {
      this.#pollProgress();
    }, progressRequestMilliseconds);
  }
}

/** One watch. It follows the feed while it keeps up, and otherwise catches up from the history. */
class Watcher extends StoreWatcher {
  /** If set, the watch fails with this error. */
  failure: Error | undefined;
  catchUp: CatchUp | undefined;
  /** Resolves when the watch is aborted or the store closes. */
  readonly stopped = Promise.withResolvers<undefined>();

  get selectsNothing(): boolean {
    return !("key" in this.options) && isEmptyInterval(toKeyInterval(this.options));
  }

  consume({ revision, events }: RevisionEvents): void {
    this.dispatch(revision, events, getEventKey, toConsumerEvent);
  }
}

function toConsumerEvent(event: WatchEvent, _revision: number, withPrevious: boolean): WatchEvent {
  return withPrevious || event.previous === null ? event : { ...event, previous: null };
}

interface WatchHubOptions {
  readonly client: EtcdClient;
  readonly probe: CompactionProbe;
  readonly recent: RecentRevisions;
  readonly tail: number;
  readonly progressIntervalMilliseconds: number;
  /** Returns the store's current revision, for a watch that starts now. */
  readonly currentRevision: () => Promise<number>;
}

export class WatchHub {
  readonly #options: WatchHubOptions;
  /** Every revision up to this one has been delivered to the synced watches. */
  #tail: number;
  readonly #synced = new Set<Watcher>();
  readonly #iterated = new Set<Watcher>();
  readonly #progressLoop: Loop;
  #closed = false;

  constructor(options: WatchHubOptions) {
    this.#options = options;
    this.#tail = options.tail;
    this.#progressLoop = Loop.every(options.progressIntervalMilliseconds, () => {
      for (const watcher of this.#synced) watcher.reportProgress(this.#tail);
    });
  }

  publish(item: RevisionEvents): void {
    this.#tail = item.revision;
    for (const watcher of this.#synced) {
      if (watcher.isBacklogged) this.#synced.delete(watcher);
      else {
        watcher.consume(item);
        watcher.cursor = Math.max(watcher.cursor, item.revision + 1);
      }
    }
  }

  /** The feed has skipped to `tail`. Each affected watch reads the gap itself, or fails if it has been compacted. */
  missed(tail: number): void {
    this.#tail = tail;
    for (const watcher of this.#synced) {
      if (watcher.cursor > tail) continue;
      this.#synced.delete(watcher);
      watcher.wake();
    }
  }

  watch(options: WatchOptions): AsyncIterable<WatchBatch> {
    return this.#iterate(new Watcher(options));
  }

  close(): void {
    this.#closed = true;
    void this.#progressLoop.close();
    for (const watcher of this.#iterated) stop(watcher);
  }

  async *#iterate(watcher: Watcher): AsyncGenerator<WatchBatch, void> {
    const { signal } = watcher.options;
    const onAbort = (): void => {
      stop(watcher);
    };
    signal?.addEventListener("abort", onAbort);
    this.#iterated.add(watcher);
    try {
      let isStarted = false;
      while (signal?.aborted !== true) {
        if (this.#closed) throw new StoreClosedError();
        if (watcher.failure !== undefined) throw watcher.failure;
        if (!isStarted) {
          const revision = await Promise.race([this.#begin(watcher), watcher.stopped.promise]);
          isStarted = revision !== undefined;
          if (revision !== undefined) yield { revision, events: [] };
          continue;
        }
        const batch = watcher.take();
        if (batch !== undefined) yield batch;
        else if (this.#isFed(watcher)) await watcher.wait();
        else this.#attachToFeed(watcher);
      }
    } finally {
      signal?.removeEventListener("abort", onAbort);
      this.#iterated.delete(watcher);
      this.#synced.delete(watcher);
      watcher.catchUp?.close();
    }
  }

  /** @returns the revision after which the watch begins */
  async #begin(watcher: Watcher): Promise<number> {
    const { fromRevision } = watcher.options;
    try {
      if (fromRevision === undefined) watcher.begin((await this.#options.currentRevision()) + 1);
      else {
        const { probe } = this.#options;
        if (await probe.isCompacted(fromRevision)) {
          throw new RevisionCompactedError(fromRevision, await probe.compactRevision());
        }
        watcher.begin(fromRevision);
      }
    } catch (error) {
      throw toReadError(error);
    }
    // Read before attaching: revisions that are already available are reported in their own batches.
    const { reported } = watcher;
    // The watch may have been cancelled meanwhile.
    if (this.#iterated.has(watcher)) this.#attachToFeed(watcher);
    return reported;
  }

  #isFed(watcher: Watcher): boolean {
    watcher.catchUp?.resume();
    return watcher.catchUp !== undefined || this.#synced.has(watcher);
  }

  /** Attaches the watch to the feed, after catching up from the recent revisions or else from etcd's history. */
  #attachToFeed(watcher: Watcher): void {
    const needsNoHistory = watcher.cursor > this.#tail || watcher.selectsNothing;
    const missing = needsNoHistory ? [] : this.#options.recent.since(watcher.cursor);
    if (missing === null) {
      this.#catchUp(watcher);
      return;
    }
    for (const item of missing) {
      if (watcher.isBacklogged) return;
      watcher.consume(item);
    }
    watcher.cursor = Math.max(watcher.cursor, this.#tail + 1);
    this.#synced.add(watcher);
  }

  #catchUp(watcher: Watcher): void {
    watcher.catchUp ??= new CatchUp(this.#options.client, watcher, {
      advanced: () => {
        if (watcher.cursor <= this.#tail && this.#options.recent.since(watcher.cursor) === null) return;
        watcher.catchUp?.close();
        watcher.catchUp = undefined;
        watcher.wake();
      },
      compacted: (compactRevision) => {
        watcher.failure = new RevisionCompactedError(watcher.cursor, compactRevision);
        watcher.wake();
      },
    });
  }
}

function stop(watcher: Watcher): void {
  watcher.stopped.resolve(undefined);
  watcher.wake();
}
