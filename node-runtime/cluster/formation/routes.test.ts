import assert from "node:assert/strict";
import { test } from "node:test";
import { ApiProblem } from "../../http/problem.ts";
import type { Member } from "../membership/members.ts";
import { evaluateJoin, JoinQueue, type MembershipPort } from "./routes.ts";

const peerUrl = "http://127.0.0.1:2399";
const joiner = { nodeId: "node-4", peerUrl };

function createMember(nodeId: string | null, overrides: Partial<Member> = {}): Member {
  const address = `http://127.0.0.1:${2379 + Number(nodeId?.slice(-1) ?? 0)}`;
  const base = { id: nodeId?.slice(-1) ?? "99", nodeId, started: true, learner: false };
  return { ...base, peerUrls: [address], clientUrls: [`${address}0`], ...overrides };
}

const three = ["node-1", "node-2", "node-3"].map((id) => createMember(id));

function evaluateToCode(members: Member[], candidate = joiner): [string, string] {
  try {
    return [evaluateJoin({ members }, candidate).kind, ""];
  } catch (error) {
    assert.ok(error instanceof ApiProblem);
    return [error.code, error.message];
  }
}

test("adds a new node, and repeats the response for one that was added but has not started", () => {
  assert.deepEqual(evaluateToCode(three), ["add", ""]);
  const added = { id: "4", peerUrls: [peerUrl], clientUrls: [], started: false, learner: true };
  assert.deepEqual(evaluateToCode([...three, createMember(null, added)]), ["repeat", ""]);
  assert.deepEqual(evaluateToCode([...three, createMember("node-4", added)]), ["repeat", ""]);
});

test("a member that has run or may have voted cannot return under its id without its data", () => {
  const learner = createMember("node-4", { peerUrls: [peerUrl], learner: true });
  const moved = createMember("node-4", { peerUrls: ["http://127.0.0.1:1"] });
  const neverRun = createMember("node-4", { peerUrls: [peerUrl], clientUrls: [] });
  const nameless = createMember(null, { peerUrls: [peerUrl], clientUrls: [], started: false });
  for (const own of [learner, moved, neverRun, nameless]) {
    const [code, detail] = evaluateToCode([...three, own]);
    assert.equal(code, "node-id-taken");
    assert.match(detail, /node-4 .*POST remove-node for node-4/);
  }
});

test("allows one member per address and one join at a time", () => {
  const [conflict, detail] = evaluateToCode(three, { nodeId: "node-4", peerUrl: "http://127.0.0.1:2380" });
  assert.equal(conflict, "conflict");
  assert.match(detail, /is the address of node-1; give node-4 a different/);
  const busy = evaluateToCode([...three, createMember("node-5", { learner: true })]);
  assert.equal(busy[0], "join-busy");
  assert.match(busy[1], /^node-5 \(.*\) is still joining/);
});

test("a node that lost its data replaces its member, unless another node is joining or has its address", () => {
  const lost = { ...joiner, dataLost: true };
  const own = createMember("node-4", { peerUrls: [peerUrl] });
  for (const member of [own, { ...own, learner: true }, createMember(null, { peerUrls: [peerUrl], clientUrls: [] })]) {
    assert.deepEqual(evaluateJoin({ members: [...three, member] }, lost), { kind: "replace", member });
  }
  assert.equal(evaluateToCode([...three, own, createMember("node-5", { learner: true })], lost)[0], "join-busy");
  assert.equal(evaluateToCode([...three, own], { ...lost, peerUrl: "http://127.0.0.1:2380" })[0], "conflict");
  // Without an old member, it is treated like any new node.
  assert.deepEqual(evaluateToCode(three, lost), ["add", ""]);
  const added = createMember("node-4", { peerUrls: [peerUrl], clientUrls: [], started: false, learner: true });
  assert.deepEqual(evaluateToCode([...three, added], lost), ["repeat", ""]);
});

test("serializes concurrent joins", async () => {
  const members = [...three];
  let inFlight = 0;
  const port: MembershipPort = {
    members: () => Promise.resolve({ clusterId: "7", members: [...members] }),
    addLearner: async (peerUrls) => {
      inFlight += 1;
      assert.equal(inFlight, 1);
      await new Promise(setImmediate);
      const member = createMember(null, { id: "44", peerUrls, clientUrls: [], started: false, learner: true });
      members.push(member);
      inFlight -= 1;
      return { member, members: { clusterId: "7", members: [...members] } };
    },
    removeLost: () => Promise.reject(new Error("nothing is lost here")),
    isAllowed: () => Promise.resolve(true),
  };
  const joins = new JoinQueue();
  const [first, again, other] = await Promise.allSettled([
    joins.join(port, joiner),
    joins.join(port, joiner),
    joins.join(port, { nodeId: "node-5", peerUrl: "http://127.0.0.1:2385" }),
  ]);
  assert.ok(first.status === "fulfilled" && again.status === "fulfilled" && other.status === "rejected");
  assert.deepEqual({ ...first.value, added: false }, again.value);
  assert.deepEqual(
    first.value.initial_cluster.map(({ name }) => name),
    ["node-1", "node-2", "node-3", "node-4"],
  );
  assert.equal((other.reason as ApiProblem).code, "join-busy");
});
