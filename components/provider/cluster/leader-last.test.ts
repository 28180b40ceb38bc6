import assert from "node:assert/strict";
import { beforeEach, describe, test } from "node:test";
import type { Context, Properties } from "../core/handler.ts";
import type { ReadyResponse } from "../node/ready.ts";
import { leaderLast, type LeaderLastDeps } from "./leader-last.ts";
import type { NodeApi } from "./node-api.ts";

interface FakeCluster {
  ready: Set<string>;
  voters: string[];
  leader: string;
  /** The restart checksum of each container; no entry for a node without a container. */
  made: Map<string, string>;
  /** The leadership transfers, as [requested via, target]. */
  transfers: [string, string][];
  objection: string | undefined;
  /** The members that still listen at the previous address. */
  moved: Set<string>;
}

let model: FakeCluster;
let lines: string[];

const context: Context = {
  urn: "urn",
  log: (severity, message) => {
    lines.push(`${severity}: ${message}`);
    return Promise.resolve();
  },
  signal: new AbortController().signal,
};

const api: NodeApi = {
  ready: ({ id, address }) => {
    if (model.moved.has(id) !== address.endsWith("/before")) return Promise.resolve(undefined);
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
  remove: () => Promise.reject(new Error("nobody is removed here")),
  transfer: (through, to) => {
    if (model.objection !== undefined) return Promise.reject(new Error(model.objection));
    model.transfers.push([through.id, to]);
    model.leader = to;
    return Promise.resolve();
  },
};

const deps: LeaderLastDeps = {
  connect: () => api,
  inspect: ({ container }) => {
    const rolls = model.made.get(container);
    return Promise.resolve(rolls === undefined ? undefined : { rolls });
  },
  timeoutMs: 200,
};
const handler = leaderLast(deps);

function ids(count: number): string[] {
  return Array.from({ length: count }, (_, index) => `n${index + 1}`);
}

function inputs(count: number, rolls = "b", more: Properties = {}): Properties {
  const nodes = ids(count).map((id, index) => ({
    id,
    address: `http://127.0.0.1:${8080 + index}`,
    container: `stack-${id}`,
    rolls,
  }));
  return { cluster: "orders", nodes, dockerHost: "unix:///d", joinToken: "t".repeat(48), repairs: [], ...more };
}

function update(count = 3, old = inputs(count, "a")): Promise<Properties> {
  return handler.update(context, "orders", old, inputs(count));
}

/** The update does not restart n2, so nothing repairs it. */
function breakCurrentMember(): void {
  model.made.set("stack-n2", "b");
  model.ready.delete("n2");
}

beforeEach(() => {
  lines = [];
  model = {
    ready: new Set(ids(3)),
    voters: ids(3),
    leader: "n1",
    made: new Map(ids(3).map((id) => [`stack-${id}`, "a"])),
    transfers: [],
    objection: undefined,
    moved: new Set(),
  };
});

test("finds the members that still listen at their previous addresses", async () => {
  model.made.set("stack-n1", "b");
  model.moved = new Set(["n2", "n3"]);
  model.leader = "n2";
  const nodes = (inputs(3, "a")["nodes"] as { address: string }[]).map((node) => ({
    ...node,
    address: `${node.address}/before`,
  }));
  await update(3, inputs(3, "a", { nodes }));
  assert.deepEqual(model.transfers, [["n2", "n1"]]);
});

describe("update", () => {
  test("transfers leadership to the member that restarts last", async () => {
    await update();
    assert.deepEqual(model.transfers, [["n1", "n3"]]);
    assert.deepEqual(lines, ["info: moved the leadership to n3"]);
  });

  test("does not transfer leadership if the leader already restarts last", async () => {
    model.leader = "n3";
    await update();
    assert.deepEqual(model.transfers, []);
  });

  test("resumes an interrupted rollout with the remaining members", async () => {
    model.made.set("stack-n1", "b");
    model.leader = "n2";
    await handler.update(context, "orders", inputs(3), inputs(3));
    assert.deepEqual(model.transfers, [["n2", "n1"]]);
  });

  test("sends no requests if nothing changed", async () => {
    model.made = new Map(ids(3).map((id) => [`stack-${id}`, "b"]));
    model.ready.clear();
    await update();
    assert.deepEqual([model.transfers, lines], [[], []]);
  });

  test("is rejected if the cluster cannot tolerate a restart", async () => {
    breakCurrentMember();
    await assert.rejects(
      update(),
      /^Error: cannot restart n1: 1 of 3 members would be ready, but a quorum needs 2; not ready: n2\n/,
    );
    assert.deepEqual(model.transfers, []);
  });

  test("repairs a stopped member first, also if nothing else about it changes", async () => {
    model.made.delete("stack-n3");
    model.ready.delete("n3");
    for (const rolls of ["a", "b"])
      assert.deepEqual(await handler.completeInputs?.(context, inputs(3, "a"), inputs(3, rolls)), { repairs: ["n3"] });
    await update();
    assert.deepEqual(model.transfers, [["n1", "n2"]]);
  });

  test("leaves a member that is away alone, and asks the others about it", async () => {
    const withAway = (count: number) => {
      const nodes = (inputs(count)["nodes"] as object[]).map((node, index) => ({ ...node, away: index === 2 }));
      return handler.update(context, "orders", inputs(count, "a"), inputs(count, "b", { nodes }));
    };
    model.ready.delete("n3");
    await assert.rejects(withAway(3), /cannot restart n1: .*not ready: n3\nFix: /);
    model = { ...model, voters: ids(5), made: new Map(ids(5).map((id) => [`stack-${id}`, "a"])) };
    model.ready.add("n4").add("n5");
    await withAway(5);
    assert.deepEqual(model.transfers, [["n1", "n5"]]);
  });

  test("can be forced, and then names the risk", async (t) => {
    process.env["QUORUMKIT_FORCE_RESTART"] = "true";
    t.after(() => delete process.env["QUORUMKIT_FORCE_RESTART"]);
    breakCurrentMember();
    await update();
    assert.deepEqual(lines.slice(0, 1), [
      "warning: QUORUMKIT_FORCE_RESTART overrides this check: 1 of 3 members would be ready, but a quorum needs 2; not ready: n2",
    ]);
  });

  test("waits for a member that has just been started", async () => {
    breakCurrentMember();
    let probes = 0;
    const starting: NodeApi = {
      ...api,
      ready: (node, signal) => {
        if (node.id === "n2") probes += 1;
        if (probes === 2) model.ready.add("n2");
        return api.ready(node, signal);
      },
    };
    const patient = leaderLast({ ...deps, connect: () => starting, timeoutMs: 60_000 });
    await patient.update(context, "orders", inputs(3, "a"), inputs(3));
    assert.deepEqual(model.transfers, [["n1", "n2"]]);
  });

  test("proceeds with a warning if no member is ready", async () => {
    model.ready.clear();
    await update();
    assert.deepEqual(model.transfers, []);
    assert.match(lines.join(), /^warning: no member is ready/);
  });

  test("fails with the node's error", async () => {
    model.objection = "n1 rejected the leadership transfer to n3: n3 can't lead now";
    await assert.rejects(update(), /n3 can't lead now/);
  });

  test("counts leaving and unknown members towards the quorum", async () => {
    model.voters = ids(5);
    // The two leaving members are down: three of five voters are ready, and all three are needed.
    await assert.rejects(
      update(3, inputs(5, "a")),
      /2 of 5 members would be ready, but a quorum needs 3; not ready: n4, n5/,
    );
    await assert.rejects(update(3), /not ready: n4, n5/);
    model.ready = new Set(ids(5));
    await update(3, inputs(5, "a"));
    assert.deepEqual(model.transfers, [["n1", "n3"]]);
  });

  test("does not count joining members towards the quorum", async () => {
    await handler.update(context, "orders", inputs(3, "a"), inputs(5));
    assert.deepEqual(model.transfers, [["n1", "n3"]]);
  });
});

describe("create", () => {
  test("sends no requests for a new cluster", async () => {
    model.made.clear();
    model.ready.clear();
    const { id } = await handler.create(context, inputs(3));
    assert.equal(id, "orders");
    assert.deepEqual(lines, []);
  });

  test("does not transfer leadership for a single node", async () => {
    model.ready = new Set(["n1"]);
    model.voters = ["n1"];
    await update(1);
    assert.deepEqual(model.transfers, []);
  });
});

describe("preview", () => {
  const diff = (old: Properties, news: Properties) => handler.diff(context, "orders", old, news);

  test("lists the members to restart", async () => {
    const { notes, changes } = await diff(inputs(3, "a"), inputs(3));
    assert.deepEqual(notes, ["moves the leadership to n3", "rolling update: restarts n1, n2, n3 one at a time"]);
    assert.equal(changes.length, 1);
    assert.deepEqual(model.transfers, []);
  });

  test("announces that the rollout will be rejected", async () => {
    breakCurrentMember();
    const { notes } = await diff(inputs(3, "a"), inputs(3));
    assert.match(notes.join("\n"), /the update would currently be rejected: cannot restart n1/);
  });

  test("detects the pending restarts of an interrupted update", async () => {
    const { changes, notes } = await diff(inputs(3), inputs(3));
    assert.deepEqual(changes, [{ path: "nodes", kind: "update", input: false }]);
    assert.equal(notes.length, 2);
  });

  test("reports no diff if nothing changed", async () => {
    model.made = new Map(ids(3).map((id) => [`stack-${id}`, "b"]));
    assert.deepEqual(await diff(inputs(3), inputs(3)), { changes: [], notes: [] });
  });
});

test("rejects a change of the cluster name", async () => {
  const check = (olds: Properties | undefined, news: Properties) => handler.check?.(context, olds, news);
  const [failure] = (await check(inputs(3), { ...inputs(3), cluster: "shop" })) ?? [];
  assert.match(failure?.reason ?? "", /^cluster\.name cannot change from "orders" to "shop" in place \(migrate\)/);
  assert.deepEqual(await check(inputs(3), inputs(3)), []);
  assert.deepEqual(await check(undefined, inputs(3)), []);
});

test("the join token is secret, and delete is a no-op", async () => {
  assert.deepEqual(handler.secrets, ["joinToken"]);
  await handler.delete(context, "orders", inputs(3));
  assert.deepEqual(model.transfers, []);
});
