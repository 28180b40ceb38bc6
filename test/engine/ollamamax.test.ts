/** The ollamamax-dev stack on the real Pulumi engine: three nodes and three Ollamas as local processes. */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { layer } from "@quorumkit/schema";
import type { Stack } from "@pulumi/pulumi/automation/index.js";
import { parse } from "yaml";
import { findNodes, identify, signalProcess, waitForExit } from "../../components/provider/process/process-table.ts";
import {
  chat,
  waitForCopies,
  waitForHealthyBackends,
  provideModel,
  fastModelOptions,
  assertSurvivesBackendLoss,
} from "../support/model-cluster.ts";
import { type Changes, createProject, type Project } from "../support/pulumi-project.ts";
import { timed, until } from "../support/until.ts";
import { provideOllama, root } from "../support/toolchain.ts";
import { freePortBlock } from "../support/ports.ts";

const name = "ollamamax-dev";
const step = 10;
const ids = [1, 2, 3].map((number) => `${name}-${number}`);
let project: Project;
let stack: Stack;
let base: number;
let file: { config: { "quorumkit:cluster": Record<string, unknown> } };

before(async () => {
  // Nodes find the Ollama binary through this variable.
  process.env["QUORUMKIT_OLLAMA"] = await provideOllama();
  project = await createProject();
  base = await freePortBlock(6, step, 3);
  stack = await project.stack(name);
  file = parse(await readFile(join(root, "stacks", `Pulumi.${name}.yaml`), "utf8")) as typeof file;
});

after(() => project.remove());

async function write(changes: Changes = {}): Promise<void> {
  const locations = {
    api: { port: base },
    monitoring: { metrics_port: base + 1 },
    p2p: { listen_addr: `/ip4/127.0.0.1/tcp/${base + 2}` },
    consensus: { client_port: base + 3, peer_port: base + 4, heartbeat_interval: "100ms", election_timeout: "1s" },
    inference: { model_server: { port: base + 5, environment: { OLLAMA_NUM_PARALLEL: "1" } } },
    target: { local_cluster: { start_timeout: "90s" } },
    ...fastModelOptions,
  };
  await project.write(name, { cluster: layer(layer(file.config["quorumkit:cluster"], locations), changes) });
}

function address(position = 0): string {
  return `http://127.0.0.1:${base + position * step}`;
}

/** Returns the version of a node's Ollama, or undefined if it does not respond. */
async function versionAt(position: number): Promise<string | undefined> {
  try {
    const response = await fetch(`http://127.0.0.1:${base + 5 + position * step}/api/version`);
    return ((await response.json()) as { version: string }).version;
  } catch {
    return undefined;
  }
}

/** Finds a node's Ollama among its child processes. */
async function findOllamaPid(id: string): Promise<number> {
  const [node] = await findNodes(join(project.nodeDirectory(name), id, "node.yaml"));
  assert.ok(node, `${id} runs`);
  const children = await readFile(`/proc/${node.pid}/task/${node.pid}/children`, "utf8");
  for (const pid of children.split(" ").filter(Boolean).map(Number)) {
    const command = (await readFile(`/proc/${pid}/cmdline`, "utf8")).split("\0");
    if (command.some((word) => word.endsWith("ollama")) && command.includes("serve")) return pid;
  }
  throw new Error(`${id} runs no Ollama`);
}

test("up creates three nodes, each with its own Ollama", async (t) => {
  await write();
  await timed(t, "up of three nodes and three Ollamas", () => stack.up({ color: "never" }));
  assert.equal((await stack.outputs())["address"]?.value, address());
  assert.deepEqual(
    await waitForHealthyBackends(address(), 3),
    ids.map((id) => `${id}/local`),
  );
  for (const position of [0, 1, 2]) assert.match((await versionAt(position)) ?? "", /^\d+\.\d+/);
});

test("a second up changes nothing", async () => {
  const pids = await Promise.all(ids.map(findOllamaPid));
  const { summary } = await stack.up({ color: "never" });
  assert.deepEqual(summary.resourceChanges, { same: 16 });
  assert.deepEqual(await Promise.all(ids.map(findOllamaPid)), pids);
});

test("a model on one Ollama is served by every node and replicated", async (t) => {
  await provideModel(t, stack, address(), "tiny");
  for (const position of [0, 1, 2]) {
    await until(`node ${position + 1} answers`, 90_000, () => chat(address(position), "tiny"));
  }
  const nodes = await timed(t, "two copies", () => waitForCopies(address(), "tiny", 2));
  t.diagnostic(`copies on ${nodes.join(", ")}`);
});

test("if an Ollama is killed, every chat succeeds and its node restarts it", async (t) => {
  const lost = await assertSurvivesBackendLoss(t, address(), "tiny", async (id) => {
    const identity = await identify(await findOllamaPid(id));
    assert.ok(identity);
    await signalProcess(identity, "SIGKILL");
    assert.ok(await waitForExit(identity, 10_000));
  });
  await until(`the Ollama of ${lost} runs again`, 180_000, () => versionAt(ids.indexOf(lost)));
  await waitForHealthyBackends(address(), 3);
});

test("destroy stops the Ollamas with their nodes and keeps the models", async () => {
  await stack.destroy({ color: "never" });
  for (const position of [0, 1, 2]) assert.equal(await versionAt(position), undefined);
  await stack.up({ color: "never" });
  await until("the model answers", 180_000, () => chat(address(), "tiny"));
  await stack.destroy({ color: "never" });
});
