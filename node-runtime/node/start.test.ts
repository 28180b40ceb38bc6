import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { type IncomingMessage, request } from "node:http";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { freePorts } from "../../test/support/ports.ts";
import { StartError } from "../common/phases.ts";
import { startNode } from "./start.ts";
import { startNodeProcess } from "./testing/node-process.ts";
import { call, recordingLog, startTestNode, temporaryDirectory, testConfig } from "./testing/in-process-node.ts";

const ports = { api: 0, tls: 0, metrics: 0 };

test("a second node on the same data reports the owner and stops its started phases", async (t) => {
  const first = await startTestNode(t);
  const { log } = recordingLog();
  await assert.rejects(startNode(testConfig(first.dataDirectory), { log, ports }), (error: unknown) => {
    assert.ok(error instanceof StartError);
    assert.equal(error.phase, "store");
    assert.match(error.message, /is in use by process \d+; stop it, or use another directory/);
    return true;
  });
  assert.equal((await call(first.url, "/api/v1/ready")).status, 200);
});

test("reports a port in use and the fix", async (t) => {
  const first = await startTestNode(t);
  const { log } = recordingLog();
  const config = testConfig(await temporaryDirectory(t));
  const again = { ...ports, api: first.apiPort ?? 0 };
  await assert.rejects(
    startNode(config, { log, ports: again }),
    /phase api: port-in-use: API on 127\.0\.0\.1:\d+: the address is in use/,
  );
  const metrics = { ...ports, metrics: first.metricsPort ?? 0 };
  await assert.rejects(
    startNode(config, { log, ports: metrics }),
    /phase metrics: port-in-use: metrics on 127\.0\.0\.1:\d+: the address is in use/,
  );
  // Nothing was left behind, so the same config can start.
  const node = await startNode(config, { log, ports });
  await node.stop();
});

test("rejects the data of another node", async (t) => {
  const dataDirectory = await temporaryDirectory(t);
  await (await startTestNode(t, {}, { dataDirectory })).stop();
  const { log } = recordingLog();
  const other = testConfig(dataDirectory, { node: { id: "node-2" } });
  await assert.rejects(
    startNode(other, { log, ports }),
    /phase store: .* its node is node-1, but the config has node-2/,
  );
  const back = await startTestNode(t, {}, { dataDirectory });
  assert.equal((await call(back.url, "/api/status")).body["term"], 2);
});

test("keeps written data across a restart", async (t) => {
  const dataDirectory = await temporaryDirectory(t);
  const first = await startTestNode(t, {}, { dataDirectory });
  await call(first.url, "/api/v1/kv/kept", { method: "PUT", body: { n: 1 } });
  await first.stop();
  await first.stop();
  const second = await startTestNode(t, {}, { dataDirectory });
  assert.deepEqual((await call(second.url, "/api/v1/kv/kept")).body["value"], { n: 1 });
});

test("monitoring can be disabled", async (t) => {
  const node = await startTestNode(t, { monitoring: { enabled: false } });
  assert.equal(node.metricsPort, undefined);
  assert.equal((await call(node.url, "/api/v1/ready")).status, 200);
});

test("a stopping node finishes in-flight requests and accepts no new ones", async (t) => {
  const noticed = Promise.withResolvers<undefined>();
  const node = await startTestNode(
    t,
    { api: { drain_timeout: "60s" } },
    { drainNoticeMilliseconds: 200, pause: () => noticed.promise },
  );
  // This request's body is still being sent when the shutdown begins.
  const responded = Promise.withResolvers<number>();
  const slow = request(
    new URL("/api/v1/kv/slow", node.url),
    { method: "PUT", headers: { "content-type": "application/json", "content-length": "2" } },
    (response) => {
      response.resume();
      responded.resolve(response.statusCode ?? 0);
    },
  );
  slow.on("error", responded.reject);
  slow.write("1");
  // Once a later request has a response, the node has also received this one's headers.
  await call(node.url, "/api/v1/ready");
  const stopped = node.stop();
  const draining = await call(node.url, "/api/v1/ready");
  assert.equal(draining.status, 503);
  assert.deepEqual(draining.body["reasons"], ["draining: the node is about to stop"]);
  assert.equal((await call(node.url, "/api/v1/health")).status, 200);
  noticed.resolve(undefined);
  slow.end("2");
  assert.equal(await responded.promise, 200);
  await stopped;
  await assert.rejects(call(node.url, "/api/v1/ready"));
  const again = await startTestNode(t, {}, { dataDirectory: node.dataDirectory });
  assert.equal((await call(again.url, "/api/v1/kv/slow")).body["value"], 12);
});

test("reports not ready before closing its listeners, even to load balancers without an open connection", async (t) => {
  const pauses: string[] = [];
  for (const host of ["127.0.0.1", "0.0.0.0"]) {
    const pause = () => Promise.resolve(pauses.push(host));
    const security = { admin_token: "the-admin-token-of-this-test" };
    const node = await startTestNode(t, { api: { host }, security }, { drainNoticeMilliseconds: 200, pause });
    await node.stop();
  }
  assert.deepEqual(pauses, ["0.0.0.0"]);
});

test("shutdown ends a long poll with an empty list", async (t) => {
  const node = await startTestNode(t, { api: { drain_timeout: "10s" } });
  const headers = { "content-type": "application/json", expect: "100-continue" };
  const claim = request(new URL("/api/tasks/claim", node.url), { method: "POST", headers });
  const responded = once(claim, "response") as Promise<[IncomingMessage]>;
  await once(claim.end('{"worker_id":"w","wait_seconds":30}'), "continue");
  await node.stop();
  const [response] = await responded;
  assert.deepEqual([response.headers.connection, await json(response)], ["close", { tasks: [] }]);
});

test("a request that outlasts drain_timeout gets a 503", async (t) => {
  const node = await startTestNode(t, { api: { drain_timeout: "100ms" } });
  const headers = { "content-type": "application/json", "content-length": "2" };
  const endless = request(new URL("/api/v1/kv/a", node.url), { method: "PUT", headers });
  const responded = once(endless, "response") as Promise<[IncomingMessage]>;
  endless.write("1");
  await call(node.url, "/api/v1/ready");
  await node.stop();
  const [response] = await responded;
  const { code, outcome } = (await json(response)) as Record<string, unknown>;
  assert.deepEqual(
    [response.statusCode, response.headers.connection, code, outcome],
    [503, "close", "shutting-down", "unknown"],
  );
  assert.ok(node.records.some(({ msg }) => String(msg).includes("aborted because drain_timeout expired")));
});

/** Starts and stops a single node. Returns the URLs of the modules that its main thread loaded. */
async function listLoadedModules(t: TestContext, overrides: object): Promise<string[]> {
  const directory = await temporaryDirectory(t);
  const config = join(directory, "node.yaml");
  const loaded = join(directory, "loaded");
  const [port] = await freePorts(1);
  const storage = { data_dir: join(directory, "data") };
  const settings = { system: "coordinator", node: { id: "node-1" }, storage, monitoring: { enabled: false } };
  await writeFile(config, JSON.stringify({ ...settings, api: { port }, ...overrides }));
  const hook = `import { registerHooks } from "node:module"; import { appendFileSync } from "node:fs";
    registerHooks({ load(url, context, next) { appendFileSync(${JSON.stringify(loaded)}, url + "\\n"); return next(url, context); } });`;
  const node = await startNodeProcess(t, config, {
    NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(hook)}`,
  });
  assert.equal(await node.stop(), 0);
  const modules = (await readFile(loaded, "utf8")).split("\n");
  assert.ok(modules.some((url) => url.includes("/node_modules/fastify/")));
  return modules;
}

const heavyModules =
  /node_modules\/(@grpc|@opentelemetry\/(?!api)|@aws-sdk|age-encryption|@?libp2p|ajv|fast-json-stringify\/index|jose|usearch)\b/;

test("a single node does not load the modules for clusters, backups or peers", async (t) => {
  const modules = await listLoadedModules(t, {});
  assert.deepEqual(
    modules.filter((url) => heavyModules.test(url) || url.includes("/undici/")),
    [],
  );
});

test("a gateway loads neither those modules nor other workloads", async (t) => {
  const [backendPort] = await freePorts(1);
  const inference = { backends: [{ name: "local", url: `http://127.0.0.1:${backendPort}` }] };
  const modules = await listLoadedModules(t, { system: "ollamamax", p2p: { enabled: false }, inference });
  assert.ok(modules.some((url) => url.endsWith("/workloads/inference/index.ts")));
  // Every system has the shard routes, which respond with 501.
  const otherWorkloads = /node-runtime\/workloads\/(tasks|vectors|artifacts)\/(?!module\.ts|routes\/shards\.ts)/;
  assert.deepEqual(
    modules.filter((url) => heavyModules.test(url) || otherWorkloads.test(url)),
    [],
  );
});
