/** What a node has to do for copies of models. */
import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { type CandidateBackend, type CopyFacts, desiredCopies, planCopies } from "./plan.ts";
import { backendOf, copyOf } from "./testing/fake-fleet.ts";

const own = { id: "node-2/local", name: "local", url: "http://127.0.0.1:1", modelsDirectory: "/models" };
const [older, newer] = ["a".repeat(64), "b".repeat(64)];

function plan(facts: Partial<CopyFacts>) {
  return planCopies({
    backends: [],
    own: [own],
    factor: 2,
    fits: () => true,
    isDeleted: () => false,
    isAwaited: () => false,
    pulls: { enabled: true, registries: ["registry.ollama.ai"] },
    ...facts,
  });
}

const first = backendOf("node-1/local", { models: [copyOf("tiny:latest")] });

test("a second copy comes by blocks from the node that has the first", () => {
  const { needs, wanted } = plan({ backends: [first, backendOf("node-2/local")] });
  assert.deepEqual(needs, [
    {
      backend: own,
      model: "tiny:latest",
      digest: older,
      way: {
        kind: "blocks",
        modelsDirectory: "/models",
        sources: [{ nodeId: "node-1", nodeUrl: "http://node-1:8080" }],
      },
    },
  ]);
  assert.deepEqual([...wanted], [["tiny:latest", 2]]);
});

test("without blocks it is pulled, where that is allowed", () => {
  const backends = [{ ...first, offersBlocks: false }, backendOf("node-2/local")];
  assert.deepEqual(plan({ backends }).needs[0]?.way, { kind: "pull" });
  assert.deepEqual(
    plan({ backends, own: [{ ...own, modelsDirectory: null }] }).needs.map(({ way }) => way.kind),
    ["pull"],
  );
  const denied = plan({ backends, pulls: { enabled: true, registries: ["example.com"] } });
  assert.deepEqual(
    [denied.needs, denied.stuck.map(({ reason }) => reason)],
    [[], ["no node gives blocks of it to this backend, and registry.ollama.ai is not in inference.pulls.registries"]],
  );
  assert.match(plan({ backends, pulls: { enabled: false, registries: [] } }).stuck[0]?.reason ?? "", /pulls\.enabled/);
});

test("an older version is replaced by the newest, and never by a pull", () => {
  const outdated = backendOf("node-2/local", { models: [copyOf("tiny:latest")] });
  const latest = { digest: newer, modifiedAt: "2026-02-01T00:00:00Z" };
  const backends = [backendOf("node-1/local", { models: [copyOf("tiny:latest", latest)] }), outdated];
  assert.deepEqual(
    plan({ backends }).needs.map(({ digest, way }) => [digest, way.kind]),
    [[newer, "blocks"]],
  );
  const without = backends.map((backend) => ({ ...backend, offersBlocks: false }));
  assert.deepEqual(plan({ backends: without }).needs, []);
  assert.equal(plan({ backends: without }).stuck.length, 1);
});

test("a backend that is unhealthy, draining or full gets none", () => {
  for (const state of [{ healthy: false }, { draining: true }]) {
    assert.deepEqual(plan({ backends: [first, backendOf("node-2/local", state)] }).needs, []);
  }
  assert.deepEqual(plan({ backends: [first, backendOf("node-2/local")], fits: () => false }).needs, []);
});

test("copies of a backend that is only away for a moment count", () => {
  const silent = { ...first, healthy: false };
  const second = backendOf("node-3/local", { models: [copyOf("tiny:latest")] });
  const backends = [silent, backendOf("node-2/local"), second];
  assert.deepEqual(plan({ backends, isAwaited: () => true }).needs, []);
  assert.deepEqual(
    plan({ backends }).needs.map(({ way }) => (way.kind === "blocks" ? way.sources.map(({ nodeId }) => nodeId) : [])),
    [["node-1", "node-3"]],
  );
});

test("deleted copies go and are given to nobody", () => {
  const backends = [first, backendOf("node-2/local", { models: [copyOf("tiny:latest"), copyOf("other:latest")] })];
  const { deletions, needs, wanted } = plan({ backends, isDeleted: ({ name }) => name === "tiny:latest" });
  assert.deepEqual(
    [deletions.map(({ model }) => model), needs, [...wanted.keys()]],
    [["tiny:latest"], [], ["other:latest"]],
  );
});

// Where copies should be, for all fleets that fast-check thinks of.

const gibibyte = 1024 ** 3;
const options = { numRuns: 500 };

const backend = (id: string, overrides: Partial<CandidateBackend> = {}): CandidateBackend => ({
  id,
  nodeId: id.slice(0, id.indexOf("/")),
  holds: false,
  eligible: true,
  loadedBytes: 0,
  ...overrides,
});

const fleets = fc.uniqueArray(
  fc
    .record({
      node: fc.integer({ min: 1, max: 6 }),
      name: fc.constantFrom("a", "b", "c"),
      holds: fc.boolean(),
      eligible: fc.boolean(),
      loadedBytes: fc.integer({ min: 0, max: 64 }).map((count) => count * gibibyte),
    })
    .map(({ node, name, ...rest }) => backend(`node-${node}/${name}`, rest)),
  { selector: ({ id }) => id, maxLength: 18 },
);
const factors = fc.integer({ min: 1, max: 6 });

test("there are exactly as many as wanted, or as can be, and copies stay where they are", () => {
  fc.assert(
    fc.property(fleets, factors, (fleet, factor) => {
      const chosen = desiredCopies("m:latest", factor, fleet);
      const holders = fleet.filter(({ holds }) => holds);
      const possible = fleet.filter(({ holds, eligible }) => holds || eligible);
      assert.equal(chosen.size, Math.max(holders.length, Math.min(factor, possible.length)));
      for (const { id } of holders) assert.ok(chosen.has(id));
      for (const { id, holds, eligible } of fleet) assert.ok(!chosen.has(id) || holds || eligible);
    }),
    options,
  );
});

test("all nodes come to the same answer, in whatever order they see the backends", () => {
  const shuffled = fleets.chain((fleet) =>
    fc.tuple(fc.constant(fleet), fc.shuffledSubarray(fleet, { minLength: fleet.length })),
  );
  fc.assert(
    fc.property(shuffled, factors, ([fleet, other], factor) => {
      assert.deepEqual(
        [...desiredCopies("m:latest", factor, fleet)].sort(),
        [...desiredCopies("m:latest", factor, other)].sort(),
      );
    }),
    options,
  );
});

test("making the copies that are wanted leaves nothing more to do", () => {
  fc.assert(
    fc.property(fleets, factors, (fleet, factor) => {
      const chosen = desiredCopies("m:latest", factor, fleet);
      const made = fleet.map((each) => ({ ...each, holds: chosen.has(each.id) }));
      assert.deepEqual([...desiredCopies("m:latest", factor, made)].sort(), [...chosen].sort());
    }),
    options,
  );
});

test("a backend that goes moves no other copy: at most one takes its place", () => {
  fc.assert(
    fc.property(fleets, factors, fc.nat(), (fleet, factor, position) => {
      const gone = fleet[position % Math.max(1, fleet.length)];
      if (gone === undefined) return;
      const before = desiredCopies("m:latest", factor, fleet);
      const rest = fleet.filter((each) => each !== gone);
      const after = desiredCopies("m:latest", factor, rest);
      for (const id of before) assert.ok(id === gone.id || after.has(id), `${id} lost its copy`);
      assert.ok([...after].filter((id) => !before.has(id)).length <= (before.has(gone.id) ? 1 : 0));
    }),
    options,
  );
});

test("a second copy goes to another node first", () => {
  fc.assert(
    fc.property(fleets, factors, (fleet, factor) => {
      const able = fleet.map((each) => ({ ...each, holds: false, eligible: true }));
      const chosen = [...desiredCopies("m:latest", factor, able)];
      const nodes = new Set(chosen.map((id) => id.split("/")[0]));
      assert.equal(nodes.size, Math.min(factor, new Set(able.map(({ nodeId }) => nodeId)).size));
    }),
    options,
  );
});

test("models spread over the backends evenly", () => {
  const fleet = Array.from({ length: 5 }, (_, number) => backend(`node-${number}/local`));
  const counts = new Map<string, number>();
  for (let number = 0; number < 1_000; number += 1) {
    for (const id of desiredCopies(`model-${number}:latest`, 2, fleet)) counts.set(id, (counts.get(id) ?? 0) + 1);
  }
  for (const [id, count] of counts) assert.ok(count > 320 && count < 480, `${id} has ${count} of 2000 copies`);
});

test("a backend with much in memory comes after one with little", () => {
  for (let number = 0; number < 20; number += 1) {
    const fleet = [backend("node-1/local", { loadedBytes: 40 * gibibyte }), backend("node-2/local")];
    assert.deepEqual([...desiredCopies(`model-${number}:latest`, 1, fleet)], ["node-2/local"]);
  }
});
