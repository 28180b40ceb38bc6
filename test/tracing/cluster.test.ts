/** Traces through nginx and three members, as Jaeger stores them. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { readFile, writeFile } from "node:fs/promises";
import { hostname } from "node:os";
import { dirname, join } from "node:path";
import { test, type TestContext } from "node:test";
import { readClusterSpec } from "@quorumkit/schema";
import { startBucket } from "../artifacts/support.ts";
import { GatewayCluster } from "../inference/cluster-gateway.ts";
import { startBalancer } from "../support/balancer.ts";
import { requestJson } from "../support/json-request.ts";
import { freePorts } from "../support/ports.ts";
import { type MemberSetup, RunningCluster } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";
import { clientContext, formatTree, startJaeger } from "./jaeger.ts";

const balancerId = hostname();

async function startTracedBalancer(t: TestContext, system: string, tracing: object, members: readonly MemberSetup[]) {
  const [port = 0, status = 0, metrics = 0, requests = 0] = await freePorts(4);
  const { value: spec, errors } = readClusterSpec({
    name: "test",
    system,
    members: 3,
    monitoring: { tracing },
    load_balancer: { http_port: port, rate_limits: { enabled: false } },
  });
  assert.ok(spec !== undefined, JSON.stringify(errors));
  const balancer = await startBalancer(t, spec, members, { status, metrics, requests });
  /** Returns the access log's record of a request. */
  const logged = (requestId: string) =>
    until(`${requestId} is in the access log`, 60_000, async () => {
      const lines = (await readFile(join(dirname(balancer.files.nginx), "access.log"), "utf8")).trim().split("\n");
      const records = lines.map((line) => JSON.parse(line) as Record<string, string>);
      return records.find((record) => record["request_id"] === requestId);
    });
  return { ...balancer, logged };
}

test("a trace leads from the load balancer through a node to etcd, and through a peer to a backend", async (t) => {
  const jaeger = await startJaeger(t);
  const tracing = { enabled: true, endpoint: jaeger.endpoint, sample_rate: 1 };
  // The nodes follow the load balancer and each other, although they would not sample a request themselves.
  const more = {
    api: { trusted_proxies: ["127.0.0.1/32"] },
    monitoring: { tracing: { ...tracing, sample_rate: 0, trust_client_context: false } },
  };
  const mocks = ["one:1b", "two:1b", "three:1b"].map((name) => ({ models: [{ name }] }));
  const cluster = await GatewayCluster.start(t, mocks, { more });
  const entry = [cluster.nodes.setup("node-1")];
  const balancer = await startTracedBalancer(t, "ollamamax", tracing, entry);
  const put = async (url: string, id: string, headers = {}): Promise<void> => {
    const options = { method: "PUT", headers: { "x-request-id": id, ...headers }, body: "private" };
    const { status, body } = await requestJson(`${url}/api/v1/kv/private`, options);
    assert.equal(status, 200, JSON.stringify(body));
  };
  const writeTree = [
    `${balancerId}: PUT write`,
    "  node-1: PUT /api/v1/kv/*",
    "    node-1: store txn",
    "      node-1: etcdserverpb.KV/Txn",
  ];
  const expectWrite = (traceId = "", parent = "") =>
    jaeger.waitForTrace(traceId, (spans) => {
      assert.deepEqual(formatTree(spans, parent), writeTree);
    });

  await t.test("the load balancer starts a trace, and logs its ID", async () => {
    await put(balancer.url, "new", { traceparent: "00-malformed" });
    const record = await balancer.logged("new");
    const spans = await expectWrite(record["trace_id"]);
    assert.equal(record["trace_flags"], "01");
    const root = spans.find(({ spanId }) => spanId === record["span_id"]);
    assert.equal(root?.attributes["service.name"], "test-load-balancer");
    assert.equal(root.attributes["http.response.status_code"], "200");
    assert.doesNotMatch(JSON.stringify(spans), /private/);
  });

  await t.test("it continues a client's trace, up to the backend of another node", async () => {
    const client = clientContext();
    const body = { model: "three:1b", prompt: "private", stream: false };
    const headers = { ...client.headers, tracestate: "shop=1" };
    assert.equal((await requestJson(`${balancer.url}/api/generate`, { method: "POST", headers, body })).status, 200);
    const spans = await jaeger.waitForTrace(client.traceId, (found) => {
      assert.deepEqual(formatTree(found, client.spanId), [
        `${balancerId}: POST inference`,
        "  node-1: POST /api/generate",
        "    node-1: POST",
        "      node-3: POST /api/v1/inference/backends/:name/forward/*",
        "        node-3: POST",
      ]);
    });
    const { port, recorder } = cluster.mock("node-3");
    const call = spans.find(({ attributes }) => attributes["server.port"] === String(port));
    const received = recorder.received.findLast(({ path }) => path === "/api/generate")?.headers;
    assert.deepEqual(
      [received?.["traceparent"], received?.["tracestate"]],
      [`00-${client.traceId}-${call?.spanId}-01`, "shop=1"],
    );
    assert.doesNotMatch(JSON.stringify(spans), /private/);
  });

  await t.test("sample_rate 0 exports nothing, even for an untrusted client that asks for it", async (own) => {
    const settings = { ...tracing, sample_rate: 0, trust_client_context: false };
    const strict = await startTracedBalancer(own, "ollamamax", settings, entry);
    const client = clientContext();
    await put(strict.url, "unsampled", client.headers);
    const record = await strict.logged("unsampled");
    assert.equal(record["trace_flags"], "00");
    assert.notEqual(record["trace_id"], client.traceId);
    await strict.program.stop();
    await put(balancer.url, "declined", clientContext("00").headers);
    await requestJson(`${balancer.url}/health`, { headers: { "x-request-id": "probe" } });
    // Spans are exported in order, so the earlier requests would have arrived before this one.
    await put(balancer.url, "last");
    await expectWrite((await balancer.logged("last"))["trace_id"]);
    const all = JSON.stringify([await jaeger.spans("test"), await jaeger.spans("test-load-balancer")]);
    assert.match(all, /"last"/);
    assert.doesNotMatch(all, /"(unsampled|declined|probe)"/);
  });

  await t.test("a fractional sample_rate samples some requests, and a reload changes the collector", async (own) => {
    const partial = await startTracedBalancer(own, "ollamamax", { ...tracing, sample_rate: 0.5 }, entry);
    const flags = new Set<string | undefined>();
    for (let count = 0; count < 40; count += 1) {
      await requestJson(`${partial.url}/api/v1/kv/private`, { headers: { "x-request-id": `half-${count}` } });
      flags.add((await partial.logged(`half-${count}`))["trace_flags"]);
    }
    assert.deepEqual(flags, new Set(["00", "01"]));
    const other = await startJaeger(own);
    const config = await readFile(partial.files.balancer, "utf8");
    await writeFile(partial.files.balancer, config.replace(jaeger.endpoint, other.endpoint));
    partial.program.signal("SIGHUP");
    await until("the new collector has a span", 60_000, async () => {
      await put(partial.url, "moved", clientContext().headers);
      return (await other.spans("test-load-balancer"))[0];
    });
  });

  await t.test("without the collector, requests succeed and the load balancer reports the loss", async () => {
    await jaeger.stop();
    await until("an export fails", 60_000, async () => {
      await put(balancer.url, "lost");
      const metrics = await (await fetch(`http://${balancer.metrics}/metrics`)).text();
      return /load_balancer_tracing_spans_total{outcome="failed"} [1-9]/.test(metrics) || undefined;
    });
    assert.match(balancer.program.log(), /cannot export spans/);
    assert.equal(await cluster.nodes.stop("node-1"), 0);
  });
});

test("the trace of an upload includes the copies on peers, and log lines have the IDs of their span", async (t) => {
  const jaeger = await startJaeger(t);
  const monitoring = { tracing: { enabled: true, endpoint: jaeger.endpoint, sample_rate: 0 } };
  const cluster = await RunningCluster.create(t, 3, { system: "maif", monitoring });
  const [first] = cluster.others().map((id) => cluster.launch(id));
  await cluster.ready();
  const { url } = cluster.setup("node-1");
  const upload = await until("all members store an upload", 60_000, async () => {
    const client = clientContext();
    const options = { method: "PUT", headers: client.headers, body: randomBytes(100_000) };
    return (await fetch(`${url}/api/v1/artifacts/file`, options)).ok ? client : undefined;
  });
  await jaeger.waitForTrace(upload.traceId, (spans) => {
    const tree = formatTree(spans, upload.spanId).join("\n");
    assert.match(tree, /^ {2}node-1: PUT\n {4}node-[23]: PUT /m);
    assert.match(tree, /^ {2}node-1: store txn\n {4}node-1: etcdserverpb.KV\/Txn$/m);
  });

  const reload = clientContext();
  await cluster.expectOk("node-1", "/api/v1/config/reload", { method: "POST", headers: reload.headers });
  const line = await first?.logged("config reloaded; nothing changed");
  assert.deepEqual([line?.["trace_id"], line?.["trace_flags"]], [reload.traceId, "01"]);
  await jaeger.waitForTrace(reload.traceId, ([span]) => {
    assert.equal(span?.spanId, line?.["span_id"]);
  });

  await Promise.all(["node-2", "node-3"].map((id) => cluster.kill(id)));
  const client = clientContext();
  const options = { method: "PUT", headers: client.headers, body: 1, timeout: 60_000 };
  assert.equal((await cluster.request("node-1", "/api/v1/kv/key", options)).status, 503);
  const spans = await jaeger.waitForTrace(client.traceId, (found) => {
    assert.deepEqual(formatTree(found, client.spanId).slice(0, 2), ["node-1: PUT /api/v1/kv/*", "  node-1: store txn"]);
  });
  const failed = spans.filter(({ status }) => status?.code === 2).map(({ name }) => name);
  assert.ok(failed.includes("PUT /api/v1/kv/*") && failed.includes("store txn"), failed.join());
});

test("the trace of an upload to a bucket includes the S3 request", async (t) => {
  const jaeger = await startJaeger(t);
  const { storage } = await startBucket(t);
  const cluster = await RunningCluster.start(t, 1, {
    system: "maif",
    artifacts: { storage },
    monitoring: { tracing: { enabled: true, endpoint: jaeger.endpoint } },
  });
  const client = clientContext();
  const options = { method: "PUT", headers: client.headers, body: randomBytes(100_000) };
  assert.equal((await fetch(`${cluster.setup("node-1").url}/api/v1/artifacts/file`, options)).status, 201);
  await jaeger.waitForTrace(client.traceId, (spans) => {
    assert.ok(formatTree(spans, client.spanId).includes("  node-1: S3/PutObject"));
  });
});
