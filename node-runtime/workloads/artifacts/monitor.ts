/** The workload's gauges, health checks and activity. */
import { isDeepStrictEqual } from "node:util";
import type { Redundancy } from "@quorumkit/schema/internal/redundancy.ts";
import { workloadMetrics } from "@quorumkit/schema";
import type { HealthCheck } from "../../common/health-check.ts";
import { oncePerScrape, type Unlabelled } from "../../metrics/metrics.ts";
import type { WorkloadContext } from "../workload.ts";
import type { ArtifactContext } from "./context.ts";
import type { BlockCache } from "./blocks/cache.ts";
import { type Key, keys, put, read, readLocally, scan } from "./layout.ts";
import type { Scrubber } from "./maintenance/scrubber.ts";
import type { Sweeper } from "./maintenance/sweeper.ts";
import type { StorageQuotas } from "./storage-quotas.ts";

interface MonitorDeps extends ArtifactContext {
  readonly cache: BlockCache | undefined;
  readonly scrubber: Scrubber | undefined;
  readonly sweeper: Sweeper;
  readonly storageQuotas: StorageQuotas;
  /** @throws if the bucket is unavailable. Undefined with the backend filesystem. */
  readonly checkBucket: (() => Promise<void>) | undefined;
}

const refreshMilliseconds = 2_000;
const bucketCheckMilliseconds = 15_000;
/** Counting reads every blob's record, so it gets at most this share of the leader's time. */
const countingShare = 0.01;

export class Monitor {
  readonly #deps: MonitorDeps;
  readonly #startedAt: number;
  #usage: Readonly<Record<string, number>> = {};
  #collectedAt: number | undefined;
  /** When a due collection was last found to be waiting for the deletion pause. */
  #postponedAt = -Infinity;
  #countAt = 0;
  #quotaShares: [repositories: string, share: number][] = [];
  #bucketProblem: string | undefined;

  constructor(deps: MonitorDeps, metrics: WorkloadContext["metrics"]) {
    this.#deps = deps;
    this.#startedAt = deps.now();
    const { cache, scrubber, directory } = deps;
    const definitions = workloadMetrics.artifacts;
    const disk = oncePerScrape(async () => directory?.measure().catch(() => undefined));
    const gauge = (
      definition: Unlabelled<"gauge">,
      getValue: () => number | undefined | Promise<number | undefined>,
    ): void => {
      metrics.gauge(definition, async (series) => {
        const value = await getValue();
        if (value === undefined) series.remove();
        else series.set(value);
      });
    };
    gauge(definitions.repositories, () => this.#usage["repositories"]);
    gauge(definitions.blobs, () => this.#usage["blobs"]);
    gauge(definitions.storedBytes, () => this.#usage["stored_bytes"]);
    gauge(definitions.garbageBytes, () => this.#usage["garbage_bytes"]);
    gauge(definitions.uploads, () => this.#usage["uploads"]);
    metrics.gauge(definitions.quotaUsed, (series) => {
      series.reset();
      for (const [repositories, share] of this.#quotaShares) series.set({ repositories }, share);
    });
    gauge(definitions.missingBlocks, () => this.#missingBlocks);
    gauge(definitions.replicasWanted, () => this.#replicas.wanted);
    // A node that has not joined yet knows no members.
    gauge(definitions.replicasAvailable, () =>
      deps.topology.members.length === 0 ? undefined : this.#replicas.available,
    );
    gauge(definitions.scrubOverdue, () => (scrubber?.overdue ?? 0) / 1000);
    gauge(definitions.collectionOverdue, () => this.#collectionOverdue / 1000);
    gauge(definitions.cacheBytes, () => cache?.bytes ?? 0);
    gauge(definitions.cacheLimit, () => cache?.limit ?? 0);
    gauge(definitions.diskFree, async () => (await disk())?.free);
    gauge(definitions.diskSize, async () => (await disk())?.size);
  }

  /**
   * The leader counts, and all nodes report its result.
   * @returns the delay until the next call
   * @throws StoreError
   */
  async refresh(): Promise<number> {
    const { rawStore, cluster, deletionPause, now } = this.#deps;
    const local = readLocally(rawStore);
    this.#usage = (await read(local, keys.usage))?.value ?? {};
    this.#collectedAt = (await read(local, keys.collectedAt))?.value;
    if (this.#collectionOverdue > 0 && (await deletionPause.isActive())) this.#postponedAt = now();
    const startedAt = performance.now();
    if (cluster.isLeader() && startedAt >= this.#countAt) {
      const usage = await this.#count();
      this.#countAt = startedAt + (performance.now() - startedAt) / countingShare;
      if (!isDeepStrictEqual(usage, this.#usage)) await rawStore.txn({ then: [put(keys.usage, usage)] });
      this.#usage = usage;
    }
    const quotas = cluster.isLeader() ? await this.#deps.storageQuotas.list() : [];
    this.#quotaShares = quotas.map(({ quota, limit, usage }) => [quota.repositories.join(), usage.bytes / limit]);
    return refreshMilliseconds;
  }

  /** @returns the delay until the next call */
  async checkBucket(): Promise<number> {
    const { checkBucket, log } = this.#deps;
    if (checkBucket === undefined) return Infinity;
    const problem = await checkBucket().then(
      () => undefined,
      (error: unknown) => (((error as Error).cause ?? error) as Error).message,
    );
    if (problem !== undefined && this.#bucketProblem === undefined) log.error(problem);
    this.#bucketProblem = problem;
    return problem === undefined ? bucketCheckMilliseconds : refreshMilliseconds;
  }

  async health(): Promise<HealthCheck[]> {
    const { directory } = this.#deps;
    const { wanted, available } = this.#replicas;
    const isFull = (await directory?.measure().catch(() => undefined))?.free === 0;
    const { acceptsWrites, reason = isFull ? "the disk is full" : undefined } = this.redundancy();
    const status = acceptsWrites ? (reason === undefined ? "healthy" : "degraded") : "unhealthy";
    const details = { replicas_wanted: wanted, replicas_available: available, missing_blocks: this.#missingBlocks };
    return [{ name: "artifact_storage", status, ...(reason !== undefined && { reason }), details }];
  }

  redundancy(): Redundancy {
    const { scrubber, lostBlobs } = this.#deps;
    const { wanted, available, required } = this.#replicas;
    const missing = scrubber?.missing ?? 0;
    const reason = [
      this.#bucketProblem,
      available < required && `writes need ${required} members, and ${available} are reachable`,
      missing > 0 && `${missing} blocks are missing or corrupted, and could not be repaired`,
      lostBlobs.count > 0 && `${lostBlobs.count} blobs are missing or corrupted; push them again`,
      available < wanted && `new blocks get only ${available} of ${wanted} copies`,
    ].find((finding) => typeof finding === "string");
    return { missingCopies: 0, ...scrubber?.backlog, acceptsWrites: available >= required, reason };
  }

  activity(): Record<string, unknown> {
    return { ...this.#usage, cache_bytes: this.#deps.cache?.bytes ?? 0 };
  }

  /** A scrubber has the exact number. Other nodes know one block of each lost blob. */
  get #missingBlocks(): number {
    return this.#deps.scrubber?.missing ?? this.#deps.lostBlobs.count;
  }

  get #replicas(): { wanted: number; available: number; required: number } {
    const { topology, checkBucket } = this.#deps;
    if (checkBucket !== undefined)
      return { wanted: 1, available: Number(this.#bucketProblem === undefined), required: 1 };
    const { factor: wanted, required } = topology;
    return {
      wanted,
      required,
      available: Math.min(wanted, topology.members.filter(({ isReachable }) => isReachable).length),
    };
  }

  get #collectionOverdue(): number {
    const { enabled, interval } = this.#deps.settings().collection;
    const dueAt = Math.max(this.#collectedAt ?? this.#startedAt, this.#postponedAt) + interval;
    return enabled ? Math.max(0, this.#deps.now() - dueAt) : 0;
  }

  async #count(): Promise<Record<string, number>> {
    const total = async (prefix: Key<object>): Promise<{ count: number; bytes: number }> => {
      const sum = { count: 0, bytes: 0 };
      for await (const { value } of scan<{ size?: number }>(this.#deps.rawStore, prefix)) {
        sum.count += 1;
        sum.bytes += value.size ?? 0;
      }
      return sum;
    };
    const undeleted = [...this.#deps.sweeper.failures.values()].reduce((sum, { size }) => sum + size, 0);
    const blobs = await total(keys.blobs);
    return {
      repositories: (await total(keys.repository())).count,
      blobs: blobs.count,
      stored_bytes: blobs.bytes,
      garbage_bytes: (await total(keys.garbage())).bytes + undeleted,
      uploads: (await total(keys.upload())).count,
    };
  }
}
