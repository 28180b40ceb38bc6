import assert from "node:assert/strict";
import { test } from "node:test";
import { implicitDefaults } from "./implicit-values.ts";
import { listChanges } from "./kit/changes.ts";
import { layer } from "./kit/maps.ts";
import { toWire } from "./kit/naming.ts";
import { type NodeConfig, nodeConfigSchema, readNodeConfig } from "./node-config.ts";

const file = {
  system: "coordinator",
  node: { id: "a" },
  cluster: { name: "orders", peers: ["b", "c"].map((id) => ({ id, host: id })), join_token: "j".repeat(32) },
  api: { tls: { enabled: true, cert_file: "/a.crt", key_file: "/a.key" } },
  security: { address_rate_limit: { requests_per_second: 10 } },
  storage: { data_dir: "/data/" },
};

function read(wire: unknown): NodeConfig {
  const { value, errors } = readNodeConfig(wire);
  return value ?? assert.fail(JSON.stringify(errors));
}

const before = read(file);

function withValue(option: string, value: unknown): NodeConfig {
  return layer(before, option.split(".").reduceRight((inner, key) => ({ [key]: inner }), value) as never) as NodeConfig;
}

/** For each option, its implicit value for that file and a different value. */
const values: Record<string, [unknown, unknown]> = {
  "node.name": ["a", "first"],
  "node.address": ["127.0.0.1", "a"],
  "api.tlsPort": [8443, 443],
  "p2p.enabled": [false, true],
  "p2p.identityFile": ["/data/p2p.key", "/p2p.key"],
  "p2p.discovery.dht.mode": ["server", "client"],
  "consensus.engine": ["etcd", "embedded"],
  "consensus.clientPort": [2379, 2479],
  "consensus.peerPort": [2380, 2480],
  "consensus.clusterSize": [3, 5],
  "storage.database.path": ["/data/store/store.sqlite", "/a.db"],
  "replication.minReplicas": [2, 1],
  "security.localAdmin": [true, false],
  "security.addressRateLimit.burstSize": [20, 10],
  "monitoring.metricsHost": ["127.0.0.1", "0.0.0.0"],
  "tasks.retention.failedTasks": ["7d", "30d"],
  "tasks.retention.maxFailedTasks": [100_000, 10],
  "artifacts.garbageCollection.undeleteWindow": ["12h", "7d"],
  "backup.keep.minimum": [3, 9],
  "backup.storage.path": ["/data-backups", "/backups"],
  "backup.storage.prefix": ["orders", "other"],
  "recovery.dir": ["/data/recovery", "/recovery"],
  "vectors.replicationFactor": [3, 2],
  "artifacts.replicationFactor": [3, 2],
  "artifacts.storage.directory": ["/data/artifacts", "/artifacts"],
};

test("three-to-one: setting every default explicitly is not a change", () => {
  assert.deepEqual(listChanges(nodeConfigSchema, before, read(toWire(nodeConfigSchema, before))), []);
});

test("three-to-one: setting or removing an implicit value is not a change, but any other value is", () => {
  assert.deepEqual(Object.keys(values), Object.keys(implicitDefaults));
  for (const [option, [implicit, other]] of Object.entries(values)) {
    assert.deepEqual(listChanges(nodeConfigSchema, before, withValue(option, implicit)), [], option);
    assert.deepEqual(listChanges(nodeConfigSchema, withValue(option, implicit), before), [], option);
    assert.equal(listChanges(nodeConfigSchema, before, withValue(option, other)).length, 1, option);
  }
});

test("a value derived from a changed option is not a separate change", () => {
  const changes = listChanges(nodeConfigSchema, before, withValue("storage.dataDir", "/other"));
  assert.deepEqual(
    changes.map(({ path }) => path),
    ["storage.data_dir"],
  );
});
