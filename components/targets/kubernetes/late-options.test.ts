import assert from "node:assert/strict";
import { test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { recordResources, type RegisteredResource } from "../../../test/engine/mocks.ts";
import { KubernetesCluster, type KubernetesClusterArgs } from "./kubernetes-cluster.ts";

type Options = NonNullable<NonNullable<KubernetesClusterArgs["target"]>["kubernetes"]>;

const text = "apiVersion: v1\nkind: Config\n# the-credential\n";

async function deploy(kubernetes: Options, image: pulumi.Input<string> = "ghcr.io/acme/load-balancer:1") {
  const resources = await recordResources();
  const backup = { enabled: true, storage: { type: "s3", bucket: "orders" } } as const;
  const cluster = {
    name: "orders",
    system: "coordinator",
    members: 3,
    gateways: 1,
    backup,
    loadBalancer: { image },
  } as const;
  new KubernetesCluster("orders", { ...cluster, target: { kind: "kubernetes", kubernetes } });
  await pulumi.runtime.disconnect();
  return resources;
}

const getObjects = (resources: RegisteredResource[]) =>
  Object.fromEntries(
    resources.filter(({ type }) => type.startsWith("kubernetes:")).map(({ name, inputs }) => [name, inputs]),
  );

test("images that are Outputs give the same objects as plain values", async () => {
  const plain = await deploy({ image: "ghcr.io/acme/node:1" });
  const late = await deploy(
    { image: pulumi.output("ghcr.io/acme/node:1") },
    pulumi.output("ghcr.io/acme/load-balancer:1"),
  );
  // The checksum of the load balancer's files also covers its image, or the placeholder for it.
  const comparable = (resources: RegisteredResource[]): unknown =>
    JSON.parse(
      JSON.stringify(getObjects(resources), (key, value: unknown) => (key === "quorumkit.io/files" ? "" : value)),
    );
  assert.deepEqual(comparable(late), comparable(plain));
  assert.doesNotMatch(JSON.stringify(late), /deferred\.invalid|quorumkit:image/);
});

for (const [what, kubeconfig] of Object.entries({ string: text, Output: pulumi.output(text) })) {
  test(`the text of a kubeconfig, as a plain ${what}, reaches the provider and every connection as a secret`, async () => {
    const resources = await deploy({ kubeconfig });
    const users = resources
      .filter(({ inputs }) => JSON.stringify(inputs).includes("the-credential"))
      .map(({ name }) => name);
    const expected = [
      "address",
      "before",
      "bootstrap-check",
      "drift",
      "identity",
      "identity-confirmation",
      "kubernetes",
      "preflight",
      "ready",
      "workload-preflight",
    ];
    assert.deepEqual(
      users.sort(),
      expected.map((child) => `orders-${child}`),
    );
    // Mocks receive a secret as a map with a signature and the value.
    const hideSecrets = (_key: string, value: unknown) =>
      typeof value === "object" && value !== null && pulumi.runtime.isRpcSecret(value) ? "" : value;
    assert.doesNotMatch(JSON.stringify(resources, hideSecrets), /the-credential/);
  });
}

test("other options of target must still be plain", async () => {
  await assert.rejects(
    deploy({ context: pulumi.output("prod") as never }),
    /target\.kubernetes\.context must be a plain value/,
  );
});
