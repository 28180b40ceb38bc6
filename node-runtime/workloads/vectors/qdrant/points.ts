/** Renders documents as points. */
import * as z from "zod";
import type { JsonParts } from "../../../http/send-json.ts";
import { prepareVector } from "../distance.ts";
import { stringifyExact } from "../exact-json.ts";
import { decodeVector } from "../layout.ts";
import { parseList, renderVector } from "../render.ts";
import type { Ranked } from "../stages/types.ts";
import type { Collection, DocumentView } from "../types.ts";
import { renderId } from "./ids.ts";
import { list, requireVectorName } from "./input.ts";
import { parsePaths, selectPaths } from "./paths.ts";
import { type DocumentParts, type Payload, toPayload } from "./payload.ts";

export interface Point extends DocumentParts {
  readonly id: string;
  readonly vector: Float32Array | null;
  readonly sparse_vectors?: Readonly<Record<string, { indices: number[]; values: number[] }>>;
}

/** Its scores are in the units of the native API. */
export type FoundPoint = Point & Ranked;

/** What a response shows of a point. */
export interface PointView {
  /** Null if it shows no payload. */
  readonly selectPayload: ((payload: Payload) => Payload) | null;
  readonly includeVector: boolean;
  readonly vectorNames: readonly string[];
}

const withVector = z.union([z.boolean(), z.array(z.string())], "must be a boolean or an array of names").nullish();

export const viewFields = {
  with_payload: z
    .union(
      [z.boolean(), list, z.strictObject({ include: list }), z.strictObject({ exclude: list })],
      "must be a boolean, an array of keys, or an object with either include or exclude",
    )
    .nullish(),
  with_vector: withVector,
  with_vectors: withVector,
};

/** @throws ApiProblem */
export function parseView(given: z.output<z.ZodObject<typeof viewFields>>, hasPayloadByDefault: boolean): PointView {
  const payload = given.with_payload ?? hasPayloadByDefault;
  const vector = given.with_vector ?? given.with_vectors ?? false;
  const vectorNames = typeof vector === "boolean" ? [] : vector;
  const view = { includeVector: vector === true || vectorNames.length > 0, vectorNames };
  if (typeof payload === "boolean") return { ...view, selectPayload: payload ? (all) => all : null };
  const selector = Array.isArray(payload) ? { include: payload } : payload;
  const [mode, keys] =
    "include" in selector ? (["include", selector.include] as const) : (["exclude", selector.exclude] as const);
  const paths = parsePaths("with_payload", keys);
  return { ...view, selectPayload: (all) => selectPaths(all, paths, mode) };
}

export function toDocumentView(includeVector: boolean): DocumentView {
  return { includeVector, encodesVector: true, metadataField: "metadata" };
}

type RenderedDocument = Omit<FoundPoint, "fields" | "vector"> & { metadata: Payload; vector?: string | null };

/** @param documents what a service has rendered with {@link toDocumentView} */
export async function readPoints(documents: JsonParts): Promise<FoundPoint[]> {
  return (await parseList<RenderedDocument>(documents)).map(({ metadata, vector = null, ...rest }) => ({
    ...rest,
    fields: metadata,
    vector: decodeVector(vector),
  }));
}

/**
 * @returns a function that renders a point, with a score for the result of a query
 * @throws ApiProblem
 */
export function createRenderer(
  collection: Collection,
  view: PointView,
): (point: Point & Partial<Ranked>, score?: number) => string {
  const { selectPayload, includeVector, vectorNames } = view;
  const { vectorName = "", distance } = collection;
  for (const name of vectorNames) requireVectorName("with_vector", name, collection, "any");
  const isShown = (name: string): boolean => vectorNames.length === 0 || vectorNames.includes(name);
  const renderVectors = ({ vector, sparse_vectors: sparse = {} }: Point): string => {
    const members = Object.entries(sparse).flatMap(([name, each]) =>
      isShown(name) ? `${JSON.stringify(name)}:${JSON.stringify(each)}` : [],
    );
    if (vector === null || !isShown(vectorName)) return `{${members.join()}}`;
    // For cosine, Qdrant stores and returns unit vectors.
    const values = renderVector(prepareVector(vector, distance));
    return vectorName === "" && members.length === 0
      ? values
      : `{${[`${JSON.stringify(vectorName)}:${values}`, ...members].join()}}`;
  };
  return (point, score) => {
    const scores = score === undefined ? "" : `,"version":0,"score":${score}`;
    const order = point.order_value === undefined ? "" : `,"order_value":${point.order_value}`;
    const payload = selectPayload === null ? "" : `,"payload":${stringifyExact(selectPayload(toPayload(point)))}`;
    return `{"id":${renderId(point.id)}${scores}${order}${payload}${includeVector ? `,"vector":${renderVectors(point)}` : ""}}`;
  };
}
