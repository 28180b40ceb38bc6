/**
 * The format of an export, in JSON Lines: `{format, collection}`, one line per document, and `{end: {documents}}`. A file
 * without the last line is truncated.
 */
import * as z from "zod";
import { ApiProblem } from "../../../http/problem.ts";
import { maxDocumentBytes } from "../input/batch-splitter.ts";
import { parseJsonBody, sparseVectorsField, toFaults, vectorName } from "../input/fields.ts";
import { maxDimension } from "../input/vector.ts";
import type { Collection } from "../types.ts";

export interface Line {
  /** Starts at 1. */
  readonly number: number;
  readonly bytes: Buffer;
  /** False if the file ends without a line break after it. */
  readonly isTerminated: boolean;
}

const header = z.strictObject({
  format: z.literal(1, "must be 1; the first line must be the header of an export"),
  collection: z
    .strictObject({
      name: z.string().optional(),
      dimension: z.int().min(0).max(maxDimension),
      distance: z.enum(["cosine", "dot", "l2"]),
      embedding_model: z.string().min(1).max(256).nullable(),
      vector_name: vectorName.optional(),
      sparse_vectors: sparseVectorsField.optional(),
    })
    .refine(({ dimension, sparse_vectors: sparse = {} }) => dimension > 0 || Object.keys(sparse).length > 0, {
      path: ["dimension"],
      error: "must be at least 1 if there are no sparse vectors",
    }),
});

const trailer = z.strictObject({ end: z.strictObject({ documents: z.int().min(0) }) });

/** The header and the trailer are parsed on the main thread. */
const maxEnvelopeBytes = 32_768;

export function formatHeader({ name, dimension, distance, ...rest }: Collection): string {
  const names = {
    embedding_model: rest.embeddingModel,
    vector_name: rest.vectorName,
    sparse_vectors: rest.sparseVectors,
  };
  const collection = { name, dimension, distance, ...names };
  return `${JSON.stringify({ format: 1, collection })}\n`;
}

export function formatTrailer(documents: number): string {
  return `${JSON.stringify({ end: { documents } })}\n`;
}

export function parseHeader(line: Line): Omit<Collection, "name" | "uid" | "createdAt"> {
  const { dimension, distance, ...names } = parseLine(header, line, "header").collection;
  return {
    dimension,
    distance,
    embeddingModel: names.embedding_model,
    vectorName: names.vector_name,
    sparseVectors: names.sparse_vectors,
  };
}

/** Returns the number of documents, or undefined if the line is not a trailer. */
export function parseTrailer(line: Line): number | undefined {
  const isTrailer = /^\s*\{\s*"end"/.test(line.bytes.toString("latin1", 0, 32));
  return isTrailer ? parseLine(trailer, line, "trailer").end.documents : undefined;
}

function parseLine<Schema extends z.ZodType>(schema: Schema, { number, bytes }: Line, name: string): z.output<Schema> {
  if (bytes.length > maxEnvelopeBytes) throw invalidLine(number, `is too long for the ${name} of an export`);
  let value: unknown;
  try {
    value = parseJsonBody(bytes);
  } catch (error) {
    throw invalidLine(number, (error as Error).message.replace(/^body: /, ""));
  }
  const result = schema.safeParse(value);
  if (result.success) return result.data;
  const [fault] = toFaults(result.error);
  throw invalidLine(number, [fault?.field, fault?.message].filter(Boolean).join(": "));
}

export function invalidLine(line: number, message: string): ApiProblem {
  return new ApiProblem("invalid-request", `line ${line}: ${message}`, { members: { line } });
}

/** Skips blank lines. */
export async function* splitLines(chunks: AsyncIterable<Buffer>): AsyncGenerator<Line, void> {
  let pieces: Buffer[] = [];
  let length = 0;
  let number = 1;
  for await (const chunk of chunks) {
    for (let start = 0; start < chunk.length;) {
      const end = chunk.indexOf("\n", start);
      const piece = chunk.subarray(start, end === -1 ? chunk.length : end);
      if ((length += piece.length) > maxDocumentBytes)
        throw invalidLine(number, `has more than ${maxDocumentBytes} bytes`);
      pieces.push(piece);
      if (end === -1) break;
      const bytes = Buffer.concat(pieces);
      if (!isBlank(bytes)) yield { number, bytes, isTerminated: true };
      pieces = [];
      length = 0;
      number += 1;
      start = end + 1;
    }
  }
  const bytes = Buffer.concat(pieces);
  if (!isBlank(bytes)) yield { number, bytes, isTerminated: false };
}

function isBlank(bytes: Buffer): boolean {
  return bytes.every((byte) => byte === 0x20 || byte === 0x09 || byte === 0x0d);
}
