import assert from "node:assert/strict";
import { test } from "node:test";
import { readNodeConfig } from "@quorumkit/schema";
import { faultToleranceSettings } from "../settings.ts";
import type { Healer } from "./guards.ts";
import { Healing } from "./self-healing.ts";
import { getActionKind, type Candidate, type HealingResult, type HealthFacts } from "./types.ts";

const { value: config } = readNodeConfig({ system: "coordinator", node: { id: "node-1" } });
const silent: HealthFacts = {
  at: 0,
  storeProblem: null,
  engine: { state: "silent", milliseconds: 6_000 },
  p2p: { state: "rests" },
  engines: {},
  loop: { meanMilliseconds: 0, maximumMilliseconds: 0 },
  commitMilliseconds: null,
  signals: {},
  noSpace: false,
  reclaimable: null,
  hollow: false,
  leads: false,
  otherVoters: 2,
  predictions: [],
  suspicions: [],
};

function setUp(outcome: "succeeded" | "failed" | "refused") {
  assert.ok(config !== undefined);
  let now = 1_000_000;
  let facts = silent;
  const attempts: Candidate[] = [];
  const lines: string[] = [];
  const healer: Pick<Healer, "attempt" | "running"> = {
    running: null,
    attempt: (candidate) => {
      attempts.push(candidate);
      if (outcome === "refused") {
        healing.refused(candidate, "quorum", "the others are gone");
        return Promise.resolve(undefined);
      }
      const { target, strategy } = getActionKind(candidate.action);
      const common = { at: now, action: candidate.action, target, strategy, reason: candidate.reason };
      return Promise.resolve<HealingResult>({ ...common, outcome, detail: "", milliseconds: 5 });
    },
  };
  const settings = faultToleranceSettings(config);
  const healing: Healing = new Healing({
    facts: { read: () => Promise.resolve(facts) },
    healer,
    settings: () => settings,
    onRefused: () => undefined,
    averted: () => undefined,
    log: { info: (_fields: unknown, line: string) => lines.push(line) } as never,
    elapsed: () => now,
  });
  const round = async (after: number, next: Partial<HealthFacts> = {}) => {
    now += after;
    facts = { ...silent, ...next };
    await healing.round(new AbortController().signal);
    await new Promise((resolve) => setImmediate(resolve));
  };
  return { healing, round, attempts, lines };
}

test("between two attempts on a part lies healing_interval, and what came of them is learned", async () => {
  const { healing, round, attempts } = setUp("failed");
  await round(0);
  await round(59_000);
  assert.equal(attempts.length, 1);
  assert.equal(healing.refusals.get("cooldown"), 1);
  await round(1_000);
  assert.equal(attempts.length, 2);
  healing.outcomes.learn();
  assert.ok(healing.outcomes.rate("restart-etcd") < 0.5);
  assert.deepEqual([healing.health?.score, healing.takeLowest()], [0, 0]);
  await healing.end();
  assert.deepEqual([healing.health, healing.results, healing.takeLowest()], [null, [], null]);
});

test("a refusal is told once, until the part is well again", async () => {
  const { healing, round, attempts, lines } = setUp("refused");
  for (let count = 0; count < 3; count += 1) await round(1_000);
  assert.equal(attempts.length, 3, "what was refused may be tried at the next look");
  assert.deepEqual(lines, ["Healing attempt not made: the others are gone"]);
  assert.equal(healing.refusals.get("quorum"), 3);
  await round(1_000, { engine: { state: "answers" } });
  await round(1_000);
  assert.equal(lines.length, 2);
});
