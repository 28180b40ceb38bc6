import assert from "node:assert/strict";
import { beforeEach, describe, test } from "node:test";
import type { NodeApi } from "../cluster/node-api.ts";
import type { ReadyResponse } from "../node/ready.ts";
import { membersBefore } from "./members-before.ts";
import { membersReady } from "./members-ready.ts";
import type { WithNodes } from "./members.ts";
import { FakeKubernetes, podObject, testContext, type PodOptions } from "./testing/fake-kubernetes.ts";

const own = "orders-west-1";
const podPath = "/api/v1/namespaces/default/pods/orders-west-1";
const elsewhere = ["east", "eu"].map((name) => ({
  id: `orders-${name}-1`,
  host: `${name}.internal`,
  ports: [8080, 2380],
}));
const inputs = {
  connection: {},
  namespace: "default",
  statefulSet: "orders-west",
  cluster: "orders",
  rolls: "a",
  elsewhere,
  joinToken: "t".repeat(48),
  nodes: [{ id: own, port: 8080, secure: false, checksum: "x" }],
};

let kubernetes: FakeKubernetes;
let response: Partial<ReadyResponse>;
let unreachableIds: string[];
let { context, lines } = testContext();

const api: NodeApi = {
  ready: () => {
    const usual = { ready: true, nodeId: own, reasons: [], waitingForMembers: false, checksum: "x" };
    return Promise.resolve({ ...usual, generation: 1, lastReload: undefined, version: "", ...response });
  },
  view: () => {
    const members = [own, ...elsewhere.map(({ id }) => id)].map((id) => ({
      id,
      voter: true,
      ...(unreachableIds.includes(id) ? { unreachable: true as const } : {}),
    }));
    return Promise.resolve({ clusterId: "c1", leader: own, members });
  },
  remove: () => assert.fail("no member is removed"),
  transfer: () => assert.fail("the leadership does not move"),
};
const withNodes: WithNodes = (_kubernetes, _namespace, members, work) =>
  work(members.map(({ id, checksum }) => ({ id, address: "http://127.0.0.1:4711", checksum })));
const deps = { connect: () => Promise.resolve(kubernetes), withNodes, api: () => api };
const timings = { pollMs: 5, reportMs: 20, stuckMs: 60_000, configSyncMs: 60_000, failingMs: 30 };
const ready = membersReady({ ...deps, timings });
const before = membersBefore({ ...deps, now: () => 0 });

function pod(parts: PodOptions = {}): void {
  const status = { containerStatuses: [{ name: "node", restartCount: 0, state: { running: {} } }] };
  kubernetes.objects.set(podPath, podObject(own, { status, ...parts }));
}

beforeEach(() => {
  kubernetes = new FakeKubernetes();
  response = {};
  unreachableIds = [];
  ({ context, lines } = testContext());
  kubernetes.objects.set("/apis/apps/v1/namespaces/default/statefulsets/orders-west", {
    metadata: { name: "orders-west", uid: "s1", generation: 1 },
    spec: { replicas: 1, updateStrategy: { type: "OnDelete" } },
    status: { observedGeneration: 1, replicas: 1, availableReplicas: 1, updateRevision: "r1" },
  });
  kubernetes.onRemove = () => {
    pod();
  };
  pod();
});

test("completes the update if a member waits for other regions, and reports both endpoints and the ports", async () => {
  response = { ready: false, waitingForMembers: true, reasons: ["waits for orders-eu-1: the connection was refused"] };
  pod({ ready: false });
  assert.equal((await ready.create(context, inputs)).state["clusterId"], "");
  assert.deepEqual(
    lines.filter((line) => line.startsWith("warning")),
    [
      "warning: orders-west-1 is waiting for eu.internal (TCP 8080, 2380), and continues automatically once they respond: orders-eu-1: the connection was refused",
    ],
  );
});

test("fails the update if a member is unready for a local reason", async () => {
  response = { ready: false, reasons: ["the store takes no writes: the disk is full"] };
  pod({ ready: false });
  await assert.rejects(ready.create(context, { ...inputs, readyTimeout: "100ms" }), /the disk is full/);
});

test("records the cluster ID once, after the other regions have joined", async () => {
  const { state } = await ready.create(context, inputs);
  assert.equal(state["clusterId"], "c1");
  assert.deepEqual((await ready.diff(context, "id", state, inputs)).changes, []);
  assert.deepEqual((await ready.diff(context, "id", { ...state, clusterId: "" }, inputs)).changes, [
    { path: "clusterId", kind: "update", input: false },
  ]);
});

test("restarts a member if the other regions form a quorum", async () => {
  pod({ revision: "r0", rolls: "old" });
  await before.create(context, inputs);
  await ready.create(context, inputs);
  assert.equal(kubernetes.removed.length, 1);
});

test("neither starts nor continues a rollout if the other regions lack a quorum without the member", async () => {
  pod({ revision: "r0", rolls: "old" });
  unreachableIds = ["orders-eu-1"];
  const reason =
    /cannot restart orders-west-1: 1 of 3 members would be ready, but a quorum needs 2; not ready: orders-eu-1/;
  await assert.rejects(before.create(context, { ...inputs, patience: "10ms" }), reason);
  await assert.rejects(ready.create(context, { ...inputs, readyTimeout: "100ms" }), reason);
  assert.deepEqual(kubernetes.removed, []);
});

test("does not restart a serving member if it cannot be asked about the other regions", async (t) => {
  pod({ revision: "r0", rolls: "old" });
  t.mock.method(api, "ready", () => Promise.resolve(undefined));
  await assert.rejects(
    ready.create(context, { ...inputs, readyTimeout: "100ms" }),
    /not ready: orders-east-1, orders-eu-1/,
  );
  assert.deepEqual(kubernetes.removed, []);
});

test("restarts a member anyway if the quorum is already lost", async () => {
  pod({ revision: "r0", rolls: "old" });
  unreachableIds = elsewhere.map(({ id }) => id);
  response = { ready: false, reasons: ["the store takes no writes: this node's etcd member knows of no leader"] };
  await before.create(context, inputs);
  await ready.create(context, inputs);
  assert.equal(kubernetes.removed.length, 1);
});

describe("an outdated member that has not been unready for long", () => {
  const patient = membersReady({ ...deps, timings: { ...timings, failingMs: 60_000 } });

  beforeEach(() => {
    pod({ revision: "r0", rolls: "old", ready: false });
  });

  test("is replaced at once if it waits for other regions to bootstrap, because it has no vote", async () => {
    response = { ready: false, waitingForMembers: true, reasons: ["waits for orders-eu-1: its name is unknown"] };
    await patient.create(context, { ...inputs, readyTimeout: "10s" });
    assert.equal(kubernetes.removed.length, 1);
  });

  for (const [reason, waitingForMembers] of [
    ["the store takes no writes: this node's etcd member knows of no leader", false],
    ["the store is not responding yet: timeout", true],
  ] as const) {
    test(`is not replaced if it may vote: ${reason}`, async () => {
      response = { ready: false, waitingForMembers, reasons: [reason] };
      await assert.rejects(patient.create(context, { ...inputs, readyTimeout: "50ms" }), /not been replaced yet/);
      assert.deepEqual(kubernetes.removed, []);
    });
  }
});

test("rejects a change in the number of voters", async () => {
  const nodes = [...inputs.nodes, { id: "orders-west-2", port: 8080, secure: false }];
  const failures = await before.check?.(context, inputs, { ...inputs, nodes });
  assert.match(
    failures?.[0]?.reason ?? "",
    /cannot change from orders-west-1 to orders-west-1, orders-west-2 in place/,
  );
});
