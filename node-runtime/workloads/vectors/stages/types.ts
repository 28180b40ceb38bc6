/** A search is a tree of stages. Each stage ranks the results of its `prefetch` stages, or the whole collection if it has none. */
import type { IndexQuery } from "../local-index/protocol.ts";
import type { Filter, KeywordMatch, SearchMode } from "../types.ts";

/** A ranking that the engine computes. */
export interface Similarity {
  readonly type: "similarity";
  readonly text: string | null;
  readonly vector: Float32Array | null;
  readonly sparse?: IndexQuery["sparse"];
  readonly mode?: SearchMode | undefined;
  readonly match?: KeywordMatch | undefined;
  readonly alpha?: number | undefined;
  readonly ef?: number | undefined;
  readonly exact?: boolean | undefined;
}

export interface Fusion {
  readonly type: "fusion";
  readonly method: "rrf" | "dbsf";
  /** The constant of `rrf`. */
  readonly k?: number | undefined;
  /** One for each prefetch stage. */
  readonly weights?: readonly number[] | undefined;
}

/** Sorts by the numbers and dates in a metadata field. Dates count as microseconds since the epoch. */
export interface Order {
  readonly type: "order";
  readonly field: string;
  readonly isDescending: boolean;
  /** Inclusive. */
  readonly start: number | bigint | undefined;
}

export interface Stage {
  readonly ranking: Similarity | Fusion | Order;
  readonly prefetch: readonly Stage[];
  /** It applies to the prefetch stages too. */
  readonly filter: Filter | null;
  readonly limit: number;
  /** The worst score to keep, or for Euclidean distance the greatest distance. It is ignored in the last stage. */
  readonly threshold?: number | undefined;
}

/** With groups, the last stage's `limit` counts the groups. */
export interface Grouping {
  readonly field: string;
  readonly size: number;
}

/** Its fields are also those of a result. */
export interface Ranked {
  readonly id: string;
  readonly score: number;
  readonly distance?: number | undefined;
  readonly order_value?: number | bigint | undefined;
  readonly group?: string | number | bigint | undefined;
}

/** Reads one collection within the limits of the request's API key. */
export interface StageSource {
  /** Returns the first matches in the order of their IDs. */
  listIds(filter: Filter | null, limit: number): Promise<string[]>;
  /** Yields the values of a field for those documents that still exist, in the given order. */
  readField(ids: readonly string[], field: string): AsyncIterable<{ id: string; values: FieldValues }>;
}

export interface FieldValues {
  readonly scalars: readonly unknown[];
  readonly dates: readonly number[];
}

export const maxStages = 32;

export function listStages(stage: Stage): Stage[] {
  return [stage, ...stage.prefetch.flatMap(listStages)];
}
