/** Pulumi's resource options on a deployed component: the verdict, and what `pulumi up` then does. */
import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { Stack } from "@pulumi/pulumi/automation/index.js";
import type { StackPreview } from "../../cli/preview/report.ts";
import { runPreview } from "../support/preview-command.ts";
import { freePorts } from "../support/ports.ts";
import { createConsumerStack } from "../support/pulumi-project.ts";
import { temporaryFolder } from "../support/temporary.ts";

const folder = temporaryFolder();
let stack: Stack;
let ports: number[];

/** A node whose data is deleted with it. `options` is source code. */
function program(options: string): string {
  return `import { SingleNode } from "@quorumkit/components";
const node = new SingleNode("orders", {
  name: "orders",
  system: "coordinator",
  preset: "development",
  api: { port: ${ports[0]} },
  monitoring: { metricsPort: ${ports[1]} },
  target: { singleNode: { keepData: false } },
}, ${options});
export const { dataDirectory } = node;
`;
}

before(async () => {
  ports = await freePorts(2);
  stack = await createConsumerStack(folder.path, program("{ protect: true }"), []);
  await stack.up({ color: "never" });
});

after(async () => {
  await write(program("{}"));
  await stack.up({ color: "never" });
  await stack.destroy({ color: "never" });
  folder[Symbol.dispose]();
});

const write = (text: string) => writeFile(join(folder.path, "index.ts"), text);

async function previewProgram(text: string, args = ["--stack", "test"], variables = {}): Promise<StackPreview> {
  await write(text);
  return runPreview({ directory: folder.path, environment: { ...stack.workspace.envVars, ...variables } }, ...args);
}

const request = (method: string, body?: string) =>
  fetch(`http://127.0.0.1:${ports[0]}/api/v1/kv/order`, {
    method,
    headers: { "content-type": "application/json" },
    ...(body && { body }),
  });

test("protect: removing the component is rejected", async () => {
  const { verdict, reason } = await previewProgram("");
  assert.deepEqual([verdict, /protected resources: .*orders-certificates/.test(reason)], ["refused", true], reason);
  await assert.rejects(stack.up(), /protected/);
});

test("removing protect is a change", async () => {
  const { verdict, reason } = await previewProgram(program("{}"));
  assert.deepEqual([verdict, reason.startsWith("`protect` or `retainOnDelete` is removed")], ["hot", true], reason);
  await stack.up();
});

test("aliases: renaming the component changes nothing", async () => {
  const renamed = program('{ aliases: [{ name: "orders" }] }').replace('SingleNode("orders"', 'SingleNode("shop"');
  const { verdict, reason } = await previewProgram(renamed);
  assert.ok(["nothing", "hot"].includes(verdict), reason);
});

test("the verdict is unknown if the backend has none of the project's stacks", async () => {
  using empty = temporaryFolder();
  const { verdict, reason } = await previewProgram(program("{}"), [], { PULUMI_BACKEND_URL: `file://${empty.path}` });
  assert.deepEqual([verdict, reason.startsWith("Stack test does not exist")], ["unknown", true], reason);
});

test("replacementTrigger: replacing a node without keep_data deletes its data", async () => {
  const triggered = (value: string) =>
    program(`{ transformations: [({ type, props, opts }) =>
      type.endsWith(":NodeProcess") ? { props, opts: { ...opts, deleteBeforeReplace: true, replacementTrigger: "${value}" } } : undefined] }`);
  await write(triggered("one"));
  await stack.up();
  assert.equal((await request("PUT", "1")).ok, true);
  const { verdict, reason } = await previewProgram(triggered("two"));
  assert.equal(verdict, "deletes-data", reason);
  await stack.up();
  assert.equal((await request("GET")).status, 404);
});

test("retainOnDelete: the node is only removed from the state", async () => {
  await write(program("{ retainOnDelete: true }"));
  const { outputs } = await stack.up();
  const state = await stack.exportStack();
  const { verdict, reason } = await previewProgram("");
  assert.equal(verdict, "hot", reason);
  assert.match(reason, /^orders-1 is only removed from the state, and keeps running unmanaged/);
  await stack.up();
  assert.equal((await request("PUT", "1")).ok, true);
  assert.ok(existsSync(String(outputs["dataDirectory"]?.value)));
  await stack.importStack(state);
});
