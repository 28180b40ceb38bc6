import assert from "node:assert/strict";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { readNodeConfig } from "@quorumkit/schema";
import { type BudgetStore, DisruptionBudget } from "../../cluster/disruption-budget.ts";
import { computeQuorum } from "../../cluster/membership/quorum.ts";
import type { MemberStatusPoll } from "../../cluster/membership/member-status-poll.ts";
import { HealingMeter } from "../../metrics/healing-meter.ts";
import { Metrics } from "../../metrics/metrics.ts";
import { faultToleranceSettings } from "../settings.ts";
import { SelfHealing } from "./self-healing.ts";
import type { HealingResult, HealthFacts } from "./types.ts";
import type { ActionName } from "./actions/table.ts";

const etcdHangs: HealthFacts = {
  at: 0,
  storeProblem: null,
  engine: 6_000,
  p2p: 0,
  engines: {},
  loop: { meanMilliseconds: 0, maximumMilliseconds: 0 },
  commitMilliseconds: null,
  signals: {},
  noSpace: false,
  reclaimable: null,
  fragmented: false,
  leads: false,
  otherVoters: 2,
  peers: new Map([["node-2", []]]),
  predictions: [],
  suspicions: [],
};

/** Changes of `etcdHangs` that lead to a different action. */
const healthy = { engine: 0 } as const;
const needsCompaction = { ...healthy, leads: true, signals: { quota_used_share: 0.95 } };
const needsDefragmentation = { ...healthy, reclaimable: 0.5, signals: { quota_used_share: 0.95 } };

function createPoll(...health: boolean[]): MemberStatusPoll {
  const reports = health.map((healthy, number) => ({
    member: { id: String(number), nodeId: `node-${number + 1}`, learner: false },
    healthy,
  }));
  const voters = health.map((healthy, number) => ({ id: String(number), healthy }));
  return { reports, quorum: computeQuorum(voters) } as unknown as MemberStatusPoll;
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

interface Options {
  polls?: MemberStatusPoll[];
  run?: () => Promise<string>;
  store?: BudgetStore | null;
  recoveryTimeout?: number;
  laterPeers?: HealthFacts["peers"];
  /** `fault_tolerance.self_healing`, as in a config file. */
  selfHealing?: object;
}

function setUp({
  polls = [createPoll(true, true, true)],
  run = () => Promise.resolve("done"),
  ...options
}: Options = {}) {
  const fault_tolerance = { self_healing: options.selfHealing ?? {} };
  const { value: config } = readNodeConfig({ system: "coordinator", node: { id: "node-1" }, fault_tolerance });
  assert.ok(config !== undefined);
  const settings = { ...faultToleranceSettings(config), recoveryTimeout: options.recoveryTimeout ?? 30_000 };
  const store = options.store === null ? undefined : (options.store ?? tinyStore());
  const done: ActionName[] = [];
  const refused: string[] = [];
  const results: HealingResult[] = [];
  const reported = Promise.withResolvers<HealingResult>();
  const metrics = new Metrics("test_");
  const meter = new HealingMeter(metrics);
  let now = 1_000_000;
  let facts = etcdHangs;
  const info = ({ reason }: { reason: string }, line: string) =>
    refused.push(line.replace("Healing attempt skipped", reason));
  const healing = new SelfHealing({
    nodeId: "node-1",
    facts: { read: () => Promise.resolve(facts), awaitPeers: () => Promise.resolve(options.laterPeers ?? facts.peers) },
    execute: ({ action }) => {
      done.push(action);
      return run();
    },
    budget: new DisruptionBudget({ nodeId: "node-1", now: () => 0 }),
    cluster: () => ({
      pollMembers: () =>
        Promise.resolve(polls.length > 1 ? (polls.shift() as MemberStatusPoll) : (polls[0] as MemberStatusPoll)),
    }),
    store: () => store,
    engine: () => undefined,
    meter,
    log: { info, warn: () => undefined } as never,
    settings: () => settings,
    reporter: {
      healingRefused: () => undefined,
      healingResult: (result) => {
        results.push(result);
        reported.resolve(result);
      },
    },
    detection: { averted: () => undefined },
    now: () => 0,
    elapsed: () => now,
  });
  const round = async (after = 0, changes: Partial<HealthFacts> = {}) => {
    now += after;
    facts = { ...etcdHangs, ...changes };
    await healing.round(new AbortController().signal);
    await nextTurn();
  };
  return { healing, round, done, refused, results, firstResult: reported.promise, metrics, meter };
}

test("a disruption needs the budget, which stays unavailable for a while afterwards", async () => {
  const store = tinyStore();
  const { round, done, results, refused } = setUp({ store });
  await round();
  assert.deepEqual([results[0]?.outcome, results[0]?.detail, results[0]?.target], ["succeeded", "done", "etcd"]);
  assert.match(store.value ?? "", /"resting"/);
  await round(600_000);
  assert.deepEqual(refused, ["budget: node-1 has just disrupted etcd"]);
  assert.deepEqual([done, results.length], [["restart-etcd"], 1]);
});

test("a member that the quorum needs is not disrupted, even if another one fails after the first poll", async () => {
  const before = setUp({ polls: [createPoll(true, true, false)] });
  await before.round();
  assert.match(before.refused.join(), /^quorum: without node-1/);
  const store = tinyStore();
  const after = setUp({ store, polls: [createPoll(true, true, true), createPoll(true, false, true)] });
  await after.round();
  assert.match(after.refused.join(), /^quorum: without node-1/);
  assert.match(store.value ?? "", /"resting"/, "the budget was released");
  assert.deepEqual([before.done, after.done], [[], []]);
});

test("an etcd that responds again is not restarted", async () => {
  const back = createPoll(true, true, true);
  const [own, ...others] = back.reports;
  assert.ok(own !== undefined);
  const { round, done, refused } = setUp({ polls: [{ ...back, reports: [{ ...own, reachable: true }, ...others] }] });
  await round();
  assert.deepEqual([done, refused], [[], ["cooldown: its etcd is responding again"]]);
});

test("a single member is disrupted only if it is unhealthy", async () => {
  const down = setUp({ polls: [createPoll(false)], store: null });
  await down.round();
  assert.equal(down.results[0]?.outcome, "succeeded");
  const up = setUp({ polls: [createPoll(true)] });
  await up.round(0, needsDefragmentation);
  assert.match(up.refused.join(), /^quorum/);
  assert.deepEqual(up.done, []);
});

test("without a working store for the budget, only non-disruptive actions run", async () => {
  const { round, done, refused } = setUp({ store: null });
  await round();
  assert.deepEqual(refused, ["quorum: no other member is reachable to approve the action"]);
  await round(0, { ...healthy, signals: { memory_used_share: 0.99 } });
  assert.deepEqual(done, ["collect-garbage"]);
  const failing = setUp({ store: { ...tinyStore(), get: () => Promise.reject(new Error("no leader")) } });
  await failing.round();
  assert.deepEqual([failing.done, failing.refused], [[], ["quorum: no leader"]]);
});

test("an action fails with its error or on timeout, and only one runs at a time", async () => {
  const failing = setUp({ run: () => Promise.reject(new Error("it is broken")) });
  await failing.round(0, needsCompaction);
  assert.deepEqual([failing.results[0]?.outcome, failing.results[0]?.detail], ["failed", "it is broken"]);
  const endless = () => new Promise<string>(() => undefined);
  const busy = setUp({ run: endless });
  await busy.round(0, needsCompaction);
  await busy.round();
  assert.deepEqual([busy.healing.running?.action.action, busy.done], ["compact", ["compact"]]);
  await busy.healing.stop();
  assert.match(busy.results[0]?.detail ?? "", /switched off/);
  const slow = setUp({ run: endless, recoveryTimeout: 20 });
  await slow.round(0, needsCompaction);
  assert.match((await slow.firstResult).detail, /longer than fault_tolerance.recovery_timeout/);
});

test("attempts and successes are counted by target, from the first failure on", async () => {
  let works = false;
  const { round, metrics } = setUp({ run: () => (works ? Promise.resolve("") : Promise.reject(new Error("not yet"))) });
  await round(0, needsCompaction);
  works = true;
  await round(60_000, needsCompaction);
  const text = await metrics.text();
  assert.match(text, /healing_attempts_total\{target="history"\} 2/);
  assert.match(text, /healing_successes_total\{target="history"\} 1/);
  assert.match(text, /recovery_time_seconds_count\{target="history"\} 1/);
});

test("attempts on one target are healing_interval apart, and their outcomes are learned", async () => {
  const { healing, round, done } = setUp({ polls: [createPoll(false)], run: () => Promise.reject(new Error("no")) });
  await round(0);
  await round(59_000);
  assert.equal(done.length, 1);
  assert.equal(healing.refusals.get("cooldown"), 1);
  await round(1_000);
  assert.equal(done.length, 2);
  healing.outcomes.learn();
  assert.ok(healing.outcomes.rate("restart-etcd") < 0.5);
  assert.deepEqual([healing.health?.score, healing.takeLowest()], [0, 0]);
  await healing.stop();
  assert.deepEqual([healing.health, healing.results, healing.takeLowest()], [null, [], null]);
});

test("each switch disables its own remedy and no other", async () => {
  const slowCommits = {
    signal: "commit_p99_ms",
    detector: "trend",
    confidence: 0.9,
    at: 0,
    expectedAt: 1,
    reason: "",
  } as const;
  const leader = { ...healthy, leads: true };
  const problems: [ActionName, Partial<HealthFacts>][] = [
    ["restart-etcd", {}],
    ["compact", needsCompaction],
    ["move-leadership", { ...leader, loop: { meanMilliseconds: 10, maximumMilliseconds: 4_500 } }],
    ["fail-over", { ...leader, predictions: [slowCommits] }],
    ["defragment", { ...healthy, fragmented: true, reclaimable: 0.5 }],
  ];
  const listSkipped = async (options: Options): Promise<ActionName[]> => {
    const skipped: ActionName[] = [];
    for (const [action, facts] of problems) {
      const { round, done } = setUp(options);
      await round(0, facts);
      if (!done.includes(action)) skipped.push(action);
    }
    return skipped;
  };
  assert.deepEqual(await listSkipped({ selfHealing: { service_restart: false } }), ["restart-etcd"]);
  assert.deepEqual(await listSkipped({ selfHealing: { resource_reallocation: false } }), ["compact", "defragment"]);
  assert.deepEqual(await listSkipped({ selfHealing: { load_redistribution: false } }), ["move-leadership"]);
  assert.deepEqual(await listSkipped({ selfHealing: { enable_failover: false } }), ["fail-over"]);
  assert.deepEqual(await listSkipped({ selfHealing: { enable_predictive: false } }), ["fail-over"]);
  assert.deepEqual(await listSkipped({ selfHealing: { enable_proactive: false } }), ["defragment"]);
});

test("acts on a check only if its score is below healing_threshold", async () => {
  const slow = { ...healthy, leads: true, loop: { meanMilliseconds: 10, maximumMilliseconds: 2_500 } };
  for (const [threshold, actions] of [
    [0.1, []],
    [1, ["move-leadership"]],
  ] as const) {
    const { round, done } = setUp({ selfHealing: { healing_threshold: threshold, enable_proactive: false } });
    await round(0, slow);
    assert.deepEqual(done, actions);
  }
});

test("reads each interval and limit from its own option", () => {
  const fault_tolerance = {
    retry_attempts: 4,
    retry_delay: "2s",
    max_retries: 6,
    retry_backoff: "3s",
    replication_factor: 5,
    recovery_timeout: "7m",
    checkpoint_interval: "8m",
    self_healing: { healing_interval: "2m", monitoring_interval: "9s", learning_interval: "11m" },
    redundancy: { default_factor: 3, max_factor: 7, update_interval: "12m" },
    performance_tracking: { window_size: "13m" },
    config_adaptation: { interval: "14m" },
  };
  const { value } = readNodeConfig({ system: "coordinator", node: { id: "node-1" }, fault_tolerance });
  const minute = 60_000;
  assert.partialDeepStrictEqual(faultToleranceSettings(value ?? assert.fail()), {
    retries: { foreground: { retries: 4, delay: 2_000 }, background: { retries: 6, delay: 3_000 } },
    replicationFactor: 5,
    recoveryTimeout: 7 * minute,
    checkpointInterval: 8 * minute,
    healing: { interval: 2 * minute, monitoringInterval: 9_000, learningInterval: 11 * minute },
    redundancy: { defaultFactor: 3, maxFactor: 7, updateInterval: 12 * minute },
    trackingWindow: 13 * minute,
    adaptationInterval: 14 * minute,
  });
});

test("without enable_learning, a failure does not lower an action's success rate", async () => {
  const run = () => Promise.reject(new Error("no"));
  const { healing, round, results } = setUp({ run, selfHealing: { enable_learning: false } });
  await round();
  healing.outcomes.learn();
  assert.deepEqual([results[0]?.outcome, healing.outcomes.rate("restart-etcd")], ["failed", 0.5]);
});

test("a rejected action is retried in every round, but logged once until the component is healthy again", async () => {
  const { healing, round, refused } = setUp({ store: null });
  for (let count = 0; count < 3; count += 1) await round(1_000);
  assert.deepEqual([healing.refusals.get("quorum"), refused.length], [3, 1]);
  await round(1_000, healthy);
  await round(1_000);
  assert.equal(refused.length, 2);
});

test("an engine's name determines its check, its action and its target", async () => {
  const { healing, round, results } = setUp();
  await round(0, { ...healthy, engines: { search_index: 6_000 } });
  assert.equal(healing.health?.checks.find(({ name }) => name === "search_index")?.score, 0);
  assert.deepEqual([results[0]?.action, results[0]?.target], ["restart-search-index", "search_index"]);
});

test("restarts by a supervisor count as attempts while self-healing is on", async () => {
  const { healing, meter, results } = setUp();
  const etcd = meter.track("etcd");
  healing.start();
  etcd.recordFailure();
  etcd.recordStart();
  etcd.recordStart();
  etcd.recordServing();
  await healing.stop();
  etcd.recordFailure();
  etcd.recordServing();
  assert.deepEqual(
    results.map(({ action, outcome }) => `${action} ${outcome}`),
    ["restart-etcd failed", "restart-etcd succeeded"],
  );
});

test("keeps the leadership if the other members report the same stall a little later", async () => {
  const { round, done, refused } = setUp({ laterPeers: new Map([["node-2", ["slow"]]]) });
  await round(0, { ...healthy, leads: true, loop: { meanMilliseconds: 10, maximumMilliseconds: 4_500 } });
  assert.deepEqual([done, refused], [[], ["cooldown: no other member is doing better"]]);
});
