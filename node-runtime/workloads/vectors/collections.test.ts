import assert from "node:assert/strict";
import { test } from "node:test";
import { Collections } from "./collections.ts";
import type { VectorContext } from "./context.ts";
import { encodeCollection } from "./layout.ts";
import type { Collection } from "./types.ts";

test("a release that would drop sparse vectors never works with their collection", async () => {
  const plain: Collection = {
    name: "a",
    uid: "0".repeat(16),
    dimension: 1,
    distance: "dot",
    embeddingModel: null,
    createdAt: "",
  };
  const sparse = { ...plain, sparseVectors: { words: {} } };
  // Those releases read only format 1.
  assert.match(encodeCollection({ ...plain, payloadIndexes: { a: "text" } }), /"format":1/);
  assert.match(encodeCollection(sparse), /"format":2/);
  for (const formatVersion of [undefined, 3]) {
    const cluster = { nodes: () => [{ nodeId: "old", isReachable: true, formatVersion }] };
    const collections = new Collections({ nodeId: "new", cluster } as unknown as VectorContext);
    await assert.rejects(collections.insert(sparse), /once all nodes are upgraded/);
  }
});
