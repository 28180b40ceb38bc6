/** Programs that are refactored while their nodes run: new names, parents, stacks and accounts, and forced replacements. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { Stack, UpOptions } from "@pulumi/pulumi/automation/index.js";
import { findNodes } from "../../components/provider/process/process-table.ts";
import { createConsumerStack } from "../support/pulumi-project.ts";
import { freePortBlock, freePorts } from "../support/ports.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { until } from "../support/until.ts";

const folder = temporaryFolder();
let stack: Stack;
let port: number;
let metricsPort: number;
let otherPorts: number;

const wrapper = `class Platform extends pulumi.ComponentResource {
  constructor(name) {
    super("shop:index:Platform", name);
  }
}`;

/** Writes a program with one node and a test's additions. */
async function write({ name = "orders", options = "{}", target = "{}", more = "" } = {}): Promise<void> {
  const text = `
import * as pulumi from "@pulumi/pulumi";
import { LocalCluster, NodeProcess, RandomToken, SingleNode } from "@quorumkit/components";
${wrapper}
const args = {
  name: "orders",
  system: "coordinator",
  api: { port: ${port} },
  monitoring: { metricsPort: ${metricsPort} },
  target: ${target},
};
new SingleNode("${name}", args, ${options});
${more}
`;
  await writeFile(join(folder.path, "index.ts"), text);
}

const address = () => `http://127.0.0.1:${port}/api/v1/kv`;

async function put(key: string): Promise<void> {
  const headers = { "content-type": "application/json" };
  const { status } = await fetch(`${address()}/${key}`, { method: "PUT", headers, body: '"kept"' });
  assert.equal(status, 200);
}

/** Checks that the node has the keys and returns its pid. */
async function nodeWith(...keys: string[]): Promise<number | undefined> {
  for (const key of keys) {
    const { value } = (await (await fetch(`${address()}/${key}`)).json()) as { value: unknown };
    assert.equal(value, "kept", key);
  }
  const found = await findNodes(configFile());
  assert.equal(found.length, 1);
  return found[0]?.pid;
}

const configFile = () => join(folder.path, "state/quorumkit/shop/test/orders/node.yaml");

async function expectRejection(command: Promise<unknown>): Promise<string> {
  return command.then(
    () => assert.fail("it should have been refused"),
    (error: unknown) => String(error),
  );
}

before(async () => {
  [port = 0, metricsPort = 0] = await freePorts(2);
  otherPorts = await freePortBlock(5, 10, 4);
  stack = await createConsumerStack(folder.path, "", []);
  await write();
  await stack.up();
});

after(async () => {
  await stack.destroy();
  folder[Symbol.dispose]();
});

test("an aliased rename, a stack rename and a different account leave the node unchanged", async () => {
  await put("a");
  const pid = await nodeWith("a");
  await write({ name: "orders-db", options: '{ aliases: [{ name: "orders" }] }' });
  assert.deepEqual((await stack.up()).summary.resourceChanges, { same: 10 });
  await stack.rename({ stackName: "renamed" });
  assert.deepEqual((await stack.up()).summary.resourceChanges, { same: 8, update: 2 });
  stack.workspace.envVars["XDG_STATE_HOME"] = join(folder.path, "account");
  assert.deepEqual((await stack.up()).summary.resourceChanges, { same: 10 });
  assert.equal(await nodeWith("a"), pid);
  assert.ok(!existsSync(join(folder.path, "account")));
  stack.workspace.envVars["XDG_STATE_HOME"] = join(folder.path, "state");
});

test("a component that is wrapped without an alias adopts its node, even if deleting it would delete the data", async () => {
  const pid = await nodeWith("a");
  const parent = '{ parent: new Platform("platform") }';
  await write({ options: parent });
  await stack.up();
  const target = "{ singleNode: { keepData: false } }";
  await write({ options: parent, target });
  await stack.up();
  await put("b");
  await write({ target });
  await stack.up();
  assert.equal(await nodeWith("a", "b"), pid);
});

test("a node keeps running after a forced replacement of its resource", async () => {
  const pid = await nodeWith("a", "b");
  const { deployment } = (await stack.exportStack()) as { deployment: { resources: { urn: string }[] } };
  // A replacement of the identity looks like a second state, and needs target.take_over.
  const children = deployment.resources
    .map(({ urn }) => urn)
    .filter((urn) => /SingleNode\$(?!.*:ClusterIdentity)/.test(urn));
  assert.equal(children.length, 7);
  await stack.up({ replace: children });
  assert.equal(await nodeWith("a", "b"), pid);
});

test("rejects two resources for the same node in the preview, by name", async () => {
  await write({ more: 'new SingleNode("twin", args);' });
  const text = await expectRejection(stack.preview());
  assert.match(
    text,
    /node orders-1 (would share (api\.port \d+|the config file \S+) with node orders-1 of|is already running for) urn:\S+::(orders|twin)-process/,
  );
  assert.ok(await nodeWith("a", "b"));
});

test("a cluster that is wrapped without an alias gets new keys while serving, without restarts", async () => {
  const cluster = (options: string) => `new LocalCluster("local", {
    name: "local",
    system: "coordinator",
    members: 3,
    api: { port: ${otherPorts} },
    monitoring: { metricsPort: ${otherPorts + 1} },
    consensus: { clientPort: ${otherPorts + 2}, peerPort: ${otherPorts + 3} },
    p2p: { listenAddr: "/ip4/127.0.0.1/tcp/${otherPorts + 4}" },
    target: { kind: "local-cluster", localCluster: { portStep: 10, startTimeout: "5m" } },
  }, ${options});`;
  const pids = async () => {
    const files = [1, 2, 3].map((number) =>
      join(folder.path, "state/quorumkit/shop/renamed/local", `local-${number}`, "node.yaml"),
    );
    return (await Promise.all(files.map(findNodes))).flat().map(({ pid }) => pid);
  };
  await write({ more: cluster("{}") });
  await stack.up();
  const before = await pids();
  assert.equal(before.length, 3);
  await write({ more: cluster('{ parent: new Platform("platform") }') });
  await stack.up();
  assert.deepEqual(await pids(), before);
  const { ready, handing_over: left } = (await (await fetch(`http://127.0.0.1:${otherPorts}/api/v1/ready`)).json()) as {
    ready: boolean;
    handing_over: string[];
  };
  assert.deepEqual([ready, left], [true, []]);
});

test("deletes the resources on a host before the host", async () => {
  // A token simulates the host: its value is known once it is created, and a new length replaces it.
  const hostProgram = (length: number) => `
    const machine = new RandomToken("machine", { length: ${length} }, { deleteBeforeReplace: true });
    new NodeProcess("on-machine", {
      configFile: pulumi.interpolate\`${folder.path}/\${pulumi.unsecret(machine.token)}/node.yaml\`,
      config: {
        system: "coordinator",
        node: { id: "moved-1" },
        api: { port: ${otherPorts + 30} },
        monitoring: { enabled: false },
        storage: { data_dir: "${folder.path}/moved" },
      },
    });`;
  await write({ more: hostProgram(40) });
  await stack.up();
  await write({ more: hostProgram(41) });
  const steps: string[] = [];
  await stack.up({
    onEvent: ({ resourcePreEvent }) => {
      const { op = "", urn = "" } = resourcePreEvent?.metadata ?? {};
      if (/delete|create/.test(op) && /machine$/.test(urn)) steps.push(`${op} ${urn.split("::").at(-1)}`);
    },
  });
  const at = (step: RegExp) => steps.findIndex((each) => step.test(each));
  assert.ok(at(/^delete\S* on-machine/) >= 0, steps.join());
  assert.ok(at(/^delete\S* on-machine/) < at(/^delete\S* machine/), steps.join());
  assert.equal((await fetch(`http://127.0.0.1:${otherPorts + 30}/api/health`)).status, 200);
});

test("a cancelled update leaves the node running, and the next update resumes", async () => {
  await write();
  await stack.up();
  const text = await readFile(join(folder.path, "index.ts"), "utf8");
  await writeFile(join(folder.path, "index.ts"), text.replace("api: {", 'api: { bodyLimit: "2Mi",'));
  const before = await nodeWith("a", "b");
  const interrupt = new AbortController();
  const onEvent: NonNullable<UpOptions["onEvent"]> = ({ resourcePreEvent }) => {
    // By then the old process has been signalled to stop.
    const { type } = resourcePreEvent?.metadata ?? {};
    if (type === "quorumkit:host:NodeProcess")
      setTimeout(() => {
        interrupt.abort();
      }, 500);
  };
  await expectRejection(stack.up({ onEvent, signal: interrupt.signal }));
  await until("the node runs", 60_000, () => nodeWith("a", "b"));
  await stack.up();
  assert.notEqual(await nodeWith("a", "b"), before);
});
