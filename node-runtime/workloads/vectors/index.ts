/**
 * The `vectors` workload of system grape. Every write is committed to the cluster's store first. A single node derives a
 * search index from it (`local-index/`), and a cluster moves the documents on to Weaviate (`weaviate/`).
 */
import { usesWeaviate } from "@quorumkit/schema/internal/workloads/vectors/engine.ts";
import type { Loop } from "../../common/loop.ts";
import { liveSettings } from "../live-settings.ts";
import type { Workload, WorkloadContext } from "../workload.ts";
import { Aliases } from "./aliases.ts";
import { Capacity } from "./capacity.ts";
import { startCleanup } from "./cleanup.ts";
import { Collections } from "./collections.ts";
import { DocumentStore } from "./document-store.ts";
import { Editor } from "./editor.ts";
import { Embedder } from "./embedder.ts";
import type { VectorEngine } from "./engine.ts";
import { IndexFollower } from "./index-follower.ts";
import { WriteParser } from "./input/write-parser.ts";
import { documentsPrefix, sparseFormat } from "./layout.ts";
import { createVectorMetrics } from "./metrics.ts";
import { Monitor } from "./monitor.ts";
import { PayloadIndexes } from "./payload-indexes.ts";
import { versionInfo } from "./qdrant/routes.ts";
import { ReadBarrier } from "./read-barrier.ts";
import { Reader } from "./reader.ts";
import { metricsRoute, vectorRoutes } from "./routes/index.ts";
import { WriteAdmission } from "./routes/write-admission.ts";
import { Searcher } from "./searcher.ts";
import { vectorSettings } from "./settings.ts";
import { Exporter } from "./transfer/exporter.ts";
import { Importer } from "./transfer/importer.ts";
import { latestFormat } from "./weaviate/classes.ts";
import { WeaviateEngine } from "./weaviate/engine.ts";
import { Writer } from "./writer.ts";

export function createVectorsWorkload(context: WorkloadContext): Workload {
  const { nodeId, cluster, store, localStore, log, quotas, now } = context;
  const settings = liveSettings(context.config, vectorSettings);
  const metrics = createVectorMetrics(context.metrics);
  let cleanup: Loop | undefined;
  const onDropped = (): void => cleanup?.wake();
  const engine: VectorEngine = usesWeaviate(context.config())
    ? new WeaviateEngine(context, settings, onDropped)
    : new IndexFollower({ store: localStore, log, settings, onDropped });
  const barrier = new ReadBarrier(localStore, engine, settings);
  const capacity = new Capacity(engine, settings, metrics);
  const embedder = new Embedder(settings, metrics, context.config().network);
  const shared = { nodeId, cluster, store, log, settings, metrics, engine, barrier, capacity, embedder, quotas, now };
  const base = { ...shared, collections: new Collections(shared), documents: new DocumentStore(shared) };
  const monitor = new Monitor(shared, context.metrics);
  const parser = new WriteParser();
  const writer = new Writer(base);
  const services = {
    settings,
    parser,
    admission: new WriteAdmission(settings),
    writer,
    collections: base.collections,
    aliases: new Aliases(base),
    payloadIndexes: new PayloadIndexes(base),
    editor: new Editor({ ...base, revisionShift: localStore.revisionShift }),
    reader: new Reader({ ...base, monitor }),
    searcher: new Searcher(base),
    exporter: new Exporter(base),
    importer: new Importer({ ...base, writer, parser }),
  };
  let unsubscribe: (() => void) | undefined;
  return {
    name: "vectors",
    quotaPrefixes: [documentsPrefix],
    start: async () => {
      await engine.start();
      unsubscribe = context.onConfig(() => {
        engine.configure();
      });
      engine.configure();
      cleanup = startCleanup(context);
      await monitor.start();
    },
    stop: async () => {
      unsubscribe?.();
      await Promise.all([cleanup?.close(), monitor.stop(), parser.close(), embedder.close()]);
      await engine.stop();
    },
    routes: (app) => {
      vectorRoutes(app, services);
      if (context.config().monitoring.enabled) metricsRoute(app, context.metrics);
    },
    emulation: { banner: versionInfo },
    health: () => Promise.resolve(monitor.health()),
    redundancy: () => engine.redundancy?.() ?? { missingCopies: 0, acceptsWrites: true },
    limitation: () => monitor.limitation(),
    // Weaviate limits the version while it is starting or outdated.
    formatVersion: () => ((engine.formatVersion ?? latestFormat) < latestFormat ? engine.formatVersion : sparseFormat),
    activity: () => Promise.resolve(monitor.activity()),
    shards: () => monitor.shards(),
    repairIndex: (acceptPartialData) => engine.repair(acceptPartialData),
    offload: engine.offload,
    drain: async (nodeId) => engine.drain?.(nodeId),
  };
}
