/** Model management: placement and replication of copies, locks for changes, and preloading. */
import type { FastifyInstance } from "fastify";
import { getBlockDirectory } from "../../../p2p/settings.ts";
import type { InferenceContext } from "../types.ts";
import { registerCopyMetrics } from "../metrics.ts";
import { modelKey } from "../model-name.ts";
import { BlockOffers } from "./offers.ts";
import { ModelReplicator, type ReplicationContext } from "./replicator.ts";
import { listLocalBackends, watchFleet } from "./fleet-watch.ts";
import { ModelOperations } from "./operations.ts";
import { Preloader } from "./preloader.ts";
import { DiskSpaceTracker } from "./disk-space.ts";
import { ChangeLocks } from "./change-locks.ts";

interface ModelManagerOptions extends ReplicationContext, Pick<InferenceContext, "nodeId" | "store" | "metrics"> {
  /** `storage.data_dir`. */
  dataDirectory: string;
  /** Debounce interval for fleet changes. */
  debounceMilliseconds?: number;
}

export type ModelManager = ReturnType<typeof createModelManager>;

export function createModelManager(options: ModelManagerOptions) {
  const { nodeId, settings, fleet, records } = options;
  const localBackends = () => listLocalBackends(nodeId, settings());
  const context = { ...options, localBackends, blocksDirectory: getBlockDirectory({ dataDir: options.dataDirectory }) };
  const locks = new ChangeLocks({
    ...context,
    onChange: () => {
      replicator.wake();
    },
  });
  const diskSpace = new DiskSpaceTracker(context);
  const offers = new BlockOffers(context);
  const metrics = registerCopyMetrics(options.metrics, () => replicator.wanted);
  const replicator: ModelReplicator = new ModelReplicator({ ...context, locks, diskSpace, offers, metrics });
  const operations = new ModelOperations(options.client);
  const preloader = new Preloader({ ...context, load: (...request) => operations.load(...request) });
  const wake = (): void => {
    replicator.wake();
    preloader.wake();
  };
  let unwatch: (() => void) | undefined;
  return {
    start: (): void => {
      records.onChange(() => {
        // Another node may have changed a server that both nodes list.
        for (const { name } of localBackends()) void fleet.refresh(name);
        replicator.wake();
      });
      locks.start();
      diskSpace.start();
      replicator.start();
      preloader.start();
      unwatch = watchFleet(fleet, wake, options.debounceMilliseconds);
    },
    /** Resolves when all background work has stopped. */
    stop: async (): Promise<void> => {
      unwatch?.();
      // Stopping the records unblocks a replicator that is waiting for them.
      await Promise.all([records.stop(), locks.close(), diskSpace.close(), replicator.stop(), preloader.stop()]);
    },
    /** Adds the route from which other nodes fetch manifests. */
    routes: (app: FastifyInstance): void => {
      offers.routes(app);
    },
    /** Reconciles now, for example after a config change. */
    wake,
    locks,
    /** Returns why a copy of a model cannot be created; undefined if nothing prevents it. */
    findObstacle: (model: string): string | undefined => replicator.obstacles.get(modelKey(model)),
    wantedCopies: (model: string): number => replicator.wanted.get(model) ?? 0,
  };
}
