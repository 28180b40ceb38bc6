import assert from "node:assert/strict";
import { describe, it } from "node:test";
import fc from "fast-check";
import { liveBackend, modelCopy, runner, testSettings } from "../fleet/testing/fixtures.ts";
import { affinityBonus, computeCapacity, loadCost, loadedBonus, rendezvous, computeScore } from "./score.ts";
import { AffinityCache } from "./affinity-cache.ts";
import { evaluate, Evaluation } from "./evaluate.ts";

const model = "llama3:latest";

/** The state of a backend in a test. */
interface BackendState {
  healthy: boolean;
  draining: boolean;
  loaded: boolean;
  inFlight: number;
  maxConcurrent: number;
  weight: number;
  latency: number | null;
  excluded: boolean;
}

const backendState: fc.Arbitrary<BackendState> = fc.record({
  healthy: fc.boolean(),
  draining: fc.boolean(),
  loaded: fc.boolean(),
  inFlight: fc.integer({ min: 0, max: 6 }),
  maxConcurrent: fc.integer({ min: 1, max: 6 }),
  weight: fc.integer({ min: 1, max: 5 }),
  latency: fc.option(fc.integer({ min: 1, max: 5_000 })),
  excluded: fc.boolean(),
});
const policy = fc.constantFrom("model_affinity", "least_loaded", "round_robin");

function createBackend(
  { healthy, draining, loaded, inFlight, maxConcurrent, weight, latency }: Omit<BackendState, "excluded">,
  id: string,
) {
  const models = [modelCopy(model, loaded)];
  const backend = liveBackend(id, { overrides: { healthy, maxConcurrent, weight, models } });
  backend.draining = draining;
  if (latency !== null)
    backend.end({ kind: "succeeded", firstTokenMilliseconds: latency }, backend.begin(runner("other")));
  backend.inFlight = inFlight;
  return backend;
}

/** Parsing a config for each of a thousand choices would take most of this file's time. */
const parsedSettings = new Map<string, ReturnType<typeof testSettings>>();

function createSettings(scheduling: string, slack = 2) {
  const key = `${scheduling} ${slack}`;
  const settings = parsedSettings.get(key) ?? testSettings({ scheduling, affinity: { slack } });
  parsedSettings.set(key, settings);
  return settings;
}

const idle = { healthy: true, draining: false, loaded: false, inFlight: 0, maxConcurrent: 4, weight: 1, latency: null };
const none = new Set<string>();
const emptyCache = new AffinityCache();

function choose(
  backends: ReturnType<typeof createBackend>[],
  scheduling: string,
  options: { prefix?: string; memory?: AffinityCache; exclude?: ReadonlySet<string>; slack?: number } = {},
) {
  const { prefix, memory = emptyCache, exclude = none, slack } = options;
  const found = new Evaluation();
  const settings = createSettings(scheduling, slack);
  evaluate(
    found,
    backends,
    { ...runner(model), prefix, exclude, oneBuild: false, ollamaOnly: false },
    { settings, memory, build: modelCopy(model).digest, now: 0, turn: 0 },
  );
  return { found, id: backends[found.chosen]?.id };
}

describe("the score", () => {
  it("falls with load and with the tiebreaker, and rises with capacity", () => {
    const load = fc.integer({ min: 0, max: 2_000 });
    const capacity = fc.double({ min: 0.1, max: 100_000, noNaN: true });
    const tiebreaker = fc.double({ min: 0, max: 1, noNaN: true });
    fc.assert(
      fc.property(load, capacity, tiebreaker, tiebreaker, (count, size, one, other) => {
        assert.ok(loadCost(count + 1, size, one) > loadCost(count, size, other), "a request counts more than latency");
        assert.ok(loadCost(count, size * 2, one) < loadCost(count, size, one));
        const less = Math.min(one, other);
        const more = Math.max(one, other);
        assert.ok(loadCost(count, size, less) <= loadCost(count, size, more));
        const cost = loadCost(count, size, one);
        assert.ok(cost > 0 && cost < affinityBonus && affinityBonus + cost < loadedBonus);
      }),
    );
  });

  it("ranks a loaded model first, then the conversation, then load", () => {
    const cost = loadCost(1, computeCapacity(4, 1, 1), 0);
    assert.equal(computeScore("model_affinity", true, false, cost, 0), loadedBonus - cost);
    assert.equal(computeScore("model_affinity", false, true, cost, 0), affinityBonus - cost);
    assert.equal(computeScore("least_loaded", true, false, cost, 0), -cost);
    assert.equal(computeScore("round_robin", true, true, cost, 7), -7);
  });
});

describe("the chosen backend", () => {
  it("is never an excluded one, and exists whenever a backend is eligible", () => {
    fc.assert(
      fc.property(fc.array(backendState, { maxLength: 12 }), policy, (states, scheduling) => {
        const backends = states.map((each, index) =>
          createBackend(each, `node-${String(index).padStart(2, "0")}/local`),
        );
        const exclude = new Set(backends.filter((_, index) => states[index]?.excluded === true).map(({ id }) => id));
        const { found, id } = choose(backends, scheduling, { exclude });
        const possible = states.filter(
          (each) => each.healthy && !each.draining && !each.excluded && each.inFlight < each.maxConcurrent,
        );
        const full = states.filter(
          (each) => each.healthy && !each.draining && !each.excluded && each.inFlight >= each.maxConcurrent,
        );
        assert.equal(id !== undefined, possible.length > 0);
        assert.equal(found.worthWaiting, full.length > 0);
        if (found.chosen >= 0) {
          assert.ok(possible.includes(states[found.chosen] as BackendState));
          assert.equal(found.exclusion[found.chosen], null);
          assert.equal(id, choose(backends, scheduling, { exclude }).id, "the same the next time");
        }
      }),
    );
  });

  it("under model_affinity has the model loaded if any candidate does, and is the least loaded among equals", () => {
    const equal = fc.record({ loaded: fc.boolean(), inFlight: fc.integer({ min: 0, max: 5 }) });
    fc.assert(
      fc.property(fc.array(equal, { minLength: 1, maxLength: 10 }), (states) => {
        const backends = states.map((each, index) => createBackend({ ...idle, ...each }, `node-${index}/local`));
        const { found } = choose(backends, "model_affinity");
        const chosen = states[found.chosen];
        const possible = states.filter(({ inFlight }) => inFlight < idle.maxConcurrent);
        assert.equal(chosen === undefined, possible.length === 0);
        if (chosen === undefined) return;
        assert.equal(
          chosen.loaded,
          possible.some(({ loaded }) => loaded),
        );
        const competitors = possible.filter(({ loaded }) => loaded === chosen.loaded);
        assert.equal(chosen.inFlight, Math.min(...competitors.map(({ inFlight }) => inFlight)));
      }),
    );
  });

  it("stays the same for a conversation while its load is within the slack", () => {
    const loads = fc.array(fc.integer({ min: 0, max: 3 }), { minLength: 2, maxLength: 8 });
    fc.assert(
      fc.property(loads, fc.nat(), fc.integer({ min: 0, max: 4 }), (inFlights, pick, slack) => {
        const backends = inFlights.map((inFlight, index) =>
          createBackend({ ...idle, loaded: true, inFlight }, `node-${index}/local`),
        );
        const remembered = backends[pick % backends.length];
        assert.ok(remembered);
        const memory = new AffinityCache();
        memory.set(model, "prefix", remembered.id, 1);
        const { id, found } = choose(backends, "least_loaded", { prefix: "prefix", memory, slack });
        const least = Math.min(...inFlights);
        if (remembered.inFlight <= least + slack) assert.equal(id, remembered.id);
        else assert.equal(inFlights[found.chosen], least);
        const turn = choose(backends, "round_robin", { prefix: "prefix", memory, slack });
        assert.equal(turn.found.chosen, 0, "round robin knows no conversations");
      }),
    );
  });

  it("for an unknown conversation is the same on all nodes, and among the least loaded", () => {
    const ids = Array.from({ length: 8 }, (_, index) => `node-${index}/local`);
    const backends = ids.map((id, index) =>
      createBackend({ ...idle, inFlight: index < 4 ? 0 : 1, latency: index + 1 }, id),
    );
    const counts = new Map<string, number>();
    for (let each = 0; each < 400; each += 1) {
      const { id = "" } = choose(backends, "model_affinity", { prefix: `prefix-${each}` });
      assert.equal(choose([...backends], "model_affinity", { prefix: `prefix-${each}` }).id, id);
      counts.set(id, (counts.get(id) ?? 0) + 1);
    }
    assert.deepEqual([...counts.keys()].sort(), ids.slice(0, 4));
    for (const count of counts.values()) assert.ok(count > 60 && count < 140, `${count} of 400`);
    assert.equal(rendezvous(1, 2), rendezvous(1, 2));
  });

  it("is the faster one at equal load, and a backend without measurements is tried", () => {
    const slow = createBackend({ ...idle, latency: 900 }, "node-1/local");
    const fast = createBackend({ ...idle, latency: 100 }, "node-2/local");
    assert.equal(choose([slow, fast], "least_loaded").id, "node-2/local");
    fast.inFlight = 1;
    assert.equal(choose([slow, fast], "least_loaded").id, "node-1/local");
    const fresh = createBackend(idle, "node-3/local");
    assert.equal(choose([slow, fast, fresh], "least_loaded").id, "node-3/local");
  });

  it("comes with the reason why each other backend was excluded", () => {
    const backends = [
      createBackend({ ...idle, healthy: false }, "node-1/local"),
      createBackend({ ...idle, draining: true }, "node-2/local"),
      createBackend({ ...idle, inFlight: 4 }, "node-3/local"),
      createBackend(idle, "node-4/local"),
      createBackend(idle, "node-5/local"),
    ];
    backends[4]?.end({ kind: "unreachable" }, backends[4].begin(runner(model)));
    const { found } = choose(backends, "model_affinity", { exclude: new Set(["node-4/local"]) });
    assert.deepEqual(
      backends.map((_, index) => found.exclusion[index]),
      ["unhealthy", "draining", "full", "failed already", "breaker open"],
    );
  });
});
