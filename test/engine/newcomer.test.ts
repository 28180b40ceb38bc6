/**
 * A new user's first steps: clone, `npm start`, the printed command, a task, a killed node, `npm start` again, `npm run
 * stop`.
 */
import assert from "node:assert/strict";
import { mkdtemp, readFile, rm, stat, writeFile } from "node:fs/promises";
import { homedir, tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { parseDocument } from "yaml";
import { findNodes, signalProcess, waitForExit } from "../../components/provider/process/process-table.ts";
import { freePorts } from "../support/ports.ts";
import { run } from "../support/command.ts";
import { copyCheckout } from "../support/packed-kit.ts";

const home = await mkdtemp(join(tmpdir(), "quorumkit-newcomer-"));
const clone = join(home, "quorumkit");
const stackFile = join(clone, "stacks", "Pulumi.dev.yaml");
const env = {
  ...process.env,
  HOME: home,
  // Use the host's Node.js, whatever its version; the project installs its own.
  PATH: (process.env["PATH"] ?? "")
    .split(":")
    .filter((folder) => !folder.includes("node_modules"))
    .join(":"),
  PULUMI_HOME: join(home, "pulumi"),
  PULUMI_BACKEND_URL: `file://${home}`,
  // Reuse the tools that are already built.
  XDG_CACHE_HOME: process.env["XDG_CACHE_HOME"] ?? join(homedir(), ".cache"),
  XDG_CONFIG_HOME: join(home, "config"),
  XDG_STATE_HOME: join(home, "state"),
};
const nodeFile = join(home, "state", "quorumkit", "dev", "cluster", "node.yaml");

after(async () => {
  for (const identity of await findNodes(nodeFile)) {
    await signalProcess(identity, "SIGKILL");
    await waitForExit(identity, 10_000);
  }
  await rm(home, { recursive: true, force: true });
});

/** Clones the repository, including uncommitted changes, and assigns free ports. */
async function createClone(): Promise<void> {
  await copyCheckout(clone);
  const [apiPort, metricsPort] = await freePorts(2);
  const stack = parseDocument(await readFile(stackFile, "utf8"));
  stack.setIn(["config", "quorumkit:cluster", "api", "port"], apiPort);
  stack.setIn(["config", "quorumkit:cluster", "monitoring", "metrics_port"], metricsPort);
  await writeFile(stackFile, stack.toString());
}

async function npm(...args: string[]): Promise<string> {
  return run("npm", args, { cwd: clone, env });
}

interface Task {
  id: string;
  status: string;
  claim: { fencing_token: number } | null;
  result: unknown;
}

async function call(address: string, path: string, body?: unknown): Promise<unknown> {
  const post = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
  const response = await fetch(`${address}${path}`, body === undefined ? {} : post);
  assert.ok(response.ok, `${path}: ${response.status}`);
  return response.json();
}

test("a new user starts a node, keeps a task through kill -9, and stops the node", async () => {
  await createClone();
  const stackBefore = await readFile(stackFile, "utf8");
  const started = await npm("start");
  assert.equal(await readFile(stackFile, "utf8"), stackBefore);
  const address = /^ {2}address +(\S+)$/m.exec(started)?.[1];
  const tryIt = /^ {2}try it +(.+)$/m.exec(started)?.[1];
  const data = /\(the data stays in (\S+)\)/.exec(started)?.[1];
  assert.ok(address !== undefined && tryIt !== undefined && data !== undefined, started);
  assert.match(started, /^ {2}stop it +npm run stop/m);
  assert.equal((JSON.parse(await run("sh", ["-c", tryIt])) as { status: string }).status, "healthy");

  const submitted = (await call(address, "/api/tasks", { type: "report", payload: { month: 11 } })) as Task;
  const claimed = (await call(address, "/api/tasks/claim", { worker_id: "worker-1" })) as { tasks: Task[] };
  assert.deepEqual(
    claimed.tasks.map(({ id }) => id),
    [submitted.id],
  );
  const token = claimed.tasks[0]?.claim?.fencing_token;
  await call(address, `/api/tasks/${submitted.id}/complete`, { fencing_token: token, result: { pages: 3 } });

  const [before] = await findNodes(nodeFile);
  assert.ok(before);
  await signalProcess(before, "SIGKILL");
  await waitForExit(before, 10_000);
  await npm("start");
  const kept = (await call(address, `/api/tasks/${submitted.id}`)) as Task;
  assert.deepEqual([kept.status, kept.result], ["completed", { pages: 3 }]);

  const stopped = await npm("run", "stop");
  assert.match(stopped, new RegExp(`Its data is kept in ${data}`));
  assert.deepEqual(await findNodes(nodeFile), []);
  assert.equal(await readFile(stackFile, "utf8"), stackBefore);
  await assert.rejects(fetch(address));
  assert.ok((await stat(join(data, "store", "store.sqlite"))).size > 0);
});
