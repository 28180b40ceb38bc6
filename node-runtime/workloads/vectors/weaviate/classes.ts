/**
 * The classes of a collection. Weaviate cannot change most settings of a class, so a collection moves to a new generation
 * instead (see `rebuild.ts`). Generation 0 has format version 2, and later ones have version 3.
 */
import { isDeepStrictEqual } from "node:util";
import type { GraphShape } from "../local-index/protocol.ts";
import type { VectorSettings } from "../settings.ts";
import type { Collection } from "../types.ts";

export const latestFormat = 3;

/** A new collection starts with generation 0 or 1, so only a verified copy has this one or a later one. */
export const firstCopyGeneration = 2;

export interface ClassSettings {
  readonly generation: number;
  /** Null for a flat index. */
  readonly shape: GraphShape | null;
  readonly shards: number;
}

export interface ClassRecord {
  readonly current: ClassSettings;
  /** The class that the documents are being copied to. */
  readonly next?: (ClassSettings & { readonly conditions: string }) | undefined;
  /** No class has a later generation. */
  readonly lastGeneration: number;
  /** Whether a repair has found that the graph is split. */
  readonly isSplit?: boolean | undefined;
  /** The instances whose replicas have passed a check since their crash: the launch that was checked, by name. */
  readonly checkedLaunches?: Readonly<Record<string, number>> | undefined;
  /** Why the last attempt to rebuild has failed. */
  readonly failure?: string | undefined;
}

/** The parts of Weaviate's schema that the node reads. */
export interface ClassDefinition {
  class: string;
  replicationConfig: { factor: number };
  shardingConfig: { desiredCount: number };
  vectorIndexType: string;
  vectorIndexConfig: { ef?: number; maxConnections?: number; efConstruction?: number; bq?: { enabled: boolean } };
  vectorConfig?: object;
}

export function toClassName(uid: string, generation: number): string {
  return `Documents_${uid}${generation === 0 ? "" : `_${generation}`}`;
}

/** Returns undefined for a class that is not a collection. */
export function parseClassName(name: string): { uid: string; generation: number } | undefined {
  const [, uid, generation = "0"] = /^Documents_([^_]+)(?:_(\d+))?$/.exec(name) ?? [];
  return uid === undefined ? undefined : { uid, generation: Number(generation) };
}

/** Whether a class has been replaced by a verified copy, or is an abandoned copy. */
export function isSuperseded(generation: number, record: ClassRecord | undefined): boolean {
  if (record === undefined || generation > record.lastGeneration || generation === record.next?.generation)
    return false;
  const current = record.current.generation;
  return generation !== current && Math.max(generation, current) >= firstCopyGeneration;
}

export function needsRebuild({ current, isSplit }: ClassRecord, { index }: VectorSettings): boolean {
  return current.generation === 0 || isSplit === true || !isDeepStrictEqual(current.shape, index.shape);
}

/** Reads the settings of a class that an earlier release has created. */
export function describeClass({ vectorIndexType, vectorIndexConfig, shardingConfig }: ClassDefinition): ClassSettings {
  const { maxConnections: m = 0, efConstruction = 0, bq } = vectorIndexConfig;
  const shape = vectorIndexType === "flat" ? null : { m, efConstruction, binary: bq?.enabled === true };
  return { generation: 0, shape, shards: shardingConfig.desiredCount };
}

/** Whether the class keeps groups of equal vectors apart, as `duplicates.ts` describes. */
export function spreadsDuplicates({ generation, shape }: ClassSettings): boolean {
  return generation > 0 && shape !== null;
}

const distances = { cosine: "cosine", dot: "dot", l2: "l2-squared" } as const;

export function defineClass(
  collection: Collection,
  { generation, shape, shards }: ClassSettings,
  { factor, ef }: { factor: number; ef: number },
): object {
  const exact = { tokenization: "field", indexFilterable: true, indexSearchable: false };
  const graph = shape && { maxConnections: shape.m, efConstruction: shape.efConstruction, ef };
  return {
    class: toClassName(collection.uid, generation),
    vectorizer: "none",
    vectorIndexType: shape === null ? "flat" : "hnsw",
    vectorIndexConfig: { distance: distances[collection.distance], ...graph, bq: { enabled: shape?.binary === true } },
    shardingConfig: { desiredCount: shards },
    // An object is deleted only when it is obsolete, so a deletion always wins.
    replicationConfig: { factor, asyncEnabled: true, deletionStrategy: "DeleteOnConflict" },
    invertedIndexConfig: { stopwords: { preset: "none" } },
    properties: [
      // The ID in hexadecimal, because Weaviate trims text and sorts it without regard to case.
      { name: "key", dataType: ["text"], ...exact },
      // The stored value, up to its vector.
      { name: "head", dataType: ["text"], ...exact, indexFilterable: false },
      { name: "terms", dataType: ["text[]"], ...exact },
      {
        name: "keywords",
        dataType: ["text"],
        tokenization: "whitespace",
        indexFilterable: false,
        indexSearchable: true,
      },
      { name: "bytes", dataType: ["int"] },
      { name: "vectors", dataType: ["int"] },
      ...(generation === 0 ? [] : [{ name: "bucket", dataType: ["text"], ...exact }]),
    ],
  };
}

/** The name of the flat index that has the true vectors of displaced objects. */
export const exactIndex = "exact";

/** Weaviate accepts a named index beside the default one only as an update. */
export function addExactIndex(definition: ClassDefinition, { distance }: Collection): ClassDefinition {
  const index = {
    vectorizer: { none: {} },
    vectorIndexType: "flat",
    vectorIndexConfig: { distance: distances[distance] },
  };
  return { ...definition, vectorConfig: { [exactIndex]: index } };
}
