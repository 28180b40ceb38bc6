/** The messages between the node and the thread of its search index. */
import type { Collection, DocumentView, Filter, KeywordMatch, SparseVector } from "../types.ts";

export type { GraphShape } from "@quorumkit/schema/internal/workloads/vectors/memory.ts";

export interface DocumentChange {
  readonly id: string;
  /** The value in the store. Null if the document was deleted. */
  readonly value: string | null;
  readonly revision: number;
}

/** The store's documents with IDs from `start` (inclusive) to `end` (exclusive; null for no limit). */
export interface DocumentPage {
  readonly start: string;
  readonly end: string | null;
  readonly documents: readonly DocumentChange[];
}

export interface IndexQuery {
  readonly uid: string;
  readonly vector: Float32Array | null;
  /** Whether the vector is compared with every document instead of searched in the graph. */
  readonly exact?: boolean | undefined;
  /** If it is set, there is neither a vector nor text. */
  readonly sparse?: (SparseVector & { readonly name: string }) | undefined;
  readonly text: string | null;
  readonly match: KeywordMatch;
  readonly filter: Filter | null;
  readonly offset: number;
  readonly limit: number;
  /** How many documents are ranked at most. */
  readonly depth: number;
  readonly ef: number;
  /** The weight of the vector score if there is both a vector and text. */
  readonly alpha: number;
  readonly view: DocumentView;
  /** In milliseconds since the epoch. */
  readonly deadline: number;
  readonly allowsStale?: boolean;
}

export interface ListQuery {
  readonly uid: string;
  readonly filter: Filter | null;
  /** Lists the documents with greater IDs. */
  readonly after: string;
  readonly limit: number;
  /** In milliseconds since the epoch. */
  readonly deadline: number;
  /** Whether a replica that is catching up may respond. */
  readonly allowsStale?: boolean;
  /** Whether an error must not name documents, because they may belong to another tenant. */
  readonly hidesIds?: boolean;
}

export type CountQuery = Omit<ListQuery, "after" | "limit">;

export interface IndexTotals {
  readonly documents: number;
  /** The estimated memory of complete graphs. */
  readonly memoryBytes: number;
  /** The size of the documents in the store. */
  readonly storedBytes: number;
}

export interface CollectionStats extends IndexTotals {
  readonly collection: Collection;
  readonly vectors: number;
  /** Vectors that belong in a graph but are not in it yet. */
  readonly backlog: number;
  readonly rebuilding: boolean;
}

export interface IndexStats {
  readonly collections: readonly CollectionStats[];
  readonly diskBytes: number;
  /** What has happened since the previous call. */
  readonly events: readonly IndexEvent[];
}

export type IndexEvent =
  | { readonly type: "rebuilt"; readonly collection: string }
  | { readonly type: "warning"; readonly message: string };

/** usearch starts its threads for each call, which costs about as much as one search. */
export const queriesPerThread = 4;
