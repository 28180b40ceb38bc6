import assert from "node:assert/strict";
import { test } from "node:test";
import { planCompose } from "./spec.ts";

const smallest = { name: "orders", system: "coordinator", members: 3, target: { kind: "compose" } };

function getErrors(args: Record<string, unknown>): [string, string][] {
  return planCompose({ ...smallest, ...args }).errors.map(({ path, message }) => [path, message]);
}

test("each node has its own name, certificate, volume and host port", () => {
  const { value } = planCompose(smallest);
  assert.ok(value);
  const nodes = value.services.services.filter(({ kind }) => kind === "node");
  assert.deepEqual(
    nodes.map(({ name, volumes, ports }) => [name, volumes[0]?.name, ports.find(({ publish }) => publish)?.publish]),
    [1, 2, 3].map((number) => [
      `orders-${number}`,
      `orders-${number}-data`,
      { address: "127.0.0.1", port: 8079 + number, option: "target.compose.node_port" },
    ]),
  );
  const [first] = value.plan.nodes;
  assert.deepEqual(
    first?.config.cluster.peers.map(({ host, port }) => `${host}:${port}`),
    ["orders-2:8080", "orders-3:8080"],
  );
  assert.equal(first.config.p2p.tls.certFile, "/etc/quorumkit/node.crt");
  assert.deepEqual(
    nodes[0]?.files.map(({ directory, files }) => [directory, files.map(({ name }) => name)]),
    [["/etc/quorumkit", ["node.yaml", "admin-token", "join-token", "node.crt", "node.key", "ca.crt"]]],
  );
});

test("a single node has neither a join token nor certificates", () => {
  const { value } = planCompose({ ...smallest, members: 1 });
  const [node] = value?.services.services ?? [];
  assert.deepEqual(
    node?.files[0]?.files.map(({ name }) => name),
    ["node.yaml", "admin-token"],
  );
});

test("mounts user-provided certificates from their paths", () => {
  const tls = { enabled: true, certFile: "/srv/tls/a.crt", keyFile: "/srv/tls/a.key", caFile: "/srv/tls/ca.crt" };
  const { value, errors } = planCompose({ ...smallest, p2p: { tls } });
  assert.deepEqual(errors, []);
  const [node] = value?.services.services ?? [];
  assert.ok(node);
  assert.deepEqual(
    node.files[0]?.files.map(({ name }) => name),
    ["node.yaml", "admin-token", "join-token"],
  );
  assert.deepEqual(
    node.hostPaths,
    ["/srv/tls/a.crt", "/srv/tls/a.key", "/srv/tls/ca.crt"].map((path) => ({ host: path, path })),
  );
});

test("reports all unsupported options at once", () => {
  assert.deepEqual(
    getErrors({
      gateways: 1,
      storage: { walDir: "/wal" },
      target: { kind: "compose", compose: { dockerHost: "tcp://10.0.0.1:2375" } },
    }).map(([path]) => path),
    ["gateways", "target.compose.docker_host", "storage.wal_dir"],
  );
  assert.deepEqual(
    getErrors({ resources: { limits: { memory: "8 gigs" } } }).map(([path]) => path),
    ["resources.limits.memory"],
  );
});

test("a node writes only to its volume", () => {
  const outside = { artifacts: { storage: { directory: "/srv/artifacts" } }, recovery: { dir: "/srv/recovery" } };
  const { value, warnings } = planCompose({ ...smallest, system: "maif", ...outside });
  assert.ok(value, "the node runs without them");
  assert.deepEqual(
    warnings.map(({ path }) => path),
    ["artifacts.storage.directory", "recovery.dir"],
  );
});

test("rejects two services on the same host port", () => {
  const [problem] = getErrors({ target: { kind: "compose", compose: { nodePort: 9089 } } });
  assert.deepEqual(problem, [
    "observability.prometheus.port",
    "observability.prometheus.port publishes prometheus on host port 9090, which target.compose.node_port already uses for orders-2",
  ]);
});

test("nginx exposes its status to the exporter's network, which always has IPv4 addresses", () => {
  const allowed = (subnet: string) => {
    const { value } = planCompose({ ...smallest, target: { kind: "compose", compose: { subnet } } });
    const balancer = value?.services.services.find(({ kind }) => kind === "load-balancer");
    const content = balancer?.files.flatMap(({ files }) => files).find(({ name }) => name === "nginx.conf")?.content;
    return content !== undefined && "text" in content ? content.text.match(/(?<=^ *allow )[^;]+/gm) : undefined;
  };
  assert.deepEqual(allowed("10.77.0.0/24"), ["127.0.0.0/8", "10.77.0.0/24"]);
  assert.ok(allowed("fd00:1::/64")?.includes("172.16.0.0/12"));
});

test("all nodes back up to one volume, encrypted with a generated password", () => {
  const { value } = planCompose({ ...smallest, backup: { enabled: true } });
  const nodes = value?.services.services.filter(({ kind }) => kind === "node") ?? [];
  const backups = { name: "orders-backups", path: "/var/lib/quorumkit-backups", keep: true, backups: true };
  assert.deepEqual(
    nodes.map(({ volumes }) => volumes[1]),
    [backups, { ...backups, shared: true }, { ...backups, shared: true }],
  );
  for (const { files } of nodes) {
    assert.deepEqual(
      files[0]?.files.find(({ name }) => name === "backup-password"),
      { name: "backup-password", content: { from: "backup-password" } },
    );
  }
  const { passwordFile, path } = value?.plan.nodes[2]?.config.backup.storage ?? {};
  assert.deepEqual([passwordFile, path], ["/etc/quorumkit/backup-password", undefined]);
});

test("mounts a host backup folder writable, and needs no volume for a bucket", () => {
  const planned = (storage: object) => {
    const { value } = planCompose({ ...smallest, backup: { enabled: true, storage } });
    const node = value?.services.services[0];
    return [node?.writtenPaths, node?.volumes.map(({ name }) => name)];
  };
  assert.deepEqual(planned({ path: "/mnt/backups" }), [["/mnt/backups"], ["orders-1-data"]]);
  assert.deepEqual(planned({ type: "s3", bucket: "orders-backups" }), [undefined, ["orders-1-data"]]);
});

test("mounts the directories of backup copies, which replaces the containers in a rolling update", () => {
  const planNode = (more: object) => planCompose({ ...smallest, ...more }).value?.services.services[0];
  const copies = [
    { name: "nas", type: "filesystem", path: "/mnt/nas" },
    { name: "offsite", type: "s3", bucket: "orders-offsite" },
  ];
  const node = planNode({ backup: { enabled: true, copies } });
  assert.deepEqual(node?.writtenPaths, ["/mnt/nas"]);
  assert.notEqual(node.checksum, planNode({ backup: { enabled: true } })?.checksum);
  const clone = planNode({ backup: { copies }, restore: { from: "nas" } });
  assert.deepEqual([clone?.writtenPaths, clone?.hostPaths], [undefined, [{ host: "/mnt/nas/", path: "/mnt/nas" }]]);
});

test("rejects a user name that basic auth cannot represent if the UIs are proxied", () => {
  const observability = { grafana: { adminUser: "ops:admin" } };
  assert.deepEqual(getErrors({ observability }), []);
  const errors = getErrors({ observability, target: { kind: "compose", compose: { pagesAddress: "192.0.2.1" } } });
  assert.deepEqual(
    errors.map(([path]) => path),
    ["observability.grafana.admin_user"],
  );
});

test("omits each monitoring service that is disabled", () => {
  const off = { enabled: false };
  const listSupporting = (observability: object) =>
    planCompose({ ...smallest, members: 1, observability })
      .value?.services.services.map(({ name }) => name)
      .slice(1);
  assert.deepEqual(listSupporting({ alertmanager: off, nodeExporter: off }), [
    "load-balancer",
    "nginx-exporter",
    "prometheus",
    "grafana",
  ]);
  assert.deepEqual(listSupporting({ grafana: off, nginxExporter: off }), [
    "load-balancer",
    "node-exporter",
    "alertmanager",
    "prometheus",
  ]);
});
