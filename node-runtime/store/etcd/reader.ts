/** Linearizable reads, served from the cache if there is one. */
import { setTimeout as pause } from "node:timers/promises";
import { InFlightList, type InFlightEntry } from "../../common/in-flight.ts";
import { selectionInterval } from "../keys.ts";
import type { Consistency, Entry, KeySelection, RangeResult, RangeShape } from "../store.ts";
import type { EtcdClient } from "./client.ts";
import { absentKey, toEntry, toRangeEntries, toRangeRequest } from "./convert.ts";
import { toReadError, unavailable } from "./failures.ts";
import type { Feed } from "./feed.ts";
import { Gathering } from "./gathering.ts";
import type { Leadership } from "./health.ts";
import { Pages } from "./pages.ts";
import type { RangeRequest, RangeResponse } from "./generated/messages.ts";

/** Concurrent barrier requests to etcd. With one, all reads that arrive meanwhile share the next request. */
const maximumFlights = 1;
/** Retry delay for a barrier that failed although there is a leader. */
const retryMilliseconds = 20;

/** Reads that wait for the same barrier. */
interface Group {
  readonly passed: PromiseWithResolvers<number>;
  readonly timer: NodeJS.Timeout;
  reads: number;
  /** Its entry in the list of pending groups; undefined once it has settled. */
  place: InFlightEntry<Group> | undefined;
}

interface ReadBarrierOptions {
  readonly client: EtcdClient;
  readonly leadership: Leadership;
  readonly requestTimeoutMilliseconds: number;
  /** Waits until a revision can be read. */
  readonly reach: (revision: number) => Promise<void>;
  readonly failed: (error: unknown) => void;
}

/**
 * Provides linearizable reads: fetches etcd's revision once for all waiting reads, and releases them when that revision has
 * arrived locally. A read never uses a request that was sent before the read began.
 */
export class ReadBarrier {
  readonly #options: ReadBarrierOptions;
  /** The group that new reads join. */
  #next: Group | undefined;
  readonly #groups = new InFlightList<Group>();
  readonly #gathering = new Gathering(() => {
    this.#scheduleStart();
  });
  #flights = 0;
  #starting: NodeJS.Immediate | undefined;
  readonly #unsubscribe: () => void;

  constructor(options: ReadBarrierOptions) {
    this.#options = options;
    this.#unsubscribe = options.leadership.subscribe({
      lost: () => {
        const problem = this.#options.leadership.problem();
        if (problem !== undefined) this.#failAll(problem);
      },
    });
  }

  /**
   * @returns a revision that includes everything acknowledged before the call
   * @throws NoQuorumError, StoreUnavailableError
   */
  pass(): Promise<number> {
    this.#options.leadership.check();
    this.#next ??= this.#newGroup();
    this.#next.reads += 1;
    this.#scheduleStart();
    return this.#next.passed.promise;
  }

  close(error: Error): void {
    this.#unsubscribe();
    this.#failAll(error);
  }

  #newGroup(): Group {
    const group: Group = {
      passed: Promise.withResolvers(),
      timer: setTimeout(() => {
        this.#fail(group, unavailable("etcd didn't answer in time", "not-applied"));
      }, this.#options.requestTimeoutMilliseconds),
      reads: 0,
      place: undefined,
    };
    group.place = this.#groups.add(group);
    return group;
  }

  /** Defers the start to the end of this event loop iteration, so that all its reads share one barrier. */
  #scheduleStart(): void {
    if (this.#flights >= maximumFlights || this.#next === undefined || this.#starting !== undefined) return;
    this.#starting = setImmediate(() => {
      this.#starting = undefined;
      const group = this.#next;
      if (group === undefined || this.#flights >= maximumFlights || !this.#gathering.isComplete(group.reads)) return;
      this.#next = undefined;
      void this.#run(group);
    });
  }

  async #run(group: Group): Promise<void> {
    try {
      const revision = await this.#ask(group);
      if (revision === undefined) return;
      await this.#options.reach(revision);
      this.#end(group);
      group.passed.resolve(revision);
    } catch (error) {
      this.#fail(group, toReadError(error));
    }
  }

  /** The request is read-only, so it is retried until the leader is lost or the group times out. */
  async #ask(group: Group): Promise<number | undefined> {
    const { client, leadership, requestTimeoutMilliseconds: timeoutMilliseconds } = this.#options;
    this.#flights += 1;
    try {
      while (group.place !== undefined) {
        try {
          const started = performance.now();
          const { header } = await client.range({ key: absentKey }, { timeoutMilliseconds });
          this.#gathering.answered(group.reads + (this.#next?.reads ?? 0), performance.now() - started);
          return Number(header.revision);
        } catch (error) {
          await Promise.all([leadership.look(), pause(retryMilliseconds)]);
          const problem = leadership.problem();
          if (problem === undefined) continue;
          this.#options.failed(error);
          throw problem;
        }
      }
      return undefined;
    } finally {
      this.#flights -= 1;
      this.#scheduleStart();
    }
  }

  #fail(group: Group, error: Error): void {
    if (group === this.#next) this.#next = undefined;
    if (this.#end(group)) group.passed.reject(error);
  }

  #failAll(error: Error): void {
    for (const group of this.#groups.items) this.#fail(group, error);
  }

  #end(group: Group): boolean {
    if (group.place === undefined) return false;
    clearTimeout(group.timer);
    this.#groups.remove(group.place);
    group.place = undefined;
    return true;
  }
}

interface ReaderOptions {
  readonly client: EtcdClient;
  readonly leadership: Leadership;
  readonly feed: Feed;
  readonly barrier: ReadBarrier;
  readonly requestTimeoutMilliseconds: number;
  readonly failed: (error: unknown) => void;
}

/** Reads from the cache if there is one, otherwise from etcd. */
export class Reader {
  readonly #options: ReaderOptions;
  readonly #pages = new Pages();
  /** The latest revision served to a stale read. */
  #shown = 0;

  constructor(options: ReaderOptions) {
    this.#options = options;
  }

  async get(key: string, consistency: Consistency): Promise<Entry | null> {
    if (consistency === "linearizable" && this.#options.feed.cache !== null) await this.#options.barrier.pass();
    const { cache } = this.#options.feed;
    if (cache !== null && this.#isShowable(cache.revision)) return cache.get(key);
    const response = await this.#ask({ key }, consistency);
    const found = response.kvs[0];
    return found === undefined ? null : toEntry(found);
  }

  async range(selection: KeySelection, shape: RangeShape, consistency: Consistency): Promise<RangeResult> {
    if (consistency === "linearizable" && this.#options.feed.cache !== null) await this.#options.barrier.pass();
    const { cache } = this.#options.feed;
    if (cache !== null && this.#isShowable(cache.revision)) return cache.range(selectionInterval(selection), shape);
    return this.#pages.read(selectionInterval(selection), shape, async ({ start, end }, asked) => {
      const response = await this.#ask(toRangeRequest(end === null ? { start } : { start, end }, asked), consistency);
      const page = { ...toRangeEntries(response), revision: Number(response.header.revision) };
      return { page, count: Number(response.count) };
    });
  }

  close(error: Error): void {
    this.#options.barrier.close(error);
  }

  /** Keeps reads monotonic, whether they come from the cache or from etcd. */
  #isShowable(revision: number): boolean {
    if (revision < this.#shown) return false;
    this.#shown = revision;
    return true;
  }

  async #ask(request: RangeRequest, consistency: Consistency): Promise<RangeResponse> {
    if (consistency === "stale") {
      const response = await this.#range({ ...request, serializable: true });
      if (this.#isShowable(Number(response.header.revision))) return response;
      // This endpoint lags behind an endpoint that was read earlier.
    }
    this.#options.leadership.check();
    const response = await this.#range(request);
    this.#shown = Math.max(this.#shown, Number(response.header.revision));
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
