/** A single node exports traces to Jaeger, and serves regardless of its collector. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { createServer } from "node:https";
import { type AddressInfo, createServer as createTcpServer } from "node:net";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { createTestCa, writeCertificate } from "../support/certificates.ts";
import { requestJson } from "../support/json-request.ts";
import { MockOllama } from "../support/mock-ollama/server.ts";
import { freePorts } from "../support/ports.ts";
import { createNodeSetup, spawnNode } from "../support/running-cluster.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { until } from "../support/until.ts";
import { clientContext, formatTree, startJaeger } from "./jaeger.ts";

type Config = Record<string, unknown>;

const traced = (tracing: Config, monitoring: Config = {}): Config => ({
  cluster: { name: "orders" },
  monitoring: { ...monitoring, tracing: { enabled: true, sample_rate: 1, ...tracing } },
});

async function startNode(t: TestContext, config: Config, environment: Record<string, string> = {}) {
  const setup = await createNodeSetup(config);
  const node = await spawnNode(setup, environment);
  const stop = () => {
    node.process.kill("SIGTERM");
    return node.ended;
  };
  t.after(() => stop().then(setup.remove));
  const put = async (headers: Record<string, string> = {}): Promise<void> => {
    const options = { method: "PUT", headers, body: "private-value" };
    const { status } = await requestJson(`${setup.url}/api/v1/kv/private-key`, options);
    assert.ok(status < 300, String(status));
  };
  const countSpans = async (outcome: string): Promise<number> => {
    const text = await (await fetch(`${setup.metricsUrl}/metrics`)).text();
    return Number(new RegExp(`tracing_spans_total{outcome="${outcome}"} (\\d+)`).exec(text)?.[1]);
  };
  return { ...node, setup, stop, put, countSpans };
}

test("continues a client's trace into SQLite, without keys, values or probes, and flushes on shutdown", async (t) => {
  const jaeger = await startJaeger(t);
  const config = traced({}, { slow_request_time: "1ms" });
  const node = await startNode(t, config, { OTEL_EXPORTER_OTLP_ENDPOINT: jaeger.endpoint });
  const client = clientContext();
  await node.put({ ...client.headers, "x-request-id": "order-7" });
  const spans = await jaeger.waitForTrace(client.traceId, (found) => {
    assert.deepEqual(formatTree(found, client.spanId), ["node-1: PUT /api/v1/kv/*", "  node-1: store txn"]);
  });
  const attribute = (name: string) => spans.flatMap(({ attributes }) => attributes[name] ?? []);
  assert.deepEqual(
    ["http.route", "http.response.status_code", "quorumkit.request_id", "db.system.name"].flatMap(attribute),
    ["/api/v1/kv/*", "200", "order-7", "sqlite"],
  );
  const slow = await requestJson(`${node.setup.url}/admin/slow-queries`);
  assert.match(JSON.stringify(slow.body), new RegExp(`"trace_id":"${client.traceId}"`));

  const unsampled = clientContext("00");
  await node.put(unsampled.headers);
  for (const path of ["/health", "/api/v1/ready"]) await requestJson(node.setup.url + path);
  await requestJson(`${node.setup.url}/private-path?private=query`, { headers: { traceparent: "00-malformed" } });
  assert.equal(await node.stop(), 0);
  const all = await jaeger.spans("orders");
  assert.deepEqual(all.map(({ name }) => name).sort(), [
    "GET",
    "GET /admin/slow-queries",
    "PUT /api/v1/kv/*",
    "store txn",
  ]);
  assert.doesNotMatch(JSON.stringify(all), /private/);
});

test("concurrent requests that share a transaction each have the span of their commit", async (t) => {
  const jaeger = await startJaeger(t);
  const node = await startNode(t, traced({ endpoint: jaeger.endpoint }));
  const clients = Array.from({ length: 20 }, () => clientContext());
  await Promise.all(
    clients.map(async ({ headers, traceId, spanId }) => {
      const body = { type: "report", payload: {} };
      const response = await requestJson(`${node.setup.url}/api/tasks`, { method: "POST", headers, body });
      assert.ok(response.status < 300, JSON.stringify(response.body));
      await jaeger.waitForTrace(traceId, (spans) => {
        const tree = formatTree(spans, spanId).filter((line) => !line.includes("store"));
        assert.deepEqual(tree, ["node-1: POST /api/tasks", "  node-1: tasks commit"]);
      });
    }),
  );
});

test("sample_rate is reloaded, and trust_client_context: false keeps clients from forcing sampling", async (t) => {
  const jaeger = await startJaeger(t);
  const settings = { endpoint: `${jaeger.endpoint}/v1/traces`, trust_client_context: false };
  const node = await startNode(t, traced({ ...settings, sample_rate: 0 }));
  const client = clientContext();
  await node.put({ ...client.headers, "x-request-id": "before", "x-forwarded-for": "192.0.2.1" });
  await node.setup.write(traced({ ...settings, sample_rate: 1 }));
  node.process.kill("SIGHUP");
  await node.logged("config reloaded");
  await node.put({ ...client.headers, "x-request-id": "after" });
  await node.stop();
  const spans = await jaeger.spans("orders");
  assert.deepEqual(formatTree(spans), ["node-1: PUT /api/v1/kv/*", "  node-1: store txn"]);
  assert.deepEqual(
    spans.flatMap(({ attributes }) => attributes["quorumkit.request_id"] ?? []),
    ["after"],
  );
  assert.notEqual(spans[0]?.traceId, client.traceId);
});

test("sends headers to an https collector whose CA is ca_certificate, and never shows them", async (t) => {
  using folder = temporaryFolder();
  const ca = await createTestCa();
  const files = await writeCertificate(ca, folder.path, "collector", "127.0.0.1");
  const received = Promise.withResolvers<unknown[]>();
  const tls = { cert: await readFile(files.certificate), key: await readFile(files.key) };
  const collector = createServer(tls, ({ url, headers }, response) => {
    received.resolve([url, headers.authorization, headers["x-team"]]);
    response.writeHead(401).end();
  }).listen(0, "127.0.0.1");
  t.after(() => collector.close());
  await once(collector, "listening");
  const endpoint = `https://127.0.0.1:${(collector.address() as AddressInfo).port}/otlp`;
  const headers = "authorization=Basic%20c2VjcmV0==,x-team=shop";
  const node = await startNode(t, traced({ endpoint, headers, ca_certificate: ca.certificate }));
  await node.put();
  assert.deepEqual(await received.promise, ["/otlp/v1/traces", "Basic c2VjcmV0==", "shop"]);
  const warning = await node.logged("cannot export spans; check monitoring.tracing.endpoint");
  assert.equal(warning["reason"], "the collector responded with 401");
  const config = await requestJson(`${node.setup.url}/api/v1/config`);
  assert.match(JSON.stringify(config.body), /"headers":"\(hidden\)"/);
  assert.doesNotMatch(JSON.stringify([config.body, node.records]), /c2VjcmV0/);
});

test("a dead collector is reported once and counted, and the export resumes when it is back", async (t) => {
  const [port] = await freePorts(1);
  const node = await startNode(t, traced({ endpoint: `http://127.0.0.1:${port}` }));
  for (const failed of [2, 4]) {
    await node.put();
    await until("the export fails", 60_000, async () => (await node.countSpans("failed")) === failed || undefined);
  }
  const warnings = node.records.filter(({ msg }) => String(msg).startsWith("cannot export spans"));
  assert.deepEqual(
    warnings.map(({ reason }) => reason),
    ["connection refused"],
  );
  await startJaeger(t, port);
  await node.put();
  await node.logged("exporting spans again");
  assert.equal(await node.countSpans("exported"), 2);
});

test("a collector that never responds fills a bounded queue, and does not block requests or the shutdown", async (t) => {
  const collector = createTcpServer((socket) => socket.resume().on("error", () => undefined)).listen(0, "127.0.0.1");
  t.after(() => collector.close());
  await once(collector, "listening");
  const node = await startNode(
    t,
    traced({ endpoint: `http://127.0.0.1:${(collector.address() as AddressInfo).port}` }),
  );
  await until("spans are dropped", 180_000, async () => {
    for (let round = 0; round < 32; round += 1) await Promise.all(Array.from({ length: 32 }, () => node.put()));
    return (await node.countSpans("dropped")) > 0 || undefined;
  });
  assert.equal(await node.stop(), 0);
  await node.logged("stopping without exporting the last spans");
});

test("with tracing off, the OpenTelemetry SDK is not loaded, and a valid traceparent still reaches the backend", async (t) => {
  using folder = temporaryFolder();
  const mock = await MockOllama.start({ models: [{ name: "tiny:latest" }] });
  t.after(() => mock.refuse());
  const gateway = { system: "ollamamax", inference: { backends: [{ name: "local", url: mock.url }] } };
  const start = async (name: string, config: Config) => {
    const list = join(folder.path, name);
    const hook = `import { registerHooks } from "node:module"; import { appendFileSync } from "node:fs";
      appendFileSync(${JSON.stringify(list)}, "");
      registerHooks({ load(url, context, next) {
        const loaded = next(url, context);
        if (Buffer.from(loaded.source ?? "").includes("BatchSpanProcessor")) appendFileSync(${JSON.stringify(list)}, url);
        return loaded;
      } });`;
    const environment = { NODE_OPTIONS: `--import=data:text/javascript,${encodeURIComponent(hook)}` };
    const node = await startNode(t, { ...gateway, p2p: { enabled: false }, ...config }, environment);
    return { ...node, loadedOpenTelemetry: async () => (await readFile(list, "utf8")) !== "" };
  };
  const node = await start("off", {});
  const forward = async (headers: Record<string, string>) => {
    const body = { model: "tiny", prompt: "hello", stream: false };
    const { status } = await requestJson(`${node.setup.url}/api/generate`, { method: "POST", headers, body });
    assert.equal(status, 200);
    const received = mock.recorder.received.findLast(({ path }) => path === "/api/generate")?.headers;
    return [received?.["traceparent"], received?.["tracestate"]];
  };
  const { headers } = clientContext();
  assert.deepEqual(await forward({ ...headers, tracestate: "shop=1" }), [headers.traceparent, "shop=1"]);
  assert.deepEqual(await forward({ traceparent: "00-malformed", tracestate: "shop=1" }), [undefined, undefined]);
  assert.equal(await node.loadedOpenTelemetry(), false);
  const enabled = await start("on", traced({ endpoint: (await startJaeger(t)).endpoint }));
  assert.equal(await enabled.loadedOpenTelemetry(), true);
});
