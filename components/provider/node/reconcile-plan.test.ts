import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { configChecksum, type NodeConfig, readNodeConfig } from "@quorumkit/schema";
import {
  planReconcile,
  describeChange,
  describeReconcilePlan,
  type ObservedNode,
  rejectMigrations,
} from "./reconcile-plan.ts";

function createConfig(wire: Record<string, unknown> = {}): NodeConfig {
  const { value, errors } = readNodeConfig({ system: "coordinator", node: { id: "a" }, ...wire });
  assert.deepEqual(errors, []);
  assert.ok(value);
  return value;
}

const config = createConfig();
const hot = createConfig({ monitoring: { log_level: "debug" } });
const cold = createConfig({ api: { port: 8090 } });
const both = createConfig({ api: { port: 8090 }, monitoring: { log_level: "debug" } });

/** A node that runs `running` and whose config file contains `onDisk`. */
function observed(running: NodeConfig | undefined, onDisk: NodeConfig | undefined = running): ObservedNode {
  return {
    process: "running",
    configOnDisk: onDisk,
    response: running === undefined ? undefined : { checksum: configChecksum(running), ready: true, reasons: [] },
    runtime: "current",
  };
}

/** The same node, with sibling files that differ from the desired contents. */
function withFiles(observation: ObservedNode): ObservedNode {
  return { ...observation, changedFiles: ["node.crt", "node.key"] };
}

const gone: ObservedNode = { process: "gone", configOnDisk: config, response: undefined, runtime: "current" };

describe("planReconcile", () => {
  const cases: [string, NodeConfig | undefined, ObservedNode, NodeConfig, string[], string | undefined][] = [
    [
      "a new node",
      undefined,
      { ...gone, configOnDisk: undefined },
      config,
      ["write-config", "start"],
      "the node is not running",
    ],
    ["nothing to do", config, observed(config), config, [], undefined],
    ["a hot change", config, observed(config), hot, ["write-config", "reload"], undefined],
    ["other files", config, withFiles(observed(config)), config, ["write-files", "reload"], undefined],
    [
      "other files and a hot change",
      config,
      withFiles(observed(config)),
      hot,
      ["write-files", "write-config", "reload"],
      undefined,
    ],
    [
      "other files and a cold change",
      config,
      withFiles(observed(config)),
      cold,
      ["write-files", "write-config", "restart"],
      undefined,
    ],
    [
      "other files of a dead node",
      config,
      withFiles(gone),
      config,
      ["write-files", "start"],
      "the node is not running",
    ],
    ["a cold change", config, observed(config), cold, ["write-config", "restart"], undefined],
    ["hot and cold", config, observed(config), both, ["write-config", "restart"], undefined],
    ["a dead node", config, gone, config, ["start"], "the node is not running"],
    ["a dead node and a change", config, gone, hot, ["write-config", "start"], "the node is not running"],
    [
      "a node that hangs",
      config,
      observed(undefined, config),
      config,
      ["restart"],
      "the node is running but does not respond",
    ],
    ["a file changed by hand", config, observed(config, hot), config, ["write-config"], "the config file was changed"],
    [
      "a file that is gone",
      config,
      { ...observed(config), configOnDisk: undefined },
      config,
      ["write-config"],
      "the config file was changed",
    ],
    [
      "a reload by hand",
      config,
      observed(hot),
      config,
      ["write-config", "reload"],
      "the node is running a config that was changed outside Pulumi",
    ],
    [
      "a restart by hand",
      config,
      observed(cold),
      config,
      ["write-config", "restart"],
      "the node is running a config that was changed outside Pulumi",
    ],
    ["by hand what was wanted", config, observed(hot), hot, [], undefined],
    [
      "a third config",
      config,
      observed(cold, config),
      hot,
      ["write-config", "restart"],
      "the node is running a config that differs from the recorded one",
    ],
    [
      "the checksum of a different release",
      config,
      { ...observed(cold, config), runtime: "outdated" },
      config,
      ["restart"],
      "the node is running a different release, so its config cannot be compared",
    ],
    ["lost state", undefined, observed(config), config, [], undefined],
    [
      "lost state and a hot change",
      undefined,
      observed(config),
      hot,
      ["write-config", "reload"],
      "the node is running a config that was changed outside Pulumi",
    ],
    ["another runtime", config, { ...observed(config), runtime: "outdated" }, config, ["restart"], undefined],
    [
      "another runtime and a hot change",
      config,
      { ...observed(config), runtime: "outdated" },
      hot,
      ["write-config", "restart"],
      undefined,
    ],
  ];
  for (const [name, recorded, found, desired, steps, drift] of cases) {
    test(name, () => {
      const decision = planReconcile(recorded, found, desired);
      assert.deepEqual(decision.steps, steps);
      assert.equal(decision.drift, drift);
    });
  }
});

describe("describeReconcilePlan", () => {
  const lines = (recorded: NodeConfig, found: ObservedNode, desired: NodeConfig) =>
    describeReconcilePlan(planReconcile(recorded, found, desired), found);

  test("describes the effect of each option", () => {
    assert.deepEqual(lines(config, observed(config), hot), [
      'monitoring.log_level: hot, reloaded without a restart ("info" -> "debug")',
    ]);
    assert.deepEqual(lines(config, observed(config), both), [
      "api.port: rolling, restarts the node (8080 -> 8090)",
      'monitoring.log_level: hot, applied by the restart ("info" -> "debug")',
    ]);
    assert.deepEqual(lines(config, gone, hot), [
      'monitoring.log_level: hot, applied when the node starts ("info" -> "debug")',
      "the node is not running: it will be started",
    ]);
  });

  test("names files that are written, not their contents", () => {
    assert.deepEqual(lines(config, withFiles(observed(config)), config), [
      "node.crt, node.key: written next to the config file, reloaded without a restart",
    ]);
    assert.deepEqual(
      lines(config, withFiles(observed(config)), cold).at(-1),
      "node.crt, node.key: written next to the config file, applied by the restart",
    );
  });

  test("never shows a secret", () => {
    const secret = createConfig({ security: { admin_token: "x".repeat(40) } });
    const other = createConfig({ security: { admin_token: "y".repeat(40) } });
    assert.deepEqual(lines(secret, observed(secret), other), [
      "security.admin_token: hot, reloaded without a restart ((hidden) -> (hidden))",
    ]);
  });

  test("returns no lines if there is nothing to do", () => {
    assert.deepEqual(lines(config, observed(config), config), []);
  });

  test("names a new runtime", () => {
    assert.deepEqual(lines(config, { ...observed(config), runtime: "outdated" }, config), [
      "the node runtime has changed: restarts the node",
    ]);
  });
});

describe("rejectMigrations", () => {
  test("path-in-try-it: quotes the paths in the command that moves the data", () => {
    const [before, after] = ["/my data", "/d'été"].map((path) => createConfig({ storage: { data_dir: path } }));
    assert.ok(before && after);
    assert.ok(rejectMigrations(before, after)[0]?.reason.includes(`mv '/my data' '/d'\\''été';`));
  });

  test("accepts a change of a bucket that the backend filesystem does not use, even after a restore from it", () => {
    const maif = (storage: object) => createConfig({ system: "maif", artifacts: { storage } });
    const s3 = { bucket: "source", prefix: "maif/" };
    const getPaths = (before: NodeConfig, after: NodeConfig) => rejectMigrations(before, after).map(({ path }) => path);
    const restored = { ...maif({ s3 }), restore: { from: "/backups" } } as NodeConfig;
    assert.deepEqual(getPaths(maif({ s3 }), maif({})), []);
    assert.deepEqual(getPaths(restored, maif({})), []);
    const inBucket = maif({ backend: "s3", s3 });
    assert.deepEqual(getPaths(maif({ s3 }), inBucket), ["artifacts.storage.backend"]);
    assert.deepEqual(getPaths(inBucket, maif({ backend: "s3", s3: { ...s3, bucket: "other" } })), [
      "artifacts.storage.s3.bucket",
    ]);
  });

  test("names the procedure", () => {
    const moved = createConfig({ storage: { data_dir: "/data" } });
    assert.deepEqual(rejectMigrations(config, moved), [
      {
        path: "storage.data_dir",
        reason:
          `storage.data_dir cannot change from "${config.storage.dataDir}" to "/data" in place (migrate): the existing data depends on the old value. ` +
          `Revert the change. To apply it, move the data to a new stack (docs/move.md), or: 1. pulumi destroy (keeps the data unless keep_data is false); 2. mv ${config.storage.dataDir} /data; 3. pulumi up.`,
      },
    ]);
  });

  test("names an engine that would change with the number of nodes", () => {
    const peers = [2, 3].map((number) => ({ id: `n${number}`, host: "127.0.0.1", port: 8080 + number }));
    const multiNode = (engine: Record<string, string> = {}) =>
      createConfig({ cluster: { peers, join_token: "t".repeat(40) }, consensus: engine });
    const singleNode = (engine: Record<string, string> = {}) =>
      createConfig({ cluster: { join_token: "t".repeat(40) }, consensus: engine });
    const [grown] = rejectMigrations(singleNode(), multiNode());
    assert.equal(grown?.path, "consensus.engine");
    assert.match(grown.reason, /number of nodes would change consensus\.engine from embedded to etcd.*docs\/move\.md/);
    assert.match(rejectMigrations(multiNode(), singleNode())[0]?.reason ?? "", /Set consensus\.engine to etcd/);
    assert.deepEqual(rejectMigrations(singleNode({ engine: "etcd" }), multiNode({ engine: "etcd" })), []);
    assert.deepEqual(rejectMigrations(multiNode(), singleNode({ engine: "etcd" })), []);
    assert.equal(rejectMigrations(singleNode(), singleNode({ engine: "etcd" }))[0]?.path, "consensus.engine");
  });

  test("accepts the growth of a system that moves its data, but not the way back", () => {
    const peers = [2, 3].map((number) => ({ id: `n${number}`, host: "127.0.0.1", port: 8080 + number }));
    const one = createConfig({ system: "grape" });
    const cluster = { peers, join_token: "t".repeat(40) };
    const three = createConfig({ system: "grape", cluster, consensus: { peer_port: 7000 } });
    assert.deepEqual(rejectMigrations(one, three), []);
    assert.equal(rejectMigrations(three, one)[0]?.path, "consensus.engine");
  });

  test("accepts all other changes", () => {
    assert.deepEqual(rejectMigrations(config, both), []);
  });
});

const list = (...items: Record<string, unknown>[]) => JSON.stringify(items);
const [a, b, c] = ["a", "b", "c"].map((id) => ({ id, port: 1 }));

test("shows values and truncates long ones", () => {
  assert.equal(describeChange({ before: '"info"', after: '"debug"' }), '"info" -> "debug"');
  assert.equal(describeChange({ before: "unset", after: "x".repeat(500) }), `unset -> ${"x".repeat(119)}…`);
  assert.equal(describeChange({ before: '["a"]', after: "[]" }), '["a"] -> []');
  assert.equal(describeChange({ before: "(hidden)", after: "(hidden)" }), "(hidden) -> (hidden)");
});

test("lists the added, dropped and changed items of a list with IDs", () => {
  assert.ok(a && b && c);
  assert.equal(describeChange({ before: list(a, b), after: list(b, c) }), "adds c; removes a");
  assert.equal(describeChange({ before: list(), after: list(b, c) }), "adds b, c");
  assert.equal(describeChange({ before: list(a, b), after: list(a, { ...b, port: 2 }) }), "changes b");
  assert.equal(describeChange({ before: list(a, b), after: list(b, a) }), "reordered");
});
