/** Runs the commands and the worker in docs/workers.md verbatim. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { once } from "node:events";
import { readFile, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { promisify } from "node:util";
import { parse, stringify } from "yaml";
import { call, startTestNode } from "../../node-runtime/node/testing/in-process-node.ts";
import { requestJson } from "../support/json-request.ts";
import { findCommands, matchesOutput, parseSteps } from "../support/markdown.ts";
import { freePorts } from "../support/ports.ts";
import { startPrometheus } from "../support/prometheus.ts";
import { createNodeSetup, spawnNode } from "../support/running-cluster.ts";
import { until } from "../support/until.ts";
import { folderFor } from "../support/temporary.ts";

const page = await readFile(new URL("../../docs/workers.md", import.meta.url), "utf8");

/** Returns the first code block in a language. */
function block(language: string): string {
  const text = new RegExp(`^\`\`\`${language}\\n([\\s\\S]*?)^\`\`\`$`, "m").exec(page)?.[1];
  assert.ok(text, `docs/workers.md has no block of ${language}`);
  return text;
}

test("the commands take a task from its submission to its result", async (t) => {
  const node = await startTestNode(t);
  const commands = block("sh").replaceAll("localhost:8080", new URL(node.url).host);
  await promisify(execFile)("bash", ["-euo", "pipefail", "-c", commands]);
  const { body } = await call(node.url, "/api/tasks?status=completed");
  assert.equal((body["tasks"] as unknown[]).length, 1);
});

test("the commands of docs/task-management.md succeed", async (t) => {
  const node = await startTestNode(t);
  const text = await readFile(new URL("../../docs/task-management.md", import.meta.url), "utf8");
  const commands = [...text.matchAll(/^```sh\n([\s\S]*?)^```$/gm)].map((match) => match[1]).join("");
  const { stdout } = await promisify(execFile)("bash", [
    "-euo",
    "pipefail",
    "-c",
    commands.replaceAll("localhost:8080", new URL(node.url).host),
  ]);
  const step = parseSteps(text).find(({ heading }) => heading === "Delay a task");
  assert.ok(step?.output && matchesOutput(`${step.output}...`, stdout), stdout);
  const { body } = await call(node.url, "/api/task-types/email");
  assert.partialDeepStrictEqual(body, { counts: { pending: 2, scheduled: 2 }, concurrency: 10, paused: false });
});

test("the command and KEDA's query count the pending and running tasks of one type", async (t) => {
  const [metrics = 0] = await freePorts(1);
  const node = await startTestNode(t, {}, { ports: { api: 0, tls: 0, metrics } });
  const reports = Array.from({ length: 21 }, () => ({ type: "report" }));
  const tasks = [...reports, { type: "report", delay_seconds: 3_600 }, { type: "email" }];
  await call(node.url, "/api/tasks/batch", { method: "POST", body: { tasks } });
  await call(node.url, "/api/tasks/claim", { method: "POST", body: { worker_id: "a", types: ["report"], limit: 2 } });
  const command = findCommands("workers", "task-types").replace("localhost:8080", new URL(node.url).host);
  assert.equal((await promisify(execFile)("bash", ["-euo", "pipefail", "-c", command])).stdout, "3\n");

  // Two jobs stand in for two members, which report the same counts.
  const targets = [{ targets: [`127.0.0.1:${metrics}`], labels: { cluster: "orders" } }];
  const jobs = ["a", "b"].map((name) => ({ job_name: name, scrape_interval: "1s", static_configs: targets }));
  const { query } = await startPrometheus(t, () => stringify({ scrape_configs: jobs }));
  await until("both jobs have scraped", 60_000, async () => (await query("up == 1")).length === 2 || undefined);
  const scaledObject = parse(block("yaml")) as { spec: { triggers: [{ metadata: { query: string } }] } };
  assert.partialDeepStrictEqual(await query(scaledObject.spec.triggers[0].metadata.query), [{ value: 21 }]);
});

test("the worker runs a task with an oversized result once, and records the cause", async (t) => {
  const node = await startTestNode(t);
  const file = join(folderFor(t), "worker.ts");
  await writeFile(file, block("ts").replace(/return \{ file: .*/, 'return "x".repeat(task.payload.month * 1e8);'));
  const worker = spawn(process.execPath, [file, node.url], { stdio: "ignore" });
  t.after(() => worker.kill("SIGKILL"));
  // Above tasks.max_result_size, and above api.body_limit.
  for (const month of [0.003, 0.2]) {
    const { id } = (
      await call(node.url, "/api/tasks", { method: "POST", body: { type: "report", payload: { month } } })
    ).body;
    const task = await until("the task has failed", 90_000, async () => {
      const { body } = await call(node.url, `/api/tasks/${String(id)}`);
      return body["status"] === "failed" ? body : undefined;
    });
    assert.partialDeepStrictEqual(task, { attempts: 1, error: { reason: "result-too-large" } });
  }
});

test("the worker processes tasks and finishes its current ones on SIGTERM", async (t) => {
  const node = await startTestNode(t);
  const folder = folderFor(t);
  const file = join(folder, "worker.ts");
  await writeFile(file, block("ts"));
  const submit = async (month: number) =>
    String(
      (await call(node.url, "/api/tasks", { method: "POST", body: { type: "report", payload: { month } } })).body["id"],
    );
  const read = async (id: string) => (await call(node.url, `/api/tasks/${id}`)).body;
  const reaches = (id: string, status: string) =>
    until(`the task is ${status}`, 60_000, async () => ((await read(id))["status"] === status ? true : undefined));
  const first = await submit(0);
  // The first address is an unavailable node, so the worker must try the second.
  const busy = createServer((_request, response) => response.writeHead(503).end());
  await once(busy.listen(0, "127.0.0.1"), "listening");
  t.after(() => busy.close());
  const { port } = busy.address() as AddressInfo;
  const worker = spawn(process.execPath, [file, `http://127.0.0.1:${port}`, node.url], { stdio: "ignore" });
  t.after(() => worker.kill("SIGKILL"));
  await reaches(first, "completed");
  assert.deepEqual((await read(first))["result"], { file: "report-0.pdf" });
  const second = await submit(1);
  await reaches(second, "running");
  const exit = once(worker, "exit");
  worker.kill("SIGTERM");
  assert.deepEqual(await exit, [0, null]);
  assert.equal((await read(second))["status"], "completed");
});

test("the worker keeps its task through an outage that is longer than the lease", async (t) => {
  const location = await createNodeSetup({ tasks: { heartbeat_timeout: "6s" } });
  let node = await spawnNode(location);
  const file = join(location.directory, "worker.ts");
  await writeFile(file, block("ts"));
  const worker = spawn(process.execPath, [file, location.url], { stdio: "ignore" });
  t.after(async () => {
    worker.kill("SIGKILL");
    node.process.kill("SIGKILL");
    await node.ended;
    await location.remove();
  });
  const submission = { type: "report", payload: { month: 12 }, max_attempts: 1 };
  const { id } = (await requestJson(`${location.url}/api/tasks`, { method: "POST", body: submission })).body as {
    id: string;
  };
  const statusAfter = (before: string) =>
    until(`the task is no longer ${before}`, 60_000, async () => {
      const { status, body } = await requestJson(`${location.url}/api/tasks/${id}`);
      const task = body as { status: string };
      return status === 200 && task.status !== before ? task.status : undefined;
    });
  assert.equal(await statusAfter("pending"), "running");
  node.process.kill("SIGTERM");
  await node.ended;
  await delay(7_000);
  node = await spawnNode(location);
  assert.equal(await statusAfter("running"), "completed");
});
