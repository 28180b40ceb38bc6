import assert from "node:assert/strict";
import { test } from "node:test";
import { describeKeys, selectKeptResources } from "./kept-keys.mjs";

const urn = (/** @type {string} */ name) => `urn:pulumi:dev::shop::type::${name}`;

/**
 * @param {{ keepData?: boolean, dependsOn?: string[], isRunning?: boolean }} options
 * @returns {import("./deletion.mjs").StateResource[]}
 */
function createState({ keepData = true, dependsOn = [], isRunning = true } = {}) {
  const child = (/** @type {string} */ name, /** @type {string} */ type, more = {}) => ({
    urn: urn(name),
    type: `quorumkit:${type}`,
    custom: true,
    parent: urn("orders"),
    provider: `${urn("provider")}::1`,
    ...more,
  });
  return [
    { urn: urn("provider"), type: "pulumi:providers:quorumkit", custom: true },
    { urn: urn("vm"), type: "aws:ec2/instance:Instance", custom: true },
    { urn: urn("orders"), type: "quorumkit:single-node:SingleNode" },
    child("place", "host:ClusterPlace"),
    child("token", "security:RandomToken"),
    child("identity", "cluster:ClusterIdentity", { dependencies: ["place", ...dependsOn].map(urn) }),
    ...(isRunning ? [child("process", "host:NodeProcess", { outputs: { keepData, dataDirectory: "/srv/data" } })] : []),
  ];
}

test("a cluster that keeps its data keeps its keys and its identity, also through a second stop", () => {
  const expected = new Set(["token", "identity", "provider", "orders", "place"].map(urn));
  assert.deepEqual(selectKeptResources(createState()), expected);
  assert.deepEqual(selectKeptResources(createState({ isRunning: false })), expected);
  assert.match(describeKeys(createState(), expected, false), /^\nThe state keeps the generated keys\.[^\n]*$/);
});

test("the keys are deleted with the data, or if they would keep a machine running, and the report says so", () => {
  for (const state of [createState({ keepData: false }), createState({ dependsOn: ["vm"] })]) {
    assert.deepEqual(selectKeptResources(state), new Set());
    assert.match(describeKeys(state, new Set(), false), /keys of orders were deleted/);
  }
});
