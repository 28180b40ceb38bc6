import assert from "node:assert/strict";
import { test } from "node:test";
import { planCompose } from "./compose/spec.ts";
import { planKubernetes } from "./kubernetes/plan.ts";
import { planLocalCluster } from "./local-cluster/spec.ts";
import { planSingleNode } from "./single-node/spec.ts";

const cluster = { name: "orders", system: "coordinator" };

for (const target of [undefined, {}, { kind: "single-node" }]) {
  test(`an exposed cluster requires authentication and TLS if its target is ${JSON.stringify(target)}`, () => {
    const published = { ...target, compose: { publishAddress: "0.0.0.0" } };
    for (const { value, errors } of [
      planKubernetes({ ...cluster, target }),
      planCompose({ ...cluster, target: published }),
    ]) {
      assert.deepEqual(errors, []);
      assert.deepEqual([value?.spec.security.auth.enabled, value?.spec.loadBalancer.tls.enabled], [true, true]);
    }
  });
}

test("exposed processes require authentication and TLS if target.kind names a different target", () => {
  const args = { ...cluster, api: { host: "0.0.0.0" }, target: { kind: "compose" } };
  for (const { value, errors } of [planSingleNode(args, "/srv/orders"), planLocalCluster(args, "/srv/orders")]) {
    assert.deepEqual(errors, []);
    assert.deepEqual([value?.spec.security.auth.enabled, value?.spec.api.tls.enabled], [true, true]);
  }
});

test("an invalid target.kind is rejected", () => {
  const { errors } = planKubernetes({ ...cluster, target: { kind: "k8s" } });
  assert.deepEqual(
    errors.map(({ path }) => path),
    ["target.kind"],
  );
});
