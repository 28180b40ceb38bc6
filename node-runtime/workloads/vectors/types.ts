/** The types that the API, the store and the search index share. */

export type {
  Bound,
  FieldCondition,
  Filter,
  KeywordMatch,
  Scalar,
} from "@quorumkit/schema/internal/workloads/vectors/filter.ts";

export type Distance = "cosine" | "dot" | "l2";

export interface Collection {
  readonly name: string;
  /** Distinguishes the collection from an earlier one with the same name. */
  readonly uid: string;
  /** 0 if the collection has only sparse vectors. */
  readonly dimension: number;
  readonly distance: Distance;
  /** Null if the node does not embed text for this collection. */
  readonly embeddingModel: string | null;
  /** What Qdrant's clients call the vector, if it has a name. */
  readonly vectorName?: string | undefined;
  /** By name. Undefined if there are none. */
  readonly sparseVectors?: Readonly<Record<string, { readonly modifier?: "idf" | undefined }>> | undefined;
  /** The fields for which Qdrant's clients have created an index, with its type. They have no effect. */
  readonly payloadIndexes?: Readonly<Record<string, string>> | undefined;
  readonly createdAt: string;
  /** Set until an import has stored all documents. Until then, the collection can only be deleted. */
  readonly isImporting?: true;
}

/** How a response presents documents. */
export interface DocumentView {
  readonly includeVector: boolean;
  /** Renders the vector as in the store, which is much cheaper for a caller that parses the result again. */
  readonly encodesVector?: true;
  /** Renders only the ID and the scores. */
  readonly omitsBody?: true;
  /** The `/vectors` routes call the metadata `payload`. */
  readonly metadataField: "metadata" | "payload";
}

export type SearchMode = "vector" | "keyword" | "hybrid";

/** The indices are distinct and ascending. */
export interface SparseVector {
  readonly indices: Uint32Array;
  readonly values: Float32Array;
}
