/** A component's outputs in a user's program: when they are known, and which dependencies they carry. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { Stack } from "@pulumi/pulumi/automation/index.js";
import { createConsumerStack } from "../support/pulumi-project.ts";
import { freePorts } from "../support/ports.ts";
import { temporaryFolder } from "../support/temporary.ts";

const folder = temporaryFolder();
let stack: Stack;

/** Calls the node as soon as its address is known, and passes the address to another resource. */
const program = (port: number, metricsPort: number) => `
import * as pulumi from "@pulumi/pulumi";
import { SingleNode } from "@quorumkit/components";

const orders = new SingleNode("orders", {
  name: "orders",
  system: "coordinator",
  api: { port: ${port} },
  monitoring: { metricsPort: ${metricsPort}, logLevel: new pulumi.Config().get("logLevel") },
});
class Registration extends pulumi.ComponentResource {}
new Registration("shop:index:Registration", "registration", { url: orders.address });

export const { address, metricsAddress, statusPage, tryIt, nodeId, dataDirectory, configChecksum } = orders;
export const health = orders.address.apply(async (url) =>
  pulumi.runtime.isDryRun() ? "not asked" : (await fetch(url + "/api/health")).status,
);
`;

before(async () => {
  const [port = 0, metricsPort = 0] = await freePorts(2);
  stack = await createConsumerStack(folder.path, program(port, metricsPort), []);
});

after(async () => {
  await stack.destroy();
  folder[Symbol.dispose]();
});

/** Parses the outputs that an update or a preview prints. */
function parseOutputs(text: string): Record<string, string> {
  const [, list = ""] = /\nOutputs:\n([^]*?)\n\n/.exec(text) ?? [];
  return Object.fromEntries(Array.from(list.matchAll(/(\w+) *: (.*)/g), ([, name = "", value = ""]) => [name, value]));
}

test("only names and paths are known in the first preview", async () => {
  const { stdout } = await stack.preview({ color: "never" });
  const { nodeId, dataDirectory, ...others } = parseOutputs(stdout);
  assert.equal(nodeId, '"orders-1"');
  assert.match(dataDirectory ?? "", /orders\/data"$/);
  assert.deepEqual(Object.keys(others), [
    "address",
    "configChecksum",
    "health",
    "metricsAddress",
    "statusPage",
    "tryIt",
  ]);
  assert.deepEqual(new Set(Object.values(others)), new Set(["[unknown]"]));
});

test("the address resolves once the node responds there", async () => {
  await stack.up({ color: "never" });
  const { health, address, configChecksum } = await stack.outputs();
  assert.equal(health?.value, 200);
  const { config } = (await (await fetch(`${address?.value}/api/v1/ready`)).json()) as { config: { checksum: string } };
  assert.equal(configChecksum?.value, config.checksum);
});

test("a resource that uses the address depends on the node", async () => {
  const { deployment } = (await stack.exportStack()) as {
    deployment: { resources: { type: string; urn: string; propertyDependencies?: Record<string, string[]> }[] };
  };
  const find = (type: string) => deployment.resources.find((resource) => resource.type === type);
  const { url = [] } = find("shop:index:Registration")?.propertyDependencies ?? {};
  assert.ok(url.includes(find("quorumkit:host:NodeProcess")?.urn ?? "no node"), url.join());
});

test("all outputs are known in later previews, including after an in-place change", async () => {
  const outputNames = (text: string) => Object.keys(parseOutputs(text)).filter((name) => name !== "health");
  const unchanged = await stack.preview({ color: "never" });
  assert.deepEqual(unchanged.changeSummary, { same: 11 });
  assert.deepEqual(outputNames(unchanged.stdout), []);
  await stack.setConfig("logLevel", { value: "debug" });
  const { stdout } = await stack.preview({ color: "never" });
  assert.deepEqual(outputNames(stdout), ["configChecksum"]);
  assert.match(parseOutputs(stdout)["configChecksum"] ?? "", /^"[0-9a-f]{64}" => "[0-9a-f]{64}"$/);
});
