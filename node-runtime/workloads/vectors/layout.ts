/**
 * The workload's keys and values in the store (format version 4):
 * - `vectors/collections/NAME`: `{format, uid, dimension, distance, embedding_model, vector_name?, sparse_vectors?,
 *   payload_indexes?, created_at, importing?}`. With sparse vectors, `format` is 2, which releases that would drop them reject
 * - `vectors/aliases/all`: `{format, aliases: [[ALIAS, COLLECTION]]}`. With one key, a reader never sees a part of a change
 * - `vectors/documents/UID/ID`: `{content | content_zstd, metadata, sparse?, vector}`; a vector is little-endian float32 in
 *   base64, and a sparse one has its indices as uint32 before that.
 *   With Weaviate, the value is later replaced by `@REVISION:DIGEST`. Version 1 is the same without such references
 * - `vectors/dropped/UID`: marks a deleted collection whose documents still have to be removed
 * - `vectors/weaviate/`: see `weaviate/records.ts`
 */
import { zstdCompressSync, zstdDecompressSync } from "node:zlib";
import * as z from "zod";
import { StoreFormatError } from "../../store/errors.ts";
import type { Entry } from "../../store/store.ts";
import { parseExact, stringifyExact } from "./exact-json.ts";
import type { Collection, SparseVector } from "./types.ts";

/** The version that all nodes need before a collection may have sparse vectors. */
export const sparseFormat = 4;

export const aliasesKey = "vectors/aliases/all";
export const collectionsPrefix = "vectors/collections/";
export const documentsPrefix = "vectors/documents/";
export const droppedPrefix = "vectors/dropped/";

export function collectionKey(name: string): string {
  return collectionsPrefix + name;
}

/** Without an ID, returns the prefix of the collection's documents. */
export function documentKey(uid: string, id = ""): string {
  return `${documentsPrefix}${uid}/${id}`;
}

export function parseDocumentKey(key: string, prefix = documentsPrefix): { uid: string; id: string } {
  const slash = key.indexOf("/", prefix.length);
  return { uid: key.slice(prefix.length, slash), id: key.slice(slash + 1) };
}

const storedCollection = z.object({
  format: z.literal([1, 2]),
  uid: z.string().regex(/^[0-9a-f]{16}$/),
  dimension: z.int().min(0),
  distance: z.enum(["cosine", "dot", "l2"]),
  embedding_model: z.string().nullable(),
  vector_name: z.string().optional(),
  sparse_vectors: z.record(z.string(), z.object({ modifier: z.literal("idf").optional() })).optional(),
  payload_indexes: z.record(z.string(), z.string()).optional(),
  created_at: z.string(),
  importing: z.literal(true).optional(),
});

export function encodeCollection({
  uid,
  dimension,
  distance,
  embeddingModel,
  vectorName,
  sparseVectors,
  payloadIndexes,
  createdAt,
  isImporting,
}: Collection): string {
  return JSON.stringify({
    format: sparseVectors === undefined ? 1 : 2,
    uid,
    dimension,
    distance,
    embedding_model: embeddingModel,
    vector_name: vectorName,
    sparse_vectors: sparseVectors,
    payload_indexes: payloadIndexes,
    created_at: createdAt,
    importing: isImporting,
  });
}

/** @throws StoreFormatError if a newer release wrote the collection */
export function decodeCollection({ key, value }: Pick<Entry, "key" | "value">): Collection {
  const name = key.slice(collectionsPrefix.length);
  const { data } = storedCollection.safeParse(JSON.parse(value));
  if (data === undefined) {
    throw new StoreFormatError(`collection ${name} has a format that this release cannot read; upgrade the node`);
  }
  const { uid, dimension, distance, embedding_model: embeddingModel, created_at: createdAt } = data;
  const optional = {
    ...(data.vector_name !== undefined && { vectorName: data.vector_name }),
    ...(data.sparse_vectors && { sparseVectors: data.sparse_vectors }),
    ...(data.payload_indexes && { payloadIndexes: data.payload_indexes }),
    ...(data.importing && { isImporting: true as const }),
  };
  return { name, uid, dimension, distance, embeddingModel, createdAt, ...optional };
}

const storedAliases = z.object({ format: z.literal(1), aliases: z.array(z.tuple([z.string(), z.string()])) });

export function encodeAliases(aliases: ReadonlyMap<string, string>): string {
  return JSON.stringify({ format: 1, aliases: [...aliases] });
}

/**
 * @param value undefined if the key does not exist
 * @throws StoreFormatError if a newer release wrote the aliases
 */
export function decodeAliases(value: string | undefined): ReadonlyMap<string, string> {
  if (value === undefined) return new Map();
  const { data } = storedAliases.safeParse(JSON.parse(value));
  if (data !== undefined) return new Map(data.aliases);
  throw new StoreFormatError("the aliases have a format that this release cannot read; upgrade the node");
}

export interface StoredDocument {
  /** Bytes if the content is compressed. */
  readonly content: string | Uint8Array | null;
  /** JSON text. */
  readonly metadata: string;
  readonly vector: Float32Array | null;
  /** The results of {@link encodeSparse}, by name. Undefined if there are none. */
  readonly sparse?: Readonly<Record<string, string>> | undefined;
}

/** Leaves space for an embedding below the store's limit of 1 MiB per value. */
const maxDocumentBytes = 1_000_000;

/** Returns an error message if the store cannot hold the document. */
export function checkSize(document: StoredDocument): string | undefined {
  if (estimateBytes(document) < maxDocumentBytes / 8) return undefined;
  const bytes = Buffer.byteLength(encodeDocument(document));
  return bytes > maxDocumentBytes
    ? `has ${bytes} bytes when stored, more than the limit of ${maxDocumentBytes}`
    : undefined;
}

/** Escapes can make the stored value up to six times as large. */
export function estimateBytes({ content, metadata, vector, sparse = {} }: StoredDocument): number {
  const sparseBytes = Object.entries(sparse).reduce((sum, [name, { length }]) => sum + name.length + length, 0);
  return Buffer.byteLength(content ?? "") + metadata.length + 6 * (vector?.length ?? 0) + sparseBytes;
}

const minCompressedBytes = 1024;

/** Returns the content unchanged if compression is off, or would not outweigh base64. */
export function compressContent(content: string | null, isEnabled: boolean): StoredDocument["content"] {
  if (content === null || !isEnabled) return content;
  const bytes = Buffer.byteLength(content);
  if (bytes < minCompressedBytes) return content;
  const compressed = zstdCompressSync(content);
  // The copy has a buffer of its own, which matters when it is sent to another thread.
  return (compressed.length * 4) / 3 < bytes ? new Uint8Array(compressed) : content;
}

export function readContent(content: StoredDocument["content"]): string | null {
  return content instanceof Uint8Array ? zstdDecompressSync(content).toString() : content;
}

export function encodeDocument({ content, metadata, vector, sparse }: StoredDocument): string {
  const text =
    content instanceof Uint8Array ? `"content_zstd":"${toBase64(content)}"` : `"content":${JSON.stringify(content)}`;
  const named = sparse === undefined ? "" : `,"sparse":${JSON.stringify(sparse)}`;
  return `{${text},"metadata":${metadata}${named},"vector":${encodeVector(vector)}}`;
}

/** Returns JSON text. */
export function encodeVector(vector: Float32Array | null): string {
  return vector === null ? "null" : `"${toBase64(vector)}"`;
}

export function decodeVector(base64: string | null): Float32Array | null {
  return base64 === null ? null : toVector(Buffer.from(base64, "base64"));
}

export function encodeSparse({ indices, values }: SparseVector): string {
  return Buffer.concat([toBytes(indices), toBytes(values)]).toString("base64");
}

export function decodeSparse(base64: string): SparseVector {
  const { buffer, byteOffset, length } = toVector(Buffer.from(base64, "base64"));
  return {
    indices: new Uint32Array(buffer, byteOffset, length / 2),
    values: new Float32Array(buffer, byteOffset + 2 * length, length / 2),
  };
}

/** Returns the metadata both as text and parsed. */
export function decodeDocument(value: string): StoredDocument & { readonly fields: Record<string, unknown> } {
  const stored = JSON.parse(value) as {
    content?: string | null;
    content_zstd?: string;
    metadata: Record<string, unknown>;
    sparse?: Record<string, string>;
    vector: string | null;
  };
  const rounded = JSON.stringify(stored.metadata);
  // The metadata is much shorter than the value, and shows whether a number may have been rounded.
  const fields = /\d{16}|\de\+/.test(rounded) ? (parseExact(value) as typeof stored).metadata : stored.metadata;
  return {
    content: stored.content_zstd === undefined ? (stored.content ?? null) : Buffer.from(stored.content_zstd, "base64"),
    metadata: fields === stored.metadata ? rounded : stringifyExact(fields),
    fields,
    ...(stored.sparse && { sparse: stored.sparse }),
    vector: decodeVector(stored.vector),
  };
}

/** Shares the memory if it is aligned. */
export function toVector(bytes: Uint8Array): Float32Array {
  const aligned = bytes.byteOffset % 4 === 0 ? bytes : new Uint8Array(bytes);
  return new Float32Array(aligned.buffer, aligned.byteOffset, aligned.byteLength / 4);
}

export function toBytes(view: ArrayBufferView): Buffer {
  return Buffer.from(view.buffer, view.byteOffset, view.byteLength);
}

function toBase64(view: ArrayBufferView): string {
  return toBytes(view).toString("base64");
}
