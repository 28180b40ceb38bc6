import assert from "node:assert/strict";
import { test } from "node:test";
import { buildCatalog } from "./catalog.ts";
import { liveBackend, modelCopy } from "./testing/fixtures.ts";

/** Each argument describes a backend: its build, and optionally its problem. */
function served(...words: string[]): string | undefined {
  const backends = words.map((word, index) => {
    const [digest = "", state] = word.split(" ");
    const modifiedAt = digest === "new" ? "2026-02-01T00:00:00Z" : "2026-01-01T00:00:00Z";
    const models = [{ ...modelCopy("m:1"), digest, modifiedAt }];
    const backend = liveBackend(`node-${index}/local`, { overrides: { models, healthy: state !== "down" } });
    return Object.assign(backend, { draining: state === "drained" });
  });
  return buildCatalog(backends).get("m:1")?.served.digest;
}

test("serves a new build once it has as many copies as the old one, or no healthy backend has the old one", () => {
  assert.equal(served("new", "old", "old"), "old");
  assert.equal(served("old", "new"), "new");
  assert.equal(served("new", "old down", "old down"), "new");
});

test("returns to an old build after a drain, but not after an outage", () => {
  assert.equal(served("new down", "old"), "new");
  assert.equal(served("new drained", "old"), "old");
});

test("treats spellings of one name as one model, and two names with one digest as two", () => {
  const backends = ["Llama:1B", "llama:1b", "mine:1"].map((name, index) =>
    liveBackend(`node-${index}/local`, { overrides: { models: [{ ...modelCopy(name), digest: "same" }] } }),
  );
  assert.deepEqual(
    [...buildCatalog(backends)].map(([name, { holders }]) => [name, holders.length]),
    [
      ["llama:1b", 2],
      ["mine:1", 1],
    ],
  );
});
