/** Parses the bodies of requests that write documents. It needs no collection, so it can run in a worker thread. */
import { randomUUID } from "node:crypto";
import { isMap } from "@quorumkit/schema/internal/kit/maps.ts";
import * as z from "zod";
import { maxErrors } from "../../../http/error-handlers.ts";
import { checkShape } from "../../../http/json-body.ts";
import { findExcess } from "../../../common/json-shape.ts";
import { ApiProblem } from "../../../http/problem.ts";
import { checkSize, compressContent, toBytes, type StoredDocument } from "../layout.ts";
import { invalidBody } from "../problems.ts";
import * as fields from "./fields.ts";
import { parseMetadata } from "./metadata.ts";
import { parseSparseVectors, parseVector } from "./vector.ts";

const maxContentBytes = 512 * 1024;

const id = fields.documentId.describe("Default: a random UUID").nullish();

export const contentField = fields.text.refine(
  (content) => Buffer.byteLength(JSON.stringify(content)) <= maxContentBytes + 2,
  "must have at most 512 KiB as JSON; split the text into several documents",
);

const batchDocument = z.strictObject({
  id,
  content: contentField
    .describe("Text for keyword search. It is embedded if the collection has a model and there is no vector")
    .nullish(),
  metadata: fields.objectField.optional(),
  vector: fields.vectorField.optional(),
  sparse_vectors: fields.objectField
    .describe("`{indices, values}` for each name that the collection defines")
    .optional(),
});

export const writeBodies = {
  document: batchDocument.extend({ collection: fields.collectionField }),
  vector: z.strictObject({
    id,
    vector: fields.vectorField,
    payload: fields.objectField.optional(),
    collection: fields.collectionField,
  }),
  batch: z.strictObject({ documents: z.array(batchDocument), collection: fields.collectionField }),
};

const batchEnvelope = writeBodies.batch.extend({
  documents: z.custom<unknown[]>(Array.isArray, "must be an array of documents"),
});

/** `points` is an upsert of the Qdrant API. */
export type WriteKind = keyof typeof writeBodies | "points";

/** The field of the body that has the documents, if there are several. */
export const listFields: Partial<Record<WriteKind, string>> = { batch: "documents", points: "points" };

export interface ParseOptions {
  readonly kind: WriteKind;
  readonly maxBatchSize: number;
  readonly compression: boolean;
  /** Unless the valid documents are to be written, parsing stops after the first errors. */
  readonly partial?: boolean;
  /** Accepts a document with neither content nor a vector, which Qdrant's clients can create. */
  readonly allowsEmpty?: boolean;
}

export interface DocumentInput extends StoredDocument {
  /** The position in the request. */
  readonly index: number;
  readonly id: string;
  /** False if the ID was generated. */
  readonly hasId: boolean;
  /** What the request calls the vector. */
  readonly vectorName?: string;
  /** The ID in the request, if {@link id} is its normalized form. */
  readonly originalId?: string;
}

export interface DocumentError extends fields.FieldFault {
  readonly index: number;
  readonly id: string | null;
}

export interface ParsedWrite {
  readonly kind: WriteKind;
  readonly collection: string | undefined;
  /** Valid and invalid documents together. */
  readonly count: number;
  readonly documents: readonly DocumentInput[];
  readonly errors: readonly DocumentError[];
}

export type ParsedItems = Pick<ParsedWrite, "count" | "documents" | "errors">;

/** How an API writes documents. */
export interface WriteFormat {
  /** @throws ApiProblem */
  parseJson(text: Buffer): unknown;
  /** @throws ApiProblem */
  parseEnvelope(
    body: Buffer,
    options: ParseOptions,
  ): { collection?: string | undefined; documents: readonly unknown[] };
  /** The ID is null if the request has none. */
  parseItem(
    item: unknown,
    options: ParseOptions,
  ): { id: string | null } & (Omit<DocumentInput, "index" | "id" | "hasId"> | fields.FieldFault);
}

export const nativeFormat: WriteFormat = {
  parseJson: fields.parseExactBody,
  parseEnvelope: (body, { kind }) => {
    if (body.length > fields.smallBodyBytes) checkShape(body, fields.documentShape);
    const parsed = fields.parseExactBody(body);
    return kind === "document" || kind === "vector"
      ? { collection: fields.parseFields(writeBodies[kind], parsed).collection, documents: [parsed] }
      : fields.parseFields(batchEnvelope, parsed);
  },
  parseItem: (item, options) => ({
    id: isMap(item) && typeof item["id"] === "string" ? item["id"].slice(0, 512) : null,
    ...parseDocument(item, options),
  }),
};

/** @throws ApiProblem if the request as a whole is invalid */
export function parseWrite(body: Buffer, options: ParseOptions, format = nativeFormat): ParsedWrite {
  const { kind } = options;
  const { collection, documents: items } = format.parseEnvelope(body, options);
  requireBatchSize(listFields[kind] ?? "", items, options);
  return { kind, collection, ...parseItems(items, 0, options, format) };
}

/** @throws ApiProblem */
export function requireBatchSize(field: string, { length }: readonly unknown[], options: ParseOptions): void {
  if (length > options.maxBatchSize)
    throw invalidBody(field, `has ${length} items, more than ${describeBatchLimit(options)}`);
}

export function describeBatchLimit({ kind, maxBatchSize }: Pick<ParseOptions, "kind" | "maxBatchSize">): string {
  return kind === "points" ? `the limit of ${maxBatchSize}` : `vectors.writes.max_batch_size (${maxBatchSize})`;
}

/**
 * Parses a part of a large batch.
 * @param texts null for a document that is too large
 * @throws ApiProblem if one is not JSON
 */
export function parseBatchPart(
  texts: readonly (Uint8Array | null)[],
  first: number,
  options: ParseOptions,
  format = nativeFormat,
): ParsedItems {
  const items = texts.map((text, at) => {
    if (text === null || (text.length > fields.smallBodyBytes && findExcess(toBytes(text), fields.documentShape)))
      return tooLarge;
    try {
      return format.parseJson(toBytes(text));
    } catch (error) {
      throw invalidBody(`${listFields[options.kind]}[${first + at}]`, (error as Error).message.replace(/^body: /, ""));
    }
  });
  return parseItems(items, first, options, format);
}

const tooLarge: fields.FieldFault = { field: "", message: "is too large; split it into several documents" };

function parseItems(items: readonly unknown[], first: number, options: ParseOptions, format: WriteFormat): ParsedItems {
  const documents: DocumentInput[] = [];
  const errors: DocumentError[] = [];
  for (const [at, item] of items.entries()) {
    if (errors.length === maxErrors && options.partial !== true) break;
    const index = first + at;
    const result = item === tooLarge ? { id: null, ...tooLarge } : format.parseItem(item, options);
    const excess = "message" in result ? undefined : checkSize(result);
    if ("message" in result) errors.push({ index, ...result });
    else if (excess !== undefined) errors.push({ index, id: result.id, field: "", message: excess });
    else documents.push({ index, ...result, id: result.id ?? randomUUID(), hasId: result.id !== null });
  }
  return { count: items.length, documents, errors };
}

/** @param item already checked against its schema, unless it is part of a batch */
function parseDocument(
  item: unknown,
  { kind, compression, allowsEmpty }: ParseOptions,
): StoredDocument | fields.FieldFault {
  const { error } = kind === "batch" ? batchDocument.safeParse(item) : {};
  const [fault] = error === undefined ? [] : fields.toFaults(error);
  if (fault !== undefined) return fault;
  const given = item as z.output<typeof batchDocument> & { payload?: unknown };
  const metadataField = kind === "vector" ? "payload" : "metadata";
  const metadata = parseMetadata(given[metadataField]);
  if (typeof metadata !== "string") return { ...metadata, field: metadataField + metadata.field };
  const vector = kind !== "vector" && (given.vector ?? null) === null ? null : parseVector(given.vector);
  if (vector !== null && "message" in vector) return { ...vector, field: `vector${vector.field}` };
  const named = given.sparse_vectors ?? {};
  if (!isMap(named))
    return { field: "sparse_vectors", message: `must be an object, got ${fields.describeValue(named)}` };
  const sparse = parseSparseVectors(Object.entries(named));
  if ("message" in sparse) return { ...sparse, field: `sparse_vectors${sparse.field}` };
  const content = given.content ?? null;
  if (content === null && vector === null && sparse.sparse === undefined && allowsEmpty !== true)
    return { field: "content", message: "is required if there is no vector" };
  return { content: compressContent(content, compression), metadata, vector, ...sparse };
}

/** Describes an error like a field error of the rest of the API, and adds the document's position and ID. */
export function describeError(
  { index, id, field, message }: DocumentError,
  kind: WriteKind,
): DocumentError & { in: string } {
  const list = listFields[kind];
  const path = list === undefined ? field : [`${list}[${index}]`, field].filter((step) => step !== "").join(".");
  return { in: "body", field: path, message, index, id };
}

export function rejectDocuments(
  errors: readonly DocumentError[],
  { kind, count }: ParsedWrite,
  code: "invalid-request" | "forbidden",
): ApiProblem {
  const described = errors.slice(0, maxErrors).map((error) => describeError(error, kind));
  const first = described.slice(0, 3).map(({ field, message }) => `body ${field}: ${message}`);
  const number = errors.length < maxErrors ? String(errors.length) : `at least ${errors.length}`;
  const hint = errors.length < count ? " (add ?partial=true to write the valid ones)" : "";
  const summary = kind === "batch" ? [`${number} of ${count} documents are invalid, and none was written${hint}`] : [];
  return new ApiProblem(code, [...summary, ...first].join("; "), { members: { errors: described } });
}
