/**
 * The `artifacts` workload of system maif. Blobs are cut into blocks, which are durable on the members' disks or in a bucket
 * before the store refers to them. `layout.ts` has the keys, and docs/maif.md the guarantees.
 */
import { join } from "node:path";
import { Loop } from "../../common/loop.ts";
import type { DirectoryLock } from "../../store/embedded/lock.ts";
import { liveSettings } from "../live-settings.ts";
import type { Workload, WorkloadContext } from "../workload.ts";
import { ReverseIndex } from "./reverse-index.ts";
import { Admission } from "./admission.ts";
import { Tokens } from "./auth/tokens.ts";
import type { BlockRef } from "./blocks/block.ts";
import { Blocks } from "./blocks/blocks.ts";
import type { Bucket } from "./blocks/bucket.ts";
import { BlockCache } from "./blocks/cache.ts";
import { BlockDirectory } from "./blocks/directory.ts";
import { Peers } from "./blocks/peers.ts";
import { Replicas } from "./blocks/replicas.ts";
import { Topology } from "./blocks/topology.ts";
import { Catalog } from "./catalog.ts";
import { ChangeFeed } from "./change-feed.ts";
import { Content } from "./content.ts";
import { areAllNodesCurrent, protocolVersion } from "./context.ts";
import { lockBlockDirectory } from "./directory-lock.ts";
import { escapeName } from "./input/names.ts";
import { keys } from "./layout.ts";
import { Links } from "./links.ts";
import { LostBlobs } from "./lost-blobs.ts";
import { createManagedFiles } from "./maintenance/backup.ts";
import { Collector } from "./maintenance/collector.ts";
import { DownloadLeases } from "./maintenance/download-leases.ts";
import { drainMember } from "./maintenance/drain.ts";
import { OrphanCollector } from "./maintenance/orphans.ts";
import { PushLeases } from "./maintenance/push-leases.ts";
import { Repairer } from "./maintenance/repairer.ts";
import { Scrubber } from "./maintenance/scrubber.ts";
import { prepareReplica } from "./maintenance/standby.ts";
import { Sweeper } from "./maintenance/sweeper.ts";
import { createArtifactMetrics } from "./metrics.ts";
import { Mirror } from "./mirror/mirror.ts";
import { Monitor } from "./monitor.ts";
import { BucketOwnership } from "./ownership.ts";
import { isAllowedHere } from "./placement.ts";
import { ReadViews } from "./read-view.ts";
import { artifactRoutes } from "./routes/index.ts";
import { artifactSettings } from "./settings.ts";
import { UrlSigner } from "./signed-urls.ts";
import { StorageGuard } from "./storage/guard.ts";
import { StorageQuotas } from "./storage-quotas.ts";
import { RepositoryLocks } from "./transactions.ts";
import { Uploads } from "./uploads.ts";

const pollMilliseconds = 1_000;
/** Asking a cache node that lacks the block costs a round trip. */
const maxCachePeers = 2;

/** @param BucketClass only with the backend s3 */
export function createArtifactsWorkload(context: WorkloadContext, BucketClass: typeof Bucket | undefined): Workload {
  const { store, cluster, log } = context;
  const settings = liveSettings(context.config, artifactSettings);
  const { isGateway, storesOriginals, storage: options } = settings();
  const metrics = createArtifactMetrics(context.metrics);
  const topology = new Topology(context, settings);
  const peers = new Peers(context);
  const files = new BlockDirectory(join(settings().directory, storesOriginals ? "blocks" : ".cache"));
  const directory = storesOriginals ? files : undefined;
  const cacheLimit = (): number => (isAllowedHere(context.config(), "cached") ? settings().cacheSize : 0);
  const cache = storesOriginals ? undefined : new BlockCache(files, cacheLimit);
  const bucket = BucketClass && new BucketClass(options.s3, metrics);
  const onUnreadable = (block: BlockRef, error: unknown): void => {
    repairer.note(block, error);
  };
  const replicas = new Replicas({ ...context, directory, topology, peers, metrics, onUnreadable });
  const repairer = new Repairer({ ...context, replicas });
  const storage = bucket ?? replicas;
  const readOverP2p = (block: BlockRef): Promise<Buffer | undefined> => {
    const owners = bucket === undefined ? topology.owners(block.id).filter(({ isReachable }) => isReachable) : [];
    return peers.readOverP2p([...topology.otherCaches(block.id).slice(0, maxCachePeers), ...owners], block);
  };
  const lostBlobs = new LostBlobs({ ...context, storage });
  const blocks = new Blocks({
    storage,
    cache,
    metrics,
    isCacheNode: isGateway,
    readOverP2p: isGateway ? readOverP2p : undefined,
    onLost: (block) => lostBlobs.record(block),
  });

  let directoryLock: DirectoryLock | undefined;
  /** @returns false if another node has the lock */
  const tryLockDirectory = (): boolean => {
    if (!storesOriginals || options.directory === undefined) return true;
    directoryLock ??= lockBlockDirectory(options.directory);
    return directoryLock !== undefined;
  };
  const isDirectoryShared = (): boolean => !tryLockDirectory();
  const storageGuard = new StorageGuard({ ...context, replicas, bucket, directory, isDirectoryShared });
  const checkBucket = bucket && (() => bucket.check().then(() => storageGuard.requireVerified()));
  const ownership = new BucketOwnership({ ...context, bucket });
  const content = new Content(blocks);
  const locks = new RepositoryLocks(store);
  const feed = new ChangeFeed(context.rawStore);
  const reverseIndex = new ReverseIndex(context.rawStore, feed);
  const base = {
    ...context,
    settings,
    metrics,
    topology,
    directory,
    replicas,
    blocks,
    content,
    lostBlobs,
    storageGuard,
    ownership,
    locks,
    reverseIndex,
  };
  const storageQuotas = new StorageQuotas({ ...base, feed });
  const links = new Links({ ...base, storageQuotas });
  const uploads = new Uploads({ ...base, links, storageQuotas, admission: new Admission(base) });
  const pushes = new PushLeases(base);
  const parts = { ...base, links, uploads, pushes, storageQuotas };
  const sweeper = new Sweeper(base);
  const downloads = new DownloadLeases(base);
  const collector = new Collector({ ...parts, sweeper, downloads });
  const scrubber = directory && new Scrubber({ ...base, directory, peers, repairer });
  const orphans = directory && new OrphanCollector(base, directory);
  const monitor = new Monitor({ ...parts, cache, scrubber, sweeper, checkBucket }, context.metrics);
  const stopping = new AbortController();
  const catalog = new Catalog(parts);
  const tokens = new Tokens(base);
  const mirror = new Mirror({ ...parts, catalog, stopping: stopping.signal });
  const loops: Loop[] = [];

  /** @param round returns the delay until it runs again. Default: the poll interval */
  const startLoop = (task: string, round: (signal: AbortSignal) => Promise<unknown>): void => {
    const loop = new Loop({
      round: async (signal) => {
        const wait = await round(signal);
        return typeof wait === "number" ? wait : Math.min(pollMilliseconds, settings().failureDetection.interval);
      },
      onError: (error, failures) => {
        if (failures === 1) log.warn({ err: (error as Error).cause ?? error }, `${task} failed and will be retried`);
      },
      backoffMilliseconds: { initial: 200, max: 5_000 },
    });
    loops.push(loop);
  };
  let collectedAt = -Infinity;
  const collectIfDue = async (signal: AbortSignal): Promise<void> => {
    const { enabled, interval } = settings().collection;
    if (!enabled || !cluster.isLeader() || performance.now() - collectedAt < interval) return;
    if (await context.deletionPause.isActive()) return;
    await collector.run(signal);
    collectedAt = performance.now();
  };

  return {
    name: "artifacts",
    quotaPrefixes: [keys.upload(), keys.links, keys.names],
    start: async () => {
      await storageGuard.waitUntilUsable();
      await tokens.start();
      await files.prepare();
      tryLockDirectory();
      startLoop("checking the members", () => topology.refresh("stale"));
      startLoop("following the store", (signal) => feed.follow(signal));
      startLoop("loading the key of tokens", () => tokens.refreshKey());
      startLoop("counting artifacts", () => monitor.refresh());
      startLoop("counting lost blobs", () => lostBlobs.refresh());
      startLoop("checking lost blobs", (signal) => lostBlobs.recheck(signal));
      startLoop("checking the bucket", () => monitor.checkBucket());
      startLoop("marking the storage", () => storageGuard.maintain());
      // Standby regions must receive a restored cluster's identity before a failover, even if it is idle.
      startLoop("identifying the cluster", async () => {
        if (bucket !== undefined && !context.outOfStep()) await ownership.ensureIdentity();
      });
      startLoop("migrating artifacts", async (signal) => {
        if (!cluster.isLeader() || context.outOfStep() || !areAllNodesCurrent(context)) return undefined;
        await collector.prepare(signal);
        return Infinity;
      });
      // Garbage collection does this too, but it is paused after a restore.
      startLoop("discarding inherited uploads", async () => {
        if (!cluster.isLeader() || context.outOfStep()) return undefined;
        await collector.discardInheritedUploads();
        return Infinity;
      });
      startLoop("recording pulls", () => links.recordDelayedPulls());
      startLoop("recording downloads", () => downloads.renew());
      startLoop("recording pushes", () => pushes.renew());
      startLoop("garbage collection", collectIfDue);
      startLoop("deleting blocks", (signal) => sweeper.run(signal));
      if (cache !== undefined) startLoop("maintaining the cache", (signal) => cache.maintain(signal));
      if (orphans !== undefined) startLoop("deleting orphaned blocks", (signal) => orphans.run(signal));
      if (scrubber === undefined) return;
      startLoop("scrubbing", (signal) => scrubber.tick(signal));
      startLoop("checking new blocks", (signal) => scrubber.follow(signal));
    },
    stop: async () => {
      stopping.abort();
      const closed = Promise.all(loops.map((loop) => loop.close()));
      bucket?.close();
      mirror.close();
      await Promise.all([closed, peers.close()]);
      directoryLock?.release();
    },
    routes: (app) => {
      const readers = { views: new ReadViews(store, isGateway), signer: new UrlSigner(context) };
      artifactRoutes(app, {
        ...parts,
        ...readers,
        catalog,
        tokens,
        mirror,
        collector,
        scrubber,
        stopping: stopping.signal,
      });
    },
    formatVersion: () => protocolVersion,
    rewriteUrl: escapeName,
    sharedBlockDirectory: files.root,
    managedFiles: createManagedFiles(base, storage),
    beforeReplication: async (batch) => {
      await ownership.followPrimary();
      return prepareReplica(base, batch);
    },
    health: () => monitor.health(),
    redundancy: () => monitor.redundancy(),
    activity: () => Promise.resolve(monitor.activity()),
    drain: async (nodeId) => {
      if (bucket === undefined) await drainMember(base, nodeId);
    },
  };
}
