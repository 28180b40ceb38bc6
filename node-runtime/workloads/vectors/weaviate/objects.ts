/**
 * Maps documents to Weaviate's objects. Each revision of a document is an object of its own that never changes, so Weaviate's
 * clock-based conflict resolution cannot lose a write.
 */
import { hash } from "node:crypto";
import { readContent, type decodeDocument, toBytes } from "../layout.ts";
import { tokenize } from "../tokenizer.ts";
import { exactIndex, toClassName } from "./classes.ts";
import { encodeId, listTerms, toKeyword } from "./filters.ts";
import { tokenizeFormat2 } from "./format-2-tokenizer.ts";
import type { BatchObject, SearchResult } from "./generated/messages.ts";

/** One revision of a document. */
export interface Version {
  readonly id: string;
  readonly revision: number;
}

/** 80 bits of the ID's hash, and 48 bits of the revision. */
export function toUuid({ id, revision }: Version): string {
  const hex = hash("sha256", id, "hex");
  const suffix = revision.toString(16).padStart(12, "0");
  return `${hex.slice(0, 8)}-${hex.slice(8, 12)}-${hex.slice(12, 16)}-${hex.slice(16, 20)}-${suffix}`;
}

export function joinKeywords(tokens: readonly string[]): string {
  return tokens.map(toKeyword).join(" ");
}

const vectorMember = ',"vector":';

export interface VersionedValue extends Version {
  readonly value: string;
}

/** Where a vector is in the graph, in a class that spreads duplicates. */
export interface Position {
  readonly bucket: string;
  readonly displaced?: Float32Array;
}

/** @param version its value as in the store */
export function toObject(
  { uid, generation }: { uid: string; generation: number },
  version: VersionedValue,
  { content, fields, vector }: ReturnType<typeof decodeDocument>,
  position?: Position,
): BatchObject {
  const { value } = version;
  const split = generation === 0 ? tokenizeFormat2 : tokenize;
  const properties = {
    key: { string_value: encodeId(version.id) },
    head: { string_value: value.slice(0, value.lastIndexOf(vectorMember)) },
    keywords: { string_value: joinKeywords(split(readContent(content) ?? "")) },
    bytes: { number_value: Buffer.byteLength(value) },
    vectors: { number_value: Number(vector !== null) },
    ...(position && { bucket: { string_value: position.bucket } }),
  };
  return {
    collection: toClassName(uid, generation),
    uuid: toUuid(version),
    ...(vector && { vector_bytes: toBytes(position?.displaced ?? vector) }),
    ...(vector && position?.displaced && { vectors: [{ name: exactIndex, vector_bytes: toBytes(vector) }] }),
    properties: {
      non_ref_properties: { fields: Object.entries(properties).map(([key, each]) => ({ key, value: each })) },
      text_array_properties: [{ prop_name: "terms", values: listTerms(fields) }],
    },
  };
}

/** Returns about the size of an object in a request. */
export function measureObject({ vector_bytes: vector, vectors, properties }: BatchObject): number {
  const texts = properties?.non_ref_properties?.fields?.map(({ value }) => value?.string_value ?? "") ?? [];
  const terms = properties?.text_array_properties?.[0]?.values ?? [];
  return [vector ?? "", vectors?.[0]?.vector_bytes ?? "", ...texts, ...terms].reduce(
    (sum, each) => sum + Buffer.byteLength(each),
    0,
  );
}

export function readProperty({ properties }: SearchResult, name: string): string {
  return properties.non_ref_props.fields.find(({ key }) => key === name)?.value.text_value ?? "";
}

/** Needs the property `key`. */
export function readVersion(result: SearchResult): Version {
  const id = Buffer.from(readProperty(result, "key"), "hex").toString();
  return { id, revision: Number.parseInt(result.metadata.id.slice(-12), 16) };
}

/** Returns the value as it was in the store, if the result has the property `head` and the vector. */
export function readValue(result: SearchResult): string {
  const { vector_bytes: indexed, vectors } = result.metadata;
  const vector = vectors.find(({ vector_bytes: bytes }) => bytes.length > 0)?.vector_bytes ?? indexed;
  return `${readProperty(result, "head")}${vectorMember}${vector.length === 0 ? "null" : `"${vector.toString("base64")}"`}}`;
}
