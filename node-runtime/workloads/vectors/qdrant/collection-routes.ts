/** Routes for collections, their payload indexes, and aliases. */
import { isMap } from "@quorumkit/schema/internal/kit/maps.ts";
import type { FastifyInstance } from "fastify";
import * as z from "zod";
import { ApiProblem } from "../../../http/problem.ts";
import type { CollectionRequest } from "../collections.ts";
import { collectionName, parseFields, sparseVectorsField, vectorName } from "../input/fields.ts";
import { maxDimension } from "../input/vector.ts";
import { invalidBody } from "../problems.ts";
import type { VectorRouteDeps } from "../routes/common.ts";
import * as http from "./http.ts";
import * as input from "./input.ts";
import { PointReader } from "./point-reader.ts";
import { completed } from "./write-routes.ts";

const { collectionPath } = http;
const { ignored, unsupported, describeUnsupported } = input;

const distances = { Cosine: "cosine", Dot: "dot", Euclid: "l2" } as const;

const vectorParams = z.strictObject({
  size: z.int().min(1).max(maxDimension),
  distance: z.enum(["Cosine", "Dot", "Euclid"], {
    error: (issue) => `${describeUnsupported(`the distance ${input.quote(issue.input)}`)}; use Cosine, Dot or Euclid`,
  }),
  datatype: z.literal("float32", describeUnsupported("datatypes other than float32")).nullish(),
  multivector_config: unsupported("multivectors"),
  hnsw_config: ignored,
  quantization_config: ignored,
  on_disk: ignored,
  memory: ignored,
});

const sparseParams = z.strictObject({
  modifier: z.enum(["none", "idf"]).nullish(),
  index: z.looseObject({ datatype: vectorParams.shape.datatype }).nullish(),
});

const createBody = z.strictObject({
  vectors: input.object.nullish(),
  sparse_vectors: z.record(z.string(), sparseParams).nullish(),
  sharding_method: z.literal("auto", describeUnsupported("shard keys")).nullish(),
  strict_mode_config: z
    .looseObject({ enabled: z.literal(false, describeUnsupported("strict mode")).nullish() })
    .nullish(),
  metadata: unsupported("metadata of collections"),
  init_from: unsupported("init_from"),
  shard_number: ignored,
  replication_factor: ignored,
  write_consistency_factor: ignored,
  on_disk_payload: ignored,
  payload: ignored,
  hnsw_config: ignored,
  wal_config: ignored,
  optimizers_config: ignored,
  quantization_config: ignored,
});

const indexType = z.enum(["keyword", "integer", "float", "geo", "text", "bool", "datetime", "uuid"]);
const indexBody = z.strictObject({
  field_name: z.string().max(512),
  field_schema: z.union([indexType, z.looseObject({ type: indexType }).transform(({ type }) => type)]).nullish(),
});

const aliasBody = z.strictObject({
  actions: input.list
    .refine(({ length }) => length <= 100, "must have at most 100 actions")
    .pipe(
      z.array(
        z.union(
          [
            z.strictObject({
              create_alias: z.strictObject({ collection_name: collectionName, alias_name: collectionName }),
            }),
            z.strictObject({ delete_alias: z.strictObject({ alias_name: collectionName }) }),
            z.strictObject({
              rename_alias: z.strictObject({ old_alias_name: collectionName, new_alias_name: collectionName }),
            }),
          ],
          "must be create_alias, delete_alias or rename_alias, with valid names",
        ),
      ),
    ),
});

function parseCreate(
  name: string,
  { vectors, sparse_vectors: sparse }: z.output<typeof createBody>,
): CollectionRequest {
  const [fault] = collectionName.safeParse(name).error?.issues ?? [];
  if (fault !== undefined) throw new ApiProblem("invalid-request", `the name of a collection ${fault.message}`);
  const isNamed = Object.values(vectors ?? {}).every(isMap);
  const [first, second] = Object.entries(isNamed ? (vectors ?? {}) : { "": vectors });
  if (second !== undefined) throw invalidBody("vectors", describeUnsupported("multiple dense vectors per point"));
  const definitions = Object.entries(sparse ?? {}).map(([each, { modifier }]) => [
    each,
    modifier === "idf" ? { modifier } : {},
  ]);
  const sparseVectors = parseFields(sparseVectorsField, Object.fromEntries(definitions));
  // Qdrant's clients send their own vectors, which the node's model would not be comparable with.
  const common = { name, sparseVectors, embed: false };
  if (first === undefined && definitions.length > 0) return { ...common, dimension: 0, distance: "dot" };
  if (first === undefined) throw invalidBody("vectors", describeUnsupported("collections without vectors"));
  if (Object.hasOwn(sparseVectors, first[0]))
    throw invalidBody("sparse_vectors", "must not have the name of the dense vector");
  const { size, distance } = parseFields(vectorParams, first[1]);
  const named = first[0] === "" ? undefined : parseFields(vectorName, first[0]);
  return { ...common, dimension: size, distance: distances[distance], vectorName: named };
}

export function collectionRoutes(
  app: FastifyInstance,
  { collections, payloadIndexes, reader, settings }: VectorRouteDeps,
): void {
  const options = http.routeOptions();
  app.get("/collections", options, async (request, reply) => {
    const names = await reader.listNames(request.holderLimits, undefined);
    return http.sendResult(reply, { collections: names.map((name) => ({ name })) });
  });
  app.get(`${collectionPath}/exists`, options, async (request, reply) => {
    const { scope, name, level } = http.toReadRequest(request);
    return http.sendResult(reply, { exists: (await reader.findCollection(scope, name, level)) !== undefined });
  });
  app.get(collectionPath, options, async (request, reply) => {
    const target = http.toReadRequest(request);
    const { collection } = await PointReader.open(reader, target);
    const { status, documents, vectors } = await reader.getCollection(target.scope, collection.name, target.level);
    const distance = Object.entries(distances).find(([, native]) => native === collection.distance)?.[0];
    const params = { size: collection.dimension, distance };
    const dense = collection.vectorName === undefined ? params : { [collection.vectorName]: params };
    const indexes = Object.entries(collection.payloadIndexes ?? {});
    const { m = 0, efConstruction = 4 } = settings().index.shape ?? {};
    return http.sendResult(reply, {
      status: status === "ready" ? "green" : "yellow",
      optimizer_status: "ok",
      points_count: documents,
      indexed_vectors_count: vectors,
      // The clients require these fields, which have the least values that Qdrant allows.
      segments_count: 0,
      config: {
        params: { vectors: collection.dimension === 0 ? {} : dense, sparse_vectors: collection.sparseVectors },
        hnsw_config: { m, ef_construct: efConstruction, full_scan_threshold: 10 },
        optimizer_config: {
          deleted_threshold: 0,
          vacuum_min_vector_number: 100,
          default_segment_number: 0,
          flush_interval_sec: 0,
        },
        wal_config: { wal_capacity_mb: 1, wal_segments_ahead: 0 },
      },
      payload_schema: Object.fromEntries(
        indexes.map(([field, type]) => [field, { data_type: type, points: documents }]),
      ),
    });
  });
  app.put(collectionPath, options, async (request, reply) => {
    const { scope, name } = http.toReadRequest(request);
    await collections.create(scope, parseCreate(name, http.parseBody(createBody, request)));
    return http.sendResult(reply, true);
  });
  app.delete(collectionPath, options, async (request, reply) => {
    const { scope, name } = http.toReadRequest(request);
    try {
      await collections.delete(scope, name, { removesAliases: true });
    } catch (error) {
      if (error instanceof ApiProblem && error.code === "collection-not-found") return http.sendResult(reply, false);
      throw error;
    }
    return http.sendResult(reply, true);
  });
  // Every field is always indexed. The indexes are only recorded, because clients check for them.
  app.put(`${collectionPath}/index`, options, async (request, reply) => {
    const { field_name: field, field_schema: type } = http.parseBody(indexBody, request);
    const { scope, name } = http.toReadRequest(request);
    await payloadIndexes.set(scope, name, field, type ?? "keyword");
    return http.sendResult(reply, completed);
  });
  app.delete<{ Params: { field: string } }>(`${collectionPath}/index/:field`, options, async (request, reply) => {
    const { scope, name } = http.toReadRequest(request);
    await payloadIndexes.set(scope, name, request.params.field, null);
    return http.sendResult(reply, completed);
  });
}

export function aliasRoutes(app: FastifyInstance, { aliases, reader }: VectorRouteDeps): void {
  const options = http.routeOptions();
  const describe = (all: Iterable<[string, string]>): object => ({
    aliases: Array.from(all, ([alias, name]) => ({ alias_name: alias, collection_name: name })),
  });
  app.get("/aliases", options, async ({ holderLimits }, reply) =>
    http.sendResult(reply, describe(await aliases.list(holderLimits))),
  );
  app.get(`${collectionPath}/aliases`, options, async (request, reply) => {
    const { collection } = await PointReader.open(reader, http.toReadRequest(request));
    const all = [...(await aliases.list(request.holderLimits))];
    return http.sendResult(reply, describe(all.filter(([, name]) => name === collection.name)));
  });
  app.post("/collections/aliases", options, async (request, reply) => {
    const { actions } = http.parseBody(aliasBody, request);
    const current = await aliases.list(request.holderLimits);
    const changes = new Map<string, string | null>();
    for (const action of actions) {
      if ("create_alias" in action) changes.set(action.create_alias.alias_name, action.create_alias.collection_name);
      else if ("delete_alias" in action) changes.set(action.delete_alias.alias_name, null);
      else {
        const { old_alias_name: from, new_alias_name: to } = action.rename_alias;
        // The service resolves the old alias in the same transaction that removes it.
        const target = changes.has(from) ? changes.get(from) : current.has(from) ? from : null;
        if (typeof target !== "string") throw new ApiProblem("not-found", `Alias ${from} does not exist!`);
        changes.set(from, null).set(to, target);
      }
    }
    if (changes.size > 0) await aliases.change(request.holderLimits, changes);
    return http.sendResult(reply, true);
  });
}
