/** Routing fails open, and no pool of requests can take the capacity of another. */
import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import type { ServerResponse } from "node:http";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { RunningCluster } from "../support/running-cluster.ts";
import { tryRun } from "../support/command.ts";
import { until } from "../support/until.ts";
import { startBalancer, waitForLog } from "./running-balancer.ts";
import { expectProblem, readEcho, StubNode } from "./stub-node.ts";

const quick = { health_check: { interval: "250ms", timeout: "250ms" }, rate_limits: { enabled: false } };

/** The nodes hold each request whose query is `?hold`. */
async function start(t: TestContext, loadBalancer: object, system = "coordinator") {
  const nodes = await StubNode.startAll(t, 3);
  const held: ServerResponse[] = [];
  for (const node of nodes) {
    node.handler = ({ url }, response) => {
      if (url?.endsWith("?hold") === true) held.push(response);
      else response.end(JSON.stringify({ node: node.id }));
    };
  }
  const balancer = await startBalancer(t, {
    backends: nodes.map(({ backend }) => backend),
    loadBalancer: { health_check: { interval: "10m", timeout: "10s" }, ...loadBalancer },
    more: { system },
  });
  const send = (request: string) => {
    const [method = "", path = ""] = request.split(" ");
    return fetch(balancer.url + path, { method });
  };
  const hold = async (request: string, count: number) => {
    const total = held.length + count;
    for (let sent = 0; sent < count; sent += 1) send(`${request}?hold`).catch(() => undefined);
    await until(`${total} requests are held`, 60_000, () => Promise.resolve(held.length === total || undefined));
  };
  const statuses = async (request: string, count: number) =>
    new Set((await Promise.all(Array.from({ length: count }, () => send(request)))).map(({ status }) => status));
  return { nodes, balancer, held, send, hold, statuses };
}

test("keeps routing if all checks time out, and prefers a node that passes again", async (t) => {
  const { nodes, balancer, send } = await start(t, quick);
  await until("a node is ready", 60_000, async () => (await send("GET /health")).ok || undefined);
  for (const node of nodes) node.silent = true;
  await waitForLog(balancer, ({ msg }) => String(msg).startsWith("routing to nodes that fail"));
  await until("/health fails", 60_000, async () => (await send("GET /health")).status === 503 || undefined);
  assert.equal(await balancer.metric('load_balancer_backend_ready{node_id="node-1"}'), 0);
  for (const request of ["GET /a", "PUT /a", "POST /a"]) assert.equal((await send(request)).status, 200);
  (nodes[2] as StubNode).silent = false;
  await until("/health succeeds", 60_000, async () => (await send("GET /health")).ok || undefined);
  await until(
    "writes go to node-3",
    60_000,
    async () => (await readEcho(await send("PUT /a"))).node === "node-3" || undefined,
  );
});

test("serves stale reads and the status without a quorum, also after a restart of the load balancer", async (t) => {
  const cluster = await RunningCluster.start(t, 3);
  const backends = cluster.cluster.members.map(({ id, ports }) => ({ id, port: ports.api }));
  const first = await startBalancer(t, { backends });
  assert.equal((await cluster.request("node-1", "/api/v1/kv/a", { method: "PUT", body: 7 })).status, 200);
  await Promise.all(["node-2", "node-3"].map((id) => cluster.kill(id)));
  await cluster.readiness("node-1", ({ ready }) => !ready);
  for (const { url } of [first, await startBalancer(t, { backends })]) {
    await until("/health fails", 60_000, async () => (await fetch(`${url}/health`)).status === 503 || undefined);
    const read = await until("a stale read succeeds", 60_000, async () => {
      const response = await fetch(`${url}/api/v1/kv/a?consistency=stale`);
      return response.ok ? response.json() : undefined;
    });
    assert.partialDeepStrictEqual(read, { value: 7 });
    for (const path of ["/api/v1/cluster/status", "/api/v1/load", "/"])
      assert.equal((await fetch(url + path)).status, 200, path);
    assert.partialDeepStrictEqual(await (await fetch(`${url}/api/v1/kv/a`)).json(), { code: "no-quorum" });
  }
});

for (const [system, pool, request] of [
  ["coordinator", "long_polls", "POST /api/tasks/claim"],
  ["coordinator", "streams", "GET /api/v1/kv-watch"],
  ["ollamamax", "streams", "POST /api/chat"],
  ["grape", "transfers", "POST /api/v1/documents/batch"],
  ["maif", "transfers", "PATCH /v2/a/blobs/uploads/1"],
  ["maif", "transfers", "GET /v2/a/blobs/sha256:0"],
] as const) {
  test(`${system}: ${request} is limited by ${pool}, and short requests keep their capacity`, async (t) => {
    const { hold, send } = await start(t, { connections: { per_node: 2, per_client: 7, [pool]: 6 } }, system);
    await hold(request, 6);
    const rejected = await send(request);
    assert.deepEqual([rejected.status, rejected.headers.get("retry-after")], [429, "1"]);
    await hold("PUT /api/v1/kv/a", 5);
    for (const short of [
      "PUT /v2/a/manifests/t",
      "GET /v2/a/manifests/t",
      "POST /api/v1/documents",
      "GET /api/v1/kv/a",
    ])
      assert.equal((await send(short)).status, 200, short);
  });
}

test("sheds writes with 503 if all nodes are at their limit, and still serves the other pools", async (t) => {
  const { hold, send } = await start(t, { connections: { per_node: 1 } });
  await hold("POST /api/tasks", 3);
  const shed = await send("POST /api/tasks");
  assert.equal(shed.headers.get("retry-after"), "1");
  assert.partialDeepStrictEqual(await expectProblem(shed), { status: 503, code: "overloaded", outcome: "not-applied" });
  await hold("GET /a", 6);
  assert.equal((await send("GET /a")).status, 503);
  for (const request of ["POST /api/tasks/1/heartbeat", "POST /api/tasks/claim", "GET /admin/stats", "GET /health"])
    assert.equal((await send(request)).status, 200, request);
});

test("a conditional write that breaks on its second node has an unknown outcome", async (t) => {
  const { nodes, balancer } = await start(t, {});
  for (const node of nodes) node.handler = ({ socket }) => void socket.destroy();
  await nodes[0]?.close();
  const response = await fetch(`${balancer.url}/api/v1/kv/a`, { method: "PUT", headers: { "if-match": "*" } });
  assert.partialDeepStrictEqual(await expectProblem(response), { status: 502, outcome: "unknown" });
});

test("does not rate limit the requests on a held claim", async (t) => {
  const { statuses } = await start(t, { rate_limits: { api: { requests_per_second: 1, burst: 2 } } });
  assert.deepEqual(await statuses("POST /api/tasks", 20), new Set([200, 429]));
  for (const action of ["heartbeat", "complete", "fail", "release"])
    assert.deepEqual(await statuses(`POST /api/v1/tasks/1/${action}`, 20), new Set([200]));
});

test("delays the pulls of many hosts behind one address", async (t) => {
  const { statuses, balancer } = await start(t, {}, "maif");
  const pulls = ["HEAD /v2/a/manifests/t", "GET /v2/a/manifests/t", "GET /v2/a/blobs/sha256:0"];
  for (const seen of await Promise.all(pulls.map((pull) => statuses(pull, 200))))
    assert.deepEqual(seen, new Set([200]));
  await waitForLog(balancer, (record) => record["limit_requests"] === "DELAYED");
});

test("an active stream outlasts any number of reloads, and idle ones do not keep old workers forever", async (t) => {
  const { balancer, held, hold, send } = await start(t, {});
  const active = send("GET /api/v1/kv-watch?hold").then((response) => response.text());
  const stream = await until("the stream is open", 60_000, () => Promise.resolve(held[0]));
  for (let reloads = 1; reloads <= 32; reloads += 1) {
    stream.write("x".repeat(10_000));
    balancer.process.kill("SIGHUP");
    await until(
      "nginx has reloaded",
      60_000,
      async () =>
        (await balancer.records()).filter(({ msg }) => msg === "config reloaded").length === reloads || undefined,
    );
    // The old workers accept connections for another 100 ms.
    await new Promise((resolve) => setTimeout(resolve, 200));
    await hold("GET /api/v1/kv-watch", 1);
  }
  assert.ok(held.some(({ destroyed }) => destroyed));
  stream.end();
  assert.equal((await active).length, 320_000);
  assert.doesNotMatch(await readFile(join(balancer.directory, "nginx.conf"), "utf8"), /worker_shutdown_timeout/);
});

test("nginx.conf also works with the upstreams that an earlier release's image writes", async (t) => {
  const run = join((await start(t, {})).balancer.directory, "run");
  const groups = ["readers", "leader", "followers"].map((name) => `upstream ${name} { server 127.0.0.1:1; }`);
  await writeFile(join(run, "upstreams.conf"), [`map "" $ready_nodes { default 1; }`, ...groups].join("\n"));
  const main = await readFile(join(run, "nginx.conf"), "utf8");
  await writeFile(join(run, "nginx.conf"), main.replace("/dev/stdout", "/dev/null"));
  const { code, stderr } = await tryRun("nginx", ["-t", "-e", "stderr", "-p", run, "-c", join(run, "nginx.conf")], {});
  assert.equal(code, 0, stderr);
});
