import assert from "node:assert/strict";
import { test } from "node:test";
import { OverloadDetector } from "./overload.ts";

test("unfinished requests keep a node overloaded although no new ones arrive", () => {
  const detector = new OverloadDetector();
  const states = [100, 100, 100, 0, 0].map((unfinished) => {
    detector.recordSample(2_000, unfinished);
    return detector.isOverloaded;
  });
  assert.deepEqual(states, [false, false, true, true, false]);
});
