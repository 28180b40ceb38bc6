/** Rejects writes with 507 before the node runs out of memory or disk space. Deletes are always accepted. */
import { statfs } from "node:fs/promises";
import { estimateVectorMemory } from "@quorumkit/schema/internal/workloads/vectors/memory.ts";
import { formatSize } from "../../common/format-size.ts";
import type { ApiProblem } from "../../http/problem.ts";
import type { VectorEngine } from "./engine.ts";
import type { IndexTotals } from "./local-index/protocol.ts";
import type { VectorMetrics } from "./metrics.ts";
import { vectorProblem } from "./problems.ts";
import type { VectorSettings } from "./settings.ts";
import type { Collection } from "./types.ts";

export interface Shortage {
  readonly reason: "documents" | "collections" | "memory" | "disk" | "store";
  readonly detail: string;
}

/** Capacity that is set aside for documents until the index counts them. */
export interface Reservation extends Disposable {
  /** Releases the share of documents that have been indexed. */
  settle(documents: number): void;
}

/** Both must be exceeded. The remainder lets the store compact, and lets deletes reach the index. */
const diskWatermark = { usedShare: 0.88, freeBytes: 10 * 1024 ** 3 };

export const storeAdvice = "raise consensus.quota, delete documents, or see docs/runbooks/VectorCapacity.md";

export class Capacity {
  readonly #engine: VectorEngine;
  readonly #settings: () => VectorSettings;
  readonly #metrics: VectorMetrics;
  readonly #reserved = new Set<IndexTotals>();

  constructor(engine: VectorEngine, settings: () => VectorSettings, metrics: VectorMetrics) {
    this.#engine = engine;
    this.#settings = settings;
    this.#metrics = metrics;
  }

  /** @throws ApiProblem `insufficient-storage` unless all of the documents fit */
  async reserve(collection: Collection, ids: readonly string[], vectors: number, bytes: number): Promise<Reservation> {
    const disk = await this.#checkDisk(bytes);
    if (disk !== undefined) throw this.reject(disk);
    const shape = this.#engine.getShape ? this.#engine.getShape(collection.uid) : this.#settings().index.shape;
    const perVector = shape === null ? 0 : estimateVectorMemory(collection.dimension, shape);
    const needed = { documents: ids.length, memoryBytes: vectors * perVector, storedBytes: bytes };
    const perDocument = bytes / ids.length;
    if (this.#checkTotals(needed).length > 0) {
      // Replacing a document needs no additional capacity. That is only worth a lookup near the limit.
      needed.documents -= await this.#engine.countExisting(collection.uid, ids);
      needed.memoryBytes = Math.min(vectors, needed.documents) * perVector;
      needed.storedBytes = needed.documents * perDocument;
      const [shortage] = this.#checkTotals(needed);
      if (shortage !== undefined) throw this.reject(shortage);
    }
    this.#reserved.add(needed);
    let unwritten = ids.length;
    return {
      settle: (documents) => {
        unwritten -= documents;
        needed.documents = Math.min(needed.documents, unwritten);
        needed.memoryBytes = Math.min(needed.memoryBytes, unwritten * perVector);
        needed.storedBytes = Math.min(needed.storedBytes, unwritten * perDocument);
      },
      [Symbol.dispose]: () => this.#reserved.delete(needed),
    };
  }

  async admitCollection(existing: number): Promise<void> {
    const { maxCollections } = this.#settings();
    const advice = "delete one, or keep tenants in one collection and filter by metadata";
    const detail = `the cluster has reached vectors.max_collections (${maxCollections}); ${advice}`;
    const shortage =
      existing >= maxCollections ? ({ reason: "collections", detail } as const) : await this.#checkDisk(0);
    if (shortage !== undefined) throw this.reject(shortage);
  }

  /** Returns the limits that one more document of average size would exceed. */
  async listShortages(): Promise<Shortage[]> {
    const { documents, memoryBytes, storedBytes } = this.#engine.totals;
    const disk = await this.#checkDisk(0);
    const next = {
      documents: 1,
      memoryBytes: memoryBytes / (documents || 1),
      storedBytes: storedBytes / (documents || 1),
    };
    return [...this.#checkTotals(next), ...(disk === undefined ? [] : [disk])];
  }

  /** The share of their limit that the documents use in etcd. It is 0 on SQLite. */
  get storeUsage(): number {
    return this.#engine.totals.storedBytes / this.#settings().maxStoredBytes;
  }

  reject({ reason, detail }: Shortage): ApiProblem {
    this.#metrics.rejected.inc({ reason });
    return vectorProblem("insufficient-storage", detail, { members: { reason } });
  }

  #checkTotals(needed: IndexTotals): Shortage[] {
    const { maxDocuments, maxStoredBytes, index } = this.#settings();
    let { documents, memoryBytes, storedBytes } = this.#engine.totals;
    for (const reserved of this.#reserved) {
      documents += reserved.documents;
      memoryBytes += reserved.memoryBytes;
      storedBytes += reserved.storedBytes;
    }
    const shortages: Shortage[] = [];
    if (needed.documents > 0 && documents + needed.documents > maxDocuments) {
      const detail = `the cluster has ${documents} documents, and ${needed.documents} more would exceed vectors.max_documents (${maxDocuments})`;
      shortages.push({ reason: "documents", detail });
    }
    if (needed.memoryBytes > 0 && memoryBytes + needed.memoryBytes > index.memoryBudget) {
      const figures = `the index uses ${formatSize(memoryBytes)} of its ${formatSize(index.memoryBudget)} of memory, and this write needs ${formatSize(needed.memoryBytes)} more`;
      const advice =
        "raise resources.limits.memory, delete documents, or set vectors.index.quantization to bfloat16 or binary and wait for the rebuild";
      shortages.push({ reason: "memory", detail: `${figures}; ${advice}` });
    }
    if (needed.storedBytes > 0 && storedBytes + needed.storedBytes > maxStoredBytes) {
      const figures = `the documents use ${formatSize(storedBytes)} of etcd, and this write would exceed half of etcd's quota (${formatSize(maxStoredBytes)})`;
      shortages.push({ reason: "store", detail: `${figures}; ${storeAdvice}` });
    }
    return shortages;
  }

  async #checkDisk(documentBytes: number): Promise<Shortage | undefined> {
    return (await checkDisk(this.#settings().dataDirectory, documentBytes)) ?? this.#engine.remoteShortage?.();
  }
}

export async function checkDisk(directory: string, documentBytes: number): Promise<Shortage | undefined> {
  const { bsize, blocks, bfree, bavail } = await statfs(directory);
  const total = (blocks - bfree + bavail) * bsize;
  // A document is written to the store, the store's history and the index.
  const free = bavail * bsize - 3 * documentBytes;
  if (free >= Math.min(diskWatermark.freeBytes, (1 - diskWatermark.usedShare) * total)) return undefined;
  const figures = `${formatSize(bavail * bsize)} of ${formatSize(total)} is free`;
  const detail = `the write would fill the data disk beyond ${100 * diskWatermark.usedShare}% (${figures}); free disk space or grow the volume`;
  return { reason: "disk", detail };
}
