import assert from "node:assert/strict";
import { test } from "node:test";
import { catalogOf } from "./catalog.ts";
import { liveBackend, modelCopy } from "./testing/fixtures.ts";

/** A word for each backend: its build, and what is wrong with it. */
function served(...words: string[]): string | undefined {
  const backends = words.map((word, index) => {
    const [digest = "", state] = word.split(" ");
    const modifiedAt = digest === "new" ? "2026-02-01T00:00:00Z" : "2026-01-01T00:00:00Z";
    const models = [{ ...modelCopy("m:1"), digest, modifiedAt }];
    const backend = liveBackend(`node-${index}/local`, { differs: { models, healthy: state !== "down" } });
    return Object.assign(backend, { draining: state === "drained" });
  });
  return catalogOf(backends).get("m:1")?.served.digest;
}

test("a new build is served once it has as many copies as the old one, or nobody answers with that", () => {
  assert.equal(served("new", "old", "old"), "old");
  assert.equal(served("old", "new"), "new");
  assert.equal(served("new", "old down", "old down"), "new");
});

test("a drain leads back to an old build, an outage doesn't", () => {
  assert.equal(served("new down", "old"), "new");
  assert.equal(served("new drained", "old"), "old");
});

test("spellings of one name are one model; two names of one digest are two", () => {
  const backends = ["Llama:1B", "llama:1b", "mine:1"].map((name, index) =>
    liveBackend(`node-${index}/local`, { differs: { models: [{ ...modelCopy(name), digest: "same" }] } }),
  );
  assert.deepEqual(
    [...catalogOf(backends)].map(([name, { holders }]) => [name, holders.length]),
    [
      ["llama:1b", 2],
      ["mine:1", 1],
    ],
  );
});
