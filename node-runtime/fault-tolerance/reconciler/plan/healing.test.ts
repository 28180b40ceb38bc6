import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import type { Strategy } from "../../settings.ts";
import type { Prediction } from "../../types.ts";
import type { Candidate, HealthFacts } from "../types.ts";
import { healthScore } from "../state/health-facts.ts";
import { type ActionName, healingActions, getActionKind } from "../actions/table.ts";
import { findCandidates, planHealing, type PlanInput, type TargetHistory } from "./healing.ts";

const calm: HealthFacts = {
  at: 0,
  storeProblem: null,
  engine: 0,
  p2p: 0,
  engines: {},
  loop: { meanMilliseconds: 1, maximumMilliseconds: 10 },
  commitMilliseconds: 5,
  signals: {},
  noSpace: false,
  reclaimable: 0.5,
  fragmented: false,
  leads: true,
  otherVoters: 2,
  peers: new Map([["node-2", []]]),
  predictions: [],
  suspicions: [],
};
const defaults = { threshold: 0.7, proactive: true, predictive: true };
const getActions = (changes: Partial<HealthFacts>, settings = defaults): string[] => {
  const facts = { ...calm, ...changes };
  return findCandidates(facts, healthScore(facts), settings).map(({ action }) => action);
};
const prediction: Prediction = {
  signal: "commit_p99_ms",
  detector: "trend",
  confidence: 0.9,
  at: 0,
  expectedAt: 60_000,
  reason: "commits grow slower",
};

test("plans nothing for a healthy node", () => {
  assert.equal(healthScore(calm).score, 1);
  assert.deepEqual(getActions({}), []);
});

test("maps each problem to its remedy", () => {
  assert.deepEqual(getActions({ engine: 6_000 }), ["restart-etcd"]);
  assert.deepEqual(getActions({ engine: 4_000 }), []);
  assert.deepEqual(getActions({ p2p: 6_000 }), ["restart-p2p"]);
  assert.deepEqual(getActions({ engines: { model_server: 6_000 } }), ["restart-model-server"]);
  assert.deepEqual(getActions({ noSpace: true }), ["reclaim-space"]);
  assert.deepEqual(getActions({ noSpace: true, leads: false }), []);
  const stalled = { loop: { meanMilliseconds: 10, maximumMilliseconds: 4_500 } };
  assert.deepEqual(getActions(stalled), ["move-leadership"]);
  assert.deepEqual(getActions({ ...stalled, leads: false }), []);
  assert.deepEqual(getActions({ ...stalled, otherVoters: 0 }), []);
});

test("takes nothing out of service for problems that may affect all nodes", () => {
  const busy = {
    loop: { meanMilliseconds: 900, maximumMilliseconds: 4_500 },
    commitMilliseconds: 5_000,
    signals: { memory_used_share: 0.99, cpu_share: 1, latency_p95_ms: 30_000 },
    storeProblem: "no member leads",
  };
  assert.deepEqual(getActions({ ...busy, leads: false }), ["collect-garbage"]);
  const stopping: ActionName[] = ["restart-etcd", "restart-model-server", "defragment"];
  assert.ok(stopping.every((action) => getActionKind(action).disruptive));
});

test("defragments a mostly empty database even without other problems", () => {
  assert.deepEqual(getActions({ fragmented: true }), ["defragment"]);
  assert.deepEqual(getActions({ fragmented: true }, { ...defaults, proactive: false }), []);
});

test("acts on soft limits and predictions only if enabled", () => {
  const quota = { signals: { quota_used_share: 0.85 } };
  assert.deepEqual(getActions(quota), ["compact", "defragment"]);
  assert.deepEqual(getActions(quota, { ...defaults, proactive: false }), []);
  assert.deepEqual(getActions({ signals: { quota_used_share: 0.95 } }, { ...defaults, proactive: false }), [
    "compact",
    "defragment",
  ]);
  assert.deepEqual(getActions({ predictions: [prediction] }), ["fail-over"]);
  assert.deepEqual(getActions({ predictions: [prediction] }, { ...defaults, predictive: false }), []);
  assert.deepEqual(getActions({ predictions: [{ ...prediction, confidence: 1 }] }), [], "it is there, or was");
});

const strategies: Strategy[] = [
  "service_restart",
  "resource_reallocation",
  "load_redistribution",
  "failover",
  "scaling",
];
const allOn = Object.fromEntries(strategies.map((name) => [name, true])) as Record<Strategy, boolean>;
const settings = { interval: 60_000, attempts: 3, recoveryTimeout: 300_000, strategies: allOn };
const input: PlanInput = { candidates: [], settings, history: new Map(), rate: () => 0.5, now: 1_000_000 };
const candidate = (action: Candidate["action"], score = 0): Candidate => ({
  action,
  cause: "health",
  score,
  reason: "",
});

test("prefers the action with the higher success rate, then the non-disruptive one", () => {
  const candidates = [candidate("move-leadership"), candidate("collect-garbage")];
  assert.equal(planHealing({ ...input, candidates }).attempt?.action, "collect-garbage");
  const rate = (action: string) => (action === "move-leadership" ? 0.9 : 0.1);
  assert.equal(planHealing({ ...input, candidates, rate }).attempt?.action, "move-leadership");
});

test("skips a target for recovery_timeout after three failed attempts", () => {
  const candidates = [candidate("restart-etcd")];
  const failed = (since: number): TargetHistory => ({ endedAt: input.now - since, failures: 3 });
  const planned = (since: number) => planHealing({ ...input, candidates, history: new Map([["etcd", failed(since)]]) });
  assert.equal(planned(59_999).refused[0]?.reason, "cooldown");
  assert.equal(planned(60_000).refused[0]?.reason, "attempts");
  assert.equal(planned(300_000).attempt?.action, "restart-etcd");
});

test("does not repeat a disruption that helped only temporarily until recovery_timeout has passed", () => {
  const planned = (action: ActionName, since: number) => {
    const { target } = getActionKind(action);
    const history = new Map([[target, { endedAt: input.now - since, failures: 0 }]]);
    return planHealing({ ...input, candidates: [candidate(action)], history });
  };
  assert.equal(planned("restart-etcd", 299_999).refused[0]?.reason, "attempts");
  assert.equal(planned("restart-etcd", 300_000).attempt?.action, "restart-etcd");
  assert.equal(planned("compact", 60_000).attempt?.action, "compact", "it disrupts nothing");
});

test("always plans at most one attempt, respects switches and cooldowns, and gives a reason for each rejection", () => {
  const candidates = fc.uniqueArray(
    fc.record({
      action: fc.constantFrom(...(Object.keys(healingActions) as ActionName[])),
      cause: fc.constantFrom("health", "limit", "prediction"),
      score: fc.double({ min: 0, max: 1, noNaN: true }),
      reason: fc.constant(""),
    }) as fc.Arbitrary<Candidate>,
    { selector: ({ action }) => action },
  );
  const history = fc.dictionary(
    fc.constantFrom(...new Set(Object.values(healingActions).map(({ target }) => target))),
    fc.record({ endedAt: fc.integer({ min: 0, max: 1_000_000 }), failures: fc.integer({ min: 0, max: 6 }) }),
  );
  const switches = fc.record(
    Object.fromEntries(strategies.map((name) => [name, fc.boolean()])) as Record<Strategy, fc.Arbitrary<boolean>>,
  );
  fc.assert(
    fc.property(candidates, history, switches, (due, past, on) => {
      const known = new Map(Object.entries(past)) as Map<string, TargetHistory>;
      const { attempt, refused } = planHealing({
        ...input,
        candidates: due,
        history: known,
        settings: { ...settings, strategies: on },
      });
      const ok = ({ action }: Candidate): boolean => {
        const { target, strategy, disruptive } = getActionKind(action);
        const tried = known.get(target);
        const since = tried === undefined ? Infinity : input.now - tried.endedAt;
        const often = tried?.failures === 0 ? disruptive : (tried?.failures ?? 0) >= 3;
        return on[strategy] && since >= (often ? 300_000 : 60_000);
      };
      assert.equal(refused.length, due.filter((each) => !ok(each)).length);
      if (attempt === null) assert.ok(due.every((each) => !ok(each)));
      else assert.ok(ok(attempt) && due.filter(ok).every(({ score }) => score >= attempt.score));
    }),
  );
});

test("moves the leader or restarts an engine only if another member is doing better", () => {
  const peers = (...problems: string[][]) => new Map(problems.map((each, at) => [`node-${at + 2}`, each]));
  const stalled = { loop: { meanMilliseconds: 10, maximumMilliseconds: 4_500 } };
  assert.deepEqual(getActions({ ...stalled, peers: peers(["slow"], ["disk"]) }), []);
  assert.deepEqual(getActions({ predictions: [prediction], peers: peers(["slow"], ["slow"]) }), []);
  assert.deepEqual(getActions({ ...stalled, peers: peers(["slow"], []) }), ["move-leadership"]);
  const silentFor = (milliseconds: number) => ({
    engines: { model_server: milliseconds },
  });
  const overloaded = peers(["slow"], ["model_server"]);
  assert.deepEqual(getActions({ ...silentFor(6_000), peers: overloaded }), []);
  assert.deepEqual(getActions({ ...silentFor(120_000), peers: overloaded }), ["restart-model-server"]);
});
