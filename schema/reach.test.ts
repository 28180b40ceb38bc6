import assert from "node:assert/strict";
import { test } from "node:test";
import { readClusterSpec } from "./cluster-spec.ts";
import { readNodeConfig } from "./node-config.ts";
import { getNetworkExposure } from "./reach.ts";

const ingress = { kind: "ingress", host: "orders.example.com" };

for (const { name, spec, reach, auth, tls } of [
  { name: "a process", spec: {}, reach: "machine", auth: false, tls: [false, false] },
  {
    name: "a process for others",
    spec: { api: { host: "10.0.0.5" } },
    reach: "network",
    auth: true,
    tls: [true, false],
  },
  {
    name: "a container",
    spec: { api: { host: "0.0.0.0" }, target: { single_node: { run_on: "container" } } },
    reach: "machine",
    auth: false,
    tls: [false, false],
  },
  {
    name: "a container for others",
    spec: { target: { single_node: { run_on: "container", container: { publish_address: "0.0.0.0" } } } },
    reach: "network",
    auth: true,
    tls: [true, false],
  },
  { name: "containers", spec: { target: { kind: "compose" } }, reach: "machine", auth: false, tls: [false, false] },
  {
    name: "containers for others",
    spec: { target: { kind: "compose", compose: { publish_address: "0.0.0.0" } } },
    reach: "network",
    auth: true,
    tls: [false, true],
  },
  {
    name: "containers for others without a load balancer, whose nodes are this machine's alone",
    spec: { load_balancer: { enabled: false }, target: { kind: "compose", compose: { publish_address: "0.0.0.0" } } },
    reach: "machine",
    auth: false,
    tls: [false, false],
  },
  { name: "Kubernetes", spec: { target: { kind: "kubernetes" } }, reach: "network", auth: true, tls: [false, true] },
  {
    name: "Kubernetes for its own pods",
    spec: { load_balancer: { service_type: "ClusterIP" }, target: { kind: "kubernetes" } },
    reach: "kubernetes",
    auth: true,
    tls: [false, false],
  },
  {
    name: "Kubernetes behind an Ingress, which ends TLS",
    spec: { load_balancer: { service_type: "ClusterIP" }, target: { kind: "kubernetes", kubernetes: { ingress } } },
    reach: "network",
    auth: true,
    tls: [false, false],
  },
]) {
  test(`${name}: exposed endpoints are secure by default`, () => {
    const { value, errors, warnings } = readClusterSpec({ name: "orders", system: "coordinator", ...spec });
    // Some cases set an address that the target ignores, to show that it exposes nothing.
    assert.deepEqual([errors, warnings.filter(({ rule }) => rule !== "no-effect")], [[], []]);
    assert.ok(value !== undefined);
    assert.deepEqual([getNetworkExposure(value), value.security.auth.enabled], [reach, auth]);
    assert.deepEqual([value.api.tls.enabled, value.loadBalancer.tls.enabled], tls);
  });
}

test("accepts options that depend on the secure defaults", () => {
  const api = { host: "10.0.0.5", tls_port: 9443 };
  const { value, errors } = readClusterSpec({ name: "orders", system: "coordinator", api });
  assert.deepEqual([errors, value?.api.tlsPort], [[], 9443]);
});

test("an insecure setup must be explicit and causes a warning", () => {
  const { value, warnings } = readClusterSpec({
    name: "orders",
    system: "coordinator",
    security: { auth: { enabled: false } },
    load_balancer: { tls: { enabled: false } },
    target: { kind: "compose", compose: { publish_address: "0.0.0.0" } },
  });
  assert.deepEqual([value?.security.auth.enabled, value?.loadBalancer.tls.enabled], [false, false]);
  assert.deepEqual(
    warnings.map(({ path, message }) => `${path}: ${message}`),
    [
      "security.auth.enabled: any client that can reach the API can read and write all data",
      "load_balancer.tls.enabled: credentials and data are sent to the API unencrypted",
    ],
  );
});

test("a node config warns about what it leaves unprotected", () => {
  const getWarnings = (config: object) =>
    readNodeConfig({ system: "coordinator", node: { id: "node-1" }, ...config }).warnings.map(({ message }) => message);
  assert.deepEqual(getWarnings({ api: { host: "10.0.0.5" } }), [
    "any client that can reach the API can read and write all data; its admin paths are closed",
    "credentials and data are sent to the API unencrypted",
  ]);
  assert.deepEqual(getWarnings({}), []);
});
