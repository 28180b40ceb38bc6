import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { after, before, test } from "node:test";
import { pathToFileURL } from "node:url";
import { run } from "../../test/support/command.ts";
import { freePorts } from "../../test/support/ports.ts";
import { root } from "../../test/support/toolchain.ts";
import { until } from "../../test/support/until.ts";
import { bundleRuntime, type RuntimeBundle } from "./bundle.ts";

const token = "an-admin-token-that-is-long-enough-for-it";
let folder: string;
let bundle: RuntimeBundle;

before(async () => {
  folder = mkdtempSync(join(tmpdir(), "quorumkit-bundle-test-"));
  bundle = await bundleRuntime(join(folder, "runtime"));
});

after(() => {
  rmSync(folder, { recursive: true, force: true });
});

/** Starts the bundled node without access to any node_modules, and returns its address once it is ready. */
async function startNode(id: string, overrides: Record<string, unknown> = {}) {
  const [port, metricsPort] = await freePorts(2);
  const config = {
    system: "coordinator",
    node: { id },
    cluster: { name: "bundled" },
    api: { host: "127.0.0.1", port },
    monitoring: { metrics_port: metricsPort },
    storage: { data_dir: join(folder, id) },
    security: { admin_token: token },
    ...overrides,
  };
  const file = join(folder, `${id}.yaml`);
  writeFileSync(file, JSON.stringify(config));
  const node = spawn(process.execPath, [bundle.entry, "start", "--config", file], {
    cwd: folder,
    stdio: ["ignore", "pipe", "pipe"],
  });
  const ended = once(node, "close");
  let text = "";
  node.stderr.on("data", (chunk: Buffer) => {
    text += chunk.toString();
  });
  for await (const line of createInterface({ input: node.stdout })) {
    text += `${line}\n`;
    const { msg, url } = JSON.parse(line) as { msg: string; url?: string };
    if (msg === "ready" && url !== undefined) return { node, ended, url, file };
  }
  assert.fail(`the bundled node did not become ready:\n${text}`);
}

test("the bundle is one folder without node_modules, and has its package's version", () => {
  const { version } = JSON.parse(readFileSync(join(bundle.directory, "package.json"), "utf8")) as { version: string };
  assert.match(version, /^\d+\.\d+\.\d+/);
  assert.ok(bundle.bytes < 24_000_000, `${bundle.bytes} bytes`);
});

test("the bundle leaves out zod's other locales", () => {
  const unused = /node_modules\/zod\/v4\/locales\/(?!en\.js)/;
  assert.deepEqual(
    bundle.inputs.filter((input) => unused.test(input)),
    [],
  );
});

test("the bundled node serves its API, store and pages, and shuts down on request", async () => {
  const { node, ended, url } = await startNode("lone");
  try {
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
    const request = (path: string, init: RequestInit = {}) => fetch(`${url}${path}`, { ...init, headers });
    const written = await request("/api/v1/kv/greeting", { method: "PUT", body: JSON.stringify({ text: "hello" }) });
    assert.equal(written.status, 200, await written.text());
    const read = (await (await request("/api/v1/kv/greeting")).json()) as { value: unknown };
    assert.deepEqual(read.value, { text: "hello" });
    assert.equal((await request("/")).headers.get("content-type"), "text/html; charset=utf-8");
    assert.match(await (await request("/api/v1/openapi.json")).text(), /"openapi": ?"3/);
  } finally {
    node.kill("SIGTERM");
  }
  assert.deepEqual(await ended, [0, null]);
});

test("the bundled node runs as a member of a cluster, with etcd and libp2p", async () => {
  const [clientPort, peerPort, p2pPort] = await freePorts(3);
  const { node, ended, url } = await startNode("member", {
    consensus: { engine: "etcd", client_port: clientPort, peer_port: peerPort },
    p2p: { enabled: true, listen_addr: `/ip4/127.0.0.1/tcp/${p2pPort}` },
  });
  try {
    const headers = { authorization: `Bearer ${token}`, "content-type": "application/json" };
    const written = await fetch(`${url}/api/v1/kv/greeting`, { method: "PUT", headers, body: '"hello"' });
    assert.equal(written.status, 200, await written.text());
    const status = (await (await fetch(`${url}/api/v1/cluster/status`)).json()) as Record<string, unknown>;
    assert.deepEqual([status["engine"], status["leader"]], ["etcd", "member"]);
    await until("the libp2p worker runs", 60_000, async () => {
      const { worker } = (await (await fetch(`${url}/api/v1/p2p/status`)).json()) as { worker: { state: string } };
      return worker.state === "running" ? true : undefined;
    });
  } finally {
    node.kill("SIGTERM");
  }
  assert.deepEqual(await ended, [0, null]);
});

test("the bundled node passes a manual and a scheduled restore drill", async () => {
  const storage = { type: "filesystem", path: join(folder, "backups"), encryption: false };
  const { node, ended, url, file } = await startNode("drilled", {
    backup: { enabled: true, storage, drill: { schedule: "* * * * *" } },
  });
  try {
    await run(process.execPath, [bundle.entry, "backup-data", "--config", file]);
    await run(process.execPath, [bundle.entry, "drill", "--config", file, "--no-report"]);
    await until("a scheduled drill has passed", 180_000, async () => {
      const response = await fetch(`${url}/api/v1/backups`, { headers: { authorization: `Bearer ${token}` } });
      const { latest } = (await response.json()) as { latest: { drill: { succeeded: boolean } | null } };
      assert.equal(latest.drill?.succeeded, true, JSON.stringify(latest.drill));
      return true;
    });
  } finally {
    node.kill("SIGTERM");
    await ended;
  }
});

test("every file that a module locates through import.meta exists in the bundle", () => {
  // `new URL("file", import.meta.url)`, optionally with a different literal for the source layout.
  const reference =
    /new URL\(\s*(?:import\.meta\.url\.endsWith\("\.ts"\)\s*\?\s*"[^"]+"\s*:\s*)?"([^"]+)",\s*import\.meta\.url,?\s*\)/g;
  const workerReference = /workerUrl\(\s*"([^"]+)",\s*import\.meta\.url,?\s*\)/g;
  const targets: URL[] = [];
  for (const input of bundle.inputs.filter((path) => !path.includes("node_modules/"))) {
    // Its file is optional, and only sets defaults that the node config does not have.
    if (input === "schema/concerns/default-images.ts") continue;
    const text = readFileSync(join(root, input), "utf8");
    const unchecked = input.startsWith("node-runtime/")
      ? text.replaceAll(reference, "").replaceAll(workerReference, "")
      : text;
    assert.ok(!unchecked.includes("import.meta"), `${input} uses import.meta in a form that this test can't check`);
    const base = pathToFileURL(join(bundle.directory, input.replace("node-runtime/", "")));
    for (const [, path = ""] of text.matchAll(reference)) targets.push(new URL(path, base));
    for (const [, path = ""] of text.matchAll(workerReference)) targets.push(new URL(`${path}.js`, base));
  }
  assert.ok(targets.some(({ href }) => href === pathToFileURL(bundle.entry).href));
  assert.deepEqual(targets.filter((target) => !existsSync(target)).map(String), []);
});

test("the code is ASCII, which halves its memory use, and library licences are next to it", () => {
  const files = readdirSync(bundle.directory, { recursive: true, encoding: "utf8" });
  const readBundleFile = (name: string) => readFileSync(join(bundle.directory, name), "utf8");
  const programs = files.filter((name) => /\.m?js$/.test(name) && !name.startsWith("status-page"));
  assert.deepEqual(
    programs.filter((name) => /\P{ASCII}/u.test(readBundleFile(name))),
    [],
  );
  assert.ok(files.some((name) => name.endsWith(".LEGAL.txt") && readBundleFile(name).includes("MIT")));
});

test("store errors keep their class names", () => {
  const programs = readdirSync(bundle.directory, { recursive: true, encoding: "utf8" }).filter((name) =>
    /\.m?js$/.test(name),
  );
  const classes = programs.flatMap(
    (name) => readFileSync(join(bundle.directory, name), "utf8").match(/\w+=\s?class[\w\s]*extends\sStoreError/g) ?? [],
  );
  assert.ok(classes.length > 0);
  for (const text of classes) assert.match(text, /^[A-Za-z]+Error=\s?class\sextends/);
});
