/** Model management: placement and replication of copies, locks for changes, and preloading. */
import type { FastifyInstance } from "fastify";
import type { Logger } from "pino";
import type { Metrics } from "../../../metrics/metrics.ts";
import { getBlockDirectory } from "../../../p2p/settings.ts";
import type { P2pView } from "../../../p2p/view.ts";
import type { Store } from "../../../store/store.ts";
import type { BackendClient } from "../proxy/backend-client.ts";
import type { InferenceSettings } from "../settings.ts";
import type { Fleet } from "../types.ts";
import { registerCopyMetrics } from "../metrics.ts";
import { modelKey } from "../model-name.ts";
import { BlockOffers } from "./offers.ts";
import { ModelReplicator, type ModelReplicatorOptions } from "./replicator.ts";
import { listLocalBackends } from "./fleet-watch.ts";
import { ModelOperations } from "./operations.ts";
import { Preloader } from "./preloader.ts";
import { DiskSpaceTracker } from "./disk-space.ts";
import { ChangeLocks } from "./change-locks.ts";
import type { ModelRecords } from "./records.ts";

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
  /** Already started, because the fleet needs them first. The manager stops them. */
  records: ModelRecords;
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
  locks: Pick<ChangeLocks, "acquire">;
  /** Returns why a copy of a model cannot be created; undefined if nothing prevents it. */
  findObstacle: (model: string) => string | undefined;
  /** Returns the desired number of copies of each model. */
  wanted: () => ReadonlyMap<string, number>;
}

export function createModelManager(options: ModelManagerOptions): ModelManager {
  const { nodeId, dataDirectory, settings, fleet, store, records, client, p2p, p2pEnabled, log, now } = options;
  const { awaitMilliseconds, retryMilliseconds, pauseMilliseconds } = options;
  const localBackends = () => listLocalBackends(nodeId, settings());
  const blocksDirectory = getBlockDirectory({ dataDir: dataDirectory });
  const locks = new ChangeLocks({
    store,
    log,
    onChange: () => {
      replicator.wake();
    },
  });
  const diskSpace = new DiskSpaceTracker({ store, localBackends, log });
  const offers = new BlockOffers({ localBackends, blocksDirectory });
  const metrics = registerCopyMetrics(options.metrics, () => replicator.wanted);
  const replicator = new ModelReplicator({
    settings,
    localBackends,
    fleet,
    client,
    p2p,
    p2pEnabled,
    blocksDirectory,
    records,
    locks,
    room: diskSpace,
    offers,
    log,
    now,
    metrics,
    ...(awaitMilliseconds === undefined ? {} : { awaitMilliseconds }),
    ...(retryMilliseconds === undefined ? {} : { retryMilliseconds }),
    ...(pauseMilliseconds === undefined ? {} : { pauseMilliseconds }),
  });
  const operations = new ModelOperations(client);
  const preloader = new Preloader({
    settings,
    localBackends,
    fleet,
    log,
    now,
    load: (...request) => operations.load(...request),
    ...(pauseMilliseconds === undefined ? {} : { pauseMilliseconds }),
  });
  return {
    start: () => {
      records.onChange(() => {
        // Another node may have changed a server that both nodes list.
        for (const { name } of localBackends()) void fleet.refresh(name);
        replicator.wake();
      });
      locks.start();
      diskSpace.start();
      replicator.start();
      preloader.start();
    },
    stop: async () => {
      // Stopping the records unblocks a replicator that is waiting for them.
      await Promise.all([records.stop(), locks.close(), diskSpace.close(), replicator.stop(), preloader.stop()]);
    },
    routes: (app) => {
      offers.routes(app);
    },
    wake: () => {
      replicator.wake();
      preloader.wake();
    },
    locks,
    findObstacle: (model) => replicator.stuck.get(modelKey(model)),
    wanted: () => replicator.wanted,
  };
}
