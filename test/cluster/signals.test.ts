import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { once } from "node:events";
import { request } from "node:http";
import { writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { test, type TestContext } from "node:test";
import { promisify } from "node:util";
import { launch, createNodeSetup, nodeCommand, spawnNode } from "../support/running-cluster.ts";

const run = promisify(execFile);

async function prepareNode(t: TestContext, more: Readonly<Record<string, unknown>> = {}) {
  const created = await createNodeSetup(more);
  t.after(created.remove);
  return created;
}

async function start(
  t: TestContext,
  setup: Awaited<ReturnType<typeof prepareNode>>,
  environment: Record<string, string> = {},
) {
  const node = await spawnNode(setup, environment);
  t.after(async () => {
    node.process.kill("SIGKILL");
    await node.ended;
  });
  return node;
}

interface Ready {
  ready: boolean;
  config: { generation: number; checksum: string; last_reload: { ok: boolean } | null };
}

async function fetchReadiness(url: string): Promise<Ready> {
  return (await (await fetch(`${url}/api/v1/ready`)).json()) as Ready;
}

test("SIGTERM: turns unready, finishes in-flight requests and exits with code 0", async (t) => {
  const setup = await prepareNode(t);
  const node = await start(t, setup);
  const slow = request(`${setup.url}/api/v1/kv/slow`, {
    method: "PUT",
    headers: { "content-type": "application/json", "content-length": "2", expect: "100-continue" },
  });
  // The interim response proves that the node has the request before the signal arrives.
  await once(slow, "continue");
  slow.write("1");
  node.process.kill("SIGTERM");
  await node.logged("draining");
  assert.equal((await fetchReadiness(setup.url)).ready, false);
  slow.end("2");
  const [response] = (await once(slow, "response")) as [{ statusCode: number; resume: () => void }];
  assert.equal(response.statusCode, 200);
  response.resume();
  assert.equal(await node.ended, 0);
  assert.equal(node.errors(), "");
  const again = await start(t, setup);
  const kept = (await (await fetch(`${setup.url}/api/v1/kv/slow`)).json()) as { value: unknown };
  assert.equal(kept.value, 12);
  again.process.kill("SIGINT");
  assert.equal(await again.ended, 0);
});

test("SIGTERM ends watches and reports the reason", async (t) => {
  const setup = await prepareNode(t);
  const node = await start(t, setup);
  const watch = await fetch(`${setup.url}/api/v1/kv-watch`);
  node.process.kill("SIGTERM");
  assert.match(await watch.text(), /event: end\ndata: \{"reason":"draining"\}\n\n$/);
  assert.equal(await node.ended, 0);
});

test("SIGHUP: applies hot options, rejects cold and invalid ones, and keeps running", async (t) => {
  const setup = await prepareNode(t);
  const node = await start(t, setup);
  const before = await fetchReadiness(setup.url);
  await setup.write({ monitoring: { log_level: "debug" } });
  node.process.kill("SIGHUP");
  await node.logged("config reloaded");
  const hot = await fetchReadiness(setup.url);
  assert.equal(hot.config.generation, 2);
  assert.notEqual(hot.config.checksum, before.config.checksum);
  assert.equal(hot.config.last_reload?.ok, true);

  await setup.write({ monitoring: { log_level: "debug" }, consensus: { snapshot_threshold: 2000 } });
  node.process.kill("SIGHUP");
  await node.logged("config reload rejected");
  const cold = await fetchReadiness(setup.url);
  assert.equal(cold.config.checksum, hot.config.checksum);
  const shown = (await (await fetch(`${setup.url}/api/v1/config`)).json()) as { last_reload: { error: string } };
  assert.match(shown.last_reload.error, /consensus\.snapshot_threshold \(rolling\)/);

  await writeFile(setup.file, "system: [");
  const rejections = () => node.records.filter(({ msg }) => msg === "config reload rejected").length;
  node.process.kill("SIGHUP");
  while (rejections() < 2) await once(node.process.stdout ?? node.process, "data");
  const bad = await fetchReadiness(setup.url);
  assert.equal(bad.ready, true);
  assert.equal(bad.config.checksum, hot.config.checksum);
  assert.equal(bad.config.last_reload?.ok, false);
});

test("reload-config and reset-config work on the running node", async (t) => {
  const setup = await prepareNode(t);
  const node = await start(t, setup);
  await setup.write({ fault_tolerance: { retry_attempts: 7 } });
  const reload = await run(nodeCommand, ["reload-config", "--config", setup.file, "--json"], { cwd: tmpdir() });
  const reloaded = JSON.parse(reload.stdout) as { outcome: string; changes: { path: string }[]; generation: number };
  assert.deepEqual([reloaded.outcome, reloaded.generation], ["applied", 2]);
  assert.deepEqual(
    reloaded.changes.map(({ path }) => path),
    ["fault_tolerance.retry_attempts"],
  );
  const args = ["reset-config", "--config", setup.file, "--component", "fault-tolerance"];
  const reset = await run(nodeCommand, args, { cwd: tmpdir() });
  assert.match(reset.stdout, /fault_tolerance\.retry_attempts: 7 -> 3/);
  assert.match(reset.stdout, /the node has reloaded it \(generation 3\)/);
  assert.equal((await fetchReadiness(setup.url)).config.generation, 3);
  node.process.kill("SIGTERM");
  assert.equal(await node.ended, 0);
});

test("an invalid config prints all errors to stderr, exits with code 78 and starts nothing", async (t) => {
  const setup = await prepareNode(t, { api: { port: "http", prot: 1 }, monitoring: { log_level: "loud" } });
  const node = launch(setup, { NODE_ID: "Bad_Name" });
  assert.equal(await node.ended, 78);
  const lines = node.errors().trimEnd().split("\n");
  assert.equal(lines.length, 4);
  assert.ok(lines.every((line) => line.startsWith("quorumkit-node: error: ")));
  assert.ok(lines.some((line) => line.includes("environment variable NODE_ID: node.id: ")));
  assert.deepEqual(node.records, []);
});

test("a failed start reports the phase and the reason, and exits with code 1", async (t) => {
  const setup = await prepareNode(t);
  await start(t, setup);
  const second = launch(setup);
  assert.equal(await second.ended, 1);
  assert.match(
    second.errors(),
    /^quorumkit-node: start failed in phase metrics: port-in-use: metrics on 127\.0\.0\.1:\d+: the address is in use/,
  );
});

test("environment variables override the file", async (t) => {
  const setup = await prepareNode(t);
  await start(t, setup, { NODE_ID: "from-environment", LOG_LEVEL: "debug" });
  const status = (await (await fetch(`${setup.url}/api/status`)).json()) as { node_id: string };
  assert.equal(status.node_id, "from-environment");
});
