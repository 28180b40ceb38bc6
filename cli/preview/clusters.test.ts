import assert from "node:assert/strict";
import { test } from "node:test";
import { evaluateClusters, type NodeChange, type NodeOption } from "./clusters.ts";
import { summarize, type Verdict } from "./report.ts";

const port: NodeOption = { option: "api.port", apply: "rolling", before: "1", after: "2", effect: "rolling" };
const level: NodeOption = { option: "monitoring.log_level", apply: "hot", before: "1", after: "2", effect: "hot" };
const token: NodeOption = {
  option: "cluster.join_token",
  apply: "restart",
  before: "1",
  after: "2",
  effect: "restart",
};

/** Builds nodes `a`, `b` and so on. Each argument is a fate with optional overrides. */
function cluster(...outcomes: [NodeChange["outcome"], Partial<NodeChange>?][]) {
  const nodes = outcomes.map(([outcome, more], index): NodeChange => {
    return { id: "abcdefg"[index] ?? "", member: true, outcome, options: [], ...more };
  });
  return evaluateClusters([{ name: "shop", nodes }]);
}

const cases: [string, ReturnType<typeof cluster>, Verdict, string][] = [
  ["nothing", cluster(["stays"], ["stays"], ["stays"]), "nothing", ""],
  ["a new cluster", cluster(["starts"], ["starts"]), "hot", "Cluster shop is new: a and b start."],
  ["one more", cluster(["stays"], ["starts"]), "hot", "b joins."],
  ["one less", cluster(["stays"], ["stays"], ["leaves"]), "hot", "c leaves."],
  ["a new single node", cluster(["starts"]), "hot", "Cluster shop is new: a starts."],
  [
    "only new nodes",
    cluster(["leaves"], ["starts"]),
    "unknown",
    "Cluster shop will have all of its nodes replaced with new ones.",
  ],
  ["taken down", cluster(["leaves"], ["leaves"]), "interrupts-writes", "Cluster shop will be destroyed."],
  [
    "hot",
    cluster(["reloads", { options: [level] }], ["stays"]),
    "hot",
    "Nodes reload monitoring.log_level without a restart.",
  ],
  [
    "rolling",
    cluster(["restarts", { options: [port] }], ["restarts", { options: [port] }], ["restarts", { options: [port] }]),
    "rolls-nodes",
    "a, b and c restart one at a time while the other nodes keep serving. Cause: api.port changes.",
  ],
  [
    "another release",
    cluster(["restarts", { cause: "the runtime is another release" }], ["stays"], ["stays"]),
    "rolls-nodes",
    "a restarts while the other nodes keep serving. Cause: the runtime is another release.",
  ],
  [
    "the only member",
    cluster(["restarts", { options: [port] }]),
    "interrupts-writes",
    "a is the only member, so the cluster is unavailable while it restarts. Cause: api.port changes.",
  ],
  [
    "a gateway beside the only member",
    cluster(["stays"], ["restarts", { options: [port], member: false }]),
    "rolls-nodes",
    "b restarts while the other nodes keep serving. Cause: api.port changes.",
  ],
  [
    "two members",
    cluster(["restarts", { options: [port] }], ["stays"]),
    "refused",
    "The change requires a restart, but restarting one of 2 members would lose the quorum. Cause: api.port changes.",
  ],
  [
    "what all have to agree on",
    cluster(["restarts", { options: [token] }], ["restarts", { options: [token] }], ["restarts", { options: [token] }]),
    "restarts-nodes",
    "All nodes must agree on cluster.join_token, so requests may fail until the last node has restarted.",
  ],
];

for (const [name, evaluation, verdict, reason] of cases) {
  test(`${name}: ${verdict}`, () => {
    assert.deepEqual(summarize(evaluation.findings), { verdict, reason });
  });
}

test("the worst cluster determines the verdict, and all clusters are mentioned", () => {
  const nodes = (outcome: NodeChange["outcome"]): NodeChange[] => [{ id: "a", member: true, outcome, options: [] }];
  const { findings } = evaluateClusters([
    { name: "one", nodes: nodes("starts") },
    { name: "two", nodes: nodes("leaves") },
  ]);
  assert.deepEqual(summarize(findings), {
    verdict: "interrupts-writes",
    reason: "Cluster two will be destroyed. Cluster one is new: a starts.",
  });
});

test("updates nodes one at a time, the last member as the leader, and leaving nodes at the end", () => {
  const { order } = cluster(["leaves"], ["restarts"], ["restarts"], ["starts"]);
  assert.deepEqual(order, [
    "b restarts",
    "c (the leader at that point) restarts",
    "d starts",
    "a leaves the cluster and stops",
  ]);
});

test("lists a change that several nodes share once", () => {
  const { options } = cluster(["reloads", { options: [level] }], ["reloads", { options: [level] }]);
  assert.deepEqual(
    options.map(({ option, nodes }) => [option, nodes]),
    [["monitoring.log_level", ["a", "b"]]],
  );
});

test("warns clients that connect directly to nodes about address changes", () => {
  assert.deepEqual(cluster(["restarts", { options: [port] }], ["reloads", { options: [level] }]).warnings, [
    "Update any clients that connect directly to nodes, because of the change to api.port.",
  ]);
});
