import assert from "node:assert/strict";
import { test } from "node:test";
import type { RollCall } from "../../cluster/membership/roll-call.ts";
import { quorumOf } from "../../cluster/membership/quorum.ts";
import { HealingMeter } from "../../metrics/healing-meter.ts";
import { Metrics } from "../../metrics/metrics.ts";
import { DisruptionBudget, type BudgetStore } from "../../cluster/disruption-budget.ts";
import type { Deed } from "./actions/remediation-actions.ts";
import { Healer } from "./guards.ts";
import { type ActionName, type Candidate, type HealingResult } from "./types.ts";

const limits = { recoveryTimeout: 30_000, healingInterval: 60_000 };
const never = new AbortController().signal;
const candidate = (action: ActionName): Candidate => ({ action, cause: "health", score: 0, reason: "it is unwell" });

function callOf(...health: boolean[]): RollCall {
  const reports = health.map((healthy, number) => ({
    member: { id: String(number), nodeId: `node-${number + 1}`, learner: false },
    healthy,
  }));
  const voters = health.map((healthy, number) => ({ id: String(number), healthy }));
  return { reports, quorum: quorumOf(voters) } as unknown as RollCall;
}

/** A store of one key, as the budget uses it. */
function tinyStore(): BudgetStore & { value: string | null } {
  let revision = 1;
  const store = {
    value: null as string | null,
    get: (key: string) =>
      Promise.resolve(
        store.value === null
          ? null
          : { key, value: store.value, modRevision: revision, createRevision: revision, version: 1, lease: null },
      ),
    txn: ({ compare = [], then = [] }: Parameters<BudgetStore["txn"]>[0]) => {
      const [wanted] = compare;
      const succeeded = wanted?.value === (store.value === null ? 0 : revision);
      const [put] = then;
      if (succeeded && put?.operation === "put") {
        revision += 1;
        store.value = put.value;
      }
      return Promise.resolve({ succeeded, revision, results: [] });
    },
    grantLease: (ttlMilliseconds: number) => Promise.resolve({ id: "1", ttlMilliseconds }),
    revokeLease: () => Promise.resolve({ revision }),
  };
  return store;
}

function setUp(options: { calls?: RollCall[]; deed?: Deed; store?: BudgetStore | null } = {}) {
  const { calls = [callOf(true, true, true)], deed = () => Promise.resolve("done") } = options;
  const store = options.store === null ? undefined : (options.store ?? tinyStore());
  const done: ActionName[] = [];
  const refused: string[] = [];
  const results: HealingResult[] = [];
  const metrics = new Metrics("test_");
  const healer = new Healer({
    nodeId: "node-1",
    run: (each, signal) => {
      done.push(each.action);
      return deed(each, signal);
    },
    budget: new DisruptionBudget({ nodeId: "node-1", now: () => 0 }),
    rollCall: () => Promise.resolve(calls.length > 1 ? (calls.shift() as RollCall) : (calls[0] as RollCall)),
    budgetStore: () => (store === undefined ? undefined : { store, close: () => undefined }),
    meter: new HealingMeter(metrics),
    log: { info: () => undefined, warn: () => undefined },
    onRefused: (_candidate, reason, detail) => refused.push(`${reason}: ${detail}`),
    onResult: (result) => results.push(result),
    now: () => 0,
  });
  return { healer, done, refused, results, metrics, store };
}

test("a disruption happens with the budget, which rests afterwards", async () => {
  const store = tinyStore();
  const { healer, done, results, refused } = setUp({ store });
  const result = await healer.attempt(candidate("restart-etcd"), limits, never);
  assert.deepEqual([result?.outcome, result?.detail, result?.target], ["succeeded", "done", "etcd"]);
  assert.match(store.value ?? "", /"resting"/);
  assert.equal(await healer.attempt(candidate("restart-etcd"), limits, never), undefined);
  assert.deepEqual(refused, ["budget: node-1 has just disrupted etcd"]);
  assert.deepEqual([done, results.length], [["restart-etcd"], 1]);
});

test("nothing is disrupted that the quorum needs, also where that shows only once the budget is there", async () => {
  const before = setUp({ calls: [callOf(true, true, false)] });
  await before.healer.attempt(candidate("restart-etcd"), limits, never);
  assert.match(before.refused.join(), /^quorum: without node-1/);
  const store = tinyStore();
  const after = setUp({ store, calls: [callOf(true, true, true), callOf(true, false, true)] });
  await after.healer.attempt(candidate("restart-etcd"), limits, never);
  assert.match(after.refused.join(), /^quorum: without node-1/);
  assert.match(store.value ?? "", /"resting"/, "it was given back");
  assert.deepEqual([before.done, after.done], [[], []]);
});

test("an etcd that answers again is not restarted", async () => {
  const back = callOf(true, true, true);
  const [own, ...others] = back.reports;
  assert.ok(own !== undefined);
  const { healer, done, refused } = setUp({ calls: [{ ...back, reports: [{ ...own, reachable: true }, ...others] }] });
  await healer.attempt(candidate("restart-etcd"), limits, never);
  assert.deepEqual([done, refused], [[], ["cooldown: its etcd answers again"]]);
});

test("a node alone that is unwell has nothing to lose; one that is well has", async () => {
  const unwell = setUp({ calls: [callOf(false)], store: null });
  assert.equal((await unwell.healer.attempt(candidate("restart-etcd"), limits, never))?.outcome, "succeeded");
  const well = setUp({ calls: [callOf(true)] });
  await well.healer.attempt(candidate("defragment"), limits, never);
  assert.match(well.refused.join(), /^quorum/);
});

test("without anybody to decide, nothing is disrupted, and what disrupts nothing is done", async () => {
  const { healer, done, refused } = setUp({ store: null });
  await healer.attempt(candidate("restart-etcd"), limits, never);
  assert.deepEqual(refused, ["quorum: no other member can be reached to decide on it"]);
  await healer.attempt(candidate("collect-garbage"), limits, never);
  assert.deepEqual(done, ["collect-garbage"]);
});

test("what fails or takes too long has failed with its reason, and one thing is done at a time", async () => {
  const failing = setUp({ deed: () => Promise.reject(new Error("it is broken")) });
  const failed = await failing.healer.attempt(candidate("compact"), limits, never);
  assert.deepEqual([failed?.outcome, failed?.detail], ["failed", "it is broken"]);
  const endless = setUp({ deed: () => new Promise<string>(() => undefined) });
  const short = { ...limits, recoveryTimeout: 20 };
  const running = endless.healer.attempt(candidate("compact"), short, never);
  assert.equal(endless.healer.running?.candidate.action, "compact");
  assert.equal(await endless.healer.attempt(candidate("compact"), short, never), undefined);
  assert.match((await running)?.detail ?? "", /longer than fault_tolerance.recovery_timeout/);
});

test("attempts and successes are counted by target, from the first failure on", async () => {
  let works = false;
  const { healer, metrics } = setUp({
    deed: () => (works ? Promise.resolve("") : Promise.reject(new Error("not yet"))),
  });
  await healer.attempt(candidate("compact"), limits, never);
  works = true;
  await healer.attempt(candidate("compact"), limits, never);
  const text = await metrics.text();
  assert.match(text, /healing_attempts_total\{target="history"\} 2/);
  assert.match(text, /healing_successes_total\{target="history"\} 1/);
  assert.match(text, /recovery_time_seconds_count\{target="history"\} 1/);
});
