/** A cluster of processes on the real Pulumi engine: it is created, scaled, changed and stopped while clients use it. */
import assert from "node:assert/strict";
import { readFile, rm, stat } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import type { Stack } from "@pulumi/pulumi/automation/index.js";
import { findNodes, signalProcess, waitForExit } from "../../components/provider/process/process-table.ts";
import { freePortBlock } from "../support/ports.ts";
import { createProject, type Project } from "../support/pulumi-project.ts";
import { SteadyClient, type ClientStats } from "../support/under-load.ts";
import { until } from "../support/until.ts";

const name = "grow";
/** Each node's ports are consecutive; the next node's start ten higher. */
const step = 10;
const listeners = { api: 0, metrics: 1, p2p: 2, client: 3, peer: 4 };
let project: Project;
let stack: Stack;
let base: number;

/** Returns the stack's spec with a test's changes. */
function cluster(members: number, changes: Record<string, Record<string, unknown>> = {}) {
  const own: Record<string, Record<string, unknown>> = {
    api: { port: base + listeners.api },
    monitoring: { metrics_port: base + listeners.metrics },
    p2p: { listen_addr: `/ip4/127.0.0.1/tcp/${base + listeners.p2p}` },
    consensus: {
      client_port: base + listeners.client,
      peer_port: base + listeners.peer,
      heartbeat_interval: "100ms",
      election_timeout: "1s",
    },
  };
  for (const [section, values] of Object.entries(changes)) own[section] = { ...own[section], ...values };
  return {
    cluster: {
      name,
      system: "coordinator",
      preset: "development",
      members,
      target: { kind: "local-cluster", local_cluster: { port_step: step, start_timeout: "90s" } },
      ...own,
    },
  };
}

function ids(members: number): string[] {
  return Array.from({ length: members }, (_, index) => `${name}-${index + 1}`);
}

function addresses(members: number): string[] {
  return ids(members).map((_, index) => `http://127.0.0.1:${base + index * step}`);
}

function nodeFile(id: string, file: string): string {
  return join(project.nodeDirectory(name), id, file);
}

async function pids(members: number): Promise<number[]> {
  const found = await Promise.all(ids(members).map((id) => findNodes(nodeFile(id, "node.yaml"))));
  return found.map((nodes, index) => {
    assert.equal(nodes.length, 1, `one ${name}-${index + 1} runs`);
    return nodes[0]?.pid ?? 0;
  });
}

async function readiness(address: string): Promise<{ ready: boolean; config: { generation: number } } | undefined> {
  try {
    const response = await fetch(`${address}/api/v1/ready`, { signal: AbortSignal.timeout(2_000) });
    return (await response.json()) as { ready: boolean; config: { generation: number } };
  } catch {
    return undefined;
  }
}

async function membersAt(address: string): Promise<{ node_id: string; voter: boolean }[]> {
  const response = await fetch(`${address}/api/v1/cluster/members`);
  assert.equal(response.status, 200);
  return ((await response.json()) as { members: { node_id: string; voter: boolean }[] }).members;
}

/** Checks the voting members as seen by each member. */
async function assertVoters(members: number): Promise<void> {
  for (const address of addresses(members)) {
    const found = (await membersAt(address)).map(({ node_id: id, voter }) => [id, voter]);
    assert.deepEqual(
      found.toSorted(),
      ids(members).map((id) => [id, true]),
      address,
    );
  }
}

async function put(address: string, key: string, value: unknown): Promise<void> {
  const response = await fetch(`${address}/api/v1/kv/${key}`, {
    method: "PUT",
    headers: { "content-type": "application/json" },
    body: JSON.stringify(value),
  });
  assert.equal(response.status, 200, await response.text());
}

async function get(address: string, key: string): Promise<unknown> {
  const response = await fetch(`${address}/api/v1/kv/${key}`);
  return ((await response.json()) as { value: unknown }).value;
}

async function preview(): Promise<string> {
  const { stdout, stderr } = await stack.preview({ diff: true, color: "never" });
  return stdout + stderr;
}

async function up(): Promise<string> {
  const { stdout, stderr } = await stack.up({ color: "never" });
  return stdout + stderr;
}

async function failingUp(): Promise<string> {
  const { code, text } = await project.pulumi("up", "--yes", "--skip-preview", "--stack", name);
  assert.notEqual(code, 0, text);
  return text;
}

/** Runs `work` while clients write and read. No acknowledged write may be lost and no request may fail permanently. */
async function underLoad(members: number, work: () => Promise<unknown>): Promise<ClientStats> {
  loads += 1;
  const client = new SteadyClient(`load-${loads}`, () => addresses(members));
  try {
    await work();
  } finally {
    loadResult = await client.stop();
  }
  const { acknowledged, failed } = loadResult;
  assert.deepEqual(failed, []);
  assert.ok(acknowledged.size > 50, `${acknowledged.size} writes`);
  for (const [key, value] of acknowledged) assert.equal(await get(addresses(members)[0] ?? "", key), value, key);
  return loadResult;
}

let loads = 0;
let loadResult: ClientStats;

/** Polls the members during `work` and returns the maximum number that were unready at the same time. */
async function maxUnreadyDuring(members: number, work: () => Promise<unknown>): Promise<number> {
  let max = 0;
  let over = false;
  const watch = async () => {
    while (!over) {
      const responses = await Promise.all(addresses(members).map(readiness));
      max = Math.max(max, responses.filter((response) => response?.ready !== true).length);
      await delay(50);
    }
  };
  const watching = watch();
  try {
    await work();
  } finally {
    over = true;
    await watching;
  }
  return max;
}

before(async () => {
  project = await createProject();
  base = await freePortBlock(Object.keys(listeners).length, step, 5);
  stack = await project.stack(name);
});

after(() => project.remove());

test("rejects two members or overlapping ports and creates nothing", async () => {
  await project.write(name, cluster(2));
  assert.match(
    await failingUp(),
    /stacks\/Pulumi\.grow\.yaml:\d+:\d+ members: 2 members tolerate no more failures than 1,/,
  );
  const colliding = cluster(3, { api: { port: base }, monitoring: { metrics_port: base + step } });
  await project.write(name, colliding);
  assert.match(
    await failingUp(),
    new RegExp(
      `with a port_step of ${step}, api\\.port of ${name}-2 is port ${base + step}, which conflicts with monitoring\\.metrics_port of ${name}-1`,
    ),
  );
  assert.deepEqual((await findNodes(nodeFile(`${name}-1`, "node.yaml"))).length, 0);
});

test("up bootstraps a three-member cluster and outputs how to use it", async () => {
  await project.write(name, cluster(3));
  await up();
  const outputs = await stack.outputs();
  assert.deepEqual(outputs["addresses"]?.value, addresses(3));
  assert.equal(outputs["address"]?.value, addresses(3)[0]);
  assert.deepEqual(outputs["nodeIds"]?.value, ids(3));
  assert.match(String(outputs["clusterId"]?.value), /\S/);
  await assertVoters(3);
  for (const [index, address] of addresses(3).entries()) await put(address, `kept-${index}`, index);
  for (const [index] of addresses(3).entries()) {
    for (const address of addresses(3)) assert.equal(await get(address, `kept-${index}`), index);
  }
});

test("a second up changes nothing", async () => {
  const before = await pids(3);
  const { summary } = await stack.up({ color: "never" });
  assert.deepEqual(summary.resourceChanges, { same: 15 });
  assert.deepEqual(await pids(3), before);
});

test("the join token and the keys are only in files that only their owner can read", async () => {
  const token = await readFile(nodeFile(`${name}-1`, "join-token"), "utf8");
  const key = (await readFile(nodeFile(`${name}-1`, "node.key"), "utf8")).split("\n")[1] ?? "";
  for (const file of ["join-token", "node.key", "node.crt", "ca.crt", "node.yaml"]) {
    assert.equal((await stat(nodeFile(`${name}-1`, file))).mode & 0o777, 0o600, file);
  }
  await project.write(name, cluster(5));
  const shown = await preview();
  const state = await project.readBackend();
  const logs = await Promise.all(ids(3).map((id) => readFile(nodeFile(id, "node.log"), "utf8")));
  for (const secret of [token, key]) {
    assert.ok(secret.length > 30);
    assert.ok(!shown.includes(secret), "not in the preview");
    assert.ok(!state.includes(secret), "not in the state");
    assert.ok(!logs.join("").includes(secret), "not in the logs");
  }
});

test("a preview shows the joining members and the effect on the others", async () => {
  await project.write(name, cluster(5));
  const text = await preview();
  assert.match(text, /issues a certificate for grow-4/);
  assert.match(text, /adds member grow-4/);
  assert.match(text, /adds member grow-5/);
  assert.match(text, /cluster\.peers: hot, reloaded without a restart \(adds grow-4, grow-5\)/);
  assert.match(text, /\+ 2 to create\n {4}~ 9 to update/);
});

test("scales from three to five under load without restarting the three", async () => {
  const before = await pids(3);
  await project.write(name, cluster(5));
  await underLoad(3, up);
  assert.deepEqual(await pids(3), before);
  await assertVoters(5);
  for (const address of addresses(5)) assert.equal(await get(address, "kept-0"), 0);
});

test("scales from five to three under load and removes members before stopping their processes", async () => {
  const before = await pids(3);
  await project.write(name, cluster(3));
  assert.match(await preview(), /removes member grow-5[\s\S]*removes member grow-4/);
  let text = "";
  await underLoad(3, async () => {
    text = await up();
  });
  assert.match(text, /removed member grow-5[\s\S]*removed member grow-4/);
  assert.deepEqual(await pids(3), before);
  await assertVoters(3);
  for (const id of ["grow-4", "grow-5"]) assert.equal((await findNodes(nodeFile(id, "node.yaml"))).length, 0, id);
});

test("a hot option is reloaded by the running processes", async () => {
  const before = await pids(3);
  const generations = await Promise.all(addresses(3).map(readiness));
  await project.write(name, cluster(3, { monitoring: { log_level: "debug" } }));
  await up();
  assert.deepEqual(await pids(3), before);
  for (const [index, address] of addresses(3).entries()) {
    const generation = (await readiness(address))?.config.generation ?? 0;
    assert.ok(generation > (generations[index]?.config.generation ?? 0), address);
  }
});

test("rewrites a lost certificate and reloads it without a restart", async () => {
  const before = await pids(3);
  const file = nodeFile(`${name}-2`, "node.crt");
  const certificate = await readFile(file, "utf8");
  await rm(file);
  assert.match(await preview(), /node\.crt: written next to the config file, reloaded without a restart/);
  await up();
  assert.equal(await readFile(file, "utf8"), certificate);
  assert.deepEqual(await pids(3), before);
});

test("any other option restarts one node at a time while writes continue", async () => {
  const before = await pids(3);
  await project.write(name, cluster(3, { consensus: { snapshot_threshold: 2_000 } }));
  assert.match(await preview(), /consensus\.snapshot_threshold: rolling, restarts the node \(\d+ -> 2000\)/);
  let missing = 0;
  const { longest } = await underLoad(3, async () => {
    missing = await maxUnreadyDuring(3, up);
  });
  const now = await pids(3);
  for (const [index, pid] of before.entries()) assert.notEqual(now[index], pid);
  assert.equal(missing, 1);
  assert.ok(longest < 10_000, `a request took ${Math.round(longest)} ms`);
});

test("starts a stopped member before it restarts another, also from a saved plan", async () => {
  const [killed = assert.fail()] = await findNodes(nodeFile("grow-3", "node.yaml"));
  await signalProcess(killed, "SIGKILL");
  assert.ok(await waitForExit(killed, 10_000));
  await project.write(name, cluster(3, { consensus: { snapshot_threshold: 3_000 } }));
  const plan = nodeFile("grow-3", "plan.json");
  const { stdout } = await stack.preview({ color: "never", plan });
  assert.match(stdout, /repairs grow-3, which is not healthy\s+rolling update: restarts grow-1, grow-2 one at a time/);
  const { stdout: text } = await stack.up({ color: "never", plan });
  assert.match(text, /process-3 updated[^]*process-1 updated[^]*process-2 updated/);
  await assertVoters(3);
});

test("readmits a member that was removed through the API, and fails on one that was added there", async () => {
  const [first = ""] = addresses(3);
  const post = async (route: string, body: object) => {
    const headers = { "content-type": "application/json" };
    const response = await fetch(`${first}/api/v1/cluster/${route}`, {
      method: "POST",
      headers,
      body: JSON.stringify(body),
    });
    assert.equal(response.status, 200, await response.text());
  };
  await post("remove-node", { node_id: "grow-3" });
  await until(
    "grow-3 notices",
    60_000,
    async () => (await readiness(addresses(3)[2] ?? ""))?.ready === false || undefined,
  );
  await up();
  await assertVoters(3);

  // The state forgets the two new members, as after a failed update.
  const state = await stack.exportStack();
  await post("add-node", { node_id: "grow-4", address: `127.0.0.1:${base + 3 * step + listeners.peer}` });
  await project.write(name, cluster(5, { consensus: { snapshot_threshold: 3_000 } }));
  await up();
  await stack.importStack(state);
  await project.write(name, cluster(3, { consensus: { snapshot_threshold: 3_000 } }));
  const text = await failingUp();
  assert.match(text, /removed member grow-5/);
  assert.match(text, /grow-4 is a voter, but the stack does not list it: it was added through the API/);
  await assertVoters(4);
  await post("remove-node", { node_id: "grow-4" });
  for (const id of ["grow-4", "grow-5"])
    for (const node of await findNodes(nodeFile(id, "node.yaml"))) await signalProcess(node, "SIGTERM");
  await up();
});

test("destroy stops all nodes and keeps the data; up resumes the cluster", async () => {
  const clusterId: unknown = (await stack.outputs())["clusterId"]?.value;
  await stack.destroy({ color: "never" });
  for (const id of ids(3)) assert.equal((await findNodes(nodeFile(id, "node.yaml"))).length, 0, id);
  await assert.rejects(stat(nodeFile(`${name}-1`, "join-token")), /ENOENT/);
  await up();
  assert.equal((await stack.outputs())["clusterId"]?.value, clusterId);
  await assertVoters(3);
  const [first = ""] = addresses(3);
  assert.equal(await get(first, "kept-2"), 2);
  for (const [key, value] of loadResult.acknowledged) assert.equal(await get(first, key), value, key);
  await stack.destroy({ color: "never" });
});

test("three-to-one: setting the engine explicitly changes nothing, and then one member serves all data", async () => {
  await project.write(name, cluster(3));
  await up();
  await project.write(name, cluster(1));
  assert.match(await failingUp(), /engine/);
  await assertVoters(3);

  const named = { consensus: { engine: "etcd" }, p2p: { tls: { enabled: false } } };
  await project.write(name, cluster(3, named));
  await stack.preview({ expectNoChanges: true });

  for (const [index, address] of addresses(3).entries()) await put(address, `through-${index}`, index);
  const [first] = await pids(3);
  await project.write(name, cluster(1, named));
  await underLoad(1, up);
  await assertVoters(1);
  assert.deepEqual(await pids(1), [first]);
  for (const id of ids(3).slice(1)) assert.equal((await findNodes(nodeFile(id, "node.yaml"))).length, 0, id);

  // It also starts without the other members.
  await stack.destroy({ color: "never" });
  await up();
  const [lone = ""] = addresses(1);
  for (const index of [0, 1, 2]) assert.equal(await get(lone, `through-${index}`), index);
  for (const [key, value] of loadResult.acknowledged) assert.equal(await get(lone, key), value, key);
  await put(lone, "alone", true);
  await stack.destroy({ color: "never" });
});
