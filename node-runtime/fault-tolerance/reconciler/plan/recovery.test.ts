import assert from "node:assert/strict";
import { test } from "node:test";
import { readNodeConfig } from "@quorumkit/schema";
import fc from "fast-check";
import { conditionNames, type ConditionName } from "../diagnosis/conditions.ts";
import type { Finding } from "../diagnosis/diagnosis.ts";
import { healthyVoters, type ClusterFacts } from "../state/cluster-facts.ts";
import { clusterFacts, observedMember, unresponsive } from "../testing/facts.ts";
import type { RecoveryAttempt } from "../journal.ts";
import { getRecoveryLimits, planRecovery, type RecoveryLimits } from "./recovery.ts";

function configure(recovery: object = {}): RecoveryLimits {
  const { value } = readNodeConfig({ system: "coordinator", node: { id: "node-1" }, recovery });
  return getRecoveryLimits(value ?? assert.fail("the config is invalid"), false);
}

const limits = configure({ restart_cooldown: "1m", max_restart_attempts: 2 });

function finding(condition: ConditionName, node: string | null): Finding {
  return { condition, node, confidence: 1, evidence: ["etcd raised the NOSPACE alarm"], since: 0 };
}

function onHost(nodeId: string, pid: number | null = null): Partial<ClusterFacts> {
  const corruption = { database: null, log: null };
  const process = pid === null ? null : { pid };
  return { local: { nodeId, process, hasData: true, removed: false, crashed: pid === null, corruption, disk: null } };
}

function planOne(
  condition: ConditionName,
  node: string,
  facts: ClusterFacts,
  more: Partial<RecoveryLimits> = {},
  attempts: RecoveryAttempt[] = [],
) {
  const [step] = planRecovery({
    findings: [finding(condition, node)],
    facts,
    limits: { ...limits, ...more },
    attempts,
  });
  assert.ok(step !== undefined);
  return step;
}

const crashed = clusterFacts(3, { "node-3": unresponsive("down") }, onHost("node-3"));

test("restarts a crashed local node within the attempt limit and cooldown, unless it is supervised", () => {
  assert.partialDeepStrictEqual(planOne("process-crash", "node-3", crashed), {
    action: "restart-node",
    finding: { node: "node-3" },
  });
  const tried = (ago: number): RecoveryAttempt => ({ node: "node-3", kind: "restart-node", at: crashed.at - ago });
  const cool = planOne("process-crash", "node-3", crashed, {}, [tried(10_000)]);
  assert.deepEqual([cool.action, cool.reason], [null, "the next attempt is in 50 s (recovery.restart_cooldown)"]);
  const often = planOne("process-crash", "node-3", crashed, {}, [tried(900_000), tried(800_000)]);
  assert.match(often.reason, /2 attempts in a row \(recovery\.max_restart_attempts\)/);
  assert.match(
    planOne("process-crash", "node-3", crashed, configure({ auto_restart: false })).reason,
    /auto_restart is off/,
  );
  assert.equal(planOne("process-crash", "node-3", crashed, { supervised: true }).action, null);
  assert.match(planOne("process-crash", "node-2", crashed).reason, /on the host of node-2/);
});

test("does not stop a hung node whose vote the quorum needs", () => {
  const members = clusterFacts(3).nodes[0]?.members ?? [];
  const gone = { "node-2": unresponsive("down") };
  const facts = clusterFacts(
    3,
    { ...gone, "node-1": { members }, "node-3": unresponsive("hung") },
    onHost("node-3", 7),
  );
  assert.match(
    planOne("deadlock", "node-3", facts).reason,
    /without node-3, 1 of 3 members would be ready, but a quorum needs 2/,
  );
  const enough = clusterFacts(3, { "node-3": unresponsive("hung") }, onHost("node-3", 7));
  assert.equal(planOne("deadlock", "node-3", enough).action, "restart-node");
});

test("takes no action on a lost quorum and reports how many members must return", () => {
  const gone = { leader: null, ready: false, role: "candidate" } as const;
  const down = {
    "node-4": unresponsive("unreachable"),
    "node-5": unresponsive("hung"),
    "node-3": unresponsive("down"),
  };
  const facts = clusterFacts(5, { "node-1": gone, "node-2": gone, ...down }, onHost("node-1", 7));
  const { action, guide } = planOne("quorum-lost", "node-1", facts);
  assert.equal(action, null);
  assert.match(guide[0] ?? "", /^start 1 of node-3, node-4, node-5 with their data/);
});

test("does not restart a responding node, however slow", () => {
  const facts = clusterFacts(3, { "node-3": { loopDelayMilliseconds: 9_000 } }, onHost("node-3", 7));
  for (const condition of ["deadlock", "slow-follower", "term-divergence", "resource-exhaustion"] as const) {
    assert.equal(planOne(condition, "node-3", facts).action === "restart-node", false, condition);
  }
  const members = [observedMember("node-1"), observedMember("node-2"), observedMember("node-3", { reachable: false })];
  const hangs = clusterFacts(3, { "node-3": { ready: false, members } }, onHost("node-3", 7));
  assert.equal(planOne("deadlock", "node-3", hangs).action, "restart-node", "its etcd does not respond");
});

test("replaces corrupted data only if all other copies are healthy, and moves it aside", () => {
  assert.equal(planOne("log-corruption", "node-3", crashed).action, "replace-data");
  const two = clusterFacts(
    3,
    { "node-2": unresponsive("unreachable"), "node-3": unresponsive("down") },
    onHost("node-3"),
  );
  assert.match(planOne("database-corruption", "node-3", two).reason, /node-2 must be healthy first/);
  assert.match(
    planOne("database-corruption", "node-3", crashed, configure({ backup_before_recovery: false })).reason,
    /never discarded without a copy/,
  );
  const alone = clusterFacts(1, { "node-1": unresponsive("down") }, onHost("node-1"));
  assert.match(planOne("database-corruption", "node-1", alone).guide.join(), /restore-data/);
});

test("moves leadership off a diverged leader first, and ignores an alarm that no comparison confirms", () => {
  const integrity = { status: "divergent", differing: ["node-1"], revision: 9, reason: null } as const;
  const facts = clusterFacts(3, {}, { ...onHost("node-1", 7), integrity });
  assert.partialDeepStrictEqual(planOne("state-divergence", "node-1", facts), {
    action: "move-leadership",
    finding: { node: "node-1" },
    successor: "node-2",
  });
  const alone = planOne("state-divergence", "node-1", { ...facts, integrity: null });
  assert.deepEqual([alone.action, /could not be compared/.test(alone.reason)], [null, true]);
});

test("always plans at most one action, never risks the quorum or data, and gives a reason or a guide", () => {
  const findings = fc.uniqueArray(
    fc.tuple(fc.constantFrom(...conditionNames), fc.constantFrom("node-1", "node-2", "node-3", null)),
    { maxLength: 8, selector: ([condition, node]) => `${condition}${node ?? ""}` },
  );
  const state = fc.constantFrom({}, {}, unresponsive("hung"), unresponsive("down"), unresponsive("unreachable"), {
    leader: null,
  });
  const pid = fc.option(fc.constant(7));
  fc.assert(
    fc.property(findings, fc.array(state, { minLength: 3, maxLength: 3 }), pid, (found, states, running) => {
      const changes = Object.fromEntries(states.map((each, index) => [`node-${index + 1}`, each]));
      const facts = clusterFacts(3, changes, onHost("node-3", running));
      const steps = planRecovery({ findings: found.map(([c, n]) => finding(c, n)), facts, limits, attempts: [] });
      assert.equal(steps.length, found.length);
      const actions = steps.flatMap(({ action }) => (action === null ? [] : [action]));
      assert.ok(actions.length <= 1);
      for (const { action, reason, guide, finding: about } of steps) {
        assert.notEqual(reason, "");
        if (action === null && !reason.startsWith("waiting until"))
          assert.ok(guide.length > 0, `${about.condition}: ${reason}`);
        if (about.condition === "quorum-lost" || about.condition === "split-brain") assert.equal(action, null);
        if (action === "replace-data") assert.equal(healthyVoters(facts).filter((id) => id !== about.node).length, 2);
        if (action === "restart-node" || action === "replace-data") assert.equal(about.node, "node-3");
      }
    }),
    { numRuns: 500 },
  );
});
