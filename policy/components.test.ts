/**
 * Runs the policies against the resources that the components register. test/engine/stack-warnings.test.ts does the same for
 * the stack files.
 */
import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { memberPolicies } from "./kubernetes/quorum.ts";
import { deniedByDefault, restrictedPods } from "./kubernetes/security.ts";
import { evaluatePolicy } from "./policy.ts";
import { unknownValue } from "./resource.ts";
import { registerCluster } from "./testing/resources.ts";
import { collectWarnings } from "./testing/warnings.ts";

const orders = { name: "orders", system: "coordinator" };
const kubernetes = { members: 3, target: { kind: "kubernetes" } };

describe("no policy objects to", () => {
  const variants: Record<string, object> = {
    "one member on Kubernetes": { ...kubernetes, members: 1 },
    "five members with gateways": {
      ...kubernetes,
      members: 5,
      autoscaling: { enabled: true, maxGateways: 3 },
    },
    "maif on Kubernetes": { ...kubernetes, system: "maif" },
    "no network policies": {
      members: 3,
      target: { kind: "kubernetes", kubernetes: { networkPolicies: { enabled: false } } },
    },
    "a container": { target: { singleNode: { runOn: "container" } } },
    "a systemd unit": { target: { singleNode: { runOn: "systemd", systemd: { host: "orders.example.com" } } } },
    "the intervals of a size": { size: "medium" },
  };
  for (const [title, args] of Object.entries(variants)) {
    test(title, async (t) => {
      assert.deepEqual(await collectWarnings(t, { ...orders, ...args }), []);
    });
  }
});

test("grape on Kubernetes only warns of Weaviate's unencrypted ports", async (t) => {
  const warnings = await collectWarnings(t, { ...orders, ...kubernetes, system: "grape" });
  assert.equal(warnings.length, 1, warnings.join("\n"));
  assert.match(warnings.join(), /Weaviate has no TLS between members.*network policies admit only/);
});

test("intervals that no preset has are reported", async (t) => {
  const faultTolerance = { selfHealing: { healingInterval: "50s", monitoringInterval: "25s" } };
  const warnings = await collectWarnings(t, { ...orders, faultTolerance });
  assert.ok(warnings.includes("healing-at-least-three-monitoring-intervals"), warnings.join("\n"));
});

test("containers that publish an unauthenticated API beyond localhost are reported", async (t) => {
  const target = { kind: "compose", compose: { publishAddress: "0.0.0.0" } };
  const warnings = await collectWarnings(t, { ...orders, members: 3, target, security: { auth: { enabled: false } } });
  assert.ok(warnings.includes("reachable-api-needs-authentication"), warnings.join("\n"));
});

test("an unknown value anywhere in a spec neither crashes a policy nor causes a finding", async () => {
  const resources = (await registerCluster())();
  const check = (path: string) => {
    const findings = [...memberPolicies, restrictedPods, deniedByDefault].flatMap((policy) =>
      evaluatePolicy(policy, resources),
    );
    assert.deepEqual(findings, [], path);
  };
  const hide = (parent: Record<string, unknown>, key: string, path: string) => {
    const value = parent[key];
    parent[key] = unknownValue;
    check(path);
    parent[key] = value;
    if (typeof value !== "object" || value === null) return;
    for (const child of Object.keys(value)) hide(value as Record<string, unknown>, child, `${path}.${child}`);
  };
  for (const key of ["nodes", "nodes-disruption", "policy-deny"]) {
    const resource = resources.find(({ name }) => name === key);
    assert.ok(resource);
    hide(resource.props, "spec", `${key}.spec`);
  }
});
