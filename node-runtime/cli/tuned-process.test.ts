import assert from "node:assert/strict";
import { test } from "node:test";
import { flagsFor } from "./tuned-process.ts";

const all = ["--no-allocation-site-pretenuring"];
const memory = ["--max-semi-space-size=4", "--heap-growing-percent=30", ...all];
const gateway = [
  "--max-semi-space-size=4",
  "--heap-growing-percent=100",
  "--external-memory-accounted-in-global-limit",
  ...all,
];

test("a gateway's heap may grow more than that of other nodes, in whichever form its config is", () => {
  assert.deepEqual(flagsFor([]), memory);
  assert.deepEqual(flagsFor(["system: coordinator\n", "node: { id: ollamamax }\n"]), memory);
  assert.deepEqual(flagsFor(["# system: ollamamax\nsystem: maif\n"]), memory);
  for (const text of ["node: { id: a }\nsystem: ollamamax\n", "system: 'ollamamax'", '{\n  "system": "ollamamax" }'])
    assert.deepEqual(flagsFor([text]), gateway, text);
  assert.deepEqual(flagsFor(["node: { id: a }\n", '{"system":"ollamamax"}']), gateway);
});
