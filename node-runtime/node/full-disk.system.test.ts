/** Tests a single node on a full data disk, which also holds its stdout, and on a full log disk. */
import assert from "node:assert/strict";
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { openSync } from "node:fs";
import { mkdir, readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { fillDisk, mountDisk, unmountDisk } from "../../test/support/disk.ts";
import { freePorts } from "../../test/support/ports.ts";
import { nodeCommand } from "../../test/support/runtime.ts";
import { temporaryFolder } from "../../test/support/temporary.ts";
import { until } from "../../test/support/until.ts";
import { type TestResponse, call } from "./testing/in-process-node.ts";

/** A node whose stdout is a file on its data disk, as `pulumi up` starts it. */
class Node {
  readonly folder: string;
  readonly data: string;
  readonly logs: string;
  readonly output: string;
  readonly #port: number;
  #running: ChildProcess | undefined;

  private constructor(folder: string, port: number) {
    this.folder = folder;
    this.data = join(folder, "data");
    this.logs = join(folder, "logs");
    this.output = join(this.data, "output");
    this.#port = port;
  }

  static async create(t: TestContext, { logFiles }: { logFiles: boolean }): Promise<Node> {
    const [port = 0, metrics = 0] = await freePorts(2);
    const folder = temporaryFolder();
    const node = new Node(folder.path, port);
    t.after(async () => {
      node.#running?.kill("SIGKILL");
      for (const disk of [node.data, node.logs]) await unmountDisk(disk);
      folder[Symbol.dispose]();
    });
    for (const disk of [node.data, node.logs]) {
      await mkdir(disk);
      await mountDisk(disk, "32m");
    }
    const config = {
      system: "coordinator",
      node: { id: "node-1" },
      api: { port },
      monitoring: { metrics_port: metrics, ...(logFiles ? { log_file: join(node.logs, "node.log") } : {}) },
      security: {
        admin_token: "the-admin-token-of-this-test",
        audit: logFiles ? { file: join(node.logs, "audit.log") } : {},
      },
      storage: { data_dir: join(node.data, "store") },
    };
    await writeFile(join(node.folder, "node.json"), JSON.stringify(config));
    return node;
  }

  async start(): Promise<ChildProcess> {
    const child = spawn(process.execPath, [nodeCommand, "start", "--config", join(this.folder, "node.json")], {
      stdio: ["ignore", openSync(this.output, "a"), "inherit"],
    });
    this.#running = child;
    await until(
      "the node is ready",
      60_000,
      async () => (await this.request("/api/v1/ready")).status === 200 || undefined,
    );
    return child;
  }

  request(path: string, value?: unknown): Promise<TestResponse> {
    const put = value === undefined ? {} : { method: "PUT", body: JSON.stringify(value) };
    return call(`http://127.0.0.1:${this.#port}`, path, put);
  }

  /** Sends an unauthenticated request, whose rejection is written to the audit log or else the main log. */
  async sendUnauthorized(): Promise<void> {
    assert.equal((await this.request("/api/debug/raft_log")).status, 401);
  }
}

async function stop(child: ChildProcess): Promise<void> {
  child.kill("SIGTERM");
  assert.deepEqual(await once(child, "exit"), [0, null]);
}

async function records(file: string): Promise<Record<string, unknown>[]> {
  const lines = (await readFile(file, "utf8")).trimEnd().split("\n");
  return lines.map((line) => JSON.parse(line) as Record<string, unknown>);
}

test("on a full data disk, serves reads, rejects writes, and accepts them again without a restart", async (t) => {
  const node = await Node.create(t, { logFiles: false });
  const child = await node.start();
  assert.equal((await node.request("/api/v1/kv/kept", "before")).status, 200);
  const freeSpace = await fillDisk(node.data);
  const rejection = await until("a write is refused", 60_000, async () => {
    const response = await node.request("/api/v1/kv/filling", "x".repeat(100_000));
    return response.status === 200 ? undefined : response;
  });
  assert.deepEqual([rejection.status, rejection.body["code"]], [503, "store-unavailable"]);
  // Log more than fits into the last blocks.
  for (let count = 0; count < 400; count += 1) {
    await node.sendUnauthorized();
    assert.equal((await node.request("/api/v1/kv/kept")).body["value"], "before");
  }
  await freeSpace();
  await until("writes are taken again", 60_000, async () => {
    return (await node.request("/api/v1/kv/kept", "after")).status === 200 || undefined;
  });
  await stop(child);
  const logged = (await records(node.output)).map(({ msg }) => msg);
  for (const message of ["the store is not accepting writes", "the store is accepting writes again", "stopped"]) {
    assert.ok(logged.includes(message), message);
  }
});

test("a full log disk does not affect the data, and does not prevent a stop or start", async (t) => {
  const node = await Node.create(t, { logFiles: true });
  const first = await node.start();
  const freeSpace = await fillDisk(node.logs);
  for (let count = 0; count < 100; count += 1) {
    await node.sendUnauthorized();
    assert.equal((await node.request("/api/v1/kv/counted", count)).status, 200);
  }
  await stop(first);
  const second = await node.start();
  await freeSpace();
  await node.sendUnauthorized();
  await stop(second);
  // No line is appended to a truncated one.
  const lastLine = (await readFile(join(node.logs, "audit.log"), "utf8")).trimEnd().split("\n").at(-1) ?? "";
  assert.equal((JSON.parse(lastLine) as Record<string, unknown>)["msg"], "request refused");
  const logged = (await readFile(join(node.logs, "node.log"), "utf8")).trimEnd().split("\n").at(-1) ?? "";
  assert.equal((JSON.parse(logged) as Record<string, unknown>)["msg"], "stopped");
});
