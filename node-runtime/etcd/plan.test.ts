/** Tests the mapping from the schema to etcd's config file. */
import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { parse } from "yaml";
import { testConfig } from "../node/testing/in-process-node.ts";
import { etcdConfigYaml, type EtcdStart, planEtcd } from "./plan.ts";

type Overrides = Readonly<Record<string, unknown>>;

const noStart: EtcdStart = { initialCluster: [], state: "existing" };
const files = { cert_file: "/tls/node.crt", key_file: "/tls/node.key", ca_file: "/tls/ca.crt" };

function renderConfig(overrides: Overrides, start = noStart): Record<string, unknown> {
  const plan = planEtcd(testConfig("/data", { consensus: { engine: "etcd" }, ...overrides }), start);
  return parse(etcdConfigYaml(plan)) as Record<string, unknown>;
}

test("renders the config for a node on loopback", () => {
  const consensus = { engine: "etcd", heartbeat_interval: "1s", election_timeout: "5s" };
  const initialCluster = [
    { name: "node-1", peerUrl: "http://127.0.0.1:2380" },
    { name: "node-2", peerUrl: "http://127.0.0.1:2480" },
  ];
  assert.deepEqual(renderConfig({ cluster: { name: "blue" }, consensus }, { initialCluster, state: "new" }), {
    name: "node-1",
    "data-dir": "/data/etcd",
    "listen-client-urls": "http://127.0.0.1:2379",
    "listen-peer-urls": "http://127.0.0.1:2380",
    "listen-client-http-urls": "unix://etcd-http.sock",
    "listen-metrics-urls": "unix://etcd-metrics.sock",
    "advertise-client-urls": "http://127.0.0.1:2379",
    "initial-advertise-peer-urls": "http://127.0.0.1:2380",
    "initial-cluster": "node-1=http://127.0.0.1:2380,node-2=http://127.0.0.1:2480",
    "initial-cluster-state": "new",
    "initial-cluster-token": "blue",
    "heartbeat-interval": 1000,
    "election-timeout": 5000,
    "pre-vote": true,
    "strict-reconfig-check": true,
    "snapshot-count": 1000,
    "snapshot-catchup-entries": 1365,
    "auto-compaction-mode": "revision",
    "auto-compaction-retention": "10000",
    "bootstrap-defrag-threshold-megabytes": 204,
    "quota-backend-bytes": 2 * 2 ** 30,
    "max-txn-ops": 128,
    "max-request-bytes": 1572864,
    "feature-gates": "InitialCorruptCheck=true,CompactHashCheck=true",
    "corrupt-check-time": 600e9,
    "compact-hash-check-time": 60e9,
    "watch-progress-notify-interval": 5e9,
    "enable-grpc-gateway": false,
    logger: "zap",
    "log-level": "warn",
    "log-outputs": ["stderr"],
  });
});

test("configures peer and client certificates for a node that others can reach", () => {
  const file = renderConfig({
    api: { host: "0.0.0.0" },
    security: { admin_token: "T6b1uJ0aVq8Zc3Xe", auth: { enabled: true } },
    node: { id: "node-1", address: "node-1.example" },
    p2p: { tls: { enabled: true, ...files, min_version: "TLSv1.3" } },
    storage: { wal_dir: "/fast" },
  });
  const transport = {
    "cert-file": "/tls/node.crt",
    "key-file": "/tls/node.key",
    "trusted-ca-file": "/tls/ca.crt",
    "client-cert-auth": true,
  };
  assert.deepEqual(file["client-transport-security"], transport);
  assert.deepEqual(file["peer-transport-security"], { ...transport, "skip-client-san-verification": false });
  assert.equal(file["tls-min-version"], "TLS1.3");
  assert.equal(file["listen-client-urls"], "https://0.0.0.0:2379");
  assert.equal(file["listen-peer-urls"], "https://0.0.0.0:2380");
  assert.equal(file["advertise-client-urls"], "https://node-1.example:2379");
  assert.equal(file["initial-advertise-peer-urls"], "https://node-1.example:2380");
  assert.equal(file["wal-dir"], "/fast/etcd");
});

test("writes every used option to the file", () => {
  const heartbeat = fc.integer({ min: 10, max: 1_000 });
  const options = fc.record({
    heartbeat,
    factor: fc.integer({ min: 5, max: 50 }),
    client: fc.integer({ min: 10_000, max: 30_000 }),
    peer: fc.integer({ min: 30_001, max: 65_535 }),
    snapshots: fc.integer({ min: 100, max: 1_000_000 }),
    more: fc.integer({ min: 0, max: 9_000_000 }),
    quota: fc.integer({ min: 64, max: 8 * 1024 }),
    cluster: fc.stringMatching(/^[a-z0-9]{1,20}$/),
  });
  fc.assert(
    fc.property(options, (value) => {
      const kept = Math.max(1_000, value.snapshots + value.more);
      const file = renderConfig({
        cluster: { name: value.cluster },
        consensus: {
          engine: "etcd",
          client_port: value.client,
          peer_port: value.peer,
          heartbeat_interval: `${value.heartbeat}ms`,
          election_timeout: `${value.heartbeat * value.factor}ms`,
          snapshot_threshold: value.snapshots,
          max_log_size: kept,
          quota: `${value.quota}Mi`,
        },
      });
      assert.equal(file["heartbeat-interval"], value.heartbeat);
      assert.equal(file["election-timeout"], value.heartbeat * value.factor);
      assert.equal(file["listen-client-urls"], `http://127.0.0.1:${value.client}`);
      assert.equal(file["listen-peer-urls"], `http://127.0.0.1:${value.peer}`);
      assert.equal(file["snapshot-count"], value.snapshots);
      const entries = Number(file["snapshot-catchup-entries"]);
      assert.ok(entries <= 500 || entries * 1.5 <= value.quota, "the log may take more memory than the quota");
      assert.equal(file["auto-compaction-retention"], String(kept));
      assert.equal(file["quota-backend-bytes"], value.quota * 2 ** 20);
      assert.equal(file["initial-cluster-token"], value.cluster);
    }),
  );
});

test("a large quota keeps more log entries in memory only if the memory limit allows it", () => {
  const entries = ["2Gi", "8Gi", "32Gi"].map((memory) => {
    const file = renderConfig({ consensus: { engine: "etcd", quota: "10Gi" }, resources: { limits: { memory } } });
    return file["snapshot-catchup-entries"];
  });
  assert.deepEqual(entries, [500, 1_365, 5_000]);
});

test("etcd does not hash a database that is large, or that can become large while it runs", () => {
  const plan = planEtcd(testConfig("/data", { consensus: { engine: "etcd", quota: "3Gi" } }), noStart);
  const render = (isLarge: boolean): unknown => parse(etcdConfigYaml(plan, { isLarge }));
  const gates = (initial: boolean) => `InitialCorruptCheck=${initial},CompactHashCheck=true`;
  assert.partialDeepStrictEqual(render(false), { "feature-gates": gates(true), "corrupt-check-time": 0 });
  assert.partialDeepStrictEqual(render(true), { "feature-gates": gates(false), "corrupt-check-time": 0 });
});

test("listens on loopback without certificates, regardless of api.host", () => {
  const security = { admin_token: "T6b1uJ0aVq8Zc3Xe", auth: { enabled: true } };
  const file = renderConfig({ api: { host: "0.0.0.0" }, security });
  assert.equal(file["listen-client-urls"], "http://127.0.0.1:2379");
  assert.equal(file["advertise-client-urls"], "http://127.0.0.1:2379");
  assert.equal(renderConfig({ api: { host: "::1" } })["listen-peer-urls"], "http://[::1]:2380");
});

test("rejects a config that leaves etcd exposed or unreachable, and names the option", () => {
  const security = { admin_token: "T6b1uJ0aVq8Zc3Xe", auth: { enabled: true } };
  const cases: [Overrides, EtcdStart, RegExp][] = [
    [
      { p2p: { tls: { enabled: true, ...files, ca_file: undefined, verify_peer: false } } },
      noStart,
      /p2p\.tls\.ca_file/,
    ],
    [{ p2p: { tls: { enabled: true, ...files, verify_peer: false } } }, noStart, /p2p\.tls\.verify_peer/],
    [{ api: { host: "0.0.0.0" }, security, p2p: { tls: { enabled: true, ...files } } }, noStart, /node\.address/],
    [{}, { initialCluster: [], state: "new" }, /do not include this node, node-1/],
    [{}, { initialCluster: [{ name: "node-1", peerUrl: "http://127.0.0.1:9" }], state: "new" }, /consensus\.peer_port/],
  ];
  for (const [overrides, start, message] of cases) {
    assert.throws(() => renderConfig(overrides, start), { code: "etcd-config-refused", message });
  }
});
