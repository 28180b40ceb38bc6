/** Tests the planning of model replication. */
import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import type { ModelCopy } from "../types.ts";
import { type CandidateBackend, type CopyPlanInput, desiredCopies, planCopies } from "./plan.ts";
import { fakeBackend, fakeCopy } from "./testing/fake-fleet.ts";

const own = { id: "node-2/local", name: "local", url: "http://127.0.0.1:1", modelsDirectory: "/models" };
const older = "a".repeat(64);
const newer = "b".repeat(64);

const pulls = { enabled: true, registries: ["registry.ollama.ai"], automatic: [] };

function plan(overrides: Partial<CopyPlanInput>) {
  return planCopies({
    backends: [],
    own: [own],
    factor: 2,
    fits: () => true,
    isLocked: () => false,
    isSuperseded: () => false,
    p2pEnabled: true,
    inGracePeriod: () => false,
    pulls,
    ...overrides,
  });
}

const first = fakeBackend("node-1/local", { models: [fakeCopy("tiny:latest")] });

test("fetches a second copy as blocks from the node that has the first", () => {
  const { copies, wanted } = plan({ backends: [first, fakeBackend("node-2/local")] });
  assert.deepEqual(copies, [
    {
      backend: own,
      model: "tiny:latest",
      digest: older,
      method: {
        kind: "blocks",
        modelsDirectory: "/models",
        sources: [{ nodeId: "node-1", nodeUrl: "http://node-1:8080" }],
      },
    },
  ]);
  assert.deepEqual([...wanted], [["tiny:latest", 2]]);
});

test("pulls a model only if a client pulled it or the operator opted in, and otherwise says what to do", () => {
  const outcome = (change: ModelCopy["change"], options: Partial<CopyPlanInput["pulls"]> = {}): string | undefined => {
    const models = [fakeCopy("tiny:latest", change === undefined ? {} : { change })];
    const backends = [{ ...first, models, offersBlocks: false }, fakeBackend("node-2/local")];
    const { copies, obstacles } = plan({ backends, pulls: { ...pulls, ...options } });
    return copies[0]?.method.kind ?? obstacles.get("tiny:latest");
  };
  const [pulled, created] = [true, false].map((flag) => ({ build: older, pulled: flag }));
  assert.equal(outcome(pulled), "pull");
  assert.equal(outcome(undefined, { automatic: ["tin*"], registries: ["Registry.Ollama.ai"] }), "pull");
  assert.match(
    outcome(undefined, { automatic: ["other"] }) ?? "",
    /^node-2\/local cannot copy it .* inference\.pulls\.automatic$/,
  );
  assert.match(outcome(created, { automatic: ["*"] }) ?? "", /was not pulled from a registry/);
  assert.match(
    outcome(pulled, { registries: ["example.com"] }) ?? "",
    /ollama\.ai is not in inference\.pulls\.registries/,
  );
  assert.match(outcome(pulled, { enabled: false }) ?? "", /pulls\.enabled/);
});

test("replaces a superseded copy even if it is surplus or dated later, but never removes it", () => {
  const current = { ...first, models: [fakeCopy("tiny:latest", { change: { build: older, pulled: false } })] };
  const old = { ...fakeCopy("tiny:latest", { digest: newer, modifiedAt: "2030-01-01T00:00:00Z" }), deleted: false };
  const backends = [current, fakeBackend("node-2/local", { superseded: [old] })];
  assert.deepEqual(
    plan({ backends, factor: 1 }).copies.map(({ digest }) => digest),
    [older],
  );
  for (const input of [
    { p2pEnabled: false },
    { isLocked: () => true },
    { isSuperseded: () => true },
    { backends: backends.slice(1) },
  ]) {
    const { copies, deletions } = plan({ backends, ...input });
    assert.deepEqual([copies, deletions], [[], []]);
  }
});

test("treats the digests of one change as one build, and a direct change as newer", () => {
  const change = { build: older, pulled: false };
  const second = fakeBackend("node-2/local", { models: [fakeCopy("tiny:latest", { change })] });
  const copies = (overrides: Partial<ModelCopy>): string[] => {
    const backends = [{ ...first, models: [fakeCopy("tiny:latest", { digest: newer, ...overrides })] }, second];
    return plan({ backends }).copies.map(({ digest }) => digest);
  };
  assert.deepEqual(copies({ change, modifiedAt: "2030-01-01T00:00:00Z" }), []);
  assert.deepEqual(copies({ modifiedAt: "2001-01-01T00:00:00Z" }), [newer]);
});

test("ignores OpenAI-compatible backends, and those whose filter excludes the model", () => {
  for (const state of [{ api: "openai" }, { filter: { include: [], exclude: ["tiny"] } }] as const) {
    const { copies, wanted, obstacles } = plan({ backends: [first, fakeBackend("node-2/local", state)] });
    assert.deepEqual([copies, [...wanted], obstacles.size], [[], [["tiny:latest", 1]], 0]);
  }
  assert.equal(plan({ backends: [{ ...first, api: "openai" }, fakeBackend("node-2/local")] }).wanted.size, 0);
});

test("replaces an older version with the newest, but never by a pull", () => {
  const outdated = fakeBackend("node-2/local", { models: [fakeCopy("tiny:latest")] });
  const latest = { digest: newer, modifiedAt: "2026-02-01T00:00:00Z" };
  const backends = [fakeBackend("node-1/local", { models: [fakeCopy("tiny:latest", latest)] }), outdated];
  assert.deepEqual(
    plan({ backends }).copies.map(({ digest, method }) => [digest, method.kind]),
    [[newer, "blocks"]],
  );
  const without = backends.map((backend) => ({ ...backend, offersBlocks: false }));
  assert.deepEqual(plan({ backends: without }).copies, []);
  assert.equal(plan({ backends: without }).obstacles.size, 1);
});

test("gives no copy to an unhealthy, draining or full backend", () => {
  for (const state of [{ healthy: false }, { draining: true }]) {
    assert.deepEqual(plan({ backends: [first, fakeBackend("node-2/local", state)] }).copies, []);
  }
  assert.deepEqual(plan({ backends: [first, fakeBackend("node-2/local")], fits: () => false }).copies, []);
});

test("counts the copies on a backend that is only briefly down", () => {
  const unhealthy = { ...first, healthy: false };
  const second = fakeBackend("node-3/local", { models: [fakeCopy("tiny:latest")] });
  const backends = [unhealthy, fakeBackend("node-2/local"), second];
  assert.deepEqual(plan({ backends, inGracePeriod: () => true }).copies, []);
  assert.deepEqual(
    plan({ backends }).copies.map(({ method }) =>
      method.kind === "blocks" ? method.sources.map(({ nodeId }) => nodeId) : [],
    ),
    [["node-1", "node-3"]],
  );
});

test("removes deleted copies, unless a client is changing the model", () => {
  const backends = [fakeBackend("node-2/local", { superseded: [{ ...fakeCopy("tiny:latest"), deleted: true }] })];
  assert.deepEqual(plan({ backends }).deletions, [{ backend: own, model: "tiny:latest" }]);
  assert.deepEqual(plan({ backends, isLocked: () => true }).deletions, []);
});

// Property tests of copy placement, over fleets generated by fast-check.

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

test("chooses exactly the desired number of copies if possible, and never moves existing ones", () => {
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

test("all nodes get the same result, regardless of the order of the backends", () => {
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

test("creating the desired copies leaves nothing more to do", () => {
  fc.assert(
    fc.property(fleets, factors, (fleet, factor) => {
      const chosen = desiredCopies("m:latest", factor, fleet);
      const replicated = fleet.map((each) => ({ ...each, holds: chosen.has(each.id) }));
      assert.deepEqual([...desiredCopies("m:latest", factor, replicated)].sort(), [...chosen].sort());
    }),
    options,
  );
});

test("removing a backend moves no other copy, and at most one backend replaces it", () => {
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

test("prefers another node for a second copy", () => {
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

test("spreads models evenly over the backends", () => {
  const fleet = Array.from({ length: 5 }, (_, number) => backend(`node-${number}/local`));
  const counts = new Map<string, number>();
  for (let number = 0; number < 1_000; number += 1) {
    for (const id of desiredCopies(`model-${number}:latest`, 2, fleet)) counts.set(id, (counts.get(id) ?? 0) + 1);
  }
  for (const [id, count] of counts) assert.ok(count > 320 && count < 480, `${id} has ${count} of 2000 copies`);
});

test("prefers a backend with low memory usage", () => {
  for (let number = 0; number < 20; number += 1) {
    const fleet = [backend("node-1/local", { loadedBytes: 40 * gibibyte }), backend("node-2/local")];
    assert.deepEqual([...desiredCopies(`model-${number}:latest`, 1, fleet)], ["node-2/local"]);
  }
});
