/** Tests a full node whose backends are behind a reverse proxy, each under a path prefix. */
import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { startTestNode } from "../../node/testing/in-process-node.ts";
import { tagEntry } from "./fleet/testing/fixtures.ts";

const blob = `/api/blobs/sha256:${"a".repeat(64)}`;

/** Serves a mock Ollama under each prefix, and records every request as `METHOD /path`. */
async function startProxy(t: TestContext, modelsByPrefix: Readonly<Record<string, Set<string>>>) {
  const requests: string[] = [];
  const events = new EventEmitter();
  const respond = (method: string, url: string, body: string): [status: number, body: object] => {
    const [, prefix = "", path = ""] = /^(\/[^/]*)(.*)$/.exec(url) ?? [];
    const models = modelsByPrefix[prefix];
    if (models === undefined) return [404, { error: "not a backend" }];
    if (path === "/api/version") return [200, { version: "0.9.6" }];
    if (path === "/api/tags") return [200, { models: [...models].map((name) => tagEntry(name)) }];
    if (path === "/api/ps") return [200, { models: [] }];
    if (path === blob) return [method === "HEAD" ? 404 : 201, {}];
    const { model = "" } = JSON.parse(body) as { model?: string };
    if (path === "/api/pull") models.add(model);
    if (path === "/api/delete") models.delete(model);
    return [200, { status: "success", done: true }];
  };
  const server = createServer((request, response) => {
    const { method = "", url = "" } = request;
    void text(request).then((body) => {
      const [status, json] = respond(method, url, body);
      response.writeHead(status, { "content-type": "application/json" }).end(`${JSON.stringify(json)}\n`);
      requests.push(`${method} ${url}`);
      events.emit("request");
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.close().closeAllConnections();
  });
  const assertNothingAtRoot = (): void => {
    assert.deepEqual(
      requests.filter((request) => !/^\w+ \/team-[ab]\/(api|v1)\//.test(request)),
      [],
    );
  };
  return {
    url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    requests,
    assertNothingAtRoot,
    /** Waits for a request, and fails as soon as any request misses the prefixes. */
    received: async (request: string, times = 1): Promise<void> => {
      for (;;) {
        assertNothingAtRoot();
        if (requests.filter((each) => each === request).length >= times) return;
        await once(events, "request");
      }
    },
  };
}

test("health checks and client requests keep the path of the backend URL", async (t) => {
  const proxy = await startProxy(t, { "/team-a": new Set(["m:1"]) });
  const backends = [{ name: "a", url: `${proxy.url}/team-a/` }];
  const node = await startTestNode(t, { system: "ollamamax", inference: { backends } });
  while (!(await (await fetch(`${node.url}/api/tags`)).text()).includes("m:1")) proxy.assertNothingAtRoot();
  const model = { model: "m:1", stream: false };
  const calls: [method: string, path: string, body: object][] = [
    ["POST", "/api/generate", { ...model, prompt: "hi" }],
    ["POST", "/api/embed", { model: "m:1", input: "hi" }],
    ["POST", "/v1/chat/completions", { ...model, messages: [{ role: "user", content: "hi" }] }],
    ["POST", "/api/show", { model: "m:1" }],
    ["POST", "/api/pull", model],
    ["POST", "/api/push", model],
    ["POST", "/api/create", { ...model, from: "m:1" }],
    ["POST", "/api/copy", { source: "m:1", destination: "m:1" }],
    ["POST", blob, {}],
    ["DELETE", "/api/delete", { model: "m:1" }],
  ];
  for (const [method, path, body] of calls) {
    const response = await fetch(node.url + path, { method, body: JSON.stringify(body) });
    assert.ok(response.ok, `${path}: ${await response.text()}`);
  }
  await node.stop();
  const implicit = [
    ["GET", "/api/version"],
    ["GET", "/api/tags"],
    ["GET", "/api/ps"],
    ["HEAD", blob],
  ] as const;
  const expected = [...calls, ...implicit].map(([method, path]) => `${method} /team-a${path}`);
  assert.deepEqual(new Set(proxy.requests), new Set(expected));
});

test("preloading keeps the path of the backend URL", async (t) => {
  const proxy = await startProxy(t, { "/team-a": new Set(["m:1"]) });
  const backends = [{ name: "a", url: `${proxy.url}/team-a` }];
  await startTestNode(t, { system: "ollamamax", inference: { backends, preload: ["m:1"] } });
  await proxy.received("POST /team-a/api/generate");
});

test("automatic pulls and deletes keep the path of the backend URL", async (t) => {
  const models = { "/team-a": new Set(["m:1"]), "/team-b": new Set<string>() };
  const proxy = await startProxy(t, models);
  const backends = ["a", "b"].map((name) => ({ name, url: `${proxy.url}/team-${name}` }));
  const node = await startTestNode(t, { system: "ollamamax", inference: { backends, pulls: { automatic: ["*"] } } });
  await proxy.received("POST /team-b/api/pull");
  // The backends keep listing the model, so the node deletes it again in the background.
  for (const set of Object.values(models)) set.delete = () => true;
  await fetch(`${node.url}/api/delete`, { method: "DELETE", body: '{"model":"m:1"}' });
  await proxy.received("DELETE /team-a/api/delete", 2);
});
