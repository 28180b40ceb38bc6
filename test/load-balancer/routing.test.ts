import assert from "node:assert/strict";
import { test } from "node:test";
import { until } from "../support/until.ts";
import { readEcho, expectProblem, StubNode } from "./stub-node.ts";
import { startBalancer, type RunningBalancer } from "./running-balancer.ts";

const quick = { health_check: { interval: "250ms", timeout: "250ms" }, rate_limits: { enabled: false } };
/** Only the first health check runs, so only nginx notices what a test does to a node. */
const singleCheck = { health_check: { interval: "10m", timeout: "10s" }, rate_limits: { enabled: false } };

/** On two busy cores, a first check can take too long. nginx then gets the node only with a later reload. */
async function allReady(balanced: RunningBalancer, nodes: readonly StubNode[]): Promise<void> {
  for (const { id } of nodes) {
    await until(`${id} is ready`, 60_000, async () =>
      (await respondingNode(`${balanced.url}/api/v1/kv/a`)) === id ? true : undefined,
    );
  }
}

async function respondingNode(url: string, init?: RequestInit): Promise<string> {
  return (await readEcho(await fetch(url, init))).node;
}

test("reads go to all ready nodes, and writes and admin calls to the leader", async (t) => {
  const nodes = await StubNode.startAll(t, 3);
  const balanced = await startBalancer(t, { backends: nodes.map(({ backend }) => backend), loadBalancer: quick });
  const { url } = balanced;
  await allReady(balanced, nodes);
  const readers = new Set<string>();
  for (let count = 0; count < 12; count += 1) readers.add(await respondingNode(`${url}/api/v1/kv/a`));
  assert.deepEqual([...readers].sort(), ["node-1", "node-2", "node-3"]);
  const searchers = new Set<string>();
  for (let count = 0; count < 12; count += 1)
    searchers.add(await respondingNode(`${url}/api/v1/search`, { method: "POST" }));
  assert.deepEqual([...searchers].sort(), ["node-1", "node-2", "node-3"]);
  const writes = [
    ["PUT", "/api/v1/kv/a"],
    ["POST", "/api/tasks"],
    ["DELETE", "/api/v1/kv/a"],
    ["PATCH", "/api/v1/documents/1"],
    ["GET", "/admin/stats"],
    ["GET", "/api/maintenance/status"],
    ["POST", "/api/v1/cluster/leave"],
    ["POST", "/%61dmin/cluster/repair"],
  ] as const;
  const moved = async (leader: string) => {
    for (const [method, path] of writes) assert.equal(await respondingNode(`${url}${path}`, { method }), leader, path);
  };
  await moved("node-1");
  for (const node of nodes) {
    node.leader = "node-2";
    node.term = 2;
  }
  await until("writes go to node-2", 60_000, async () =>
    (await respondingNode(`${url}/api/v1/kv/a`, { method: "PUT" })) === "node-2" ? true : undefined,
  );
  await moved("node-2");
});

test("a node gets no requests while it is not ready, unless no node is, and /health then fails", async (t) => {
  const nodes = await StubNode.startAll(t, 2);
  const [first, second] = nodes as [StubNode, StubNode];
  const balanced = await startBalancer(t, { backends: nodes.map(({ backend }) => backend), loadBalancer: quick });
  const { url } = balanced;
  await allReady(balanced, nodes);
  first.ready = false;
  await until("only node-2 is asked", 60_000, async () =>
    (await balanced.metric('load_balancer_backend_ready{node_id="node-1"}')) === 0 ? true : undefined,
  );
  await until("nginx knows", 60_000, async () =>
    (await respondingNode(`${url}/a`, { method: "PUT" })) === "node-2" ? true : undefined,
  );
  for (let count = 0; count < 6; count += 1) assert.equal(await respondingNode(`${url}/a`), "node-2");
  second.ready = false;
  const none = await until("nobody is ready", 60_000, async () => {
    const reply = await fetch(`${url}/health`);
    return reply.status === 503 ? reply : undefined;
  });
  assert.equal(none.headers.get("retry-after"), "1");
  assert.equal((await expectProblem(none))["code"], "not-ready");
  assert.equal((await fetch(`${url}/a`)).status, 200);
  await Promise.all(nodes.map((node) => node.close()));
  await until("no node is left", 60_000, async () => (await fetch(`${url}/a`)).status === 503 || undefined);
  for (const method of ["GET", "PUT", "POST"]) {
    const problem = await expectProblem(await fetch(`${url}/api/v1/kv/a`, { method }));
    assert.deepEqual([problem["status"], problem["outcome"]], [503, "not-applied"]);
  }
  first.ready = true;
  await first.listen();
  await until("node-1 is asked again", 60_000, async () => ((await fetch(`${url}/health`)).ok ? true : undefined));
  assert.equal(await respondingNode(`${url}/a`), "node-1");
});

test("retries a broken request only if that is safe", async (t) => {
  const nodes = await StubNode.startAll(t, 3);
  const [leader] = nodes as [StubNode];
  // High enough that nginx does not mark the leader as down during the test.
  const health_check = { ...singleCheck.health_check, failure_threshold: 100 };
  const loadBalancer = { ...singleCheck, health_check };
  const balanced = await startBalancer(t, { backends: nodes.map(({ backend }) => backend), loadBalancer });
  const { url } = balanced;
  const send = (method: string, headers: Record<string, string> = {}) =>
    fetch(`${url}/api/v1/kv/a`, { method, headers, ...(method === "GET" ? {} : { body: "{}" }) });
  const breaking = (node: StubNode) => {
    node.handler = (request) => {
      request.socket.destroy();
    };
  };

  breaking(leader);
  for (let count = 0; count < 6; count += 1) assert.equal((await send("GET")).status, 200);
  for (const method of ["PUT", "DELETE"]) {
    leader.received.length = 0;
    const { node } = await readEcho(await send(method));
    assert.notEqual(node, "node-1");
  }
  const once: [string, Record<string, string>][] = [
    ["POST", {}],
    ["PATCH", {}],
    ["PUT", { "if-match": '"7"' }],
    ["PUT", { "if-none-match": "*" }],
    ["DELETE", { "if-match": "*" }],
  ];
  for (const [method, headers] of once) {
    for (const node of nodes) node.received.length = 0;
    const reply = await send(method, headers);
    const problem = await expectProblem(reply);
    assert.equal(reply.status, 502);
    assert.equal(problem["outcome"], "unknown", `${method} ${JSON.stringify(headers)}`);
    const all = nodes.flatMap(({ received }) => received);
    assert.equal(all.filter(({ node }) => node === "node-1").length, 1, `${method} was sent to the leader once`);
  }

  await leader.close();
  for (const [method, headers] of [...once, ["PUT", {}], ["GET", {}]] as typeof once) {
    const { node } = await readEcho(await send(method, headers));
    assert.notEqual(node, "node-1", `${method} ${JSON.stringify(headers)} reached another node`);
  }
  await until("retries are counted", 60_000, async () =>
    ((await balanced.metric("load_balancer_retries_total")) ?? 0) > 0 ? true : undefined,
  );
});

test("passes a node's response through, and retries only reads and plain PUTs", async (t) => {
  const nodes = await StubNode.startAll(t, 2);
  const [first, second] = nodes as [StubNode, StubNode];
  const { url } = await startBalancer(t, { backends: nodes.map(({ backend }) => backend), loadBalancer: singleCheck });
  first.handler = (_request, response) => {
    response
      .writeHead(503, { "content-type": "application/problem+json" })
      .end('{"outcome":"unknown","from":"node-1"}');
  };
  const statuses = async (method: string, headers: Record<string, string> = {}) => {
    const reply = await fetch(`${url}/api/v1/kv/a`, { method, headers });
    return [reply.status, ((await reply.json()) as { from?: string }).from];
  };
  assert.deepEqual(await statuses("POST"), [503, "node-1"]);
  assert.deepEqual(await statuses("PUT", { "if-match": "*" }), [503, "node-1"]);
  assert.equal(second.received.length, 0);
  assert.equal((await statuses("PUT"))[0], 200);
  for (let count = 0; count < 4; count += 1) assert.equal((await statuses("GET"))[0], 200);
});

test("a client cannot get all nodes marked as down by provoking failures", async (t) => {
  const nodes = await StubNode.startAll(t, 2);
  const { url } = await startBalancer(t, { backends: nodes.map(({ backend }) => backend), loadBalancer: singleCheck });
  for (const node of nodes) {
    node.handler = (request, response) => {
      response.writeHead(request.url === "/fails" ? 503 : 200).end();
    };
  }
  for (let count = 0; count < 20; count += 1) assert.equal((await fetch(`${url}/fails`)).status, 503);
  for (let count = 0; count < 10; count += 1) assert.equal((await fetch(`${url}/works`)).status, 200);
});

test("consistent hashing keeps a key on one node, and weights distribute requests", async (t) => {
  const nodes = await StubNode.startAll(t, 3);
  const backends = nodes.map(({ backend }) => backend);
  const hashed = await startBalancer(t, {
    backends,
    loadBalancer: { ...singleCheck, strategy: "consistent_hash", hash_key: "path" },
  });
  const locations = new Set<string>();
  for (let key = 0; key < 30; key += 1) {
    const path = `${hashed.url}/api/v1/kv/${key}`;
    const node = await respondingNode(path);
    locations.add(node);
    assert.equal(await respondingNode(`${path}?consistency=stale`), node);
  }
  assert.equal(locations.size, 3);
  await nodes[2]?.close();
  for (let key = 0; key < 10; key += 1) assert.equal((await fetch(`${hashed.url}/api/v1/kv/${key}`)).status, 200);
  const weighted = await startBalancer(t, {
    backends: backends.slice(0, 2).map((backend, index) => ({ ...backend, weight: index === 0 ? 9 : 1 })),
    loadBalancer: { ...singleCheck, strategy: "round_robin" },
  });
  const counts = { "node-1": 0, "node-2": 0 } as Record<string, number>;
  for (let count = 0; count < 60; count += 1) {
    const node = await respondingNode(`${weighted.url}/a`);
    counts[node] = (counts[node] ?? 0) + 1;
  }
  // The two workers count separately or share the zone: nine in ten, give or take one round each.
  assert.ok((counts["node-1"] ?? 0) >= 48, JSON.stringify(counts));
});
