/** Schemas and helpers that the request parsers share. */
import { isUtf8 } from "node:buffer";
import * as z from "zod";
// Using `z.core` as a value would add all of zod, with every locale, to the bundle.
import { toDotPath } from "zod/v4/core";
import { invalidFields } from "../../../http/error-handlers.ts";
import { checkShape, decodeJsonText } from "../../../http/json-body.ts";
import { hasLongInteger, parseExact } from "../exact-json.ts";
import { consistencyLevels } from "../read-barrier.ts";

export { describeValue } from "@quorumkit/schema/internal/workloads/vectors/filter.ts";

export interface FieldFault {
  readonly field: string;
  readonly message: string;
}

export const collectionName = z
  .string()
  .regex(
    /^[A-Za-z0-9][A-Za-z0-9._-]{0,254}$/,
    "must be 1 to 255 letters, digits, dots, hyphens and underscores, and start with a letter or digit",
  );

export const collectionField = collectionName.describe("Default: the collection named `default`").optional();

export const consistencyField = z
  .enum(consistencyLevels)
  .describe("`quorum` and `all` see every acknowledged write; `one` may not. Default: vectors.read_consistency")
  .optional();

/** A lone surrogate has no UTF-8 encoding, so it could not be stored unchanged. */
export const text = z.string().refine((value) => value.isWellFormed(), "must not contain a lone surrogate");

export const vectorName = text.max(200);

export const maxSparseVectors = 16;

/** The definitions of a collection's sparse vectors. */
export const sparseVectorsField = z
  .record(vectorName, z.strictObject({ modifier: z.literal("idf").optional() }))
  .refine((all) => Object.keys(all).length <= maxSparseVectors, `must have at most ${maxSparseVectors} names`)
  .describe("By name. `idf` weights the indices of a query by their inverse document frequency");

export const documentId = text
  .min(1, "must not be empty")
  .refine((id) => Buffer.byteLength(id) <= 512, "must have at most 512 bytes")
  .refine((id) => !/\p{Cc}/u.test(id), "must not contain control characters")
  // Clients resolve these as path segments, so the document could not be read.
  .refine((id) => id !== "." && id !== "..", 'must not be "." or ".."')
  .meta({
    description: "At most 512 bytes",
    pattern: String.raw`^[^\x00-\x1f\x7f-\x9f]+$`,
    not: { enum: [".", ".."] },
  });

/** These fields have parsers of their own, which are faster or locate faults more precisely. */
export const vectorField = z.custom<unknown>().meta({ type: "array", items: { type: "number" } });
export const objectField = z.custom<unknown>().meta({ type: "object", additionalProperties: true });

/** A larger text is a single document, so it can have only the values of its vectors and its metadata. */
export const smallBodyBytes = 1024 * 1024;
export const documentShape = { values: 300_000 };

/**
 * Parses the body only once if it is valid.
 * @throws ApiProblem that locates the syntax error
 */
export function parseJsonBody(body: Buffer): unknown {
  try {
    if (isUtf8(body)) return JSON.parse(body.toString());
  } catch {
    // The next step accepts a byte order mark, and explains every other fault.
  }
  return JSON.parse(decodeJsonText(body));
}

/**
 * Like {@link parseJsonBody}, and returns integers beyond 2^53 as bigints.
 * @param values the limit for a body that has such an integer
 */
export function parseExactBody(body: Buffer, values = 1_000_000): unknown {
  if (!hasLongInteger(body.toString("latin1"))) return parseJsonBody(body);
  checkShape(body, { depth: 100, values });
  return parseExact(decodeJsonText(body));
}

export function toFaults({ issues }: z.ZodError): FieldFault[] {
  return issues.slice(0, 10).map(({ path, message }) => ({ field: toDotPath(path), message: message.slice(0, 300) }));
}

/** @throws ApiProblem */
export function parseFields<Schema extends z.ZodType>(schema: Schema, body: unknown): z.output<Schema> {
  const result = schema.safeParse(body);
  if (result.success) return result.data;
  throw invalidFields(toFaults(result.error).map((fault) => ({ in: "body", ...fault })));
}
