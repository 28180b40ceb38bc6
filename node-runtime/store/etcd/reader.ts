/** Linearizable reads, served from the cache if it covers their keys. */
import { setTimeout as pause } from "node:timers/promises";
import { InFlightList, type InFlightEntry } from "../../common/in-flight.ts";
import { withTimeout } from "../../common/phases.ts";
import { toKeyInterval } from "../keys.ts";
import type { Consistency, Entry, KeySelection, RangeResult, RangeShape } from "../store.ts";
import { absentKey, toEntry, toRangeEntries, toRangeRequest } from "./convert.ts";
import { toReadError, createUnavailableError } from "./failures.ts";
import type { ChangeFeed } from "./feed.ts";
import { BatchLinger } from "./batch-linger.ts";
import type { EtcdContext } from "./health.ts";
import { RangePager } from "./range-pager.ts";
import type { RangeRequest, RangeResponse } from "./generated/messages.ts";

/** Concurrent barrier requests to etcd. With one, all reads that arrive meanwhile share the next request. */
const maxInFlightBarriers = 1;
/** Retry delay for a barrier that failed although there is a leader. */
const retryMilliseconds = 20;
/** Maximum time that a stale read waits for the cache to catch up with an earlier read from etcd. */
const catchUpMilliseconds = 250;

/** Reads that wait for the same barrier. */
interface ReadGroup {
  readonly passed: PromiseWithResolvers<number>;
  readonly timer: NodeJS.Timeout;
  reads: number;
  /** Its entry in the list of pending groups; undefined once it has settled. */
  listEntry: InFlightEntry<ReadGroup> | undefined;
}

interface ReadBarrierOptions extends EtcdContext {
  readonly waitForRevision: (revision: number) => Promise<void>;
}

/**
 * Provides linearizable reads: fetches etcd's revision once for all waiting reads, and releases them when that revision has
 * arrived locally. A read never uses a request that was sent before the read began.
 */
export class ReadBarrier {
  readonly #options: ReadBarrierOptions;
  /** The group that new reads join. */
  #next: ReadGroup | undefined;
  readonly #groups = new InFlightList<ReadGroup>();
  readonly #linger = new BatchLinger(() => {
    this.#scheduleStart();
  });
  #inFlight = 0;
  #starting: NodeJS.Immediate | undefined;
  readonly #unsubscribe: () => void;

  constructor(options: ReadBarrierOptions) {
    this.#options = options;
    this.#unsubscribe = options.leadership.subscribe({
      lost: () => {
        const problem = this.#options.leadership.getError();
        if (problem !== undefined) this.#failAll(problem);
      },
    });
  }

  /**
   * @returns a revision that includes everything acknowledged before the call
   * @throws NoQuorumError, StoreUnavailableError
   */
  wait(): Promise<number> {
    this.#options.leadership.assertAvailable();
    this.#next ??= this.#newGroup();
    this.#next.reads += 1;
    this.#scheduleStart();
    return this.#next.passed.promise;
  }

  close(error: Error): void {
    this.#unsubscribe();
    this.#failAll(error);
  }

  #newGroup(): ReadGroup {
    const group: ReadGroup = {
      passed: Promise.withResolvers(),
      timer: setTimeout(() => {
        this.#fail(group, createUnavailableError("etcd did not respond in time", "not-applied"));
      }, this.#options.requestTimeoutMilliseconds),
      reads: 0,
      listEntry: undefined,
    };
    group.listEntry = this.#groups.add(group);
    return group;
  }

  /** Defers the start to the end of this event loop iteration, so that all its reads share one barrier. */
  #scheduleStart(): void {
    if (this.#inFlight >= maxInFlightBarriers || this.#next === undefined || this.#starting !== undefined) return;
    this.#starting = setImmediate(() => {
      this.#starting = undefined;
      const group = this.#next;
      if (group === undefined || this.#inFlight >= maxInFlightBarriers || !this.#linger.shouldSend(group.reads)) return;
      this.#next = undefined;
      void this.#run(group);
    });
  }

  async #run(group: ReadGroup): Promise<void> {
    try {
      const revision = await this.#fetchRevision(group);
      if (revision === undefined) return;
      await this.#options.waitForRevision(revision);
      this.#end(group);
      group.passed.resolve(revision);
    } catch (error) {
      this.#fail(group, toReadError(error));
    }
  }

  /** The request is read-only, so it is retried until the leader is lost or the group times out. */
  async #fetchRevision(group: ReadGroup): Promise<number | undefined> {
    const { client, leadership, requestTimeoutMilliseconds: timeoutMilliseconds } = this.#options;
    this.#inFlight += 1;
    try {
      while (group.listEntry !== undefined) {
        try {
          const started = performance.now();
          const { header } = await client.range({ key: absentKey }, { timeoutMilliseconds });
          this.#linger.recordResponse(group.reads + (this.#next?.reads ?? 0), performance.now() - started);
          return Number(header.revision);
        } catch (error) {
          await Promise.all([leadership.refresh(), pause(retryMilliseconds)]);
          const problem = leadership.getError();
          if (problem === undefined) continue;
          this.#options.failed(error);
          throw problem;
        }
      }
      return undefined;
    } finally {
      this.#inFlight -= 1;
      this.#scheduleStart();
    }
  }

  #fail(group: ReadGroup, error: Error): void {
    if (group === this.#next) this.#next = undefined;
    if (this.#end(group)) group.passed.reject(error);
  }

  #failAll(error: Error): void {
    for (const group of this.#groups.items) this.#fail(group, error);
  }

  #end(group: ReadGroup): boolean {
    if (group.listEntry === undefined) return false;
    clearTimeout(group.timer);
    this.#groups.remove(group.listEntry);
    group.listEntry = undefined;
    return true;
  }
}

interface ReaderOptions extends EtcdContext {
  readonly feed: ChangeFeed;
  readonly barrier: ReadBarrier;
}

/**
 * Reads from the cache if it covers the keys, otherwise from etcd. Reads are monotonic across both: each sees at least the
 * revision that had been served when it began. Concurrent reads from etcd therefore do not push it out of the cache.
 */
export class Reader {
  readonly #options: ReaderOptions;
  readonly #pager = new RangePager();
  /** The latest revision served to any read. */
  #servedRevision = 0;
  /** The wait that all stale reads for this revision share. */
  #catchUp = { revision: 0, ended: Promise.resolve() };

  constructor(options: ReaderOptions) {
    this.#options = options;
  }

  async get(key: string, consistency: Consistency): Promise<Entry | null> {
    const { feed } = this.#options;
    const isCached = (): boolean => feed.cache.findEvictedPrefix(key) === undefined;
    const minimum = this.#servedRevision;
    if (isCached()) {
      await this.#waitForCache(consistency, minimum);
      if (isCached() && this.#tryServe(feed.tail, minimum)) return feed.cache.get(key);
    }
    const response = await this.#fetchRange({ key }, consistency);
    const found = response.kvs[0];
    return found === undefined ? null : toEntry(found);
  }

  async range(selection: KeySelection, shape: RangeShape, consistency: Consistency): Promise<RangeResult> {
    const { feed } = this.#options;
    const interval = toKeyInterval(selection);
    const minimum = this.#servedRevision;
    if (feed.cache.covers(interval)) {
      await this.#waitForCache(consistency, minimum);
      if (feed.cache.covers(interval) && this.#tryServe(feed.tail, minimum)) return feed.cache.range(interval, shape);
    }
    return this.#pager.read(interval, shape, async ({ start, end }, pageShape) => {
      const response = await this.#fetchRange(
        toRangeRequest(end === null ? { start } : { start, end }, pageShape),
        consistency,
      );
      const page = { ...toRangeEntries(response), revision: Number(response.header.revision) };
      return { page, count: Number(response.count) };
    });
  }

  /** Under write load, a read from etcd is usually ahead of the feed, but only briefly. */
  #waitForCache(consistency: Consistency, revision: number): Promise<unknown> | undefined {
    const { barrier, feed } = this.#options;
    if (consistency === "linearizable") return barrier.wait();
    if (revision <= feed.tail) return undefined;
    if (this.#catchUp.revision !== revision) {
      const ended = withTimeout(feed.waitForRevision(revision), catchUpMilliseconds).catch(() => undefined);
      this.#catchUp = { revision, ended };
    }
    return this.#catchUp.ended;
  }

  /** Records a revision as served, unless it is older than `minimum`. */
  #tryServe(revision: number, minimum: number): boolean {
    if (revision < minimum) return false;
    this.#servedRevision = Math.max(this.#servedRevision, revision);
    return true;
  }

  async #fetchRange(request: RangeRequest, consistency: Consistency): Promise<RangeResponse> {
    if (consistency === "stale") {
      const minimum = this.#servedRevision;
      const response = await this.#range({ ...request, serializable: true });
      if (this.#tryServe(Number(response.header.revision), minimum)) return response;
      // This endpoint lags behind an endpoint that was read earlier.
    }
    this.#options.leadership.assertAvailable();
    const response = await this.#range(request);
    this.#servedRevision = Math.max(this.#servedRevision, Number(response.header.revision));
    return response;
  }

  async #range(request: RangeRequest): Promise<RangeResponse> {
    const { client, requestTimeoutMilliseconds: timeoutMilliseconds } = this.#options;
    try {
      return await client.range(request, { timeoutMilliseconds });
    } catch (error) {
      this.#options.failed(error);
      throw toReadError(error);
    }
  }
}
