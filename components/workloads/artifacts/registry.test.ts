import assert from "node:assert/strict";
import { afterEach, describe, test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { readClusterSpec } from "@quorumkit/schema";
import { registry } from "@quorumkit/schema/internal/workloads/artifacts/registry.ts";
import { mockOutputs, recordResources, resolveOutput } from "../../../test/engine/mocks.ts";
import { ComposeCluster, KubernetesCluster, LocalCluster, SingleNode } from "../../index.ts";
import { getRegistryHost, locateRegistry, planContainerdFiles } from "../../plan/registry.ts";

afterEach(() => pulumi.runtime.disconnect());

const maif = { name: "images", system: "maif" };
const tls = { names: ["maif.internal"] };
const pullKey = { name: "nodes", permissions: ["artifacts:pull"] };
const exposed = { api: { host: "0.0.0.0" } };

function getOutputs(type: string, inputs: unknown, name: string): Record<string, unknown> {
  return type.endsWith("RandomToken") ? { token: `token of ${name}` } : mockOutputs(type, inputs, name);
}

async function createNode(security: object, more: object = exposed): Promise<SingleNode> {
  await recordResources(false, getOutputs);
  return new SingleNode("a", { ...maif, security, ...more } as never);
}

const targets = [
  [SingleNode, exposed, "maif.internal:8443"],
  [LocalCluster, exposed, "maif.internal:8443"],
  [ComposeCluster, { target: { kind: "compose", compose: { publishAddress: "0.0.0.0" } } }, "maif.internal"],
  [KubernetesCluster, {}, "maif.internal"],
] as const;

for (const [Component, more, host] of targets) {
  test(`${Component.name} outputs containerd's files in plain text, and a pull secret as a secret`, async () => {
    await recordResources(false, getOutputs);
    const args = { ...maif, ...more, security: { tls, apiKeys: [pullKey] } };
    const { registryHost, containerdFiles, pullSecrets } = new Component("a", args as never);
    assert.equal(await resolveOutput(registryHost), host);
    assert.deepEqual(await resolveOutput(containerdFiles), {
      [`${host}/ca.crt`]: "the-authority",
      [`${host}/hosts.toml`]: `server = "https://${host}"
ca = "ca.crt"

[host."https://${host}"]
capabilities = ["pull", "resolve"]
ca = "ca.crt"
`,
    });
    const password = "token of a-nodes-api-key";
    const auths = { [host]: { username: "kubernetes", password, auth: btoa(`kubernetes:${password}`) } };
    assert.deepEqual(await resolveOutput(pullSecrets), { nodes: JSON.stringify({ auths }) });
    const outputs: pulumi.Output<unknown>[] = [registryHost, containerdFiles, pullSecrets];
    assert.deepEqual(await Promise.all(outputs.map((output) => pulumi.isSecret(output))), [false, false, true]);
  });
}

test("only a key that the stack knows, and whose only permission is to pull, gets a pull secret", async () => {
  const others = [["admin"], ["data:read"], ["artifacts:*"], ["artifacts:pull", "artifacts:delete"], []];
  const apiKeys = [
    pullKey,
    { ...pullKey, name: "own", key: "T6b1uJ0aVq8Zc3Xe" },
    { ...pullKey, name: "hashed", keyHash: "0a".repeat(32) },
    ...others.map((permissions, index) => ({ name: `other-${index}`, permissions })),
  ];
  const { pullSecrets } = await createNode({ tls, apiKeys });
  assert.deepEqual(Object.keys((await resolveOutput(pullSecrets)) ?? {}), ["nodes", "own"]);
});

test("a pull secret is a secret also if the program passes its key in plain text", async () => {
  const { pullSecrets } = await createNode({ tls, apiKeys: [{ ...pullKey, key: "T6b1uJ0aVq8Zc3Xe" }] });
  assert.equal(await pulumi.isSecret(pullSecrets), true);
});

test("there is no pull secret without a pull key, without RBAC, or without a host name", async () => {
  for (const security of [{ tls }, { tls, apiKeys: [pullKey], rbac: { enabled: false } }, { apiKeys: [pullKey] }]) {
    const { pullSecrets } = await createNode(security);
    assert.deepEqual([await resolveOutput(pullSecrets), await pulumi.isSecret(pullSecrets)], [undefined, false]);
  }
});

test("the outputs of other systems have no value, even in the first preview", async () => {
  await recordResources(true, () => ({}));
  const args = { name: "orders", system: "coordinator", security: { tls, apiKeys: [pullKey] } };
  const { registryHost, containerdFiles, pullSecrets } = new KubernetesCluster("a", args as never);
  for (const output of [registryHost, containerdFiles, pullSecrets] as pulumi.Output<unknown>[]) {
    assert.equal(await (output as unknown as { isKnown: Promise<boolean> }).isKnown, true);
    assert.deepEqual([await resolveOutput(output), await pulumi.isSecret(output)], [undefined, false]);
  }
});

describe("the registry's URL", () => {
  const kubernetes = { target: { kind: "kubernetes" } };
  const named = { ...kubernetes, security: { tls } };
  const ingress = { target: { kind: "kubernetes", kubernetes: { ingress: { kind: "ingress", host: "a.internal" } } } };
  const external = (url: string) => ({ artifacts: { external_url: url } });
  const balancer = "https://192.0.2.1";
  const needsName = /security\.tls\.names$/;
  const needsUrl = /artifacts\.external_url$/;
  const cases: [title: string, spec: object, address: string, url: string | undefined, problem?: RegExp][] = [
    [
      "is the external URL",
      { ...named, ...external("https://maif.internal:5000/") },
      balancer,
      "https://maif.internal:5000",
    ],
    [
      "may lack a certificate",
      { ...named, ...external("https://b.internal") },
      balancer,
      "https://b.internal",
      needsName,
    ],
    [
      "has the only name that the load balancer accepts",
      { ...named, load_balancer: { server_name: "b.internal" } },
      balancer,
      "https://b.internal",
    ],
    [
      "may have an IPv6 address",
      { ...kubernetes, security: { tls: { names: ["2001:db8::1"] } } },
      balancer,
      "https://[2001:db8::1]",
    ],
    ["is a published address", { api: { host: "192.0.2.1" } }, `${balancer}:8443`, `${balancer}:8443`],
    ["is a Service's address without TLS", kubernetes, "http://192.0.2.1", "http://192.0.2.1"],
    ["is not a Service's address with TLS", kubernetes, balancer, undefined, needsName],
    ["is not a Service's name", named, "http://images.images.svc.cluster.local:8080", undefined, needsUrl],
    ["does not bypass an Ingress", { ...named, ...ingress }, "http://192.0.2.1", undefined, needsUrl],
    ["is unknown on localhost", { security: { tls } }, "http://127.0.0.1:8080", undefined, needsUrl],
  ];
  for (const [title, options, address, url, problem = /^$/] of cases) {
    test(title, () => {
      const { value: spec } = readClusterSpec({ ...maif, ...options });
      assert.ok(spec);
      const location = locateRegistry(spec, registry, address);
      assert.equal(location.url, url);
      assert.match(location.problem ?? "", problem);
    });
  }
});

test("a host without a dot gets a port, so that clients do not pull from Docker Hub", () => {
  assert.deepEqual(["https://maif", "http://maif", "https://maif:5000"].map(getRegistryHost), [
    "maif:443",
    "maif:80",
    "maif:5000",
  ]);
});

test("hosts.toml refers to no CA without TLS, or if the certificate is the user's", () => {
  for (const files of [
    planContainerdFiles("http://a.internal", "the-authority"),
    planContainerdFiles("https://a.internal", undefined),
  ]) {
    assert.deepEqual(Object.keys(files), ["a.internal/hosts.toml"]);
    assert.doesNotMatch(files["a.internal/hosts.toml"] ?? "", /ca\.crt/);
  }
});
