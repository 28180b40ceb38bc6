/** Three nodes, each with a model server that only it can reach. Every node serves every model. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { GatewayCluster } from "./cluster-gateway.ts";
import { bothApis, errorText, readFirstChunk } from "./gateway.ts";

const only = (name: string) => ({ models: [{ name: "tiny:latest" }, { name }] });
const adminToken = "admin-token-c0b7d2f4918a6e35";
const readerKey = "reader-key-5d1e8f7a3c2b9046";
const ids = ["node-1", "node-2", "node-3"] as const;

test("forwards a request for another node's model byte for byte, and propagates disconnects both ways", async (t) => {
  const apiKeys = [{ key: readerKey, name: "reader", permissions: ["data:inference", "data:read"] }];
  const security = { auth: { enabled: true }, admin_token: adminToken, api_keys: apiKeys };
  const mocks = [only("one:1b"), only("two:1b"), only("three:1b")];
  const cluster = await GatewayCluster.start(t, mocks, { more: { security }, key: adminToken });
  const client = cluster.client("node-1");
  const mock = cluster.mock("node-3");
  const backend = await client.backend("node-3/local");
  assert.equal(backend.via, "node");
  for (const id of ids) {
    const { models } = await cluster.client(id).expectOk<{ models: { name: string }[] }>("/api/tags");
    assert.deepEqual(models.map(({ name }) => name).sort(), ["one:1b", "three:1b", "tiny:latest", "two:1b"], id);
  }
  for (const { path, body } of bothApis) {
    for (const stream of [true, false]) {
      const requested = { ...body, model: "three:1b", stream };
      const through = await client.send(path, requested);
      assert.equal(through.status, 200, through.ok ? "" : await through.clone().text());
      assert.equal(through.headers.get("x-quorumkit-node"), "node-3");
      assert.equal(through.headers.get("x-quorumkit-backend"), "node-3/local");
      const direct = await fetch(`${mock.url}${path}`, { method: "POST", body: JSON.stringify(requested) });
      assert.equal(await through.text(), await direct.text());
    }
  }
  const unknown = await client.send("/api/generate", { model: "tree:1b", prompt: "hello" });
  assert.equal(unknown.status, 404);
  const message = await errorText("/api/generate", unknown);
  assert.match(message, /three:1b/);
  assert.match(message, /node-3/);

  // A client disconnect at node-1 cancels the work on node-3's backend.
  mock.set({ faults: [{ kind: "hang", afterTokens: 1 }] });
  const abort = new AbortController();
  const requested = client.send("/api/chat", { ...bothApis[0].body, model: "three:1b" }, { signal: abort.signal });
  const { hung, cancelled } = mock.recorder.counts;
  await mock.recorder.waitFor("it hangs", (counts) => counts.hung === hung + 1);
  assert.match(await readFirstChunk(await requested), / t0/);
  abort.abort();
  await mock.recorder.waitFor("it is cancelled", (counts) => counts.cancelled === cancelled + 1);

  // A stream that node-3's backend drops ends with an error record at node-1.
  mock.set({ faults: [{ kind: "drop", afterTokens: 2 }] });
  const cut = await client.send("/api/chat", { ...bothApis[0].body, model: "three:1b" });
  const lines = (await cut.text()).trimEnd().split("\n");
  assert.deepEqual(Object.keys(JSON.parse(lines.at(-1) ?? "") as object), ["error"]);

  // The forwarding route requires a node's signature, so other clients cannot use it.
  const url = `${cluster.nodes.setup("node-3").url}/api/v1/inference/backends/local/forward/api/chat`;
  const before = mock.recorder.counts.generating;
  for (const headers of [{}, { authorization: `Bearer ${readerKey}` }]) {
    const stranger = await fetch(url, {
      method: "POST",
      headers: { "content-type": "application/json", ...headers },
      body: JSON.stringify({ ...bothApis[0].body, model: "three:1b" }),
    });
    assert.ok([401, 403].includes(stranger.status), `${stranger.status}`);
    await stranger.text();
  }
  assert.equal(mock.recorder.counts.generating, before);
});

test("a node enforces its model server's concurrency limit for requests from all nodes", async (t) => {
  const cluster = await GatewayCluster.start(t, [only("one:1b"), only("two:1b"), only("three:1b")], {
    maxConcurrent: 1,
  });
  const mock = cluster.mock("node-3");
  mock.set({ firstTokenMilliseconds: 100 });
  const responses = await Promise.all(ids.flatMap((id) => [0, 1].map(() => cluster.client(id).generate("three:1b"))));
  const statuses = responses.map(({ status }) => status);
  t.diagnostic(`answers: ${statuses.join(", ")}; at most ${mock.recorder.counts.mostActive} at the same time`);
  assert.equal(mock.recorder.counts.mostActive, 1);
  // Each request succeeds or gets a Retry-After.
  for (const response of responses) {
    assert.ok(
      response.ok || response.headers.get("retry-after") !== null,
      `${response.status} ${await response.text()}`,
    );
  }
  assert.ok(statuses.includes(200));
});

test("unloads a model through another node, even if its model server is full", async (t) => {
  const loaded = { ...only("two:1b"), loaded: ["two:1b"] };
  const cluster = await GatewayCluster.start(t, [{}, loaded, {}], { maxConcurrent: 1 });
  const client = cluster.client("node-1");
  const mock = cluster.mock("node-2");
  mock.set({ faults: [{ kind: "hang", afterTokens: 1 }] });
  const abort = new AbortController();
  const chat = { ...bothApis[0].body, model: "two:1b" };
  await readFirstChunk(await client.send("/api/chat", chat, { signal: abort.signal }));
  mock.set({ faults: [] });
  const response = await client.send("/api/generate", { model: "two:1b", keep_alive: 0 });
  assert.equal(response.status, 200, await response.text());
  assert.equal(mock.recorder.counts.generating, 2);
  abort.abort();
});

test("a drain on one node applies to all, and a node crash costs each other node at most one failed request", async (t) => {
  const cluster = await GatewayCluster.start(t, [{}, {}, {}], { inference: { scheduling: "round_robin" } });
  const servedBy = async (id: string, count: number): Promise<Set<string | null>> => {
    const seen = new Set<string | null>();
    for (let request = 0; request < count; request += 1) {
      const response = await cluster.client(id).generate("tiny", {}, `question ${request}`);
      assert.equal(response.status, 200, await response.clone().text());
      await response.text();
      seen.add(response.headers.get("x-quorumkit-node"));
    }
    return seen;
  };
  assert.deepEqual(await servedBy("node-1", 9), new Set(ids));
  await cluster.client("node-1").expectOk("/api/v1/inference/backends/node-2/local/drain", {});
  for (const id of ids) {
    await cluster.client(id).waitForBackend("drains", "node-2/local", ({ draining }) => draining);
    assert.deepEqual(await servedBy(id, 6), new Set(["node-1", "node-3"]));
  }
  await cluster.client("node-3").expectOk("/api/v1/inference/backends/node-2/local/undrain", {});
  for (const id of ids) await cluster.client(id).waitForBackend("is back", "node-2/local", ({ draining }) => !draining);

  await cluster.nodes.kill("node-3");
  await cluster.mock("node-3").refuse();
  for (const id of ["node-1", "node-2"]) {
    assert.deepEqual(await servedBy(id, 12), new Set(["node-1", "node-2"]));
    const retries = await unreachableRetries(cluster.nodes.setup(id).metricsUrl);
    assert.ok(retries <= 1, `${id} has tried ${retries} requests again`);
    assert.ok(
      (await cluster.client(id).backends()).every((backend) => backend.id !== "node-3/local" || !usable(backend)),
    );
  }
});

function usable({ healthy, breaker }: { healthy: boolean; breaker: string }): boolean {
  return healthy && breaker === "closed";
}

async function unreachableRetries(metricsUrl: string): Promise<number> {
  const text = await (await fetch(`${metricsUrl}/metrics`)).text();
  return text
    .split("\n")
    .filter((line) => line.startsWith("ollama_inference_retries_total{"))
    .reduce((sum, line) => sum + Number(line.slice(line.lastIndexOf(" ") + 1)), 0);
}

test("all nodes agree on where a model runs with which options, and on which backend pulls it", async (t) => {
  const cluster = await GatewayCluster.start(t, [{}, {}, {}]);
  const servedBy = async (id: string, path: string, body: unknown): Promise<string | null> => {
    const response = await cluster.client(id).send(path, body);
    assert.equal(response.status, 200, await response.text());
    return response.headers.get("x-quorumkit-backend");
  };
  const generate = (id: string, context: number) =>
    servedBy(id, "/api/generate", { model: "tiny", options: { num_ctx: context } });
  const homes = [await generate("node-1", 2_048), await generate("node-1", 4_096)];
  assert.notEqual(homes[0], homes[1]);
  for (const id of ids) {
    for (const home of homes)
      await cluster.client(id).waitForBackend("has it loaded", home ?? "", ({ models }) => models[0]?.loaded !== null);
    assert.deepEqual([await generate(id, 2_048), await generate(id, 4_096)], homes, id);
  }
  const pullers = await Promise.all(
    ids.map(async (id) => {
      const puller = await servedBy(id, "/api/pull", { model: "fresh" });
      assert.equal(await servedBy(id, "/api/show", { model: "fresh" }), puller, "it is known as soon as it is pulled");
      return puller;
    }),
  );
  assert.equal(new Set(pullers).size, 1);
});
