/** Renders documents as points. */
import { setImmediate } from "node:timers/promises";
import * as z from "zod";
import type { JsonParts } from "../../../http/send-json.ts";
import { prepareVector } from "../distance.ts";
import { decodeVector } from "../layout.ts";
import { parseListPart, renderVector } from "../render.ts";
import type { Collection, DocumentView } from "../types.ts";
import { renderId } from "./ids.ts";
import { list, requireVectorName } from "./input.ts";
import { parsePaths, selectPaths } from "./paths.ts";
import { type DocumentParts, type Payload, toPayload } from "./payload.ts";

export interface Point extends DocumentParts {
  readonly id: string;
  readonly vector: Float32Array | null;
}

export interface FoundPoint extends Point {
  /** In the units of the native API. */
  readonly score: number;
  readonly distance: number;
}

/** What a response shows of a point. */
export interface PointView {
  /** Null if it shows no payload. */
  readonly selectPayload: ((payload: Payload) => Payload) | null;
  readonly includeVector: boolean;
  readonly vectorNames: readonly string[];
}

export const viewFields = {
  with_payload: z
    .union(
      [z.boolean(), list, z.strictObject({ include: list }), z.strictObject({ exclude: list })],
      "must be a boolean, an array of keys, or an object with either include or exclude",
    )
    .nullish(),
  with_vector: z.union([z.boolean(), z.array(z.string())], "must be a boolean or an array of names").nullish(),
};

/** @throws ApiProblem */
export function parseView(given: z.output<z.ZodObject<typeof viewFields>>, hasPayloadByDefault: boolean): PointView {
  const payload = given.with_payload ?? hasPayloadByDefault;
  const vector = given.with_vector ?? false;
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
  const points: FoundPoint[] = [];
  for (const [at, part] of documents.entries()) {
    // Parsing a large result at once would block other requests.
    if (at > 0) await setImmediate();
    for (const { id, content, metadata, vector, score, distance } of parseListPart(part) as RenderedDocument[]) {
      points.push({ id, content, fields: metadata, vector: decodeVector(vector ?? null), score, distance });
    }
  }
  return points;
}

/**
 * @returns a function that renders a point, with a score for the result of a query
 * @throws ApiProblem
 */
export function createRenderer(collection: Collection, view: PointView): (point: Point, score?: number) => string {
  const { selectPayload, includeVector, vectorNames } = view;
  const { vectorName = "", distance } = collection;
  for (const name of vectorNames) requireVectorName("with_vector", name, collection);
  const renderNamed = (vector: Float32Array | null): string => {
    if (vector === null) return "{}";
    // For cosine, Qdrant stores and returns unit vectors.
    const values = renderVector(prepareVector(vector, distance));
    return vectorName === "" ? values : `{${JSON.stringify(vectorName)}:${values}}`;
  };
  return (point, score) => {
    const scores = score === undefined ? "" : `,"version":0,"score":${score}`;
    const payload = selectPayload === null ? "" : `,"payload":${JSON.stringify(selectPayload(toPayload(point)))}`;
    return `{"id":${renderId(point.id)}${scores}${payload}${includeVector ? `,"vector":${renderNamed(point.vector)}` : ""}}`;
  };
}
