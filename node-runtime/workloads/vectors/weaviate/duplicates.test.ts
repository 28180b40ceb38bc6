import assert from "node:assert/strict";
import { test } from "node:test";
import { seededVector } from "../testing/client.ts";
import { displace, toBucket } from "./duplicates.ts";

const vectorOf = (seed: number) => Float32Array.from(seededVector(seed, 384));

function countBuckets(noise: number): number {
  const vectors = Array.from({ length: 200 }, (_, at) => displace(vectorOf(0), noise, String(at)));
  return new Set(vectors.map((vector) => toBucket(vector, "cosine", 0.05))).size;
}

test("nearly equal vectors share few buckets, and merely similar ones share none", () => {
  assert.equal(countBuckets(0), 1);
  assert.ok(countBuckets(1e-3) <= 4);
  assert.equal(countBuckets(0.3), 200);
});

test("the length of a vector counts unless the distance is the cosine", () => {
  const vector = vectorOf(1);
  const doubled = vectorOf(1).map((value) => 2 * value);
  assert.equal(toBucket(vector, "cosine", 0.05), toBucket(doubled, "cosine", 0.05));
  assert.notEqual(toBucket(vector, "dot", 0.05), toBucket(doubled, "dot", 0.05));
});

test("a displaced vector is finite and differs, even at the limits of float32", () => {
  for (const value of [0, 3.4e38]) {
    const vector = new Float32Array(8).fill(value);
    const moved = displace(vector, 0.05, "seed");
    assert.ok(moved.every(Number.isFinite));
    assert.notDeepEqual(moved, vector);
    assert.deepEqual(moved, displace(vector, 0.05, "seed"));
  }
});
