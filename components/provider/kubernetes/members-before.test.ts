import assert from "node:assert/strict";
import { beforeEach, describe, test } from "node:test";
import type { NodeApi } from "../cluster/node-api.ts";
import type { Properties } from "../core/handler.ts";
import { unknownValue } from "../core/values.ts";
import type { ReadyResponse } from "../node/ready.ts";
import { membersBefore } from "./members-before.ts";
import type { WithNodes } from "./members.ts";
import { FakeKubernetes, podObject, testContext } from "./testing/fake-kubernetes.ts";

let kubernetes: FakeKubernetes;
/** A fake cluster. */
let model: { ready: Set<string>; voters: string[]; leader: string };
/** The actions taken, in order. */
let actions: string[];
let { context, lines } = testContext();

const api: NodeApi = {
  ready: ({ id }) => {
    const response: ReadyResponse = {
      ready: model.ready.has(id),
      nodeId: id,
      reasons: [],
      waitingForMembers: false,
      checksum: "",
      generation: 1,
      lastReload: undefined,
      version: "",
    };
    return Promise.resolve(response);
  },
  view: () =>
    Promise.resolve({
      clusterId: "c1",
      leader: model.leader,
      members: model.voters.map((id) => ({ id, voter: true, ...(!model.ready.has(id) && { unreachable: true }) })),
    }),
  transfer: () => assert.fail("the leadership does not move"),
  remove: (through, id) => {
    actions.push(`${through.id} removes ${id}`);
    model.voters = model.voters.filter((voter) => voter !== id);
    if (model.leader === id) model.leader = model.voters.at(-1) ?? "";
    return Promise.resolve(undefined);
  },
};

const withNodes: WithNodes = (_kubernetes, _namespace, members, work) =>
  work(members.map(({ id, checksum }) => ({ id, address: "http://127.0.0.1:1", checksum })));

const handler = membersBefore({
  connect: () => Promise.resolve(kubernetes),
  withNodes,
  api: () => api,
  now: () => Date.parse("2026-11-21T08:00:00Z"),
});

function ids(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `orders-${index + 1}`);
}

function inputs(count: number, rolls = "a", more: Properties = {}): Properties {
  return {
    connection: {},
    namespace: "default",
    statefulSet: "orders",
    cluster: "orders",
    nodes: ids(count).map((id) => ({ id, port: 8080, secure: false, checksum: "x" })),
    rolls,
    joinToken: "t".repeat(48),
    patience: "100ms",
    ...more,
  };
}

async function recorded(count: number, rolls = "a", admissions = {}): Promise<Properties> {
  const own = new FakeKubernetes();
  const other = membersBefore({ connect: () => Promise.resolve(own), withNodes, api: () => api, now: Date.now });
  return { ...(await other.create(context, inputs(count, rolls))).state, admissions };
}

function createPods(count: number, rolls = "a"): void {
  for (const id of ids(count)) {
    kubernetes.objects.set(`/api/v1/namespaces/default/pods/${id}`, podObject(id, { rolls }));
  }
  model = { ready: new Set(ids(count)), voters: ids(count), leader: "orders-3" };
}

test("rejects changes that would leave the data behind: a new name, namespace or engine", async () => {
  const config = { system: "coordinator", node: { id: "orders-1", address: "a" }, cluster: { name: "orders" } };
  const olds = inputs(3, "a", { config });
  const reasons = async (more: Properties) =>
    ((await handler.check?.(context, olds, inputs(3, "a", { config, ...more }))) ?? []).map(({ reason }) => reason);
  assert.match((await reasons({ cluster: "shop" })).join(), /^cluster\.name cannot change from "orders" to "shop"/);
  assert.match(
    (await reasons({ namespace: "b" })).join(),
    /^target\.kubernetes\.namespace cannot change from default to b/,
  );
  const other = { ...config, node: { id: "orders-1", address: "b" }, system: "maif" };
  const options = (await reasons({ config: other })).map((reason) => reason.slice(0, reason.indexOf(" ")));
  assert.deepEqual(options, ["system", "storage.data_dir"]);
  assert.deepEqual(await reasons({}), []);
});

beforeEach(() => {
  kubernetes = new FakeKubernetes();
  actions = [];
  ({ context, lines } = testContext());
  createPods(3);
});

describe("initial creation", () => {
  test("sends no requests and admits no nodes", async () => {
    kubernetes = new FakeKubernetes();
    model.ready.clear();
    const { id, state } = await handler.create(context, inputs(3));
    assert.equal(id, "default/orders");
    assert.deepEqual(state["admissions"], {});
    assert.deepEqual(actions, []);
  });
});

describe("a rollout", () => {
  test("changes nothing yet if it is safe, since the pods are replaced later", async () => {
    await handler.update(context, "id", await recorded(3), inputs(3, "b"));
    assert.deepEqual([actions, lines], [[], []]);
  });

  test("is rejected if the cluster cannot tolerate a restart", async () => {
    kubernetes.objects.delete("/api/v1/namespaces/default/pods/orders-1");
    model.ready.delete("orders-1");
    const update = handler.update(context, "id", await recorded(3), inputs(3, "b"));
    await assert.rejects(update, /cannot restart orders-2: .*not ready: orders-1\n/);
    assert.deepEqual(actions, []);
  });

  test("continues once begun, leaving it to MembersReady to report blocked pods", async () => {
    kubernetes.objects.set("/api/v1/namespaces/default/pods/orders-3", podObject("orders-3", { rolls: "b" }));
    model.ready.delete("orders-3");
    await handler.update(context, "id", await recorded(3, "b"), inputs(3, "b"));
    assert.deepEqual(await handler.diff(context, "id", await recorded(3, "b"), inputs(3, "b")), {
      changes: [{ path: "rolls", kind: "update", input: false }],
      notes: ["rolling update: restarts orders-2, orders-1 one at a time"],
    });
  });

  test("proceeds if the unready members are themselves outdated", async () => {
    model.ready.delete("orders-1");
    await handler.update(context, "id", await recorded(3), inputs(3, "b"));
    model.ready.clear();
    await handler.update(context, "id", await recorded(3), inputs(3, "b"));
    assert.match(lines.join(), /^warning: no member is ready/);
  });

  test("counts a member whose pod is gone, but not a node that has yet to join", async () => {
    await handler.update(context, "id", await recorded(3), inputs(5, "b"));
    kubernetes.objects.delete("/api/v1/namespaces/default/pods/orders-2");
    model.ready.delete("orders-2");
    await assert.rejects(handler.update(context, "id", await recorded(3), inputs(3, "b")), /not ready: orders-2/);
  });

  test("is not needed for a config change that nodes reload", async () => {
    const nodes = ids(3).map((id) => ({ id, port: 8080, secure: false, checksum: "other" }));
    assert.deepEqual(await handler.diff(context, "id", await recorded(3), inputs(3, "a", { nodes })), {
      changes: [],
      notes: [],
    });
  });
});

describe("scaling down", () => {
  test("removes members, newest first, before others restart", async () => {
    createPods(5);
    model.leader = "orders-5";
    const state = await handler.update(context, "id", await recorded(5, "a", { "orders-5": "t" }), inputs(3, "b"));
    assert.deepEqual(actions, ["orders-1 removes orders-5", "orders-1 removes orders-4"]);
    assert.deepEqual(state["admissions"], {});
  });

  test("removes no member if the quorum would be lost or the rollout is rejected", async () => {
    createPods(5);
    model.ready = new Set(["orders-1", "orders-4", "orders-5"]);
    await assert.rejects(
      handler.update(context, "id", await recorded(5), inputs(3)),
      /cannot remove orders-5: removing orders-5 would lose the quorum/,
    );
    createPods(5);
    kubernetes.objects.delete("/api/v1/namespaces/default/pods/orders-1");
    model.ready.delete("orders-1");
    await assert.rejects(handler.update(context, "id", await recorded(5), inputs(3, "b")), /cannot restart/);
    assert.deepEqual(actions, []);
  });
});

describe("scaling up", () => {
  test("admits new members, with a new admission time if they rejoin", async () => {
    const old = await recorded(3, "a", { "orders-2": "2026-01-01T00:00:00.000Z" });
    const state = await handler.update(context, "id", old, inputs(5));
    const now = "2026-11-21T08:00:00.000Z";
    assert.deepEqual(state["admissions"], {
      "orders-2": "2026-01-01T00:00:00.000Z",
      "orders-4": now,
      "orders-5": now,
    });
    const predict = (news: Properties) => handler.predictOutputs?.(old, news);
    assert.deepEqual(predict(inputs(4)), {
      admissions: { "orders-2": "2026-01-01T00:00:00.000Z", "orders-4": unknownValue },
    });
    assert.deepEqual(predict(inputs(3)), { admissions: { "orders-2": "2026-01-01T00:00:00.000Z" } });
  });

  test("readmits members after an abandoned removal", async () => {
    model.voters = ["orders-1", "orders-2"];
    const old = await recorded(3);
    assert.deepEqual(await handler.diff(context, "id", old, inputs(3)), {
      changes: [{ path: "admissions", kind: "update", input: false }],
      notes: ["adds member orders-3"],
    });
    const state = await handler.update(context, "id", old, inputs(3));
    assert.deepEqual(Object.keys(state["admissions"] as object), ["orders-3"]);
  });
});

describe("preview", () => {
  const notes = async (old: Properties, news: Properties) => (await handler.diff(context, "id", old, news)).notes;

  test("lists the members to restart, in order", async () => {
    assert.deepEqual(await notes(await recorded(3), inputs(3, "b")), [
      "rolling update: restarts orders-2, orders-1, orders-3 one at a time",
    ]);
    assert.deepEqual(await notes(await recorded(3), inputs(5, "b")), [
      "adds member orders-4",
      "adds member orders-5",
      "rolling update: restarts orders-2, orders-1, orders-3 one at a time",
    ]);
    assert.deepEqual(actions, []);
  });

  test("lists the members to remove, and what would be rejected", async () => {
    createPods(5);
    assert.deepEqual(await notes(await recorded(5), inputs(3)), ["removes member orders-5", "removes member orders-4"]);
    model.ready = new Set(["orders-5"]);
    const actualNotes = await notes(await recorded(5), inputs(3));
    assert.match(
      actualNotes.join(),
      /the update would currently be rejected: cannot remove orders-4: the cluster has no quorum/,
    );
  });

  test("detects the pending restarts of an interrupted update", async () => {
    const { changes } = await handler.diff(context, "id", await recorded(3, "b"), inputs(3, "b"));
    assert.deepEqual(changes, [{ path: "rolls", kind: "update", input: false }]);
  });

  test("reports no diff if nothing changed", async () => {
    assert.deepEqual(await handler.diff(context, "id", await recorded(3), inputs(3)), { changes: [], notes: [] });
  });
});

test("the join token is secret, and delete removes all the members' files", async () => {
  assert.deepEqual(handler.secrets, ["joinToken", "secretConfig"]);
  const folder = "/api/v1/namespaces/default";
  const items = [{ metadata: { name: "orders-config" } }, { metadata: { name: "orders-config-0123456789" } }];
  kubernetes.objects.set(`${folder}/configmaps`, { items });
  kubernetes.objects.set(`${folder}/secrets`, { items: [{ metadata: { name: "orders-certificate" } }] });
  await handler.delete(context, "id", inputs(3));
  assert.deepEqual(kubernetes.removed, [
    `${folder}/configmaps/orders-config-0123456789`,
    `${folder}/secrets/orders-certificate`,
  ]);
});

describe("delete", () => {
  const path = "/apis/apps/v1/namespaces/default/statefulsets/orders";
  const statefulSet = (terminationGracePeriodSeconds: number) => ({
    metadata: { name: "orders", uid: "u", deletionTimestamp: "2026-11-21T08:00:00Z" },
    spec: { template: { spec: { terminationGracePeriodSeconds } } },
  });
  let polls: number;
  beforeEach(() => {
    polls = 0;
    kubernetes.onGet = (requested) => {
      if (requested === path && ++polls === 3) kubernetes.objects.delete(path);
    };
  });

  test("waits for the pods while their StatefulSet is being deleted", async () => {
    kubernetes.objects.set(path, statefulSet(60));
    await handler.delete(context, "id", inputs(3));
    assert.equal(polls, 3);
    assert.deepEqual(lines, []);
  });

  test("waits no longer than the pods' grace period allows", async () => {
    kubernetes.objects.set(path, statefulSet(-30));
    await handler.delete(context, "id", inputs(3));
    assert.match(lines.join(), /^warning: pods of StatefulSet orders are still running/);
  });

  test("does not wait if the StatefulSet is not being deleted", async () => {
    kubernetes.objects.set(path, { metadata: { name: "orders", uid: "u" }, spec: {} });
    await handler.delete(context, "id", inputs(3));
    assert.equal(polls, 1);
  });
});
