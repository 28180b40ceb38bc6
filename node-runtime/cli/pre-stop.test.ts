import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { stopPhasesSeconds } from "@quorumkit/schema";
import { loadCredentialFiles } from "../config/load.ts";
import { assemble } from "../node/assemble.ts";
import { createPhases } from "../node/node-phases.ts";
import { recordingLog, startTestNode, temporaryDirectory, testConfig } from "../node/testing/in-process-node.ts";
import { decidePreStop, type ListedMember, computeHookTimeout } from "./pre-stop.ts";
import { preStop } from "./testing/pre-stop.ts";

test("does not delay a single node", async (t) => {
  const directory = await temporaryDirectory(t);
  const own = join(directory, "own.yaml");
  const shared = join(directory, "shared.yaml");
  const node = await startTestNode(t);
  await writeFile(shared, "system: coordinator\n");
  await writeFile(own, `node: { id: node-1 }\napi: { port: ${node.apiPort ?? 0} }\n`);
  const single = preStop([shared, own]);
  assert.equal(await single.code, 0);
  assert.match(single.lines.join("\n"), /nothing to wait for/);
});

test("rejects an invalid duration as a usage error", async () => {
  const wrong = preStop(["node.yaml"], "soon");
  assert.equal(await wrong.code, 2);
  assert.match(wrong.lines.join("\n"), /must be a duration/);
});

test("reserves part of the grace period for the drain and the later shutdown phases", async (t) => {
  const config = testConfig(await temporaryDirectory(t), {
    consensus: { engine: "etcd" },
    api: { drain_timeout: "40s" },
  });
  const node = await assemble(await loadCredentialFiles(config), { log: recordingLog().log });
  t.after(() => {
    node.loop.stop();
    node.deps.load.stop();
  });
  const limits = createPhases(node).map(({ name, stopLimitMilliseconds }) =>
    name === "serving" ? 0 : stopLimitMilliseconds,
  );
  assert.equal(
    limits.reduce((sum, limit) => sum + limit),
    stopPhasesSeconds * 1_000,
  );
  assert.equal(computeHookTimeout(300_000, config), 115_000);
  assert.equal(computeHookTimeout(60_000, config), 5_000);
});

function voters(...states: [string, string][]): ListedMember[] {
  return states.map(([nodeId, status]) => ({ nodeId, status, voter: true, stopping: false }));
}

const three = voters(["orders-1", "ready"], ["orders-2", "ready"], ["orders-3", "ready"]);

test("a leader transfers leadership to the ready voter with the lowest number", () => {
  const ten = voters(["orders-10", "ready"], ["orders-2", "ready"], ["orders-9", "ready"]);
  assert.deepEqual(decidePreStop({ nodeId: "orders-9", leader: "orders-9", members: ten }), {
    kind: "transfer",
    to: "orders-2",
  });
  assert.deepEqual(decidePreStop({ nodeId: "orders-1", leader: "orders-1", members: three }), {
    kind: "transfer",
    to: "orders-2",
  });
  const five = voters(
    ["orders-1", "unreachable"],
    ["orders-2", "ready"],
    ["orders-3", "ready"],
    ["orders-4", "ready"],
    ["orders-5", "ready"],
  );
  assert.deepEqual(decidePreStop({ nodeId: "orders-5", leader: "orders-5", members: five }), {
    kind: "transfer",
    to: "orders-2",
  });
});

test("a follower may stop if the others form a quorum without it", () => {
  const step = decidePreStop({ nodeId: "orders-3", leader: "orders-1", members: three });
  assert.deepEqual(step, {
    kind: "done",
    reason: "orders-1 is the leader, and orders-1, orders-2 can continue without orders-3",
  });
});

test("waits while the others lack a quorum, and names the missing members", () => {
  for (const status of ["unreachable", "not-ready"]) {
    const members = voters(["orders-1", "ready"], ["orders-2", "ready"], ["orders-3", status]);
    assert.deepEqual(decidePreStop({ nodeId: "orders-2", leader: "orders-1", members }), {
      kind: "wait",
      reason: "1 of 3 members would be ready, but a quorum needs 2; not ready: orders-3",
    });
  }
  const unled = decidePreStop({ nodeId: "orders-2", leader: null, members: three });
  assert.deepEqual(unled, { kind: "wait", reason: "no leader is known" });
});

test("does not wait if the whole cluster is stopping or the quorum is lost", () => {
  const states = voters(["orders-1", "unreachable"], ["orders-2", "ready"], ["orders-3", "ready"]);
  const all = states.map((each) => ({ ...each, stopping: true }));
  for (const nodeId of ["orders-2", "orders-3"]) {
    assert.equal(decidePreStop({ nodeId, leader: "orders-2", members: states }).kind, "wait");
    const step = decidePreStop({ nodeId, leader: "orders-2", members: all });
    assert.deepEqual(step, {
      kind: "done",
      reason: "all running voters are about to stop: the whole cluster is shutting down",
    });
  }
  const gone = voters(["orders-1", "unreachable"], ["orders-2", "unreachable"], ["orders-3", "ready"]);
  assert.equal(decidePreStop({ nodeId: "orders-3", leader: null, members: gone }).kind, "done");
  // A member that is still starting can vote.
  const starting = voters(["orders-1", "not-ready"], ["orders-2", "unreachable"], ["orders-3", "ready"]);
  assert.equal(decidePreStop({ nodeId: "orders-3", leader: "orders-3", members: starting }).kind, "wait");
});

test("a learner does not count towards the quorum and is not delayed", () => {
  const members = [...three, { nodeId: "orders-4", status: "learner", voter: false, stopping: false }];
  assert.equal(decidePreStop({ nodeId: "orders-4", leader: "orders-1", members }).kind, "done");
  assert.equal(decidePreStop({ nodeId: "orders-3", leader: "orders-1", members }).kind, "done");
});

test("does not wait if the only other voter is ready or there is none", () => {
  const pair = voters(["orders-1", "ready"], ["orders-2", "ready"]);
  assert.equal(decidePreStop({ nodeId: "orders-2", leader: "orders-1", members: pair }).kind, "done");
  assert.deepEqual(decidePreStop({ nodeId: "orders-1", leader: "orders-1", members: pair }), {
    kind: "transfer",
    to: "orders-2",
  });
  const alone = voters(["orders-1", "ready"]);
  assert.equal(decidePreStop({ nodeId: "orders-1", leader: "orders-1", members: alone }).kind, "done");
});

test("waits while another member is missing copies", () => {
  const members = three.map((member, index) => ({
    ...member,
    redundancy: { missingCopies: index === 2 ? 4 : 0, acceptsWrites: true },
  }));
  assert.deepEqual(decidePreStop({ nodeId: "orders-2", leader: "orders-1", members }), {
    kind: "wait",
    reason: "orders-3 is missing 4 copies",
  });
  assert.equal(decidePreStop({ nodeId: "orders-3", leader: "orders-1", members }).kind, "done");
});
