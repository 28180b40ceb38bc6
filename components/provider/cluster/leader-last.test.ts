import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { beforeEach, describe, test } from "node:test";
import { jwtVerify } from "jose";
import type { Context, Properties } from "../core/handler.ts";
import type { ReadyResponse } from "../node/ready.ts";
import {
  leaderApi,
  type LeaderApi,
  leaderLast,
  type LeaderLastDeps,
  type RolloutGates,
  withRolloutGate,
} from "./leader-last.ts";

interface FakeCluster {
  ready: Set<string>;
  voters: string[];
  leader: string;
  /** The restart checksum of each container; no entry for a node without a container. */
  made: Map<string, string>;
  /** The leadership transfers, as [requested via, target]. */
  transfers: [string, string][];
  objection: string | undefined;
}

let model: FakeCluster;
let lines: string[];
/** The address at which each member's readiness was probed. */
let probedAddresses: Map<string, string>;

const context: Context = {
  urn: "urn",
  log: (severity, message) => {
    lines.push(`${severity}: ${message}`);
    return Promise.resolve();
  },
  signal: new AbortController().signal,
};

const api: LeaderApi = {
  ready: ({ id, address }) => {
    probedAddresses.set(id, address);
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
      members: model.voters.map((id) => ({ id, voter: true })),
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
  inspect: (_host, container) => {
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
  return { cluster: "orders", nodes, dockerHost: "unix:///d", joinToken: "t".repeat(48), ...more };
}

function update(count = 3, old = inputs(count, "a")): Promise<Properties> {
  return handler.update(context, "orders", old, inputs(count));
}

beforeEach(() => {
  lines = [];
  probedAddresses = new Map();
  model = {
    ready: new Set(ids(3)),
    voters: ids(3),
    leader: "n1",
    made: new Map(ids(3).map((id) => [`stack-${id}`, "a"])),
    transfers: [],
    objection: undefined,
  };
});

test("probes a member that awaits a restart at its current address, and others at their planned address", async () => {
  model.made.set("stack-n1", "b");
  const nodes = (inputs(3, "a")["nodes"] as { address: string }[]).map((node) => ({
    ...node,
    address: `${node.address}/before`,
  }));
  await update(3, inputs(3, "a", { nodes }));
  assert.deepEqual(Object.fromEntries(probedAddresses), {
    n1: "http://127.0.0.1:8080",
    n2: "http://127.0.0.1:8081/before",
    n3: "http://127.0.0.1:8082/before",
  });
});

describe("update", () => {
  test("transfers leadership to the member that restarts last", async () => {
    await update();
    assert.deepEqual(model.transfers, [["n1", "n3"]]);
    assert.deepEqual(lines, ["info: n3 is the leader during the restart of n1, n2"]);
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
    model.ready.delete("n2");
    await assert.rejects(
      update(),
      /^Error: cannot restart n1, n2, n3: .* 1 of 3 members would be ready, but a quorum needs 2; not ready: n2\. Nothing was changed\. Fix: /,
    );
    assert.deepEqual(model.transfers, []);
  });

  test("holds back the next container until the replaced one has its copies and the others are still ready", async () => {
    const backlog: (number | null)[] = [];
    const copying: LeaderApi = {
      ...api,
      ready: async (node, signal) => {
        const [missingCopies = 0] = node.id === "n1" ? backlog.splice(0, 1) : [];
        const response = await api.ready(node, signal);
        return response && { ...response, redundancy: { missingCopies, acceptsWrites: true } };
      },
    };
    const gates: RolloutGates = new Map();
    await leaderLast({ ...deps, connect: () => copying, gates }).update(context, "orders", inputs(3, "a"), inputs(3));
    const ready = withRolloutGate({ ...handler, update: () => Promise.resolve({ status: "ready" }) }, gates);
    model.made.set("stack-n1", "b");
    backlog.push(null, 20, 5);
    await ready.update(context, "stack-n1", {}, {});
    assert.deepEqual(backlog, []);

    model.made.set("stack-n2", "b");
    model.ready.delete("n1");
    await assert.rejects(ready.update(context, "stack-n2", {}, {}), /cannot restart n3: .*not ready: n1/);
  });

  test("can be forced, and then names the risk", async (t) => {
    process.env["QUORUMKIT_FORCE_RESTART"] = "true";
    t.after(() => delete process.env["QUORUMKIT_FORCE_RESTART"]);
    model.ready.delete("n2");
    await update();
    assert.deepEqual(lines, [
      "warning: QUORUMKIT_FORCE_RESTART overrides this check: 1 of 3 members would be ready, but a quorum needs 2; not ready: n2",
    ]);
  });

  test("waits for a member that has just been started", async () => {
    let probes = 0;
    const starting: LeaderApi = {
      ...api,
      ready: (node, signal) => {
        if (node.id === "n2") probes += 1;
        if (probes === 2) model.ready.add("n2");
        return api.ready(node, signal);
      },
    };
    const patient = leaderLast({ ...deps, connect: () => starting, timeoutMs: 60_000 });
    await patient.update(context, "orders", inputs(3, "a"), inputs(3));
    assert.deepEqual(model.transfers, [["n1", "n3"]]);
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
    assert.deepEqual(notes, [
      "rolling update: restarts n1, n2, n3 one at a time; leadership moves to n3, which restarts last",
    ]);
    assert.equal(changes.length, 1);
    assert.deepEqual(model.transfers, []);
  });

  test("announces that the rollout will be rejected", async () => {
    model.ready.delete("n2");
    const { notes } = await diff(inputs(3, "a"), inputs(3));
    assert.match(notes.join("\n"), /the update would currently be rejected: restarting a member is not safe/);
  });

  test("detects the pending restarts of an interrupted update", async () => {
    const { changes, notes } = await diff(inputs(3), inputs(3));
    assert.deepEqual(changes, [{ path: "nodes", kind: "update", input: false }]);
    assert.equal(notes.length, 1);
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

test("signs each transfer request individually, and reports a rejection with the node's message", async () => {
  const token = "t".repeat(48);
  const seen: { url: string; body: string; signature: string }[] = [];
  let status = 200;
  const server = createServer((request, response) => {
    let body = "";
    request.on("data", (chunk: Buffer) => (body += chunk.toString()));
    request.on("end", () => {
      seen.push({ url: request.url ?? "", body, signature: (request.headers.authorization ?? "").slice(7) });
      response.writeHead(status, { "content-type": "application/json" }).end('{"detail":"n3 is a learner"}');
    });
  }).listen(0, "127.0.0.1");
  await once(server, "listening");
  try {
    const node = { id: "n1", address: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, checksum: "" };
    const real = leaderApi("orders", token);
    await real.transfer(node, "n3", context.signal);
    const [request] = seen;
    assert.deepEqual([request?.url, request?.body], ["/api/v1/cluster/transfer-leadership", '{"target_node":"n3"}']);
    const { payload } = await jwtVerify(request?.signature ?? "", Buffer.from(token), {
      issuer: "n1",
      audience: "orders",
      typ: "quorumkit-request+jwt",
      algorithms: ["HS256"],
    });
    assert.equal(payload["path"], "/api/v1/cluster/transfer-leadership");
    status = 409;
    await assert.rejects(
      real.transfer(node, "n3", context.signal),
      /^Error: n1 rejected the leadership transfer to n3: n3 is a learner$/,
    );
  } finally {
    server.close();
  }
});
