/** Tests model replication between nodes with real Ollama servers, and a real Ollama that a node manages. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { readdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import process from "node:process";
import { createInterface } from "node:readline";
import { test, type TestContext } from "node:test";
import { ollama } from "@quorumkit/schema/internal/workloads.ts";
import { identifyProcess } from "../../node-runtime/process/process-identity.ts";
import { recordingLog, temporaryDirectory, testConfig } from "../../node-runtime/node/testing/in-process-node.ts";
import { EngineSupervisor } from "../../node-runtime/process/engine-supervisor.ts";
import { provideTinyModel } from "../support/ollama/tiny-model.ts";
import { freePorts } from "../support/ports.ts";
import { provideOllama } from "../support/toolchain.ts";
import { until } from "../support/until.ts";
import { openTestStore } from "../../node-runtime/store/testing/test-store.ts";
import { startModelNode, waitForFleet, type ModelNode } from "./model-nodes.ts";

const timeout = 90_000;

/** Returns a model's entry in `/api/tags`; undefined if there is none. */
async function fetchTag(url: string, name: string): Promise<{ digest: string; modified_at: string } | undefined> {
  const response = await fetch(`${url}/api/tags`);
  const { models } = (await response.json()) as { models: { name: string; digest: string; modified_at: string }[] };
  return models.find((model) => model.name === name);
}

async function generate(url: string, model: string): Promise<number> {
  const response = await fetch(`${url}/api/generate`, {
    method: "POST",
    body: JSON.stringify({ model, prompt: "the node", stream: false, options: { num_predict: 4, seed: 1 } }),
  });
  const { eval_count: count } = (await response.json()) as { eval_count?: number };
  return count ?? 0;
}

function copies(node: ModelNode, model: string): string[] {
  return node.fleet.holders(model).map(({ id }) => id);
}

async function twoNodes(t: TestContext): Promise<[ModelNode, ModelNode]> {
  const store = await openTestStore(t);
  const first = await startModelNode(t, { nodeId: "node-1", store, others: [] });
  const second = await startModelNode(t, { nodeId: "node-2", store, others: [first] });
  await waitForFleet(
    first.fleet,
    () => first.fleet.list().filter(({ healthy }) => healthy).length === 2,
    "two backends",
  );
  return [first, second];
}

test("replicates a new model to the other node as blocks, and a newer version too", async (t) => {
  const [first, second] = await twoNodes(t);
  await provideTinyModel(first.ollama.url, "tiny");
  await first.fleet.refresh("local");
  await waitForFleet(second.fleet, () => copies(second, "tiny:latest").length === 2, "two copies");
  const [created, copied] = await Promise.all([first, second].map(({ ollama }) => fetchTag(ollama.url, "tiny:latest")));
  assert.equal(copied?.digest, created?.digest);
  const younger = Date.parse(copied?.modified_at ?? "") - Date.parse(created?.modified_at ?? "");
  assert.ok(younger <= 0 && younger >= -2, `the copy is ${younger} ms younger`);
  assert.ok((await generate(second.ollama.url, "tiny")) > 0);
  const text = await second.metrics.text();
  assert.match(text, /ollama_inference_model_transfers_total\{way="blocks",outcome="done"\} 1/);
  assert.match(text, /ollama_inference_model_transfer_bytes_total [1-9]\d{5}/);
  assert.match(text, /ollama_inference_model_copies_wanted\{model="tiny:latest"\} 2/);

  await provideTinyModel(first.ollama.url, "tiny", { seed: 8 });
  await first.fleet.refresh("local");
  const newer = await fetchTag(first.ollama.url, "tiny:latest");
  assert.notEqual(newer?.digest, created?.digest);
  await until("the newer version on the other", timeout, async () =>
    (await fetchTag(second.ollama.url, "tiny:latest"))?.digest === newer?.digest ? true : undefined,
  );
  assert.ok((await generate(second.ollama.url, "tiny")) > 0);
  // The transfer leaves no temporary files.
  const left = (await readdir(second.peer.blockDirectory)).filter((name) => /\.(?:incoming|partial)$/.test(name));
  assert.deepEqual(left, []);
});

test("rejects a corrupted block, and completes the copy once the block is repaired", async (t) => {
  const [first, second] = await twoNodes(t);
  // Prevent replication until the block has been corrupted.
  await second.stop();
  await provideTinyModel(first.ollama.url, "tiny");
  const blobs = join(first.ollama.modelsDirectory, "blobs");
  const sizes = await Promise.all(
    (await readdir(blobs)).map(async (name) => ({ name, data: await readFile(join(blobs, name)) })),
  );
  const [weights] = sizes.sort((left, right) => right.data.length - left.data.length);
  assert.ok(weights !== undefined);
  const corrupted = Buffer.from(weights.data);
  corrupted.writeUInt8(corrupted.readUInt8(100_000) ^ 1, 100_000);
  await writeFile(join(blobs, weights.name), corrupted);
  await first.fleet.refresh("local");
  await second.start();
  const failed = await until("a refusal", timeout, () =>
    Promise.resolve(second.records.find(({ msg }) => String(msg).startsWith("a copy of tiny:latest could not"))),
  );
  assert.match(String(failed["reason"]), /rejected and deleted: node-1: its data does not match the digest/);
  assert.equal(await fetchTag(second.ollama.url, "tiny:latest"), undefined);
  await writeFile(join(blobs, weights.name), weights.data);
  await waitForFleet(second.fleet, () => copies(second, "tiny:latest").length === 2, "two copies");
  assert.ok((await generate(second.ollama.url, "tiny")) > 0);
  assert.match(await second.metrics.text(), /model_transfers_total\{way="blocks",outcome="failed"\} [1-9]/);
});

test("a model that was deleted while a node was down does not return with that node", async (t) => {
  const [first, second] = await twoNodes(t);
  await provideTinyModel(first.ollama.url, "tiny");
  await first.fleet.refresh("local");
  await waitForFleet(second.fleet, () => copies(second, "tiny:latest").length === 2, "two copies");
  await second.stop();
  const lock = await first.manager.locks.acquire("tiny", "exclusive", t.signal);
  await first.changes.commit("tiny", { digests: [], pulled: false, seen: [], reached: [], updated: [] }, lock);
  await lock.release();
  await until("no copy on the first", timeout, async () =>
    (await fetchTag(first.ollama.url, "tiny:latest")) === undefined ? true : undefined,
  );
  assert.notEqual(await fetchTag(second.ollama.url, "tiny:latest"), undefined);
  await second.start();
  await until("no copy on the second", timeout, async () =>
    (await fetchTag(second.ollama.url, "tiny:latest")) === undefined ? true : undefined,
  );
  assert.equal(await fetchTag(first.ollama.url, "tiny:latest"), undefined);
  // Once recreated, the model behaves like any other.
  await provideTinyModel(first.ollama.url, "tiny", { seed: 9 });
  await first.fleet.refresh("local");
  await waitForFleet(second.fleet, () => copies(second, "tiny:latest").length === 2, "two copies again");
});

test("keeps a model in inference.preload loaded indefinitely", async (t) => {
  const store = await openTestStore(t);
  const node = await startModelNode(t, { nodeId: "node-1", store, others: [], preload: ["tiny"] });
  await provideTinyModel(node.ollama.url, "tiny");
  await node.fleet.refresh("local");
  const loaded = () => node.fleet.find("node-1/local")?.models[0]?.loaded ?? null;
  await waitForFleet(node.fleet, () => loaded() !== null, "a loaded model");
  assert.ok(Date.parse(loaded()?.expiresAt ?? "") > Date.now() + 365 * 24 * 3_600_000);
});

/** Sets up a managed Ollama on a free port. */
async function setUpManagedOllama(t: TestContext) {
  const directory = await temporaryDirectory(t);
  const [port = 0] = await freePorts(1);
  const inference = {
    backends: [{ name: "local", url: `http://127.0.0.1:${port}` }],
    model_server: { managed: true, port, binary: await provideOllama() },
  };
  const config = testConfig(directory, { system: "ollamamax", inference });
  return { directory, port, url: `http://127.0.0.1:${port}`, config };
}

test("restarts a killed managed Ollama automatically, with its models", async (t) => {
  const { url, config } = await setUpManagedOllama(t);
  const server = new EngineSupervisor({
    engine: ollama,
    config: () => config,
    environment: process.env,
    log: recordingLog().log,
  });
  t.after(() => server.stop());
  const running = (): Promise<number> =>
    until("it runs", timeout, () => {
      const { phase, pid } = server.state;
      return Promise.resolve(phase === "running" ? pid : undefined);
    });
  server.start();
  const pid = await running();
  await provideTinyModel(url, "tiny");
  const { digest } = (await fetchTag(url, "tiny:latest")) ?? {};
  assert.ok((await generate(url, "tiny")) > 0);
  process.kill(pid, "SIGKILL");
  await until("it is gone", timeout, () => Promise.resolve(server.state.phase === "running" ? undefined : true));
  const next = await running();
  assert.notEqual(next, pid);
  assert.equal((await fetchTag(url, "tiny:latest"))?.digest, digest);
  assert.ok((await generate(url, "tiny")) > 0);
  await server.stop();
  assert.deepEqual(await listGroupProcesses([pid, next]), []);
});

test("the next node process stops a managed Ollama that outlived its node", async (t) => {
  const { directory, url, port, config } = await setUpManagedOllama(t);
  const file = join(import.meta.dirname, "..", "support", "ollama", "run-model-server.ts");
  const node = spawn(process.execPath, [file, directory, String(port), config.inference.modelServer.binary ?? ""], {
    stdio: ["ignore", "pipe", "inherit"],
  });
  const [line] = (await once(createInterface({ input: node.stdout }), "line")) as [string];
  const pid = Number(line);
  await provideTinyModel(url, "tiny");
  assert.ok((await generate(url, "tiny")) > 0);
  node.kill("SIGKILL");
  await once(node, "exit");
  assert.notEqual(await identifyProcess(pid), undefined);
  const { log, records } = recordingLog();
  const server = new EngineSupervisor({ engine: ollama, config: () => config, environment: process.env, log });
  t.after(() => server.stop());
  server.start();
  await until("it runs", timeout, () => Promise.resolve(server.state.phase === "running" ? true : undefined));
  assert.notEqual(server.state.pid, pid);
  assert.deepEqual(await listGroupProcesses([pid]), []);
  assert.ok(records.some(({ msg }) => String(msg).includes("an earlier run")));
  await server.stop();
});

/** Returns the processes in these process groups. */
async function listGroupProcesses(groups: readonly number[]): Promise<number[]> {
  const names = (await readdir("/proc")).filter((name) => /^\d+$/.test(name));
  const found = await Promise.all(
    names.map(async (name) => {
      const stat = await readFile(`/proc/${name}/stat`, "utf8").catch(() => "");
      const [state, , group] = stat.slice(stat.lastIndexOf(")") + 2).split(" ");
      return state !== "Z" && groups.includes(Number(group)) ? Number(name) : undefined;
    }),
  );
  return found.filter((pid) => pid !== undefined);
}
