import assert from "node:assert/strict";
import { hash } from "node:crypto";
import { afterEach, test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { mockOutputs, recordResources, resolveOutput } from "../../test/engine/mocks.ts";
import { ComposeCluster, KubernetesCluster, LocalCluster, SingleNode } from "../index.ts";
import { hide } from "../plan/args/secrets.ts";
import { secretSignature, signatureKey } from "../provider/core/values.ts";

afterEach(() => pulumi.runtime.disconnect());

const entry = (name: unknown, more: object = {}) => ({ name, permissions: ["readonly"], ...more });
const createArgs = (apiKeys: object[], more: object = {}) =>
  ({ name: "orders", system: "coordinator", security: { apiKeys }, ...more }) as never;

/** Responds like the provider: a token is the given one, or else is named after its resource. */
function getOutputs(type: string, inputs: unknown, name: string): Record<string, unknown> {
  const { given } = inputs as { given?: { value: string } };
  return type.endsWith("RandomToken") ? { token: given?.value ?? `token of ${name}` } : mockOutputs(type, inputs, name);
}

for (const Component of [SingleNode, LocalCluster, ComposeCluster, KubernetesCluster]) {
  test(`${Component.name} outputs a generated key, and its nodes get only the hash, as a secret`, async () => {
    const resources = await recordResources(false, getOutputs);
    const entries = [entry("CI job"), entry("own", { key: "T6b1uJ0aVq8Zc3Xe" })];
    const { apiKeys, nodeId, nodeIds } = new Component("a", createArgs(entries)) as SingleNode & LocalCluster;
    const key = "token of a-CI job-api-key";
    assert.deepEqual(await resolveOutput(apiKeys), { "CI job": key });
    assert.equal(await pulumi.isSecret(apiKeys), true);
    assert.equal(await pulumi.isSecret<unknown>(Component === SingleNode ? nodeId : nodeIds), false);
    await pulumi.runtime.disconnect();
    const all = JSON.stringify(resources);
    const plain = JSON.stringify(resources, (_, value: Record<string, unknown> | null) =>
      value?.[signatureKey] === secretSignature ? "[secret]" : value,
    );
    const keyHash = hash("sha256", key);
    assert.deepEqual([all.includes(key), all.includes(keyHash), plain.includes(keyHash)], [false, true, false]);
  });
}

test("the plan is known in a preview in which the key is not", async () => {
  await recordResources(true, (type, inputs, name) =>
    type.endsWith("RandomToken") ? {} : mockOutputs(type, inputs, name),
  );
  const { nodeIds } = new ComposeCluster("a", createArgs([entry("ci")]));
  assert.equal(await (nodeIds as unknown as { isKnown: Promise<boolean> }).isKnown, true);
});

test("all regions derive the same keys", async () => {
  const list = ["west", "east", "eu"].map((name, index) => ({
    name,
    role: index === 0 ? "primary" : "secondary",
    endpoint: `https://${name}.example.com`,
    domain: `${name}.internal`,
    networks: [`10.${index + 1}.0.0/16`],
  }));
  const getKeys = async (here: string) => {
    await recordResources(false, getOutputs);
    const regions = { mode: "stretched", here, list, secret: hide("a-secret-that-is-long-enough-for-regions") };
    const args = createArgs([entry("ci"), entry("shop")], { members: 3, regions });
    return resolveOutput(new KubernetesCluster(here, args).apiKeys);
  };
  const west = await getKeys("west");
  assert.deepEqual(await getKeys("east"), west);
  assert.match(west["ci"] ?? "", /^[\da-f]{64}$/);
  assert.notEqual(west["ci"], west["shop"]);
});

test("the name of a generated key must be a plain value", async () => {
  await recordResources();
  assert.throws(
    () => new SingleNode("a", createArgs([entry(pulumi.output("ci"))])),
    /security\.apiKeys\.0\.name: .* must be a plain value/,
  );
});
