/** `quorumkit stop` and `start` with the real Pulumi CLI, with and without a terminal. */
import assert from "node:assert/strict";
import { spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync, readdirSync } from "node:fs";
import { mkdtemp, realpath, rm, writeFile, rename } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { Stack } from "@pulumi/pulumi/automation/index.js";
import { findNodes, signalProcess, waitForExit } from "../../components/provider/process/process-table.ts";
import { tryRun } from "../support/command.ts";
import { freePorts } from "../support/ports.ts";
import { createConsumerStack } from "../support/pulumi-project.ts";

const folder = await realpath(await mkdtemp(join(tmpdir(), "quorumkit-stop-")));
const nodeDirectory = join(folder, "state", "quorumkit", "shop", "test", "orders");
const data = join(nodeDirectory, "data");
const manifests = join(folder, "manifests");
const [port, metricsPort] = await freePorts(2);
const question = "Continue? [y/N]";
let stack: Stack;
let env: NodeJS.ProcessEnv;

before(async () => {
  stack = await createConsumerStack(folder, "");
  env = { ...process.env, ...stack.workspace.envVars, NO_COLOR: "1" };
});

after(async () => {
  for (const identity of await nodes()) {
    await signalProcess(identity, "SIGKILL");
    await waitForExit(identity, 10_000);
  }
  await rm(folder, { recursive: true, force: true });
});

function nodes() {
  return findNodes(join(nodeDirectory, "node.yaml"));
}

function writeProgram(text: string): Promise<void> {
  return writeFile(join(folder, "index.ts"), text);
}

function singleNode(keepData: boolean, options: object = {}): string {
  const ports = { api: { port }, monitoring: { metricsPort } };
  const args = { name: "orders", system: "coordinator", ...ports, target: { singleNode: { keepData } } };
  return `import { SingleNode } from "@quorumkit/components";
new SingleNode("orders", ${JSON.stringify(args)}, ${JSON.stringify(options)});`;
}

/** A resource of a different provider, which writes files and needs no cluster. */
function configMap(name: string): string {
  return `import * as kubernetes from "@pulumi/kubernetes";
const provider = new kubernetes.Provider("files", { renderYamlToDirectory: ${JSON.stringify(manifests)} });
new kubernetes.core.v1.ConfigMap("billing", { metadata: { name: "${name}" } }, { provider, replaceOnChanges: ["*"] });`;
}

async function withoutTerminal(command: string, expectedCode = 0) {
  const ended = await tryRun("quorumkit", [command, "--stack", "test"], { cwd: folder, env });
  assert.equal(ended.code, expectedCode, ended.stdout + ended.stderr);
  return ended;
}

/** Runs a command on a pseudo-terminal, and types `keys` when it asks. Without keys, a question is declined. */
async function onTerminal(command: string, keys = "n\r", beforeTyping = (): Promise<unknown> => Promise.resolve()) {
  const args = ["--quiet", "--return", "--command", `quorumkit ${command} --stack test`, "/dev/null"];
  const child = spawn("script", args, { cwd: folder, env, timeout: 300_000 });
  let text = "";
  child.stdout.setEncoding("utf8").on("data", (chunk: string) => {
    const wasAsked = text.includes(question);
    text += chunk.replaceAll("\r", "");
    if (!wasAsked && text.includes(question)) void beforeTyping().then(() => child.stdin.write(keys));
  });
  const [code] = (await once(child, "close")) as [number | null];
  return { code, text };
}

function assertIncludes(text: string, part: string): void {
  assert.ok(text.includes(part), `${JSON.stringify(part)} is not in:\n${text}`);
}

test("an empty stack is reported as such", async () => {
  assert.equal((await withoutTerminal("stop")).stdout, "Stack test has no resources: nothing to stop.\n");
});

test("stop does not ask if the deployed state keeps the data, regardless of the current program", async () => {
  await writeProgram(singleNode(true));
  assertIncludes((await withoutTerminal("start")).stdout, `(the data stays in ${data})`);
  await writeProgram(singleNode(false));
  const { code, text } = await onTerminal("stop");
  assert.equal(code, 0, text);
  assertIncludes(text, `Stack test is down. Its data is kept in ${data}.`);
  assert.deepEqual([await nodes(), existsSync(data)], [[], true]);
});

test("the keys survive stop and start, and data that has gone meanwhile is missed", async () => {
  const readKeys = async () => {
    const { resources = [] } = (await stack.exportStack()).deployment as {
      resources?: { type: string; outputs: object }[];
    };
    return resources.filter(({ type }) => type.startsWith("quorumkit:security:")).map(({ outputs }) => outputs);
  };
  const keys = await readKeys();
  assert.equal(keys.length, 3);
  assertIncludes((await withoutTerminal("stop")).stdout, "has only its keys: nothing to stop");
  await writeProgram(singleNode(true).replace('"system":', '"consensus": { "engine": "etcd" }, "system":'));
  assertIncludes((await withoutTerminal("start", 1)).stdout, "consensus.engine cannot change");
  await writeProgram(singleNode(true));
  await rename(data, `${data}.unmounted`);
  assertIncludes((await withoutTerminal("start", 1)).stdout, "the data of cluster orders is missing");
  await rename(`${data}.unmounted`, data);
  await withoutTerminal("start");
  assert.deepEqual(await readKeys(), keys);
  assert.equal((await onTerminal("stop --delete-keys")).code, 0);
  assert.deepEqual(await readKeys(), []);
  await writeProgram(singleNode(false));
});

test("no, Enter, Ctrl-C and Ctrl-D change nothing", async () => {
  assertIncludes((await withoutTerminal("start")).stdout, `(DELETES the data in ${data})`);
  const state = await stack.exportStack();
  for (const keys of ["n\r", "\r", "\x03", "\x04"]) {
    const { code, text } = await onTerminal("stop", keys);
    assert.equal(code, 1, text);
    assertIncludes(text, `This data will be deleted permanently:\n  - ${data}\n`);
    assertIncludes(text, "Nothing was changed.");
  }
  assert.deepEqual(await stack.exportStack(), state);
  assert.equal((await nodes()).length, 1);
});

test("start and replace-keys ask before they delete the data of a removed component", async () => {
  await writeProgram("");
  for (const command of ["start", "replace-keys"]) {
    const { code, text } = await onTerminal(command);
    assert.equal(code, 1, text);
    assertIncludes(text, `This data will be deleted permanently:\n  - ${data}\n`);
  }
  assert.equal((await nodes()).length, 1);
});

test("a confirmation does not cover a state that has changed since the question", async () => {
  await writeProgram(`${singleNode(false)}\nexport const changed = true;`);
  const { code, text } = await onTerminal("stop", "y\r", () => stack.up());
  assert.equal(code, 1, text);
  assertIncludes(text, "A different update has changed the stack");
  assert.equal((await nodes()).length, 1);
});

test("yes deletes the data and reports it", async () => {
  const { code, text } = await onTerminal("stop", "y\r");
  assert.equal(code, 0, text);
  assertIncludes(text, `Stack test is down.\nThis data was deleted permanently:\n  - ${data}\n`);
  assert.doesNotMatch(text, /is kept/);
  assert.deepEqual([await nodes(), existsSync(data)], [[], false]);
});

const billing = "with any data in them:\n  - billing (kubernetes:core/v1:ConfigMap)\n";

test("start asks before it replaces a foreign resource, or if the preview fails; --yes skips the question", async () => {
  await writeProgram(configMap("first"));
  await withoutTerminal("start");
  assert.equal((await onTerminal("start")).code, 0, "an update without deletions does not ask");
  await writeProgram('throw new Error("broken");');
  assertIncludes((await onTerminal("start")).text, "it is unknown whether this update deletes data");
  await writeProgram(configMap("second"));
  const declined = await onTerminal("start");
  assert.equal(declined.code, 1, declined.text);
  assertIncludes(declined.text, billing);
  const { code, text } = await onTerminal("stop --yes");
  assert.equal(code, 0, text);
  assertIncludes(text, `will be deleted, ${billing}`);
});

test("without a terminal, stop lists foreign resources and proceeds", async () => {
  await stack.up();
  const { stdout, stderr } = await withoutTerminal("stop");
  assertIncludes(stderr, `will be deleted, ${billing}`);
  assertIncludes(stdout, `were deleted, ${billing}`);
  assert.deepEqual(readdirSync(join(manifests, "1-manifest")), []);
});

test("replace-keys rejects a key that would stay the same", async () => {
  await writeProgram(`import { RandomToken } from "@quorumkit/components";
new RandomToken("orders-token", { given: "${"x".repeat(32)}" });`);
  await stack.up();
  assert.match((await withoutTerminal("replace-keys", 1)).stderr, /so it cannot rotate them:\n +- orders-token /);
});

test("with a protected resource, stop deletes nothing", async () => {
  await writeProgram(`${singleNode(false, { protect: true })}\n${configMap("first")}`);
  await stack.up();
  const state = await stack.exportStack();
  const { stderr } = await withoutTerminal("stop", 1);
  assert.match(stderr, /These resources are protected:\n(?: +- .*\n)* +- orders-process /);
  assert.deepEqual(await stack.exportStack(), state);
});

test("a retained node is reported as running unmanaged", async () => {
  await writeProgram(singleNode(false, { retainOnDelete: true }));
  await stack.up();
  const { stdout } = await withoutTerminal("stop");
  assertIncludes(
    stdout,
    "only removed from the state (retainOnDelete), and keep running unmanaged:\n  - orders-process",
  );
  assert.doesNotMatch(stdout, /is down|deleted permanently/);
  assert.equal((await fetch(`http://127.0.0.1:${port}/api/v1/ready`)).status, 200);
});
