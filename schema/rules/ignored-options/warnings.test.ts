import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterSpecSchema, readClusterArgs, readClusterSpec } from "../../cluster-spec.ts";
import { layer } from "../../kit/maps.ts";
import { wirePath } from "../../kit/naming.ts";
import { listOptions } from "../../kit/walk.ts";
import { threeRegions } from "../region-examples.ts";
import { ignoringModes } from "./all.ts";

type Values = Record<string, unknown>;

function listMessages(changes: Values): string[] {
  const { errors, warnings } = readClusterSpec(layer({ name: "orders", system: "coordinator" }, changes));
  assert.deepEqual(errors, []);
  return warnings.filter(({ rule }) => rule === "no-effect").map(({ message }) => message);
}

function listIgnored(changes: Values): string[] {
  return listMessages(changes).flatMap((message) => message.replace(/ ha(?:s|ve) no effect.*/, "").split(", "));
}

function standby(regions: readonly Values[] = [], changes: Values = {}): Values {
  return threeRegions("standby", regions, { members: undefined, ...changes });
}

const compose = { target: { kind: "compose" } };
const kubernetes = { target: { kind: "kubernetes" } };

test("the table names only existing options", () => {
  const paths = listOptions(clusterSpecSchema).flatMap(({ path }) => path.map((_, end) => path.slice(0, end + 1)));
  const declared = new Set(paths.map((path) => path.join(".")));
  const documented = new Set(paths.map((path) => wirePath(path).replaceAll(".[]", "[]")));
  for (const { options, except = [], because, fix } of ignoringModes) {
    for (const path of [...options, ...except]) assert.ok(declared.has(path), path);
    for (const [name] of `${because} ${fix}`.matchAll(/[a-z]\w+(?:(?:\[\])?\.\w+)+/g))
      assert.ok(documented.has(name), name);
  }
});

test("members in standby mode names the option that applies", () => {
  assert.deepEqual(listMessages(standby([], { members: 5 })), [
    "members has no effect, because each region has its own number of members in standby mode. Fix: remove it, or move it to regions.list[].members",
  ]);
  assert.deepEqual(listIgnored(standby([], { members: 1 })), ["members"]);
  assert.deepEqual(listIgnored(standby([{ members: 5 }])), []);
  assert.deepEqual(listIgnored(threeRegions("stretched", [{}, { members: 5 }])), ["regions.list[1].members"]);
});

test("a standby spec stays valid without the top-level members", () => {
  const changes = [
    { system: "maif", artifacts: { replication_factor: 3 } },
    { system: "grape", vectors: { replication_factor: 3 } },
    { consensus: { cluster_size: 3, client_port: 12_379, quota: "4Gi" } },
  ];
  for (const each of changes) assert.deepEqual(listIgnored(standby([], each)), []);
});

test("one warning lists all options that a mode ignores, without their values", () => {
  assert.deepEqual(listMessages({ backup: { retention: "60d", schedule: "0 3 * * *" } }), [
    "backup.schedule, backup.retention have no effect, because backups are disabled. Fix: remove them, or set backup.enabled to true",
  ]);
});

test("an option is reported once, for the broadest mode", () => {
  const [message = "", ...others] = listMessages({ inference: { hedging: { delay: "1s" } } });
  assert.match(message, /because the system is not ollamamax/);
  assert.deepEqual(others, []);
  // This one has the warning other-target.
  assert.deepEqual(listIgnored({ load_balancer: { hash_key: "client" } }), []);
});

test("defaults, the values of presets and disabled features give no warning", () => {
  assert.deepEqual(listIgnored({ backup: { retention: "30d" }, consensus: { election_timeout: "300ms" } }), []);
  assert.deepEqual(listIgnored({ preset: "production", fault_tolerance: { enabled: false } }), []);
  assert.deepEqual(listIgnored({ backup: { drill: { enabled: false } } }), []);
  const { value } = readClusterArgs({ name: "orders", system: "grape", preset: "production", ...kubernetes });
  assert.deepEqual(readClusterArgs(value).warnings, []);
});

test("a component's target takes the place of target.kind", () => {
  const args = { name: "orders", system: "coordinator", target: { compose: { keepData: false } } };
  assert.deepEqual(readClusterArgs(args, "compose").warnings, []);
  assert.equal(readClusterArgs(args, "kubernetes").warnings[0]?.path, "target.compose.keep_data");
});

/** The option, a spec that sets it, and the change that gives it an effect. */
const cases: [option: string, spec: Values, fix: Values][] = [
  [
    "tasks.max_queued",
    { system: "maif", tasks: { max_queued: 5, key_value: { max_watchers: 5 } } },
    { system: "coordinator" },
  ],
  [
    "target.single_node.systemd.host",
    { target: { single_node: { systemd: { host: "a.example.com" } } } },
    { target: { single_node: { run_on: "systemd" } } },
  ],
  ["storage.data_dir", { ...compose, storage: { data_dir: "/srv/orders" } }, { target: { kind: "local-cluster" } }],
  ["resources.limits.cpu", { ...kubernetes, resources: { limits: { cpu: "2" } } }, { members: 3, gateways: 1 }],
  [
    "gateways",
    { ...kubernetes, members: 3, gateways: 2, autoscaling: { enabled: true } },
    { autoscaling: { enabled: false } },
  ],
  ["regions.list", { regions: { list: [{ name: "west", role: "primary" }] } }, { system: "maif" }],
  [
    "load_balancer.hash_key",
    { ...compose, load_balancer: { hash_key: "client" } },
    { load_balancer: { strategy: "consistent_hash" } },
  ],
  [
    "observability.alerts.rules",
    {
      ...compose,
      monitoring: { alerting_enabled: false },
      observability: { alerts: { rules: [{ alert: "Down", expr: "up == 0" }] } },
    },
    { monitoring: { alerting_enabled: true } },
  ],
  ["consensus.quota", { consensus: { quota: "4Gi" } }, { members: 3 }],
  [
    "backup.storage.bucket",
    { backup: { enabled: true, storage: { bucket: "orders" } } },
    { backup: { storage: { type: "s3" } } },
  ],
  [
    "backup.storage.endpoint",
    { backup: { storage: { endpoint: "https://s3.example.com" } } },
    { restore: { from: "s3://orders/orders" } },
  ],
  ["p2p.discovery.dht.enabled", { system: "maif", p2p: { discovery: { dht: { enabled: true } } } }, { members: 3 }],
  [
    "fault_tolerance.self_healing.enable_failover",
    { fault_tolerance: { self_healing: { enabled: false, enable_failover: false } } },
    { fault_tolerance: { self_healing: { enabled: true } } },
  ],
  ["model_servers.gpus.count", { system: "ollamamax", model_servers: { gpus: { count: 1 } } }, compose],
  ["vectors.shards.count", { system: "grape", vectors: { shards: { count: 3 } } }, { members: 3 }],
  [
    "artifacts.public_repositories",
    { system: "maif", artifacts: { public_repositories: ["a/*"] } },
    { security: { auth: { enabled: true } } },
  ],
];

for (const [option, spec, fix] of cases) {
  test(`${option} warns only in a mode that ignores it`, () => {
    assert.deepEqual(listIgnored(spec), [option]);
    assert.deepEqual(listIgnored(layer(spec, fix)), []);
  });
}
