import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import type { Member } from "../membership/members.ts";
import type { MirrorChange } from "../prefix-mirror.ts";
import { createTestPresence } from "../testing/in-process-cluster.ts";
import { NodeFailureCounter, buildNodeTable, type NodeTableSources } from "./node-table.ts";
import type { AdmissionRecord, PresenceRecord } from "./records.ts";

const member = (id: string, more: Partial<Member> = {}): Member => ({
  id,
  nodeId: `node-${id}`,
  started: true,
  learner: false,
  peerUrls: [],
  clientUrls: [],
  ...more,
});
const admission: AdmissionRecord = {
  node_id: "node-4",
  address: "127.0.0.1:1",
  role: "member",
  admitted_at: "2026-01-01T00:00:00.000Z",
  replaces: null,
};
const none: NodeTableSources = {
  members: [],
  leaderId: null,
  presence: new Map(),
  admitted: new Map(),
  unresponsive: new Set(),
};
const statuses = (sources: Partial<NodeTableSources>) =>
  Object.fromEntries(buildNodeTable({ ...none, ...sources }).map(({ nodeId, status }) => [nodeId, status]));

test("reports the status of each node", () => {
  const members = [
    member("1"),
    member("2"),
    member("3"),
    member("5", { learner: true }),
    member("6", { learner: true, started: false }),
  ];
  const up = (id: string, ready = true) => [id, { ...createTestPresence(id, "1"), ready }] as const;
  const gateway = ["edge-1", { ...createTestPresence("edge-1", null), role: "gateway" as const }] as const;
  const presence = new Map([up("node-1"), up("node-2", false), up("node-5"), up("node-9"), gateway]);
  const admitted = new Map([["node-4", admission]]);
  assert.deepEqual(statuses({ members, leaderId: "1", presence, admitted }), {
    "node-1": "ready",
    "node-2": "not-ready",
    "node-3": "unreachable",
    "node-5": "learner",
    "node-6": "joining",
    "edge-1": "ready",
    "node-4": "joining",
    "node-9": "removed",
  });
});

test("a member that did not respond is unreachable even if its presence has not expired", () => {
  const presence = new Map([["node-1", createTestPresence("node-1", "1")]]);
  assert.deepEqual(statuses({ members: [member("1")], presence, unresponsive: new Set(["1"]) }), {
    "node-1": "unreachable",
  });
});

test("a node on an external etcd has no member and is up according to its presence record", () => {
  const presence = new Map([["node-1", createTestPresence("node-1", null)]]);
  assert.deepEqual(statuses({ presence }), { "node-1": "ready" });
});

test("lists every node exactly once", () => {
  const ids = fc.uniqueArray(fc.integer({ min: 1, max: 9 }).map(String));
  fc.assert(
    fc.property(ids, ids, ids, (members, present, admitted) => {
      const table = buildNodeTable({
        ...none,
        members: members.map((id) => member(id)),
        presence: new Map(present.map((id) => [`node-${id}`, createTestPresence(`node-${id}`, id)])),
        admitted: new Map(admitted.map((id) => [`node-${id}`, { ...admission, node_id: `node-${id}` }])),
      });
      const all = new Set([...members, ...present, ...admitted].map((id) => `node-${id}`));
      assert.deepEqual(table.map(({ nodeId }) => nodeId).sort(), [...all].sort());
    }),
  );
});

const record = (more: Partial<PresenceRecord> = {}) => ({
  value: { ...createTestPresence("node-2", "2"), ...more },
  createRevision: 1,
  modRevision: 1,
});
const restarted = record({ started_at: "2026-01-02T00:00:00.000Z" });

test("counts a node that disappears or restarts as failed, unless it announced leaving or was removed", () => {
  const countFailures = (change: Omit<MirrorChange<PresenceRecord>, "key">, key = "node-2", members = ["1", "2"]) => {
    const failures = new NodeFailureCounter({ nodeId: "node-1", members: () => members.map((id) => ({ id })) });
    failures.observe({ key, ...change });
    return failures.count;
  };
  assert.equal(countFailures({ before: undefined, after: record() }), 0, "it came");
  assert.equal(countFailures({ before: record(), after: record({ ready: false }) }), 0, "it said something else");
  assert.equal(countFailures({ before: record(), after: undefined }), 1, "it went silent");
  assert.equal(countFailures({ before: record(), after: restarted }), 1, "it came back before its presence had ended");
  assert.equal(countFailures({ before: record({ leaving: true }), after: undefined }), 0, "it left");
  assert.equal(countFailures({ before: record({ leaving: true }), after: restarted }), 0, "it left and is back");
  assert.equal(countFailures({ before: record(), after: undefined }, "node-2", ["1"]), 0, "it was removed");
  assert.equal(countFailures({ before: record({ member_id: null }), after: undefined }), 1, "a gateway went silent");
  assert.equal(countFailures({ before: record(), after: undefined }, "node-1"), 0, "this node itself");
});
