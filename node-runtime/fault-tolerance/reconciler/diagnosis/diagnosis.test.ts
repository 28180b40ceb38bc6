import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { createCorruptAlarmError } from "../../../store/etcd/failures.ts";
import type { ClusterFacts, LocalFacts } from "../state/cluster-facts.ts";
import { clusterFacts, observedMember, unresponsive } from "../testing/facts.ts";
import { conditionNames } from "./conditions.ts";
import { diagnose, type Diagnosis } from "./diagnosis.ts";

const ids = ["node-1", "node-2", "node-3"];

/** Runs repeated checks on facts that stay the same or change as listed in `checks`. */
function diagnoseAll(...checks: readonly ClusterFacts[]): Diagnosis {
  let last: Diagnosis | undefined;
  for (let round = 0; round < Math.max(2, checks.length); round += 1) {
    const facts = checks[Math.min(round, checks.length - 1)];
    assert.ok(facts !== undefined);
    last = diagnose({ ...facts, at: 1_000_000 + round * 30_000 }, last);
  }
  assert.ok(last !== undefined);
  return last;
}

function found(...checks: readonly ClusterFacts[]): string[] {
  return diagnoseAll(...checks).findings.map(({ condition, node }) => `${condition} ${node ?? "cluster"}`);
}

function local(changes: Partial<LocalFacts>): LocalFacts {
  return {
    nodeId: "node-1",
    process: null,
    hasData: true,
    removed: false,
    crashed: false,
    corruption: { database: null, log: null },
    disk: null,
    ...changes,
  };
}

function seeing(...changed: Parameters<typeof observedMember>[]) {
  const named = new Map(changed.map((each) => [each[0], each]));
  return ids.map((id) => observedMember(...(named.get(id) ?? [id])));
}

const cases: readonly [string, readonly string[], readonly ClusterFacts[]][] = [
  ["nothing listens on another host", ["process-crash node-3"], [clusterFacts(3, { "node-3": unresponsive("down") })]],
  [
    "this host's node left without a stop in order",
    ["process-crash node-1"],
    [clusterFacts(3, { "node-1": unresponsive("down") }, { local: local({ crashed: true }) })],
  ],
  [
    "this host's node was stopped in order",
    [],
    [clusterFacts(3, { "node-1": unresponsive("down") }, { local: local({}) })],
  ],
  [
    "a node takes connections and says nothing",
    ["deadlock node-2"],
    [clusterFacts(3, { "node-2": unresponsive("hung") })],
  ],
  [
    "nothing comes back from a host",
    ["network-partition node-2"],
    [clusterFacts(3, { "node-2": unresponsive("unreachable") })],
  ],
  [
    "a node that runs is missed by the others",
    ["network-partition node-3"],
    [
      clusterFacts(3, {
        "node-1": { members: seeing(["node-3", { reachable: false }]) },
        "node-2": { members: seeing(["node-3", { reachable: false }]) },
      }),
    ],
  ],
  [
    "the log of this host's node is corrupted",
    ["log-corruption node-1"],
    [
      clusterFacts(
        3,
        { "node-1": unresponsive("down") },
        { local: local({ corruption: { database: null, log: "x is damaged" } }) },
      ),
    ],
  ],
  [
    "a node reports that its data is corrupted",
    ["database-corruption node-2"],
    [
      clusterFacts(3, {
        "node-2": {
          ready: false,
          reasons: ["the store does not answer: etcd-data-damaged: the data in /d is damaged"],
        },
      }),
    ],
  ],
  [
    "nodes of one name in two clusters",
    ["split-brain cluster"],
    [clusterFacts(3, { "node-3": { clusterId: "c2", role: "leader", leader: "node-3" } })],
  ],
  ["one node is in an older term", ["term-divergence node-2"], [clusterFacts(3, { "node-2": { term: 2 } })]],
  [
    "states differ",
    ["state-divergence node-2"],
    [clusterFacts(3, {}, { integrity: { status: "divergent", differing: ["node-2"], revision: 9, reason: null } })],
  ],
  [
    "two of three differ from each other and from the third",
    ["state-divergence cluster"],
    [
      clusterFacts(
        3,
        {},
        { integrity: { status: "divergent", differing: ["node-1", "node-2", "node-3"], revision: 9, reason: null } },
      ),
    ],
  ],
  [
    "two voters differ",
    ["state-divergence cluster"],
    [
      clusterFacts(
        2,
        {},
        { integrity: { status: "divergent", differing: ["node-1", "node-2"], revision: 9, reason: null } },
      ),
    ],
  ],
  [
    "etcd says CORRUPT of a member that the comparison finds to be right",
    ["state-divergence node-1"],
    [
      clusterFacts(
        3,
        { "node-1": { members: seeing(["node-2", { errors: ["memberID:2 alarm:CORRUPT "] }]) } },
        { integrity: { status: "divergent", differing: ["node-1"], revision: 9, reason: null } },
      ),
    ],
  ],
  [
    "etcd says CORRUPT and not of whom",
    ["state-divergence cluster"],
    [clusterFacts(3, { "node-1": { reasons: [`the store takes no writes: ${createCorruptAlarmError().message}`] } })],
  ],
  [
    "etcd says NOSPACE",
    ["resource-exhaustion cluster"],
    [clusterFacts(3, { "node-1": { members: seeing(["node-1", { errors: ["alarm:NOSPACE"] }]) } })],
  ],
  [
    "a follower stays far behind",
    ["slow-follower node-3"],
    [clusterFacts(3, { "node-1": { members: seeing(["node-3", { raftIndex: 1_000, appliedIndex: 1_000 }]) } })],
  ],
  [
    "a follower that catches up",
    [],
    [
      clusterFacts(3, { "node-1": { members: seeing(["node-3", { raftIndex: 1_000, appliedIndex: 1_000 }]) } }),
      clusterFacts(3, { "node-1": { members: seeing(["node-3", { raftIndex: 3_000, appliedIndex: 3_000 }]) } }),
    ],
  ],
  [
    "two of three are gone",
    ["quorum-lost cluster", "process-crash node-2", "process-crash node-3"],
    [
      clusterFacts(3, {
        "node-1": {
          leader: null,
          role: "candidate",
          ready: false,
          quorum: { ok: false, voters: 3, healthy: 0, needed: 2, spare: 0 },
        },
        "node-2": unresponsive("down"),
        "node-3": unresponsive("down"),
      }),
    ],
  ],
  [
    "a member that has not copied its share yet",
    ["missing-copies node-3"],
    [
      clusterFacts(3, {
        "node-3": { members: seeing(["node-3", { redundancy: { missingCopies: 9, acceptsWrites: true } }]) },
      }),
    ],
  ],
  [
    "a node that is being stopped",
    [],
    [
      clusterFacts(3, {
        "node-1": { members: seeing(["node-3", { stopping: true, reachable: false }]) },
        "node-3": unresponsive("down"),
      }),
    ],
  ],
];

for (const [what, wanted, checks] of cases) {
  test(`${what}: ${wanted.join(", ") || "nothing"}`, () => {
    assert.deepEqual(found(...checks), wanted);
  });
}

test("every condition is detectable", () => {
  const all = new Set(cases.flatMap(([, wanted]) => wanted.map((name) => name.split(" ")[0])));
  assert.deepEqual([...all].sort(), [...conditionNames].sort());
});

test("reports nothing for a healthy, starting or rolling cluster, whatever its numbers", () => {
  const cluster = fc.record({
    count: fc.integer({ min: 1, max: 9 }),
    term: fc.integer({ min: 1, max: 1e6 }),
    lags: fc.array(fc.integer({ min: 0, max: 900 }), { minLength: 9, maxLength: 9 }),
    starting: fc.option(fc.integer({ min: 0, max: 8 })),
    down: fc.option(fc.integer({ min: 0, max: 8 })),
  });
  fc.assert(
    fc.property(
      fc.array(cluster, { minLength: 2, maxLength: 2 }),
      fc.integer({ min: 1, max: 1e9 }),
      fc.integer({ min: 1, max: 19_000 }),
      (checks, start, gap) => {
        const count = checks[0]?.count ?? 1;
        const term = Math.max(...checks.map((check) => check.term));
        let diagnosis: Diagnosis | undefined;
        for (const [round, { lags, starting, down }] of checks.entries()) {
          // More is written between checks than any member lags by, so every member advances.
          const index = start + 1_000 * (round + 1);
          const members = Array.from({ length: count }, (_, at) =>
            observedMember(`node-${at + 1}`, {
              raftIndex: index - (lags[at] ?? 0),
              appliedIndex: index - (lags[at] ?? 0),
            }),
          );
          const changes = Object.fromEntries(
            members.map(({ nodeId }, at) => [
              nodeId,
              at === down && at > 0
                ? unresponsive("down")
                : at === starting && at > 0
                  ? {
                      phase: "starting",
                      ready: false,
                      uptimeSeconds: 3,
                      leader: null,
                      term: 0,
                      role: null,
                      members: [],
                      waitingForMembers: true,
                    }
                  : { term, members },
            ]),
          );
          diagnosis = diagnose(clusterFacts(count, changes, { at: 1_000_000 + round * gap }), diagnosis);
          assert.deepEqual(diagnosis.findings, []);
        }
      },
    ),
    { numRuns: 300 },
  );
});

test("ignores node order, gives evidence for every finding, and never confirms a transient symptom in one check", () => {
  const trouble = fc.constantFrom(
    {},
    {},
    unresponsive("hung"),
    unresponsive("unreachable"),
    unresponsive("down"),
    { term: 1 },
    { clusterId: "c2" },
    { role: "leader" as const },
    { leader: null },
    { loopDelayMilliseconds: 5_000 },
  );
  fc.assert(
    fc.property(fc.array(trouble, { minLength: 3, maxLength: 7 }), (troubles) => {
      const changes = Object.fromEntries(troubles.map((each, index) => [`node-${index + 1}`, each]));
      const facts = clusterFacts(troubles.length, changes);
      const names = ({ findings }: Diagnosis) =>
        findings.map(({ condition, node }) => `${condition} ${node ?? ""}`).sort();
      const turned = { ...facts, nodes: [...facts.nodes].reverse() };
      const result = diagnoseAll(facts);
      assert.deepEqual(names(result), names(diagnoseAll(turned)));
      for (const { evidence, confidence } of result.findings) {
        assert.ok(evidence.length > 0 && evidence.every((sentence) => sentence !== ""));
        assert.ok(confidence > 0 && confidence <= 1);
      }
      const once = names(diagnose(facts));
      assert.ok(
        once.every((name) => name.startsWith("split-brain")),
        once.join(),
      );
    }),
    { numRuns: 300 },
  );
});
