import assert from "node:assert/strict";
import { availableParallelism } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { Index } from "usearch";
import { temporaryDirectory } from "../../../node/testing/in-process-node.ts";
import { seededVector } from "../testing/client.ts";
import type { Distance } from "../types.ts";
import { Graph } from "./graph.ts";

function createGraph(dimension: number, distance: Distance = "cosine"): Graph {
  const collection = { name: "c", uid: "c", dimension, distance, embeddingModel: null, createdAt: "" };
  return new Graph(collection, { m: 8, efConstruction: 32, binary: false });
}

/** The keys start at 1. */
function fill(graph: Graph, vectors: readonly number[][], keys = vectors.map((_, at) => at + 1)): Graph {
  for (const key of keys) graph.add([key], (each) => Float32Array.from(vectors[each - 1] ?? []));
  return graph;
}

const vector = seededVector(1, 16);
const shift = (by: number): number[] => vector.with(0, (vector[0] ?? 0) + by);

test("equal and nearly equal vectors share an entry, also after a restart", async (t) => {
  const file = join(await temporaryDirectory(t), "graph");
  const state = fill(createGraph(16, "l2"), [vector, vector, shift(0.01), shift(1)]).save(file);
  const graph = createGraph(16, "l2");
  graph.load(file, state);
  assert.deepEqual([graph.entries, graph.size], [2, 4]);
  assert.partialDeepStrictEqual(graph.duplicates.groups.get(1), { equal: new Set([2]), near: new Set([3]) });
});

test("the duplicates of a removed entry are added again, the newest first", () => {
  const vectors = [vector, vector, vector, vector];
  const graph = fill(createGraph(16), vectors);
  graph.remove(2);
  graph.remove(1);
  assert.deepEqual([graph.size, graph.tombstones, [...graph.duplicates.unplaced]], [0, 1, [4, 3]]);
  fill(graph, vectors, [4, 3]);
  assert.deepEqual([graph.size, graph.duplicates.unplaced.size, [...graph.duplicates.groups.keys()]], [2, 0, [4]]);
});

test("by the dot product, a duplicate is found behind longer vectors", () => {
  const longer = Array.from({ length: 12 }, (_, at) => shift(at / 2).map((value) => value * (2 + at)));
  const graph = fill(createGraph(16, "dot"), [vector, ...longer, vector]);
  assert.deepEqual(graph.duplicates.groups.get(1)?.equal, new Set([14]));
});

test("nearby coordinates are not duplicates", () => {
  const places = Array.from({ length: 50 }, (_, at) => [52.5 + at / 1_000, 13.4]);
  assert.equal(fill(createGraph(2, "l2"), places).entries, 50);
});

test("if all vectors are close to each other, the graph takes them after all", () => {
  const vectors = Array.from({ length: 25_010 }, (_, at) => seededVector(at, 16).map((value) => 100 + value));
  const { entries, duplicates } = fill(createGraph(16, "l2"), vectors);
  assert.deepEqual([entries, duplicates.size, duplicates.unplaced.size], [10, 0, 25_000]);
});

test(
  "a batch groups its duplicates, and repairs a vector that it cannot find",
  { skip: availableParallelism() < 2 },
  async (t) => {
    const vectors = Array.from({ length: 1_116 }, (_, at) => seededVector(Math.min(at, 1_112), 16));
    const keys = vectors.map((_, at) => at + 1);
    const graph = fill(createGraph(16), vectors, keys.slice(0, 1_100));
    assert.deepEqual([graph.planBatch(1), graph.planBatch(2)], [1, 64]);
    const add = t.mock.method(Index.prototype, "add").mock;
    // A search does not find a vector that was inserted in the opposite direction.
    add.mockImplementationOnce(function (this: Index, inserted, batch, threads) {
      const misplaced = (batch as Float32Array[]).map((each, at) => (at === 0 ? each.map((value) => -value) : each));
      this.add(inserted, misplaced, threads);
    });
    graph.add(keys.slice(1_100), (key) => Float32Array.from(vectors[key - 1] ?? []), 2);
    assert.deepEqual([graph.entries, graph.size, graph.watermark], [1_113, 1_116, 1_116]);
    const [nearest] = await graph.search(Float32Array.from(vectors[1_100] ?? []), 64, 1, 1);
    assert.equal(nearest?.key, 1_101);
  },
);
