import assert from "node:assert/strict";
import { test } from "node:test";
import { readClusterSpec, readNodeConfig } from "../index.ts";
import { layer } from "../kit/maps.ts";
import { createDatasetRules, createSingleMemberRules } from "../rules/datasets.ts";
import { hasReplicatedData, type WorkloadData } from "./data.ts";
import { keyspaces, workloads } from "./index.ts";

const noData: WorkloadData = { keyspaces: [], datasets: [], drillOptions: {} };

/** The node's own key prefixes and directories. */
const reservedPrefixes = /^(kv|node|cluster|backups|fault-tolerance|regions|quotas|logins)\//;
const reservedDirectories = /^(store|etcd|import|recovery|restoring-.*)$/;

test("keyspaces are named after their workload and do not overlap", () => {
  for (const { name, data } of workloads) {
    for (const keyspace of data.keyspaces) {
      assert.ok(keyspace.prefix.startsWith(`${name}/`), keyspace.prefix);
      assert.doesNotMatch(keyspace.prefix, reservedPrefixes);
      assert.deepEqual(
        keyspaces.filter(({ prefix }) => prefix.startsWith(keyspace.prefix)),
        [keyspace],
      );
    }
  }
});

test("each dataset has its own directory", () => {
  for (const { data } of workloads) {
    const names = data.datasets.map(({ name }) => name);
    assert.equal(new Set(names).size, names.length);
    for (const name of names) {
      assert.match(name, /^[a-z][a-z0-9-]*$/);
      assert.doesNotMatch(name, reservedDirectories);
    }
  }
});

test("every volume is declared as a dataset, so that its backup policy is explicit", () => {
  for (const { data, volumes = [], engine } of workloads) {
    for (const volume of [...volumes, ...(engine?.volumes ?? [])]) {
      assert.ok(
        data.datasets.some(({ name }) => name === volume.name),
        volume.name,
      );
    }
  }
});

test("a replicated dataset rules out standby regions for its own system", () => {
  const data: WorkloadData = {
    ...noData,
    datasets: [{ name: "blobs", kind: "primary", backup: true, replication: "standby" }],
  };
  assert.ok(hasReplicatedData(data));
  const {
    cluster: [clusterRule],
    node: [nodeRule],
  } = createDatasetRules("maif", data);
  assert.ok(clusterRule !== undefined && nodeRule !== undefined);
  const spec = readClusterSpec(layer({ name: "orders" }, clusterRule.counterexample, { system: "coordinator" })).value;
  const config = readNodeConfig({ node: { id: "n1" }, ...nodeRule.counterexample, system: "coordinator" }).value;
  assert.ok(spec !== undefined && config !== undefined);
  assert.deepEqual([...clusterRule.check(spec), ...nodeRule.check(config)], []);
  assert.deepEqual(clusterRule.check({ ...spec, system: "maif", regions: { ...spec.regions, mode: undefined } }), []);
  const violations = [
    ...clusterRule.check({ ...spec, system: "maif" }),
    ...nodeRule.check({ ...config, system: "maif" }),
  ];
  assert.deepEqual(
    violations.map(({ path }) => path),
    ["regions.mode", "multiRegion.mode"],
  );
  assert.match(violations[0]?.message ?? "", /its files \(blobs\) are not replicated between regions/);
  assert.deepEqual(createDatasetRules("maif", noData), { cluster: [], node: [] });
});

test("a backed-up dataset rules out several members, unless the workload copies it to all of them", () => {
  const dataset = { name: "blobs", kind: "primary", backup: true, replication: "regional" } as const;
  const spec = readClusterSpec({ name: "orders", system: "coordinator" }).value ?? assert.fail("the spec is invalid");
  const check = (declared: WorkloadData["datasets"][number], members: number, system = "coordinator") =>
    createSingleMemberRules(system, { ...noData, datasets: [declared] })
      .flatMap((rule) => rule.check({ ...spec, members }))
      .map(({ path }) => path);
  assert.deepEqual(check(dataset, 3), ["members"]);
  assert.deepEqual(check(dataset, 1), []);
  assert.deepEqual(check(dataset, 3, "maif"), []);
  assert.deepEqual(check({ ...dataset, managed: true }, 3), []);
  assert.deepEqual(check({ ...dataset, backup: false }, 3), []);
});
