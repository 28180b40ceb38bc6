/**
 * The `vectors` workload of system grape. The cluster's store is the source of truth for collections and documents. Each node
 * derives a search index from it (`local-index/`).
 */
import type { Loop } from "../../common/loop.ts";
import { liveSettings } from "../live-settings.ts";
import type { Workload, WorkloadContext } from "../workload.ts";
import { Capacity } from "./capacity.ts";
import { startCleanup } from "./cleanup.ts";
import { Collections } from "./collections.ts";
import { Embedder } from "./embedder.ts";
import { IndexFollower } from "./index-follower.ts";
import { WriteParser } from "./input/write-parser.ts";
import { documentsPrefix } from "./layout.ts";
import { createVectorMetrics } from "./metrics.ts";
import { Monitor } from "./monitor.ts";
import { ReadBarrier } from "./read-barrier.ts";
import { vectorRoutes } from "./routes/index.ts";
import { Searcher } from "./searcher.ts";
import { vectorSettings } from "./settings.ts";
import { Writer } from "./writer.ts";

export function createVectorsWorkload(context: WorkloadContext): Workload {
  const { store, localStore, log, quotas, now } = context;
  const settings = liveSettings(context.config, vectorSettings);
  const metrics = createVectorMetrics(context.metrics);
  let cleanup: Loop | undefined;
  const follower = new IndexFollower({ store: localStore, log, settings, onDropped: () => cleanup?.wake() });
  const barrier = new ReadBarrier(localStore, follower, settings);
  const capacity = new Capacity(follower, settings, metrics);
  const embedder = new Embedder(settings, metrics);
  const shared = { store, settings, metrics, follower, barrier, capacity, embedder, quotas, now };
  const collections = new Collections(shared);
  const writer = new Writer({ ...shared, collections, revisionShift: localStore.revisionShift });
  const searcher = new Searcher(shared);
  const monitor = new Monitor(context, shared);
  const parser = new WriteParser();
  let unsubscribe: (() => void) | undefined;
  return {
    name: "vectors",
    quotaPrefixes: [documentsPrefix],
    start: async () => {
      await follower.start();
      unsubscribe = context.onConfig(() => {
        follower.configure();
      });
      follower.configure();
      cleanup = startCleanup(context);
      await monitor.start();
    },
    stop: async () => {
      unsubscribe?.();
      await Promise.all([cleanup?.close(), monitor.stop(), parser.close(), embedder.close()]);
      await follower.stop();
    },
    routes: (app) => {
      vectorRoutes(app, { ...shared, collections, writer, searcher, monitor, parser });
    },
    health: () => Promise.resolve(monitor.health()),
    activity: () => Promise.resolve(monitor.activity()),
    shards: () => monitor.shards(),
    repairIndex: () => follower.repair(),
  };
}
