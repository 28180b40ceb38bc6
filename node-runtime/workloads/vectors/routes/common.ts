/** Dependencies, schemas and helpers that the workload's routes share. */
import { Readable } from "node:stream";
import type { FastifyReply, FastifyRequest, FastifySchemaCompiler } from "fastify";
import { validatorCompiler } from "fastify-type-provider-zod";
import * as z from "zod";
import type { Aliases } from "../aliases.ts";
import type { VectorContext } from "../context.ts";
import { type Collections, defaultCollection } from "../collections.ts";
import type { Editor } from "../editor.ts";
import { collectionField, consistencyField, objectField } from "../input/fields.ts";
import type { WriteParser } from "../input/write-parser.ts";
import type { PayloadIndexes } from "../payload-indexes.ts";
import { invalidBody } from "../problems.ts";
import type { Reader } from "../reader.ts";
import type { Searcher } from "../searcher.ts";
import type { Exporter } from "../transfer/exporter.ts";
import type { Importer } from "../transfer/importer.ts";
import type { Writer } from "../writer.ts";
import type { WriteAdmission } from "./write-admission.ts";

/** The routes get no store and no engine, because only the services enforce the limits of API keys. */
export interface VectorRouteDeps extends Pick<VectorContext, "settings"> {
  readonly collections: Pick<Collections, "create" | "rename" | "delete">;
  readonly aliases: Aliases;
  readonly payloadIndexes: PayloadIndexes;
  readonly writer: Pick<Writer, "upsert">;
  readonly editor: Editor;
  readonly reader: Reader;
  readonly searcher: Searcher;
  readonly exporter: Exporter;
  readonly importer: Importer;
  readonly parser: WriteParser;
  readonly admission: WriteAdmission;
}

export const tags = ["vectors"];

export const flag = z
  .stringbool({ truthy: ["true"], falsy: ["false"] })
  .meta({ type: "boolean" })
  .default(false);

export const collectionQuery = z.strictObject({ collection: collectionField });
export const readQuery = collectionQuery.extend({ consistency: consistencyField });

const documentFields = {
  id: z.string(),
  content: z.string().nullable(),
  vector: z.array(z.number()).nullable().optional().describe("Only with `include_vector`"),
  sparse_vectors: objectField.optional().describe("Only with `include_vector`, if the document has any"),
};

/** By the name of the metadata field. */
export const documentResponses = {
  metadata: z.object({ ...documentFields, metadata: objectField }),
  payload: z.object({ ...documentFields, payload: objectField }),
};

/** For routes that parse their body themselves. Their body schema only documents it. */
export const skipBodyValidation: FastifySchemaCompiler<unknown> = (route) =>
  route.httpPart === "body" ? () => true : validatorCompiler({ ...route, schema: route.schema as z.ZodType });

/** Returns the unparsed body of a route in the scope of `acceptRawJson`. */
export function getRawBody({ body }: Pick<FastifyRequest, "body">): Buffer {
  return Buffer.isBuffer(body) ? body : Buffer.alloc(0);
}

/** A request may name its collection in the body or in the query string. */
export function chooseCollection(inBody: string | undefined, inQuery: string | undefined): string {
  if (inBody !== undefined && inQuery !== undefined && inBody !== inQuery) {
    throw invalidBody("collection", `is ${inBody}, but the query string names ${inQuery}`);
  }
  return inBody ?? inQuery ?? defaultCollection;
}

/** A client that stalls must not keep its slot, or a response in memory. */
export const idleMilliseconds = 300_000;

/** Streams a response of any size, and disconnects a client that stalls. */
export function sendChunks(reply: FastifyReply, type: string, chunks: AsyncIterable<string | Buffer>): FastifyReply {
  reply.raw.setTimeout(idleMilliseconds, () => reply.raw.destroy());
  return reply.type(type).send(Readable.from(chunks, { objectMode: false }));
}
