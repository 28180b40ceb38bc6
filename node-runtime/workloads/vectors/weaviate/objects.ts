/**
 * Maps collections to Weaviate's classes, and documents to its objects (format version 2). Each revision of a document is an
 * object of its own that never changes, so Weaviate's clock-based conflict resolution cannot lose a write.
 */
import { hash } from "node:crypto";
import { decodeDocument, readContent, toBytes } from "../layout.ts";
import type { VectorSettings } from "../settings.ts";
import { tokenize } from "../tokenizer.ts";
import type { Collection } from "../types.ts";
import { listTerms } from "./filters.ts";
import type { BatchObject, SearchResult } from "./generated/messages.ts";

/** One revision of a document. */
export interface Version {
  readonly id: string;
  readonly revision: number;
}

const classPrefix = "Documents_";

export function toClassName(uid: string): string {
  return classPrefix + uid;
}

/** Returns undefined for a class that is not a collection. */
export function parseClassName(name: string): string | undefined {
  return name.startsWith(classPrefix) ? name.slice(classPrefix.length) : undefined;
}

const distances = { cosine: "cosine", dot: "dot", l2: "l2-squared" } as const;

export function defineClass(
  collection: Collection,
  { index, search, weaviate }: VectorSettings,
  factor: number,
): object {
  const exact = { tokenization: "field", indexFilterable: true, indexSearchable: false };
  const { shape } = index;
  const graph = shape && { maxConnections: shape.m, efConstruction: shape.efConstruction, ef: search.ef };
  return {
    class: toClassName(collection.uid),
    vectorizer: "none",
    vectorIndexType: shape === null ? "flat" : "hnsw",
    vectorIndexConfig: { distance: distances[collection.distance], ...graph, bq: { enabled: shape?.binary === true } },
    shardingConfig: { desiredCount: weaviate.shards },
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
    ],
  };
}

/** 80 bits of the ID's hash, and 48 bits of the revision. */
export function toUuid({ id, revision }: Version): string {
  const hex = hash("sha256", id, "hex");
  const suffix = revision.toString(16).padStart(12, "0");
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${suffix}`;
}

export function encodeId(id: string): string {
  return Buffer.from(id).toString("hex");
}

/** Longer words are cut in documents and in queries alike. */
const maxKeywordLength = 128;

export function joinKeywords(tokens: readonly string[]): string {
  return tokens.map((token) => token.slice(0, maxKeywordLength).toWellFormed()).join(" ");
}

const vectorMember = ',"vector":';

/** @param value as in the store */
export function toObject(uid: string, version: Version, value: string): BatchObject {
  const { content, fields, vector } = decodeDocument(value);
  const properties = {
    key: { string_value: encodeId(version.id) },
    head: { string_value: value.slice(0, value.lastIndexOf(vectorMember)) },
    keywords: { string_value: joinKeywords(tokenize(readContent(content) ?? "")) },
    bytes: { number_value: Buffer.byteLength(value) },
    vectors: { number_value: Number(vector !== null) },
  };
  return {
    collection: toClassName(uid),
    uuid: toUuid(version),
    ...(vector === null ? {} : { vector_bytes: toBytes(vector) }),
    properties: {
      non_ref_properties: { fields: Object.entries(properties).map(([key, each]) => ({ key, value: each })) },
      text_array_properties: [{ prop_name: "terms", values: listTerms(fields) }],
    },
  };
}

/** Returns about the size of an object in a request. */
export function measureObject({ vector_bytes: vector, properties }: BatchObject): number {
  const texts = properties?.non_ref_properties?.fields?.map(({ value }) => value?.string_value ?? "") ?? [];
  const terms = properties?.text_array_properties?.[0]?.values ?? [];
  return [vector ?? "", ...texts, ...terms].reduce((sum, each) => sum + Buffer.byteLength(each), 0);
}

function readProperty({ properties }: SearchResult, name: string): string {
  return properties.non_ref_props.fields.find(({ key }) => key === name)?.value.text_value ?? "";
}

/** Needs the property `key`. */
export function readVersion(result: SearchResult): Version {
  const id = Buffer.from(readProperty(result, "key"), "hex").toString();
  return { id, revision: Number.parseInt(result.metadata.id.slice(-12), 16) };
}

/** Returns the value as it was in the store, if the result has the property `head` and the vector. */
export function readValue(result: SearchResult): string {
  const { vector_bytes: vector } = result.metadata;
  return `${readProperty(result, "head")}${vectorMember}${vector.length === 0 ? "null" : `"${vector.toString("base64")}"`}}`;
}
