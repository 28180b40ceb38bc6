import assert from "node:assert/strict";
import { mkdir, mkdtemp, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, test } from "node:test";
import type { Context, Properties } from "../core/handler.ts";
import type { ExistingContainer } from "./engine.ts";
import { createNodeConfigFileHandler } from "./node-config-file.ts";

const nodeConfigFile = createNodeConfigFileHandler({ containers: () => Promise.resolve([]) });

let home: string;
let path: string;

const context: Context = { urn: "urn", log: () => Promise.resolve(), signal: new AbortController().signal };

beforeEach(async () => {
  home = await mkdtemp(join(tmpdir(), "quorumkit-config-"));
  path = join(home, "orders-1", "config", "node.yaml");
});

afterEach(() => rm(home, { recursive: true, force: true }));

function inputs(more: Properties = {}): Properties {
  return {
    path,
    config: { system: "coordinator", node: { id: "orders-1" } },
    files: { "join-token": "t", "node.key": "k" },
    container: "stack-orders-1",
    dockerHost: "unix:///nowhere/docker.sock",
    address: "http://127.0.0.1:1",
    ...more,
  };
}

function directory(): string {
  return join(home, "orders-1", "config");
}

async function create(): Promise<Properties> {
  return (await nodeConfigFile.create(context, inputs())).state;
}

test("writes a node's config, files and admission time", async () => {
  const from = Date.now();
  const state = await create();
  assert.deepEqual((await readdir(directory())).sort(), ["admission", "join-token", "node.key", "node.yaml"]);
  assert.equal(await readFile(join(directory(), "node.key"), "utf8"), "k");
  const { admitted_at: at } = JSON.parse(await readFile(join(directory(), "admission"), "utf8")) as Record<
    string,
    string
  >;
  assert.ok(Date.parse(at ?? "") >= from && Date.parse(at ?? "") <= Date.now());
  assert.equal(new Date(at ?? "").toISOString(), at);
  assert.equal(typeof state["configChecksum"], "string");
  assert.equal((await stat(join(home, "orders-1"))).mode & 0o777, 0o700);
});

test("keeps the admission time on update", async () => {
  const state = await create();
  const before = await readFile(join(directory(), "admission"), "utf8");
  await nodeConfigFile.update(context, path, state, inputs({ files: { "join-token": "T" } }));
  assert.equal(await readFile(join(directory(), "admission"), "utf8"), before);
  assert.deepEqual((await readdir(directory())).sort(), ["admission", "join-token", "node.yaml"]);
  assert.equal(await readFile(join(directory(), "join-token"), "utf8"), "T");
});

describe("preview", () => {
  const diff = (old: Properties, more: Properties = {}) => nodeConfigFile.diff(context, path, old, inputs(more));

  test("reports no diff if nothing changed", async () => {
    assert.deepEqual(await diff(await create()), { changes: [], notes: [] });
  });

  test("describes the effect of changed files", async () => {
    const { changes, notes } = await diff(await create(), { files: { "join-token": "T", "node.key": "k" } });
    assert.deepEqual(changes, [{ path: 'files["join-token"]', kind: "update", input: true }]);
    assert.deepEqual(notes, ["join-token: written next to the config file, reloaded without a restart"]);
  });

  test("describes the effect of changed options, including on files", async () => {
    const config = { system: "coordinator", node: { id: "orders-1" }, api: { port: 8090 } };
    const { notes } = await diff(await create(), { config, files: { "join-token": "t" } });
    assert.deepEqual(notes, [
      "api.port: rolling, replaces the container (8080 -> 8090)",
      "node.key: written next to the config file, applied by the new container",
    ]);
  });

  test("detects manual changes", async () => {
    const state = await create();
    await writeFile(join(directory(), "node.key"), "by hand");
    assert.deepEqual((await diff(state)).changes, [{ path: "files", kind: "update", input: false }]);
    await rm(path);
    assert.deepEqual((await diff(state)).changes, [{ path: "configChecksum", kind: "update", input: false }]);
  });
});

test("copies a file that the config references, and copies it again after renewal", async () => {
  const certificate = join(home, "cert.pem");
  const named = inputs({ copies: { "1-cert.pem": certificate } });
  const copied = () => readFile(join(`${directory()}.copies`, "1-cert.pem"), "utf8");
  await writeFile(certificate, "first");
  const { state } = await nodeConfigFile.create(context, named);
  assert.equal(await copied(), "first");
  await writeFile(certificate, "second");
  assert.deepEqual(await nodeConfigFile.diff(context, path, state, named), {
    changes: [{ path: "copies", kind: "update", input: false }],
    notes: [`${certificate}: has changed, reloaded without a restart`],
  });
  await nodeConfigFile.update(context, path, state, named);
  assert.equal(await copied(), "second");
  await nodeConfigFile.delete(context, path, state);
  assert.deepEqual(await readdir(join(home, "orders-1")), ["config"]);
});

test("rejects file names that are reserved or not plain", async () => {
  for (const name of ["node.yaml", "admission", "../a", "a/b"]) {
    const failures = (await nodeConfigFile.check?.(context, undefined, inputs({ files: { [name]: "" } }))) ?? [];
    assert.equal(failures.length, 1, name);
  }
});

test("delete removes everything, and file contents are secret", async () => {
  await nodeConfigFile.delete(context, path, await create());
  assert.deepEqual(await readdir(directory()), []);
  assert.deepEqual(nodeConfigFile.secrets, ["secretConfig", "files", "rolls"]);
});

test("deletes the files of an earlier release even if their update failed", async () => {
  const old = { ...(await create()), ownerToken: undefined };
  await rm(`${directory()}.owner`, { recursive: true });
  const cancelled = { ...context, signal: AbortSignal.abort(new Error("cancelled")) };
  await assert.rejects(nodeConfigFile.update(cancelled, path, old, inputs()), /cancelled/);
  await nodeConfigFile.delete(context, path, old);
  assert.deepEqual(await readdir(directory()), []);
});

describe("a new resource for an existing config", () => {
  test("keeps the config if the previous resource is deleted afterwards", async () => {
    const old = await create();
    const next = await create();
    const files = await readdir(directory());
    await nodeConfigFile.delete(context, path, old);
    assert.deepEqual(await readdir(directory()), files);
    assert.deepEqual((await nodeConfigFile.diff(context, path, next, inputs())).changes, []);
    await nodeConfigFile.delete(context, path, next);
    assert.deepEqual(await readdir(directory()), []);
  });

  test("lets the previous resource reclaim the config if the replacement never completed", async () => {
    const old = await create();
    await create();
    const { changes } = await nodeConfigFile.diff(context, path, old, inputs());
    assert.deepEqual(changes, [{ path: "ownerToken", kind: "update", input: false }]);
    await nodeConfigFile.delete(context, path, await nodeConfigFile.update(context, path, old, inputs()));
    assert.deepEqual(await readdir(directory()), []);
  });
});

test("keeps the owner token on refresh", async () => {
  const state = await create();
  assert.equal((await nodeConfigFile.read(context, path, state))?.state["ownerToken"], state["ownerToken"]);
});

describe("a new resource whose container exists", () => {
  const urn = "urn:pulumi:prod::shop::quorumkit:single-node:SingleNode$quorumkit:host:NodeConfigFile::orders-config";
  const check = async (more: Partial<Context> = {}, news: Properties = {}) => {
    const existing: ExistingContainer = { name: "stack-orders-1", running: true, labels: {}, ports: [] };
    const containers = () => Promise.resolve([{ ...existing, hostPaths: { "/etc/quorumkit": directory() } }]);
    const handler = createNodeConfigFileHandler({ containers });
    const failures = (await handler.check?.({ ...context, urn, ...more }, undefined, inputs(news))) ?? [];
    return failures.map(({ reason }) => reason).join();
  };

  test("is rejected, suggesting an alias, if the container belongs to another component", async () => {
    await nodeConfigFile.create({ ...context, urn: urn.replace("orders-config", "old-config") }, inputs());
    assert.match(await check(), /aliases: \["urn:pulumi:prod::shop::quorumkit:single-node:SingleNode::old"\]/);
    assert.equal(await check({ recorded: true }), "");
  });

  test("is rejected if the node runs as a process, whose data would be left behind", async () => {
    await mkdir(join(home, "orders-1"));
    await writeFile(join(home, "orders-1", "node.yaml"), "");
    assert.match(await check(), /target\.kind and target\.single_node\.run_on cannot change in place/);
    assert.equal(await check({ recorded: true }), "");
  });

  test("is rejected if the state was lost, so that the secrets differ or are unknown", async () => {
    await nodeConfigFile.create({ ...context, urn }, inputs());
    assert.equal(await check(), "");
    assert.match(await check({}, { files: { "join-token": "other" } }), /If the stack's state was lost/);
    assert.match(await check({ unknowns: new Set(["files"]) }), /If the stack's state was lost/);
  });

  test("is created if the files were removed", async () => {
    assert.equal(await check(), "");
  });
});
