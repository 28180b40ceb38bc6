/** The multi-host store, backed by etcd. See `openEtcdStore` at the end of this file. */
import { InFlightList } from "../../common/in-flight.ts";
import { withTimeout } from "../../common/phases.ts";
import { RevisionCompactedError, RevisionInFutureError, StoreClosedError } from "../errors.ts";
import type { GrowthRestrictions } from "../growth.ts";
import type {
  Checksum,
  Entry,
  Lease,
  LeaseId,
  RangeOptions,
  RangeResult,
  ReadOptions,
  Store,
  StoreFailure,
  StoreStatus,
  TxnRequest,
  TxnResult,
  WatchBatch,
  WatchOptions,
} from "../store.ts";
import {
  checkKey,
  checkLeaseId,
  checkPositiveInteger,
  checkRangeShape,
  checkSelection,
  checkTransaction,
  checkWatchOptions,
  maximumLeaseMilliseconds,
  storeLimits,
} from "../validate.ts";
import type { EtcdClient } from "./client.ts";
import { Committer } from "./committer.ts";
import {
  classifyFailure,
  isCompacted,
  isFutureRevision,
  createUnresponsiveError,
  toReadError,
  toStoreError,
} from "./failures.ts";
import { ChangeFeed } from "./feed.ts";
import { type EtcdContext, Leadership, StoreHealth } from "./health.ts";
import { Leases } from "./leases.ts";
import type { MemberMonitor } from "./monitor.ts";
import { ReadBarrier, Reader } from "./reader.ts";
import { getCapacity, SizeLimit } from "./size-limit.ts";
import { CompactionProbe } from "./watch-call.ts";
import { WatchHub } from "./watch-hub.ts";

/** Maximum time that `status` waits for the feed to catch up with the acknowledged writes. */
const statusWaitMilliseconds = 1000;

type EtcdStoreComponents = Awaited<ReturnType<typeof openComponents>>;

export class EtcdStore implements Store {
  readonly limits = storeLimits;
  readonly #components: EtcdStoreComponents;
  #closing: Promise<void> | null = null;
  /** In-flight calls. `close` waits for them. */
  readonly #running = new InFlightList<Promise<unknown>>();

  constructor(components: EtcdStoreComponents) {
    this.#components = components;
  }

  /** Whether all reads are served from memory. False while a prefix is evicted. */
  get cached(): boolean {
    return this.#components.feed.cache.isComplete;
  }

  async get(key: string, { consistency = "linearizable" }: ReadOptions = {}): Promise<Entry | null> {
    this.#assertOpen();
    checkKey("key", key);
    return this.#components.reader.get(key, consistency);
  }

  async range(options: RangeOptions): Promise<RangeResult> {
    this.#assertOpen();
    checkSelection("", options);
    checkRangeShape("", options);
    return this.#components.reader.range(options, options, options.consistency ?? "linearizable");
  }

  async txn(request: TxnRequest): Promise<TxnResult> {
    this.#assertOpen();
    const bytes = checkTransaction(request);
    return this.#components.sizeLimit.submit(request, bytes);
  }

  /** Pauses writes for an upcoming leadership transfer, for at most half the request timeout. */
  holdWrites(): void {
    this.#components.committer.hold();
  }

  watch(options: WatchOptions): AsyncIterable<WatchBatch> {
    this.#assertOpen();
    checkWatchOptions(options);
    return this.#components.hub.watch(options);
  }

  grantLease(ttlMilliseconds: number): Promise<Lease> {
    return this.#run(() => {
      checkPositiveInteger("ttlMilliseconds", ttlMilliseconds, maximumLeaseMilliseconds);
      return this.#components.leases.grant(ttlMilliseconds);
    });
  }

  keepAliveLease(id: LeaseId): Promise<Lease> {
    return this.#run(() => {
      checkLeaseId("lease", id);
      return this.#components.leases.keepAlive(id);
    });
  }

  revokeLease(id: LeaseId): Promise<{ readonly revision: number }> {
    return this.#run(() => {
      checkLeaseId("lease", id);
      return this.#components.leases.revoke(id);
    });
  }

  compact(revision: number): Promise<void> {
    return this.#run(async () => {
      checkPositiveInteger("revision", revision);
      const { client, leadership, probe, feed, health, requestTimeoutMilliseconds } = this.#components;
      leadership.assertAvailable();
      try {
        await client.compact(revision, { timeoutMilliseconds: requestTimeoutMilliseconds });
      } catch (error) {
        if (isCompacted(error)) throw new RevisionCompactedError(revision, await probe.compactRevision());
        if (isFutureRevision(error)) throw new RevisionInFutureError(revision, feed.tail);
        if (classifyFailure(error) !== "refused") health.failed(error);
        throw toStoreError(error);
      }
    });
  }

  /** Returns this member's HashKV. It also covers the retained history, so it matches only if that matches too. */
  checksum(): Promise<Checksum> {
    return this.#run(async () => {
      const { client, requestTimeoutMilliseconds: timeoutMilliseconds } = this.#components;
      const { hash, header } = await this.#awaitRead(client.hashKv(0, { timeoutMilliseconds }));
      return { revision: Number(header.revision), checksum: hash.toString(16).padStart(8, "0") };
    });
  }

  status(): Promise<StoreStatus> {
    return this.#run(async () => {
      const { feed, health, monitor, probe } = this.#components;
      // Fail fast if the member is known to be unresponsive, so that frequent callers such as probes do not wait.
      const { current } = monitor;
      if (current === undefined) throw createUnresponsiveError();
      await withTimeout(feed.waitForRevision(health.acknowledged), statusWaitMilliseconds).catch(() => undefined);
      const compactRevision = await this.#awaitRead(probe.compactRevision());
      return {
        engine: "etcd",
        revision: Math.max(feed.tail, health.acknowledged),
        compactRevision,
        keys: feed.keys,
        sizeBytes: current.sizeBytes,
        walBytes: null,
        ...getCapacity(current),
        healthy: health.healthy,
        lastError: health.lastError,
        commitLatency: health.latency.summary(),
      };
    });
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  async #close(): Promise<void> {
    const { committer, hub, feed, leases, barrier, health } = this.#components;
    hub.close();
    await committer.close();
    await Promise.allSettled(this.#running.items);
    leases.close();
    barrier.close(new StoreClosedError());
    feed.close();
    health.close();
  }

  async #awaitRead<Result>(call: Promise<Result>): Promise<Result> {
    try {
      return await call;
    } catch (error) {
      this.#components.health.failed(error);
      throw toReadError(error);
    }
  }

  #assertOpen(): void {
    if (this.#closing !== null) throw new StoreClosedError();
  }

  async #run<Result>(work: () => Result | Promise<Result>): Promise<Result> {
    this.#assertOpen();
    const running = Promise.resolve().then(work);
    const entry = this.#running.add(running);
    try {
      return await running;
    } finally {
      this.#running.remove(entry);
    }
  }
}

export interface EtcdStoreOptions {
  /** The client and the monitor stay open when the store closes. */
  readonly client: EtcdClient;
  readonly monitor: MemberMonitor;
  /** Size limit of the read cache: keys and values, plus overhead. Above it, the largest prefixes are evicted. 0 disables the cache. */
  readonly cacheBytes: number;
  /** Maximum client transactions per etcd transaction, 1 to 128. */
  readonly maximumBatch: number;
  readonly requestTimeoutMilliseconds: number;
  /** The writes that are rejected near the quota. Default: none. */
  readonly additions?: GrowthRestrictions;
  /** Interval of progress notifications for idle watches. Default 5000. */
  readonly progressIntervalMilliseconds?: number;
  /** Called when the store stops or resumes accepting writes. */
  readonly onHealthChange?: (healthy: boolean, error: StoreFailure | null) => void;
}

/**
 * Opens the store on etcd. Needs a responsive endpoint but no leader; stale reads work until there is one.
 * @throws StoreUnavailableError if no endpoint can be read
 */
export async function openEtcdStore(options: EtcdStoreOptions): Promise<EtcdStore> {
  return new EtcdStore(await openComponents(options));
}

async function openComponents(options: EtcdStoreOptions) {
  const { client, monitor, cacheBytes, maximumBatch, requestTimeoutMilliseconds, onHealthChange } = options;
  const { progressIntervalMilliseconds = 5000, additions = { keys: [], values: [] } } = options;
  checkPositiveInteger("maximumBatch", maximumBatch, 128);
  checkPositiveInteger("requestTimeoutMilliseconds", requestTimeoutMilliseconds);
  checkPositiveInteger("progressIntervalMilliseconds", progressIntervalMilliseconds);
  if (monitor.current === undefined) await monitor.poll();
  const leadership = new Leadership(monitor);
  const health = new StoreHealth({ monitor, leadership, onHealthChange });
  const context: EtcdContext = { client, leadership, requestTimeoutMilliseconds, failed: health.failed };
  const feed = await ChangeFeed.open({ ...context, cacheBytes }).catch((error: unknown) => {
    health.close();
    throw toReadError(error);
  });
  const probe = new CompactionProbe(client, requestTimeoutMilliseconds);
  const barrier = new ReadBarrier({ ...context, waitForRevision: (revision) => feed.waitForRevision(revision) });
  const currentRevision = (): Promise<number> =>
    leadership.getError() === undefined ? barrier.wait() : Promise.resolve(Math.max(feed.tail, health.acknowledged));
  const { recent, tail } = feed;
  const hub = new WatchHub({ client, probe, recent, tail, progressIntervalMilliseconds, currentRevision });
  // No event can have arrived since the feed was opened, because this is the same event loop iteration.
  feed.setListener(hub);
  const reader = new Reader({ ...context, feed, barrier });
  const committer = new Committer({ ...context, maximumBatch, committed: health.committed });
  const sizeLimit = new SizeLimit({
    additions,
    monitor,
    requestTimeoutMilliseconds,
    get: (key) => reader.get(key, "linearizable"),
    commit: (request, bytes) => committer.submit(request, bytes),
  });
  const leases = new Leases(context);
  return { ...context, monitor, health, feed, hub, barrier, reader, committer, sizeLimit, leases, probe };
}
