/** Reports the workload's state as gauges, health checks and activity. It polls the index, so that none of them waits for it. */
import { workloadMetrics } from "@quorumkit/schema";
import { storeWarningShare } from "@quorumkit/schema/internal/workloads/vectors/memory.ts";
import type { HealthCheck } from "../../common/health-check.ts";
import { Loop } from "../../common/loop.ts";
import type { Limitation, ShardLayout, WorkloadContext } from "../workload.ts";
import type { VectorContext } from "./context.ts";
import { type Shortage, storeAdvice } from "./capacity.ts";
import type { CollectionStats } from "./local-index/protocol.ts";

const pollMilliseconds = 1_000;

/** During ingestion, a few transactions are always waiting for the graph. */
const normalBacklog = 2_000;

/** The activity report lists the largest collections. */
const maxCollectionsShown = 50;

export class Monitor {
  readonly #deps: VectorContext;
  #collections: readonly CollectionStats[] = [];
  #diskBytes = 0;
  #storeUsage = 0;
  #shortages: readonly Shortage[] = [];
  #loop: Loop | undefined;

  constructor(deps: VectorContext, registry: WorkloadContext["metrics"]) {
    this.#deps = deps;
    this.#registerGauges(registry);
  }

  async start(): Promise<void> {
    await this.refresh(false).catch(() => undefined);
    // The engine reports why the index is unavailable.
    this.#loop = new Loop({ round: () => this.refresh(false).then(() => pollMilliseconds), onError: () => undefined });
  }

  async stop(): Promise<void> {
    await this.#loop?.close();
  }

  /**
   * @returns the current stats, sorted by name
   * @throws ApiProblem `index-unavailable`
   */
  async refresh(exact: boolean): Promise<readonly CollectionStats[]> {
    const { engine, capacity, metrics } = this.#deps;
    const { collections, diskBytes, events } = await engine.stats(exact);
    for (const event of events) {
      if (event.type === "warning") {
        this.#deps.log.warn(event.message);
      } else {
        metrics.rebuilds.inc();
        this.#deps.log.info({ collection: event.collection }, "rebuilt the graph of a collection");
      }
    }
    // The index does not update its copy of a definition after a rename or an import.
    const byUid = new Map(Array.from(engine.collections.values(), ({ collection }) => [collection.uid, collection]));
    const current = collections.flatMap((stats) => {
      const collection = byUid.get(stats.collection.uid);
      return collection === undefined ? [] : [{ ...stats, collection }];
    });
    const sorted = current.toSorted((left, right) => (left.collection.name < right.collection.name ? -1 : 1));
    this.#collections = sorted;
    this.#diskBytes = diskBytes;
    this.#noteStoreUsage(capacity.storeUsage);
    this.#shortages = await capacity.listShortages().catch(() => this.#shortages);
    return sorted;
  }

  #noteStoreUsage(usage: number): void {
    if (usage > storeWarningShare && this.#storeUsage <= storeWarningShare) {
      this.#deps.log.warn(`the documents use ${Math.floor(100 * usage)}% of their space in etcd; ${storeAdvice}`);
    }
    this.#storeUsage = usage;
  }

  health(): HealthCheck[] {
    const { engine, embedder, settings } = this.#deps;
    const backlog = this.#sum("backlog");
    const building = `${backlog} vectors are not in a graph yet, so searches are slower`;
    return [
      engine.failure === null
        ? check("vector_index", backlog > normalBacklog ? building : null)
        : { name: "vector_index", status: engine.isOpen ? "degraded" : "unhealthy", reason: engine.failure },
      ...(engine.checkReplicas === undefined ? [] : [engine.checkReplicas()]),
      check("vector_capacity", this.#shortages[0]?.detail ?? null),
      ...(settings().embedding === null ? [] : [check("embedding", embedder.lastFailure)]),
    ];
  }

  /** The engine's failure may name a path, which only the detailed health shows. */
  limitation(): Limitation | undefined {
    const { engine } = this.#deps;
    if (engine.failure === null) return engine.limitation?.();
    return { reason: "the search index is unavailable or does not follow the store", isOutage: true };
  }

  activity(): Record<string, unknown> {
    const { maxDocuments, index, embedding } = this.#deps.settings();
    const largest = this.#collections.toSorted((left, right) => right.documents - left.documents);
    return {
      engine: this.#deps.engine.name,
      engine_version: this.#deps.engine.version ?? null,
      documents: this.#sum("documents"),
      vectors: this.#sum("vectors"),
      max_documents: maxDocuments,
      index_memory_bytes: this.#sum("memoryBytes"),
      index_memory_limit_bytes: Math.floor(index.memoryBudget),
      index_disk_bytes: this.#diskBytes,
      index_backlog: this.#sum("backlog"),
      embedding_model: embedding?.model ?? null,
      collection_count: largest.length,
      collections: largest.slice(0, maxCollectionsShown).map(describeCollection),
    };
  }

  /** In an engine without shards, each collection counts as one. */
  async shards(): Promise<ShardLayout> {
    const { engine } = this.#deps;
    if (engine.shards !== undefined) return engine.shards();
    const shards = (await this.refresh(true)).map((stats) => {
      const { name, documents, vectors, size_bytes, status } = describeCollection(stats);
      return { collection: name, shard: 0, documents, vectors, size_bytes, status };
    });
    return { shards, pendingMoves: 0 };
  }

  #sum(field: "documents" | "vectors" | "memoryBytes" | "backlog"): number {
    return this.#collections.reduce((sum, stats) => sum + stats[field], 0);
  }

  #registerGauges(metrics: WorkloadContext["metrics"]): void {
    const { store, engine, settings } = this.#deps;
    const definitions = workloadMetrics.vectors;
    for (const [definition, read] of [
      [definitions.documentLimit, () => settings().maxDocuments],
      [definitions.storeUsage, () => this.#storeUsage],
      [definitions.indexUp, () => Number(this.limitation()?.isOutage !== true)],
      [definitions.replicasDegraded, () => Number(engine.checkReplicas?.().status === "degraded")],
      [definitions.indexMemory, () => this.#sum("memoryBytes")],
      [definitions.indexMemoryLimit, () => Math.floor(settings().index.memoryBudget)],
      [definitions.indexBacklog, () => this.#sum("backlog")],
    ] as const) {
      metrics.gauge(definition, (gauge) => {
        gauge.set(read());
      });
    }
    metrics.gauge(definitions.documents, (gauge) => {
      gauge.reset();
      for (const { collection, documents } of this.#collections) gauge.set({ collection: collection.name }, documents);
    });
    metrics.gauge(definitions.blocked, (gauge) => {
      for (const reason of ["documents", "memory", "disk", "store"]) {
        gauge.set({ reason }, Number(this.#shortages.some((shortage) => shortage.reason === reason)));
      }
    });
    metrics.gauge(definitions.diskUsage, async (gauge) => {
      const status = await store.status().catch(() => undefined);
      if (status !== undefined) gauge.set(this.#diskBytes + (status.sizeBytes ?? 0) + (status.walBytes ?? 0));
    });
  }
}

export type CollectionDescription = ReturnType<typeof describeCollection>;

export function describeCollection(stats: Omit<CollectionStats, "memoryBytes">) {
  const { collection, documents, vectors, storedBytes, backlog, rebuilding } = stats;
  const { name, dimension, distance, embeddingModel, createdAt } = collection;
  return {
    name,
    dimension,
    distance,
    embedding_model: embeddingModel,
    sparse_vectors: collection.sparseVectors,
    created_at: createdAt,
    documents,
    vectors,
    size_bytes: storedBytes,
    status: collection.isImporting ? "importing" : backlog > 0 ? "indexing" : rebuilding ? "rebuilding" : "ready",
  } as const;
}

function check(name: string, reason: string | null): HealthCheck {
  return reason === null ? { name, status: "healthy" } : { name, status: "degraded", reason };
}
