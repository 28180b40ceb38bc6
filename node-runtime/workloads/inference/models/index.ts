/** Model management: placement and replication of copies, tombstones for deleted models, and preloading. */
import type { FastifyInstance } from "fastify";
import type { Logger } from "pino";
import type { Metrics } from "../../../metrics/metrics.ts";
import { getBlockDirectory } from "../../../p2p/settings.ts";
import type { P2pView } from "../../../p2p/view.ts";
import type { Store } from "../../../store/store.ts";
import type { BackendClient } from "../proxy/backend-client.ts";
import type { InferenceSettings } from "../settings.ts";
import type { Fleet } from "../types.ts";
import { BlockOffers } from "./offers.ts";
import { ModelReplicator, type ModelReplicatorOptions } from "./replicator.ts";
import { registerCopyMetrics } from "../metrics.ts";
import { listLocalBackends } from "./fleet-watch.ts";
import { ModelOperations } from "./operations.ts";
import { Preloader } from "./preloader.ts";
import { DiskSpaceTracker } from "./disk-space.ts";
import { Tombstones } from "./tombstones.ts";

export interface ModelManagerOptions extends Pick<
  ModelReplicatorOptions,
  "awaitMilliseconds" | "retryMilliseconds" | "pauseMilliseconds"
> {
  nodeId: string;
  /** `storage.data_dir`. */
  dataDirectory: string;
  settings: () => InferenceSettings;
  fleet: Fleet;
  store: Store;
  client: BackendClient;
  p2p: () => Pick<P2pView, "fetchBlock">;
  /** `p2p.enabled` is set, and the node has a join token. */
  p2pEnabled: () => boolean;
  metrics: Metrics;
  log: Logger;
  /** Milliseconds since the epoch. */
  now: () => number;
}

export interface ModelManager {
  start: () => void;
  /** Resolves when all background work has stopped. */
  stop: () => Promise<void>;
  /** Adds the route from which other nodes fetch manifests. */
  routes: (app: FastifyInstance) => void;
  /** Reconciles now, for example after a config change. */
  wake: () => void;
  /** Called before a model is deleted. All existing copies will be removed, even on nodes that are down. @throws store errors */
  markDeleted: (model: string) => Promise<void>;
  /** Called after a model was pulled, created or copied under this name. @throws store errors */
  clearTombstone: (model: string) => Promise<void>;
  /** Returns the desired number of copies of each model. */
  wanted: () => ReadonlyMap<string, number>;
}

export function createModelManager(options: ModelManagerOptions): ModelManager {
  const { nodeId, dataDirectory, settings, fleet, store, client, p2p, p2pEnabled, log, now } = options;
  const { awaitMilliseconds, retryMilliseconds, pauseMilliseconds } = options;
  const localBackends = () => listLocalBackends(nodeId, settings());
  const blocksDirectory = getBlockDirectory({ dataDir: dataDirectory });
  const tombstones = new Tombstones({
    store,
    log,
    now,
    onChange: () => {
      replicator.wake();
    },
  });
  const diskSpace = new DiskSpaceTracker({ store, localBackends, log });
  const offers = new BlockOffers({ localBackends, blocksDirectory });
  const metrics = registerCopyMetrics(options.metrics, () => replicator.wanted);
  const replicator = new ModelReplicator({
    ...{
      settings,
      localBackends,
      fleet,
      client,
      p2p,
      p2pEnabled,
      blocksDirectory,
      tombstones,
      room: diskSpace,
      offers,
      log,
      now,
    },
    metrics,
    ...(awaitMilliseconds === undefined ? {} : { awaitMilliseconds }),
    ...(retryMilliseconds === undefined ? {} : { retryMilliseconds }),
    ...(pauseMilliseconds === undefined ? {} : { pauseMilliseconds }),
  });
  const operations = new ModelOperations(client);
  const preloader = new Preloader({
    ...{ settings, localBackends, fleet, log, now },
    load: (...request) => operations.load(...request),
    ...(pauseMilliseconds === undefined ? {} : { pauseMilliseconds }),
  });
  return {
    start: () => {
      tombstones.start();
      diskSpace.start();
      replicator.start();
      preloader.start();
    },
    stop: async () => {
      // Stopping the tombstones unblocks a replicator that is waiting for them.
      await Promise.all([tombstones.stop(), diskSpace.stop(), replicator.stop(), preloader.stop()]);
    },
    routes: (app) => {
      offers.routes(app);
    },
    wake: () => {
      replicator.wake();
      preloader.wake();
    },
    markDeleted: (model) => tombstones.markDeleted(model),
    clearTombstone: (model) => tombstones.clear(model),
    wanted: () => replicator.wanted,
  };
}
