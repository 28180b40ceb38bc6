/** Parses the body of an upsert. It needs no collection, so it can run in a worker thread. */
import { isMap } from "@quorumkit/schema/internal/kit/maps.ts";
import * as z from "zod";
import { type DocumentInput, requireBatchSize, type WriteFormat } from "../input/documents.ts";
import { type FieldFault, maxSparseVectors, parseFields, toFaults } from "../input/fields.ts";
import { parseMetadata } from "../input/metadata.ts";
import { parseSparseVectors } from "../input/vector.ts";
import { compressContent } from "../layout.ts";
import { invalidBody } from "../problems.ts";
import { describeInvalidId, toDocumentId } from "./ids.ts";
import * as input from "./input.ts";
import { fromPayload } from "./payload.ts";

const upsertBody = z.strictObject({
  points: input.list.optional(),
  batch: z
    .strictObject({ ids: input.list, vectors: z.union([input.list, input.object]), payloads: input.list.nullish() })
    .optional(),
  shard_key: input.shardKey,
  update_filter: input.unsupported("conditional upserts"),
  update_mode: z.literal("upsert", input.describeUnsupported("conditional upserts")).nullish(),
});

const point = z.strictObject({
  id: z.unknown(),
  vector: z.union([input.list, input.object], "must be an array of numbers, or an object with named vectors"),
  payload: input.object.nullish(),
});

export const pointFormat: WriteFormat = {
  parseJson: input.parseJson,
  parseEnvelope: (body, options) => {
    const { points, batch } = parseFields(
      upsertBody,
      input.parseJson(body, { allocations: 1_000_000, values: 3_000_000 }),
    );
    requireBatchSize("batch.ids", batch?.ids ?? [], options);
    if (batch !== undefined && points === undefined) return { documents: toRows(batch) };
    if (points !== undefined && batch === undefined) return { documents: points };
    throw invalidBody("", "must have either points or batch");
  },
  parseItem: (item, { compression }) => {
    const { data, error } = point.safeParse(item);
    if (error !== undefined) return { id: null, ...(toFaults(error)[0] as FieldFault) };
    const id = toDocumentId(data.id);
    if (id === undefined) return { id: null, field: "id", message: describeInvalidId(data.id) };
    const at = (name: string, { field, message }: FieldFault): FieldFault & { id: string } => ({
      id,
      field: name + field,
      message,
    });
    const named = parseNamedVectors(data.vector);
    if ("message" in named) return at("vector", named);
    const parts = fromPayload(data.payload ?? {});
    if ("message" in parts) return at("payload", parts);
    const metadata = parseMetadata(parts.fields);
    if (typeof metadata !== "string") return at("payload", metadata);
    const content = compressContent(parts.content, compression);
    const original = typeof data.id === "string" && data.id !== id && { originalId: data.id };
    return { id, ...original, content, metadata, ...named };
  },
};

function toRows({ ids, vectors, payloads }: NonNullable<z.output<typeof upsertBody>["batch"]>): unknown[] {
  const columns = Object.entries(isMap(vectors) ? vectors : { "": vectors });
  if (columns.length > maxSparseVectors + 1)
    throw invalidBody("batch.vectors", "has more names than a collection can have");
  if (
    [payloads ?? ids, ...columns.map(([, column]) => column)].some(
      (column) => !Array.isArray(column) || column.length !== ids.length,
    )
  ) {
    throw invalidBody("batch", "must have as many vectors and payloads as IDs");
  }
  return ids.map((id, at) => ({
    id,
    vector: Object.fromEntries(columns.map(([name, column]) => [name, (column as unknown[])[at]])),
    payload: payloads?.[at],
  }));
}

function parseNamedVectors(value: object): Pick<DocumentInput, "vector" | "vectorName" | "sparse"> | FieldFault {
  const isNamed = isMap(value) && input.nameVectorType(value) === undefined && !input.isSparseVector(value);
  const entries = Object.entries<unknown>(isNamed ? value : { "": value });
  const sparse = parseSparseVectors(entries.filter(([, each]) => input.isSparseVector(each)));
  if ("message" in sparse) return sparse;
  const dense = entries.filter(([, each]) => !input.isSparseVector(each));
  const [first, second] = dense;
  if (first === undefined) return { vector: null, ...sparse };
  if (second !== undefined) {
    const feature = dense.map(([, each]) => input.nameVectorType(each)).find(Boolean);
    return { field: "", message: input.describeUnsupported(feature ?? "multiple dense vectors per point") };
  }
  const vector = input.parseDenseVector(first[1]);
  return vector instanceof Float32Array ? { vector, vectorName: first[0], ...sparse } : vector;
}
