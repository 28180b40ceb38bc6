import assert from "node:assert/strict";
import { test } from "node:test";
import { p2pRuns } from "../implicit-values.ts";
import { readNodeConfig } from "../node-config.ts";
import { isSystemName, systemNames, systemPresets, systems } from "./systems.ts";

/** A fixed list, so that registering a workload does not break these tests. */
const sampleSystems = ["ollamamax", "coordinator", "grape", "maif"] as const;

test("systems keep their order, workload, metric prefix and metrics port", () => {
  assert.deepEqual(systemNames.slice(0, sampleSystems.length), sampleSystems);
  assert.deepEqual(
    sampleSystems.map((name) => [
      name,
      systems[name].workload,
      systems[name].metricPrefix,
      systems[name].ports.metrics,
    ]),
    [
      ["ollamamax", "inference", "ollama_", 9090],
      ["coordinator", "tasks", "coordinator_", 9090],
      ["grape", "vectors", "grape_", 9091],
      ["maif", "artifacts", "maif_", 9090],
    ],
  );
});

test("each system has its own data directory", () => {
  const directories = systemNames.map((name) => (systemPresets[name].storage as { data_dir: string }).data_dir);
  assert.equal(new Set(directories).size, systemNames.length);
});

test("isSystemName accepts only system names", () => {
  for (const name of systemNames) assert.ok(isSystemName(name));
  for (const value of ["Grape", "toString", "", undefined, 1]) assert.ok(!isSystemName(value));
});

test("libp2p runs in clusters that transfer models or files, or if the config enables it", () => {
  const runs = (system: string, overrides: Record<string, unknown> = {}) => {
    const peers = [
      { id: "b", host: "b" },
      { id: "c", host: "c" },
    ];
    const cluster = { peers, join_token: "a-join-token-of-a-test-0123456789" };
    const { value, errors } = readNodeConfig({ system, node: { id: "a" }, cluster, ...overrides });
    assert.ok(value !== undefined, JSON.stringify(errors));
    return p2pRuns(value);
  };
  assert.deepEqual(
    sampleSystems.map((system) => runs(system)),
    [true, false, false, true],
  );
  assert.equal(runs("ollamamax", { cluster: {} }), false);
  assert.equal(runs("ollamamax", { p2p: { enabled: false } }), false);
  assert.equal(runs("coordinator", { cluster: {}, p2p: { enabled: true } }), true);
  assert.equal(runs("coordinator", { p2p: { discovery: { port: 5001 } } }), true);
  const bootstrap = "/ip4/10.0.0.2/tcp/4001/p2p/12D3KooWEyoppNCUx8Yx66oV9fJnriXwCcXwDDUA2kj6vnc6iDEp";
  assert.equal(runs("coordinator", { p2p: { bootstrap_peers: [bootstrap] } }), true);
});
