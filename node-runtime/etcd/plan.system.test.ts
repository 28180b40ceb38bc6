/** etcd silently ignores unknown keys, so these tests check that it recognises and parses every key. */
import assert from "node:assert/strict";
import { execFile, spawn } from "node:child_process";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { test } from "node:test";
import { promisify } from "node:util";
import { parse } from "yaml";
import { freePorts } from "../../test/support/ports.ts";
import { testConfig } from "../node/testing/in-process-node.ts";
import { locateEtcd } from "./binary.ts";
import { etcdConfigYaml, planEtcd } from "./plan.ts";
import { TestCa, testDirectory, testPlan } from "./testing/managed-etcd.ts";

test("etcd recognises every key in the config file", async () => {
  const { path } = await locateEtcd();
  const { stdout } = await promisify(execFile)(path, ["--help"]);
  const known = new Set([...stdout.matchAll(/^\s+--([a-z0-9-]+)/gm)].map(([, name]) => name));
  const tls = { enabled: true, cert_file: "/tls/node.crt", key_file: "/tls/node.key", ca_file: "/tls/ca.crt" };
  const config = testConfig("/data", { consensus: { engine: "etcd" }, p2p: { tls }, storage: { wal_dir: "/fast" } });
  const file = parse(etcdConfigYaml(planEtcd(config, { initialCluster: [], state: "existing" }))) as Record<
    string,
    unknown
  >;
  const keys = Object.keys(file).flatMap((key) => {
    const group = /^(client|peer)-transport-security$/.exec(key);
    if (group === null) return [key];
    const prefix = group[1] === "peer" ? "peer-" : "";
    return Object.keys(file[key] as object).map((inner) => `${prefix}${inner}`);
  });
  assert.deepEqual(
    keys.filter((key) => !known.has(key)),
    [],
  );
});

test("etcd parses the config file as intended", async (t) => {
  const directory = await testDirectory(t);
  const ca = await TestCa.create(join(directory, "certificates"));
  const plan = testPlan(directory, {
    ports: await freePorts(2),
    tls: await ca.issue("node-1"),
    storage: { wal_dir: join(directory, "log") },
    consensus: { snapshot_threshold: 1_234, max_log_size: 5_678, quota: "128Mi" },
  });
  const text = etcdConfigYaml(plan).replace("log-level: warn", "log-level: info");
  await writeFile(plan.configFile, text);
  const { path } = await locateEtcd();
  const child = spawn(path, ["--config-file", plan.configFile], {
    cwd: directory,
    stdio: ["ignore", "ignore", "pipe"],
  });
  const ended = new Promise((resolve) => child.once("exit", resolve));
  let effective: Record<string, unknown> | undefined;
  for await (const line of createInterface(child.stderr)) {
    const record = JSON.parse(line) as Record<string, unknown>;
    if (record["msg"] === "starting an etcd server") effective = record;
    if (record["msg"] === "serving client traffic securely") child.kill("SIGTERM");
  }
  await ended;
  assert.ok(effective !== undefined);
  const expected = {
    name: "node-1",
    "data-dir": plan.etcdDirectory,
    "wal-dir": join(directory, "log", "etcd"),
    "heartbeat-interval": "50ms",
    "election-timeout": "500ms",
    "snapshot-count": 1_234,
    "snapshot-catchup-entries": 500,
    "initial-advertise-peer-urls": [plan.peerUrl],
    "listen-peer-urls": [plan.peerUrl],
    "advertise-client-urls": [plan.clientUrl],
    "listen-client-urls": [plan.clientUrl],
    "listen-metrics-urls": ["unix://etcd-metrics.sock"],
    "initial-cluster": `node-1=${plan.peerUrl}`,
    "initial-cluster-state": "new",
    "initial-cluster-token": "test",
    "quota-backend-bytes": 128 * 2 ** 20,
    "max-request-bytes": 1_572_864,
    "pre-vote": true,
    "feature-gates": "CompactHashCheck=true,InitialCorruptCheck=true",
    "corrupt-check-time-interval": "10m0s",
    "auto-compaction-mode": "revision",
    "auto-compaction-retention": "5.678µs",
  };
  const read = Object.fromEntries(Object.keys(expected).map((key) => [key, effective[key]]));
  // etcd stores the revision count in a duration field.
  assert.ok(["5.678µs", 5.678e-6].includes(read["auto-compaction-retention"] as string));
  assert.deepEqual({ ...read, "auto-compaction-retention": "5.678µs" }, expected);
});
