/** The types that the API, the store and the search index share. */

export type { Bound, Filter, Scalar } from "@quorumkit/schema/internal/workloads/vectors/filter.ts";

export type Distance = "cosine" | "dot" | "l2";

export interface Collection {
  readonly name: string;
  /** Distinguishes the collection from an earlier one with the same name. */
  readonly uid: string;
  readonly dimension: number;
  readonly distance: Distance;
  /** Null if the node does not embed text for this collection. */
  readonly embeddingModel: string | null;
  /** What Qdrant's clients call the vector, if it has a name. */
  readonly vectorName?: string | undefined;
  readonly createdAt: string;
  /** Set until an import has stored all documents. Until then, the collection can only be deleted. */
  readonly isImporting?: true;
}

/** How a response presents documents. */
export interface DocumentView {
  readonly includeVector: boolean;
  /** Renders the vector as in the store, which is much cheaper for a caller that parses the result again. */
  readonly encodesVector?: true;
  /** The `/vectors` routes call the metadata `payload`. */
  readonly metadataField: "metadata" | "payload";
}

/** Which documents a keyword search finds: those with any word of the query, with all of them, or with them in a row. */
export type KeywordMatch = "any" | "all" | "phrase";

export type SearchMode = "vector" | "keyword" | "hybrid";
