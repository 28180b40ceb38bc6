import assert from "node:assert/strict";
import { beforeEach, describe, test } from "node:test";
import type { Context, Properties } from "../core/handler.ts";
import type { ReadyResponse } from "../node/ready.ts";
import { clusterMembers } from "./cluster-members.ts";
import { type ListedMember, parseClusterView, type NodeApi } from "./node-api.ts";

interface FakeCluster {
  /** IDs of the nodes that respond; the ready ones are also members or learners. */
  up: Set<string>;
  voters: string[];
  learners: string[];
  leader: string;
  /** The removal requests, each with the node that received it. */
  removed: [string, string][];
  /** The error with which the nodes reject a removal. */
  objection: string | undefined;
  /** How many removal requests are answered with "draining". */
  draining: number;
  addedByApi: (id: string) => boolean | undefined;
}

let model: FakeCluster;
let lines: string[];

const context: Context = {
  urn: "urn",
  log: (_severity, message) => {
    lines.push(message);
    return Promise.resolve();
  },
  signal: new AbortController().signal,
};

const api: NodeApi = {
  ready: ({ id, checksum }) => {
    if (!model.up.has(id)) return Promise.resolve(undefined);
    const ready = [...model.voters, ...model.learners].includes(id);
    const response: ReadyResponse = {
      ready,
      nodeId: id,
      reasons: ready ? [] : ["waits for other members"],
      waitingForMembers: !ready,
      checksum,
      generation: 1,
      lastReload: undefined,
      version: "0.1.0",
    };
    return Promise.resolve(response);
  },
  view: () =>
    Promise.resolve({
      clusterId: "c1",
      leader: model.leader,
      members: [
        ...model.voters.map(
          (id) =>
            ({
              id,
              voter: true,
              addedByApi: model.addedByApi(id),
              ...(!model.up.has(id) && { unreachable: true }),
            }) as ListedMember,
        ),
        ...model.learners.map((id) => ({ id, voter: false })),
      ],
    }),
  transfer: () => assert.fail("the leadership does not move"),
  remove: (through, id) => {
    if (model.draining-- > 0) return Promise.resolve("its data is moving");
    if (model.objection !== undefined) return Promise.reject(new Error(model.objection));
    model.removed.push([through.id, id]);
    model.voters = model.voters.filter((voter) => voter !== id);
    return Promise.resolve(undefined);
  },
};

const handler = clusterMembers(() => api);

function ids(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `n${index + 1}`);
}

function inputsFor(count: number, more: Properties = {}): Properties {
  const nodes = ids(count).map((id, index) => ({ id, address: `http://127.0.0.1:${8080 + index}`, checksum: "a" }));
  return { cluster: "orders", nodes, joinToken: "t".repeat(48), readyTimeout: "200ms", ...more };
}

beforeEach(() => {
  lines = [];
  model = {
    up: new Set(ids(5)),
    voters: ids(5),
    learners: [],
    leader: "n1",
    removed: [],
    objection: undefined,
    draining: 0,
    addedByApi: () => false,
  };
});

describe("create", () => {
  test("completes when the nodes form one cluster", async () => {
    const { id, state } = await handler.create(context, inputsFor(5));
    assert.equal(id, "orders");
    assert.equal(state["clusterId"], "c1");
  });

  test("only waits for a single node to be ready", async () => {
    model.voters = ["n1"];
    assert.equal((await handler.create(context, inputsFor(1))).state["clusterId"], "");
  });

  test("reports the unmet conditions on timeout", async () => {
    model.voters = ids(3);
    model.up.delete("n2");
    await assert.rejects(
      handler.create(context, inputsFor(3)),
      /did not form a cluster within 0\.2 s.*\nn2 does not respond at http:\/\/127/,
    );
    model.up.add("n2");
    model.voters = ["n1", "n3"];
    model.learners = ["n2"];
    await assert.rejects(handler.create(context, inputsFor(3)), /n1 does not list n2 among the voting members/);
  });
});

describe("scaling down", () => {
  const update = (from: number, to: number) =>
    handler.update(context, "orders", { ...inputsFor(from), clusterId: "c1" }, inputsFor(to));

  test("removes members via a remaining member, newest first", async () => {
    const state = await update(5, 3);
    assert.deepEqual(model.removed, [
      ["n1", "n5"],
      ["n1", "n4"],
    ]);
    assert.deepEqual(lines, ["removed member n5", "removed member n4"]);
    assert.equal((state["nodes"] as unknown[]).length, 3);
  });

  test("uses a different member if the first is down", async () => {
    model.up.delete("n1");
    model.leader = "n2";
    await assert.rejects(update(5, 3), /n1 does not respond/);
    assert.deepEqual(model.removed, [
      ["n2", "n5"],
      ["n2", "n4"],
    ]);
  });

  test("removes no member if the quorum would be lost", async () => {
    model.up = new Set(["n1", "n4", "n5"]);
    await assert.rejects(
      update(5, 3),
      /cannot remove n5: removing n5 would lose the quorum.*not ready: n2, n3\nn2 does not respond/,
    );
    assert.deepEqual(model.removed, []);
  });

  test("removes no member if no remaining member is ready", async () => {
    model.up = new Set(["n4", "n5"]);
    await assert.rejects(update(5, 3), /cannot remove n5: the cluster has no quorum.*quorumkit recover/s);
  });

  test("removes members once a briefly unready member is ready", async () => {
    model.up = new Set(["n4", "n5"]);
    let polls = 0;
    const late: NodeApi = {
      ...api,
      ready: (node, signal) => {
        polls += 1;
        if (polls > 5) model.up = new Set(ids(5));
        return api.ready(node, signal);
      },
    };
    const state = { ...inputsFor(5), clusterId: "c1" };
    await clusterMembers(() => late).update(context, "orders", state, inputsFor(3, { readyTimeout: "60s" }));
    assert.deepEqual(
      model.removed.map(([, removed]) => removed),
      ["n5", "n4"],
    );
  });

  test("repeats the removal while the member's data is moving", async () => {
    model.draining = 2;
    await update(5, 3);
    assert.deepEqual(model.voters, ids(3));
  });

  test("fails if the node rejects the removal", async () => {
    model.objection = "n1 rejected the removal of n5: it is the last copy";
    await assert.rejects(update(5, 3), /it is the last copy/);
  });

  test("ignores members that are already removed", async () => {
    model.voters = ids(4);
    model.up.delete("n5");
    await update(5, 3);
    assert.deepEqual(model.removed, [["n1", "n4"]]);
  });
});

describe("preview", () => {
  const state = (count: number) => ({ ...inputsFor(count), clusterId: "c1" });
  const notes = async (from: number, to: number) =>
    (await handler.diff(context, "orders", state(from), inputsFor(to))).notes;

  test("lists added and removed members", async () => {
    assert.deepEqual(await notes(5, 3), ["removes member n5", "removes member n4"]);
    model.voters = ids(3);
    assert.deepEqual(await notes(3, 5), ["adds member n4", "adds member n5"]);
    assert.deepEqual(model.removed, []);
  });

  test("reports no diff if nothing changed", async () => {
    assert.deepEqual(await handler.diff(context, "orders", state(5), inputsFor(5)), { changes: [], notes: [] });
  });

  test("lists members that are down", async () => {
    model.up.delete("n3");
    assert.deepEqual(await handler.diff(context, "orders", state(5), inputsFor(5)), {
      changes: [{ path: "clusterId", kind: "update", input: false }],
      notes: ["waits for n3, which is not ready"],
    });
  });

  test("finds the new cluster ID after a restore, and the update records it", async () => {
    const old = { ...state(5), clusterId: "before-the-restore" };
    assert.deepEqual(await handler.diff(context, "orders", old, inputsFor(5)), {
      changes: [{ path: "clusterId", kind: "update", input: false }],
      notes: ["records the new cluster ID c1"],
    });
    assert.equal((await handler.update(context, "orders", old, inputsFor(5)))["clusterId"], "c1");
  });

  test("keeps the cluster ID known", () => {
    assert.deepEqual(handler.predictOutputs?.(state(3), inputsFor(5)), { clusterId: "c1" });
  });
});

test("delete does not change the cluster", async () => {
  await handler.delete(context, "orders", inputsFor(5));
  assert.deepEqual(model.removed, []);
});

test("the join token is secret", () => {
  assert.deepEqual(handler.secrets, ["joinToken"]);
});

test("parses a member list and rejects other responses", () => {
  const members = [
    { node_id: "n1", voter: true, status: "ready" },
    { node_id: "n2", voter: true, status: "ready" },
    { node_id: "n3", voter: false, status: "joining" },
    { node_id: null, voter: false, status: "joining" },
  ];
  assert.deepEqual(parseClusterView({ cluster_id: "c1", leader: "n1", members }), {
    clusterId: "c1",
    leader: "n1",
    members: [
      { id: "n1", voter: true },
      { id: "n2", voter: true },
      { id: "n3", voter: false },
    ],
  });
  assert.equal(parseClusterView({ error: "no" }), undefined);
});

test("an update fails if the recorded members are unreadable, because it could not remove any", async () => {
  await assert.rejects(handler.update(context, "orders", { nodes: [{ id: "n5" }] }, inputsFor(3)), /nodes\.0\.address/);
});

describe("other changes of the membership", () => {
  const inputsWith = (names: string) => {
    const nodes = names.split(" ").map((id) => ({ id, address: `https://${id}`, checksum: "a" }));
    return inputsFor(0, { nodes });
  };

  test("removes a dead member at once, but a healthy one only after the new members have joined", async () => {
    model = { ...model, up: new Set(["b", "c", "d", "e"]), voters: ["a", "b", "c"], leader: "c" };
    const update = () => handler.update(context, "orders", inputsWith("a b c"), inputsWith("c d e"));
    await assert.rejects(update(), /d is not ready/);
    assert.deepEqual(model.voters, ["b", "c"]);
    model.voters.push("d", "e");
    await update();
    assert.deepEqual(model.voters, ["c", "d", "e"]);
  });

  test("removes a member that joined in an update that was then reverted", async () => {
    model = { ...model, up: new Set(["a", "b", "c", "d"]), voters: ["a", "b", "c", "d"], leader: "a" };
    const old = { ...inputsWith("a b c"), clusterId: "c1" };
    const inputs = inputsWith("a b c");
    assert.deepEqual((await handler.diff(context, "orders", old, inputs)).notes.at(-1), "removes member d");
    await handler.update(context, "orders", old, inputs);
    assert.deepEqual(model.voters, ["a", "b", "c"]);
  });

  test("removes such a member from a cluster that is reverted to one member", async () => {
    model = { ...model, up: new Set(["a", "b"]), voters: ["a", "b"], leader: "a" };
    await handler.update(context, "orders", inputsWith("a"), inputsWith("a"));
    assert.deepEqual(model.voters, ["a"]);
  });

  const kept: [string, FakeCluster["addedByApi"], string][] = [
    ["an operator has added it", (id) => id === "d", "it was added through the API"],
    ["the nodes cannot tell who has", () => undefined, "this stack may not have added it"],
    ["the stack's own members were added to another cluster", (id) => id !== "d", "this stack may not have added it"],
  ];
  for (const [condition, addedByApi, reason] of kept) {
    test(`fails and names an unlisted voter if ${condition}`, async () => {
      model = { ...model, up: new Set(["a", "b", "c", "d"]), voters: ["a", "b", "c", "d"], leader: "a", addedByApi };
      const inputs = inputsWith("a b c");
      const message = `d is a voter, but the stack does not list it: ${reason}`;
      const { notes } = await handler.diff(context, "orders", { ...inputs, clusterId: "c1" }, inputs);
      assert.match(notes.join(), new RegExp(`^the update would currently be rejected: ${message}`));
      await assert.rejects(handler.update(context, "orders", inputs, inputs), new RegExp(message));
      assert.deepEqual(model.removed, []);
    });
  }

  test("ignores the members of an external etcd", async () => {
    model = { ...model, up: new Set(["a"]), voters: ["a"] };
    const members = [{ id: "etcd-1", voter: true, addedByApi: false }];
    const view: NodeApi["view"] = () => Promise.resolve({ clusterId: "c1", leader: "etcd-1", members });
    await clusterMembers(() => ({ ...api, view })).create(context, inputsWith("a"));
    assert.deepEqual(model.removed, []);
  });

  test("does not wait for a member that is away, but requires it to be a voter", async () => {
    model = { ...model, up: new Set(["a", "b"]), voters: ["a", "b", "c"], leader: "a" };
    const old = inputsWith("a b c");
    const nodes = (old["nodes"] as { id: string }[]).map((node) => ({ ...node, away: node.id === "c" }));
    await handler.update(context, "orders", old, { ...old, nodes });
    model.voters.pop();
    const { notes } = await handler.diff(context, "orders", { ...old, nodes }, { ...old, nodes });
    assert.match(notes.join(), /c is away, but is no longer a voter/);
    await assert.rejects(handler.update(context, "orders", old, { ...old, nodes }), /does not list c among the voting/);
  });

  test("does not give up the members of a different cluster", async () => {
    model = { ...model, up: new Set(["a", "b"]), voters: ["a", "b"], leader: "b" };
    const view: NodeApi["view"] = ({ id }) =>
      Promise.resolve({ clusterId: id, leader: id, members: [{ id, voter: true }] });
    const update = clusterMembers(() => ({ ...api, view })).update(context, "orders", inputsWith("a"), inputsWith("b"));
    await assert.rejects(update, /a is in a different cluster than b/);
  });
});
