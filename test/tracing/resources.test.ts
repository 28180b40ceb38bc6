/** The resources that the components create for tracing, under Pulumi's mocks. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { ComposeCluster, KubernetesCluster } from "../../components/index.ts";
import { recordResources } from "../engine/mocks.ts";

const components = { compose: ComposeCluster, kubernetes: KubernetesCluster };

for (const [kind, Component] of Object.entries(components)) {
  test(`on ${kind}, endpoint and headers may be Outputs, and the headers reach the load balancer as a secret`, async () => {
    const resources = await recordResources();
    const tracing = {
      enabled: true,
      endpoint: pulumi.output("https://otlp.example.com"),
      headers: pulumi.output("x-api-key=hush-hush"),
    };
    const args = { name: "orders", system: "coordinator", members: 3, target: { kind }, monitoring: { tracing } };
    new Component("orders", { ...args, loadBalancer: { enabled: true } } as never);
    await pulumi.runtime.disconnect();
    const holders = resources.filter(({ inputs }) => JSON.stringify(inputs).includes("hush-hush"));
    assert.ok(holders.some(({ name }) => name.includes("load-balancer")));
    const withoutSecrets = (_key: string, value: unknown): unknown => (pulumi.runtime.isRpcSecret(value) ? "" : value);
    const exposed = holders.filter(({ inputs }) => JSON.stringify(inputs, withoutSecrets).includes("hush-hush"));
    assert.deepEqual(
      exposed.map(({ name }) => name),
      [],
    );
  });
}
