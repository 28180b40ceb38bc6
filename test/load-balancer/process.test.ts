/** The balancer process: config errors, reloads and exit codes. */
import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { loadBalancerMetrics } from "@quorumkit/schema";
import { parse, stringify } from "yaml";
import { until } from "../support/until.ts";
import { launchBalancer, waitForLog, startBalancer, type RunningBalancer } from "./running-balancer.ts";
import { StubNode, sendJson } from "./stub-node.ts";

const calm = { health_check: { interval: "250ms", timeout: "250ms" }, rate_limits: { enabled: false } };

async function start(t: TestContext) {
  const nodes = await StubNode.startAll(t, 2);
  const backends = nodes.map(({ backend }) => backend);
  return { nodes, backends, balanced: await startBalancer(t, { backends, loadBalancer: calm }) };
}

const reloads = (balanced: RunningBalancer, outcome: "done" | "refused") =>
  balanced.metric(`load_balancer_reloads_total{outcome="${outcome}"}`);

test("exits with 78 and the reason if the config is invalid", async (t) => {
  const [node] = (await StubNode.startAll(t, 1)) as [StubNode];
  const edits: [string, (config: Record<string, unknown>) => void, RegExp][] = [
    ["balancer.yaml", (config) => (config["nodes"] = []), /balancer\.yaml:\d+:\d+: nodes: nodes must be/],
    [
      "balancer.yaml",
      (config) => (config["metricz"] = 1),
      /metricz is not an option of the spec; did you mean metrics/,
    ],
    [
      "balancer.yaml",
      (config) => ((config["health_check"] as Record<string, unknown>)["interval"] = "soon"),
      /health_check\.interval: interval must be a duration/,
    ],
    [
      "balancer.yaml",
      (config) => (config["certificate"] = { cert_file: "/nowhere.crt", key_file: "/nowhere.key" }),
      /load_balancer\.tls\.(?:cert|key)_file: \/nowhere\.(?:crt|key) cannot be read: no such file/,
    ],
    ["nginx.conf", () => undefined, /nginx\.conf: nginx rejected the config: unknown directive "nonsense"/],
  ];
  for (const [name, edit, output] of edits) {
    const balanced = await launchBalancer(t, { backends: [node.backend] }, async (directory) => {
      const path = join(directory, name);
      const text = await readFile(path, "utf8");
      if (name === "nginx.conf") return writeFile(path, `nonsense;\n${text}`);
      const config = parse(text) as Record<string, unknown>;
      edit(config);
      return writeFile(path, stringify(config));
    });
    assert.equal(await balanced.ended, 78, balanced.errors());
    assert.match(balanced.errors(), output);
  }
});

test("with --watch, reloads changed files without a signal", async (t) => {
  const nodes = await StubNode.startAll(t, 2);
  const backends = nodes.map(({ backend }) => backend);
  const balanced = await startBalancer(t, { backends, loadBalancer: calm, watch: true });
  await balanced.write({ backends, loadBalancer: { ...calm, max_body_size: "1Ki" } });
  await until("the body limit holds", 60_000, async () =>
    (await fetch(balanced.url, { method: "PUT", body: "x".repeat(2_000) })).status === 413 ? true : undefined,
  );
});

test("a reload keeps the known node health, so one late response removes no node", async (t) => {
  const nodes = await StubNode.startAll(t, 2);
  const backends = nodes.map(({ backend }) => backend);
  const patient = { ...calm, health_check: { ...calm.health_check, failure_threshold: 50 } };
  const balanced = await startBalancer(t, { backends, loadBalancer: patient });
  for (const node of nodes) node.silent = true;
  await balanced.write({ backends, loadBalancer: { ...patient, max_body_size: "1Ki" } });
  balanced.process.kill("SIGHUP");
  await waitForLog(balanced, ({ msg }) => msg === "config reloaded");
  assert.equal((await fetch(balanced.url)).status, 200);
});

test("SIGHUP reloads changed files, and rejects a config that nginx rejects", async (t) => {
  const { balanced, backends, nodes } = await start(t);
  const { url } = balanced;
  await balanced.write({ backends, loadBalancer: { ...calm, max_body_size: "1Ki" } });
  balanced.process.kill("SIGHUP");
  await until("the body limit holds", 60_000, async () =>
    (await fetch(url, { method: "PUT", body: "x".repeat(2_000) })).status === 413 ? true : undefined,
  );
  const before = await reloads(balanced, "refused");
  const path = join(balanced.directory, "nginx.conf");
  await writeFile(path, `nonsense;\n${await readFile(path, "utf8")}`);
  balanced.process.kill("SIGHUP");
  const record = await waitForLog(balanced, ({ msg }) => String(msg).startsWith("config reload rejected"));
  assert.match(String(record["reason"]), /unknown directive "nonsense"/);
  assert.equal(await reloads(balanced, "refused"), (before ?? 0) + 1);
  assert.equal(
    (await fetch(url, { method: "PUT", body: "x".repeat(2_000) })).status,
    413,
    "keeping the previous config",
  );
  // Changes to the nodes are still applied.
  for (const node of nodes) {
    node.leader = "node-2";
    node.term = 2;
  }
  await until("writes move", 60_000, async () =>
    ((await (await fetch(url, { method: "PUT" })).json()) as { node: string }).node === "node-2" ? true : undefined,
  );
});

test("rejects a config that passes `nginx -t` but fails to load, and keeps updating the upstreams", async (t) => {
  const { balanced, nodes, backends } = await start(t);
  const path = join(balanced.directory, "nginx.conf");
  const text = await readFile(path, "utf8");
  await writeFile(path, text.replace("http {", `http { server { listen 127.0.0.1:${backends[0]?.port}; }`));
  balanced.process.kill("SIGHUP");
  const record = await waitForLog(balanced, ({ msg }) => String(msg).startsWith("config reload"));
  assert.equal(record["msg"], "config reload rejected; keeping the previous config");
  assert.match(String(record["reason"]), /bind\(\) to 127\.0\.0\.1:\d+ failed/);
  assert.equal(await reloads(balanced, "refused"), 1);
  for (const node of nodes) {
    node.leader = "node-2";
    node.term = 2;
  }
  await until("writes move", 60_000, async () =>
    ((await (await fetch(balanced.url, { method: "PUT" })).json()) as { node: string }).node === "node-2"
      ? true
      : undefined,
  );
});

test("reports the results of reloads if the config sends nginx's error log to a file", async (t) => {
  const { balanced, backends } = await start(t);
  const path = join(balanced.directory, "nginx.conf");
  const listResults = async () =>
    (await balanced.records()).map(({ msg }) => String(msg)).filter((msg) => msg.startsWith("config reload"));
  const reload = async (config: string): Promise<string> => {
    const earlier = await listResults();
    await writeFile(path, config);
    balanced.process.kill("SIGHUP");
    return until("the reload ends", 60_000, async () => (await listResults())[earlier.length]);
  };
  const text = await readFile(path, "utf8");
  const edited = text.replace(/^error_log stderr/m, "error_log error.log");
  assert.notEqual(edited, text);
  assert.equal(await reload(edited), "config reloaded");
  // A reload also counts as done if nginx closes its standard error. Only a failed load shows that the balancer still reads it.
  const withUsedPort = edited.replace("http {", `http { server { listen 127.0.0.1:${backends[0]?.port}; }`);
  assert.equal(await reload(withUsedPort), "config reload rejected; keeping the previous config");
});

test("SIGHUP applies a config with fewer nodes", async (t) => {
  const { balanced, backends } = await start(t);
  await balanced.write({ backends: backends.slice(0, 1), loadBalancer: calm });
  balanced.process.kill("SIGHUP");
  await waitForLog(balanced, ({ msg }) => msg === "config reloaded");
  assert.equal(await balanced.metric('load_balancer_backend_ready{node_id="node-2"}'), undefined);
  assert.equal(await balanced.metric('load_balancer_backend_ready{node_id="node-1"}'), 1);
});

test("SIGTERM finishes in-flight requests, and exits with 0", async (t) => {
  const { balanced, nodes } = await start(t);
  const waiting: (() => void)[] = [];
  for (const node of nodes) {
    node.handler = (_request, response) => {
      waiting.push(() => {
        sendJson(response, 200, { finished: true });
      });
    };
  }
  const response = fetch(`${balanced.url}/slow`);
  await until("the request is with a node", 60_000, () => Promise.resolve(waiting.length > 0 ? true : undefined));
  balanced.process.kill("SIGTERM");
  await until("nobody new is let in", 60_000, () =>
    fetch(balanced.statusUrl, { headers: { connection: "close" } }).then(
      () => undefined,
      () => true,
    ),
  );
  for (const finish of waiting) finish();
  assert.deepEqual(await (await response).json(), { finished: true });
  assert.equal(await balanced.ended, 0);
});

test("exits if nginx dies, so that both are restarted", async (t) => {
  const { balanced } = await start(t);
  const pid = Number(await readFile(join(balanced.directory, "run", "nginx.pid"), "utf8"));
  process.kill(pid, "SIGKILL");
  assert.equal(await balanced.ended, 1);
  assert.match(balanced.errors(), /^quorumkit-node: nginx exited on SIGKILL$/m);
});

test("its metrics match the registry", async (t) => {
  const { balanced } = await start(t);
  await (await fetch(`${balanced.url}/a`)).arrayBuffer();
  await (await fetch(`${balanced.url}/a`, { method: "POST" })).arrayBuffer();
  await (await fetch(`${balanced.url}/api/v1/search`, { method: "POST" })).arrayBuffer();
  await (await fetch(`${balanced.url}/admin/stats`)).arrayBuffer();
  await (await fetch(`${balanced.url}/health`)).arrayBuffer();
  const names = Object.entries(loadBalancerMetrics).flatMap(([key, { name }]) =>
    key === "certificateExpiry" ? [] : [name],
  );
  const text = await (await fetch(balanced.metricsUrl)).text();
  const found = [...text.matchAll(/^# TYPE (\S+) /gm)].map(([, name = ""]) => name);
  assert.deepEqual(found.sort(), names.sort());
  for (const kind of ["read", "write", "search", "admin", "health"]) {
    await until(`${kind} is counted`, 60_000, async () =>
      (await balanced.metric(`load_balancer_requests_total{kind="${kind}",status="200"}`)) === 1 ? true : undefined,
    );
  }
});
