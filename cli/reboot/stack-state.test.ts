import assert from "node:assert/strict";
import { test } from "node:test";
import { findHostCluster } from "./stack-state.ts";

const parent = "urn:pulumi:prod::shop::quorumkit:hosts:HostCluster::orders";
const child = (type: string, outputs: object): object => ({ type: `quorumkit:${type}`, parent, outputs });

const member = { id: "orders-a", address: "https://10.0.0.1:8443", ssh: { host: "10.0.0.1", node: "/bin/node" } };
const hosts = [
  { name: "a", host: "10.0.0.1" },
  { name: "edge", host: "10.0.0.2", away: true },
];
const service = { cluster: "orders", serviceUser: "nginx", program: "nginx", files: {}, healthCheck: "true" };
const withoutNode = [
  child("host:HostPreflight", { cluster: "orders", hosts }),
  child("cluster:LeaderLast", { cluster: "orders", joinToken: "token", nodes: [member] }),
  child("host:ServiceUnit", { ...service, host: "10.0.0.2", name: "orders.load-balancer" }),
];

test("each host has its node and its services, and may be away", () => {
  const config = { system: "coordinator", node: { id: "orders-a" } };
  const resources = [...withoutNode, child("host:NodeUnit", { host: "10.0.0.1", config })];
  const found = findHostCluster({ deployment: { resources } }, undefined).hosts;
  assert.deepEqual(
    found.map(({ name, node, isMember, services, isAway }) => [name, node?.id, isMember, services.length, isAway]),
    [
      ["a", "orders-a", true, 0, false],
      ["edge", undefined, false, 1, true],
    ],
  );
});

test("a stack without hosts, or with a member whose unit is not recorded, is rejected", () => {
  assert.throws(() => findHostCluster({ deployment: {} }, undefined), /no deployed cluster with target.kind: hosts/);
  assert.throws(() => findHostCluster({ deployment: { resources: withoutNode } }, undefined), /deploying orders-a/);
});
