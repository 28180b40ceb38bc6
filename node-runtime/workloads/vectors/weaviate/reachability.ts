/** A crash during an insert can leave a vector in the graph without any links to it. Only a search for that vector shows this. */
import { toBytes } from "../layout.ts";
import type { Collection } from "../types.ts";
import { searchObjects } from "./object-store.ts";
import type { WeaviateClient } from "./client.ts";
import * as methods from "./generated/methods.ts";
import { toUuid, type Version } from "./objects.ts";

const limit = 5;

/** Also true if the results are full of vectors that are at least as near, which hides the answer. */
export async function isReachable(
  client: WeaviateClient,
  { uid, distance }: Collection,
  version: Version,
  vector: Float32Array,
): Promise<boolean> {
  const results = await searchObjects(client, uid, {
    limit,
    near_vector: { vector_bytes: toBytes(vector) },
    properties: { non_ref_properties: ["vectors"] },
    metadata: { uuid: true, distance: true },
  });
  const uuid = toUuid(version);
  if (results.some(({ metadata }) => metadata.id === uuid)) return true;
  const own = distance === "dot" ? -vector.reduce((sum, value) => sum + value * value, 0) : 0;
  return (results[limit - 1]?.metadata.distance ?? Infinity) <= own + 1e-5 * Math.max(1, -own);
}
