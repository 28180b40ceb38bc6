import assert from "node:assert/strict";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test } from "node:test";
import { stopPhasesSeconds } from "@quorumkit/schema";
import { withCredentials } from "../config/load.ts";
import { assemble } from "../node/assemble.ts";
import { phasesOf } from "../node/node-phases.ts";
import { recordingLog, startTestNode, temporaryDirectory, testConfig } from "../node/testing/in-process-node.ts";
import { decidePreStop, type ListedMember, timeoutWithin } from "./pre-stop.ts";
import { preStop } from "./testing/pre-stop.ts";

test("a lone node is not held", async (t) => {
  const directory = await temporaryDirectory(t);
  const own = join(directory, "own.yaml");
  const shared = join(directory, "shared.yaml");
  const node = await startTestNode(t);
  await writeFile(shared, "system: coordinator\n");
  await writeFile(own, `node: { id: node-1 }\napi: { port: ${node.apiPort ?? 0} }\n`);
  const lone = preStop([shared, own]);
  assert.equal(await lone.code, 0);
  assert.match(lone.said.join("\n"), /nothing to wait for/);
});

test("a time that is none is a wrong command line", async () => {
  const wrong = preStop(["node.yaml"], "soon");
  assert.equal(await wrong.code, 2);
  assert.match(wrong.said.join("\n"), /must be a duration/);
});

test("a grace period has room for the drain and for the phases that stop after it", async (t) => {
  const config = testConfig(await temporaryDirectory(t), {
    consensus: { engine: "etcd" },
    api: { drain_timeout: "40s" },
  });
  const node = await assemble(await withCredentials(config), { log: recordingLog().log });
  t.after(() => {
    node.loop.stop();
    node.deps.load.stop();
  });
  const limits = phasesOf(node).map(({ name, stopLimitMilliseconds }) =>
    name === "serving" ? 0 : stopLimitMilliseconds,
  );
  assert.equal(
    limits.reduce((sum, limit) => sum + limit),
    stopPhasesSeconds * 1_000,
  );
  assert.equal(timeoutWithin(300_000, config), 115_000);
  assert.equal(timeoutWithin(60_000, config), 5_000);
});

function voters(...states: [string, string][]): ListedMember[] {
  return states.map(([nodeId, status]) => ({ nodeId, status, voter: true, stopping: false }));
}

const three = voters(["orders-1", "ready"], ["orders-2", "ready"], ["orders-3", "ready"]);

test("a leader hands over to the lowest number that is ready", () => {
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

test("a follower goes when the others are a quorum without it", () => {
  const step = decidePreStop({ nodeId: "orders-3", leader: "orders-1", members: three });
  assert.deepEqual(step, { kind: "done", reason: "orders-1 leads, and orders-1, orders-2 go on without orders-3" });
});

test("it is held while they are not, and it is said who is missing", () => {
  for (const status of ["unreachable", "not-ready"]) {
    const members = voters(["orders-1", "ready"], ["orders-2", "ready"], ["orders-3", status]);
    assert.deepEqual(decidePreStop({ nodeId: "orders-2", leader: "orders-1", members }), {
      kind: "wait",
      reason: `1 of the 2 other voters are ready, and 2 have to be: orders-3 is ${status}`,
    });
  }
  const unled = decidePreStop({ nodeId: "orders-2", leader: null, members: three });
  assert.deepEqual(unled, { kind: "wait", reason: "no leader is known" });
});

test("where the whole cluster goes, or the majority has gone, nobody waits for anybody", () => {
  const states = voters(["orders-1", "unreachable"], ["orders-2", "ready"], ["orders-3", "ready"]);
  const all = states.map((each) => ({ ...each, stopping: true }));
  for (const nodeId of ["orders-2", "orders-3"]) {
    assert.equal(decidePreStop({ nodeId, leader: "orders-2", members: states }).kind, "wait");
    const step = decidePreStop({ nodeId, leader: "orders-2", members: all });
    assert.deepEqual(step, {
      kind: "done",
      reason: "every voter that is up is about to be stopped: the cluster as a whole goes",
    });
  }
  const gone = voters(["orders-1", "unreachable"], ["orders-2", "unreachable"], ["orders-3", "ready"]);
  assert.equal(decidePreStop({ nodeId: "orders-3", leader: null, members: gone }).kind, "done");
  // One that only starts has its vote.
  const starting = voters(["orders-1", "not-ready"], ["orders-2", "unreachable"], ["orders-3", "ready"]);
  assert.equal(decidePreStop({ nodeId: "orders-3", leader: "orders-3", members: starting }).kind, "wait");
});

test("a learner counts for nothing, and is not held", () => {
  const members = [...three, { nodeId: "orders-4", status: "learner", voter: false, stopping: false }];
  assert.equal(decidePreStop({ nodeId: "orders-4", leader: "orders-1", members }).kind, "done");
  assert.equal(decidePreStop({ nodeId: "orders-3", leader: "orders-1", members }).kind, "done");
});

test("with the only other voter ready, or none, there is nothing to wait for", () => {
  const pair = voters(["orders-1", "ready"], ["orders-2", "ready"]);
  assert.equal(decidePreStop({ nodeId: "orders-2", leader: "orders-1", members: pair }).kind, "done");
  assert.deepEqual(decidePreStop({ nodeId: "orders-1", leader: "orders-1", members: pair }), {
    kind: "transfer",
    to: "orders-2",
  });
  const alone = voters(["orders-1", "ready"]);
  assert.equal(decidePreStop({ nodeId: "orders-1", leader: "orders-1", members: alone }).kind, "done");
});
