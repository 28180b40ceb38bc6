/** Tests that a backend's key stays secret on every target, and that backends without one stay readable. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { layer, listChanges, nodeConfigSchema, readNodeConfig } from "@quorumkit/schema";
import { recordResources } from "../../../test/engine/mocks.ts";
import { ComposeCluster } from "../../targets/compose/compose-cluster.ts";
import { KubernetesCluster } from "../../targets/kubernetes/kubernetes-cluster.ts";
import { SingleNode } from "../../targets/single-node/single-node.ts";
import { planCompose } from "../../targets/compose/spec.ts";
import { planKubernetes } from "../../targets/kubernetes/plan.ts";
import { configArguments } from "../../targets/kubernetes/nodes/container.ts";
import { createSpec, toLayout } from "../../targets/kubernetes/nodes/testing/layouts.ts";
import { splitConfigs } from "../../targets/kubernetes/placement.ts";
import { planSingleNode } from "../../targets/single-node/spec.ts";

const hosted = { name: "hosted", url: "https://api.example.com/v1", api: "openai" } as const;
const getArgs = (backend: object) => ({ name: "models", system: "ollamamax", inference: { backends: [backend] } });
const withKey = getArgs({ ...hosted, apiKey: "hidden-key" });
const has = (text: string) => (value: unknown) => JSON.stringify(value ?? null).includes(text);

test("the backends are in the secret part of a node config only if one has a key", () => {
  const getParts = (args: object) =>
    [
      planSingleNode({ ...args, target: { kind: "single-node" } }).value?.plan.nodes[0],
      planCompose({ ...args, members: 3, target: { kind: "compose" } }).value?.plan.nodes[0],
    ].map((node) => [node?.content.config, node?.content.secretConfig]);
  for (const parts of getParts(withKey)) assert.deepEqual(parts.map(has("hidden-key")), [false, true]);
  for (const parts of getParts(getArgs(hosted))) assert.deepEqual(parts.map(has("api.example.com")), [true, false]);
});

test("on Kubernetes, the key is only in a Secret", () => {
  const objects = planKubernetes({ ...withKey, members: 3, gateways: 1, target: { kind: "kubernetes" } }).value
    ?.objects;
  assert.deepEqual(
    objects?.filter(has("hidden-key")).map(({ manifest, secret }) => [manifest.kind, secret]),
    [["Secret", true]],
  );
});

test("on Kubernetes, a gateway does not get the members' backends from the shared Secret", () => {
  const inference = { backends: [{ ...hosted, api_key: "hidden-key" }] };
  const { nodes } = toLayout(createSpec({ system: "ollamamax", gateways: 1, inference })).plan;
  const files = splitConfigs(nodes);
  const listBackends = (role: "member" | "gateway") => {
    const { id } = nodes.find((node) => node.role === role) ?? assert.fail();
    const byDirectory = { ...files, hot: files.hot[id] ?? {} };
    const directories = configArguments(id, role).flatMap((argument) => argument.split("/")[3] ?? []);
    const config = layer(...directories.map((directory) => byDirectory[directory as keyof typeof files]));
    return readNodeConfig(config).value?.inference.backends.map(({ name }) => name);
  };
  assert.deepEqual([listBackends("member"), listBackends("gateway")], [["local", "hosted"], []]);
});

test("a list of changes shows the backends unless one has a key", () => {
  const read = (backend: object) =>
    readNodeConfig({ system: "ollamamax", node: { id: "node-1" }, inference: { backends: [backend] } }).value;
  const describe = (after: object) => listChanges(nodeConfigSchema, read(hosted), read(after))[0]?.after;
  assert.match(describe({ ...hosted, tier: 2 }) ?? "", /"tier":2/);
  assert.equal(describe({ ...hosted, api_key: "hidden-key" }), "(hidden)");
});

test("in a preview, no resource has the key as a plain input", async (t) => {
  t.after(() => pulumi.runtime.disconnect());
  const resources = await recordResources(true);
  const args = { system: "ollamamax" as const, inference: { backends: [{ ...hosted, apiKey: "hidden-key" }] } };
  const plain = (inputs: object) =>
    JSON.stringify(inputs, (_name, value: unknown) =>
      value !== null && pulumi.runtime.isRpcSecret(value) ? "" : value,
    );
  new SingleNode("single", { ...args, name: "single" });
  new ComposeCluster("compose", { ...args, name: "compose", members: 3 });
  new KubernetesCluster("kubernetes", { ...args, name: "kubernetes", members: 3, gateways: 1 });
  await pulumi.runtime.disconnect();
  const holders = resources.filter(has("hidden-key"));
  for (const name of ["single-", "compose-", "kubernetes-"])
    assert.ok(
      holders.some((each) => each.name.startsWith(name)),
      name,
    );
  assert.deepEqual(
    holders.filter(({ inputs }) => plain(inputs).includes("hidden-key")).map(({ name }) => name),
    [],
  );
});
