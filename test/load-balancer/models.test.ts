/** How the load balancer handles requests to model servers (system ollamamax). */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, request, type IncomingMessage } from "node:http";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { until } from "../support/until.ts";
import { readEcho, sendJson, StubNode } from "./stub-node.ts";
import { startBalancer, type RunningBalancer } from "./running-balancer.ts";

/** Only the first health check runs, so only nginx notices what a test does to a node. */
const singleCheck = { health_check: { interval: "10m", timeout: "10s" }, rate_limits: { enabled: false } };

async function start(
  t: TestContext,
  count = 3,
  loadBalancer: Record<string, unknown> = {},
  more: Record<string, unknown> = {},
): Promise<{ nodes: StubNode[]; balanced: RunningBalancer }> {
  const nodes = await StubNode.startAll(t, count);
  const balanced = await startBalancer(t, {
    backends: nodes.map(({ backend }) => backend),
    loadBalancer: { ...singleCheck, strategy: "round_robin", ...loadBalancer },
    more: { system: "ollamamax", ...more },
  });
  for (const { id } of nodes) {
    await until(`${id} is ready`, 60_000, async () =>
      (await balanced.metric(`load_balancer_backend_ready{node_id="${id}"}`)) === 1 ? true : undefined,
    );
  }
  return { nodes, balanced };
}

const operations: [string, string][] = [
  ...["generate", "chat", "embed", "embeddings", "show", "pull", "push", "create", "copy"].map(
    (name): [string, string] => ["POST", `/api/${name}`],
  ),
  ["DELETE", "/api/delete"],
  ["POST", "/api/blobs/sha256:00"],
  ["POST", "/v1/chat/completions"],
  ["POST", "/v1/embeddings"],
  ["GET", "/v1/models"],
];

test("requests go to any node, and are counted as inference", async (t) => {
  const { balanced } = await start(t);
  for (const [method, path] of operations) {
    const reached = new Set<string>();
    for (let count = 0; count < 9; count += 1) {
      const init = method === "GET" ? {} : { body: "{}" };
      reached.add((await readEcho(await fetch(`${balanced.url}${path}`, { method, ...init }))).node);
    }
    assert.equal(reached.size, 3, `${method} ${path}`);
  }
  await until("all are counted", 60_000, async () => {
    const counted = await balanced.metric('load_balancer_requests_total{kind="inference",status="200"}');
    return counted === 9 * operations.length ? true : undefined;
  });
  const changes = [
    ["POST", "/api/v1/cluster/leave"],
    ["PUT", "/api/v1/kv/a"],
  ] as const;
  for (const [method, path] of changes) {
    for (let count = 0; count < 3; count += 1) {
      assert.equal((await readEcho(await fetch(`${balanced.url}${path}`, { method }))).node, "node-1", path);
    }
  }
});

test("responses are streamed", async (t) => {
  const { nodes, balanced } = await start(t, 1);
  const [node] = nodes as [StubNode];
  for (const path of ["/api/chat", "/api/pull", "/v1/chat/completions"]) {
    let end: () => void = () => undefined;
    node.handler = (_request, response) => {
      response.writeHead(200, { "content-type": "application/x-ndjson" });
      response.write('{"part":1}\n');
      end = () => response.end('{"part":2}\n');
    };
    const reply = await fetch(`${balanced.url}${path}`, { method: "POST", body: "{}" });
    const reader = (reply.body ?? assert.fail()).pipeThrough(new TextDecoderStream()).getReader();
    assert.equal((await reader.read()).value, '{"part":1}\n', path);
    end();
    assert.equal((await reader.read()).value, '{"part":2}\n', path);
    await reader.cancel();
  }
});

test("streams a blob of any size, and applies the inference limit to other bodies", async (t) => {
  const more = { inference: { limits: { max_body: "1Mi" } }, storage: { max_size: "1GB" } };
  const { nodes, balanced } = await start(t, 1, { max_body_size: "64Ki" }, more);
  const [node] = nodes as [StubNode];
  const half = new Uint8Array(512 * 1024);
  node.handler = (_request, response, body) => response.end(String(body.length));
  const send = async (path: string, body: Uint8Array<ArrayBuffer>) => {
    const reply = await fetch(`${balanced.url}${path}`, { method: "POST", body });
    return [reply.status, await reply.text()] as const;
  };
  assert.deepEqual(await send("/api/chat", half), [200, String(half.length)]);
  assert.equal((await send("/api/v1/documents", half))[0], 413);
  const large = new Uint8Array(4 * 1024 * 1024);
  assert.deepEqual(await send("/api/blobs/sha256:00", large), [200, String(large.length)]);
  const [status, text] = await send("/api/chat", large);
  assert.equal(status, 413);
  assert.match((JSON.parse(text) as { error: string }).error, /inference\.limits\.max_body/);
});

test("a node receives the start of a blob before the client has sent its end", async (t) => {
  const started = Promise.withResolvers<undefined>();
  const server = createServer((incoming, response) => {
    if (incoming.url === "/api/v1/ready") sendJson(response, 200, { ready: true, node_id: "node-1", reasons: [] });
    else if (incoming.url === "/api/v1/cluster/leader") sendJson(response, 200, { leader: "node-1", term: 1 });
    else {
      incoming.once("data", () => {
        started.resolve(undefined);
      });
      incoming.on("end", () => response.end());
    }
  });
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  t.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  const balanced = await startBalancer(t, {
    backends: [{ id: "node-1", port }],
    loadBalancer: singleCheck,
    more: { system: "ollamamax" },
  });
  await until("the node is ready", 60_000, async () =>
    (await balanced.metric('load_balancer_backend_ready{node_id="node-1"}')) === 1 ? true : undefined,
  );
  const upload = request(`${balanced.url}/api/blobs/sha256:01`, { method: "POST" });
  const responded = once(upload, "response") as Promise<[IncomingMessage]>;
  upload.write(new Uint8Array(256 * 1024));
  await started.promise;
  upload.end();
  const [reply] = await responded;
  assert.equal(reply.statusCode, 200);
  reply.resume();
});

test("passes a node's response through, and never retries a request that was sent", async (t) => {
  const { nodes, balanced } = await start(t, 2);
  const received = () => nodes.reduce((sum, node) => sum + node.received.length, 0);
  for (const status of [429, 503]) {
    for (const node of nodes) {
      node.received.length = 0;
      node.handler = (_request, response) => {
        response.writeHead(status, { "content-type": "application/json", "retry-after": "7" }).end('{"error":"full"}');
      };
    }
    const reply = await fetch(`${balanced.url}/api/chat`, { method: "POST", body: "{}" });
    assert.deepEqual(
      [reply.status, reply.headers.get("retry-after"), await reply.json()],
      [status, "7", { error: "full" }],
    );
    assert.equal(received(), 1);
  }
  for (const node of nodes) {
    node.received.length = 0;
    node.handler = (broken) => {
      broken.socket.destroy();
    };
  }
  const broken = await fetch(`${balanced.url}/api/generate`, { method: "POST", body: "{}" });
  assert.equal(broken.status, 502);
  assert.equal(received(), 1);
});

test("a node that is down causes no failures", async (t) => {
  const { nodes, balanced } = await start(t, 3);
  await nodes[1]?.close();
  for (let count = 0; count < 9; count += 1) {
    const reply = await fetch(`${balanced.url}/api/chat`, { method: "POST", body: "{}" });
    assert.notEqual((await readEcho(reply)).node, "node-2");
  }
});

test("its own errors use the format of the requested API", async (t) => {
  const { nodes, balanced } = await start(t, 1);
  for (const node of nodes) await node.close();
  const post = async (path: string) => {
    const reply = await fetch(`${balanced.url}${path}`, { method: "POST", body: "{}" });
    return [reply.status, (await reply.json()) as Record<string, unknown>] as const;
  };
  const [status, ollama] = await post("/api/chat");
  assert.equal(status, 502);
  assert.equal(ollama["error"], ollama["detail"]);
  assert.equal(ollama["code"], "peer-unreachable");
  const [, openai] = await post("/v1/chat/completions");
  assert.deepEqual(openai["error"], {
    message: ollama["detail"],
    type: "load_balancer_error",
    param: null,
    code: null,
  });
});
