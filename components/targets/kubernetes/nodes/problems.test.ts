import assert from "node:assert/strict";
import { test } from "node:test";
import { nodeProblems } from "./index.ts";
import { createSpec } from "./testing/layouts.ts";

const getMessages = (more: Readonly<Record<string, unknown>>, kubernetes: object = {}) =>
  nodeProblems(createSpec(more, kubernetes)).map(({ message }) => message);

test("a default cluster has no problems", () => {
  assert.deepEqual(getMessages({}), []);
  assert.deepEqual(getMessages({ autoscaling: { enabled: true } }), []);
});

test("rejects multi-member backups without a bucket, and backup folders outside the volume", () => {
  const backup = { enabled: true };
  assert.deepEqual(getMessages({ backup }), [
    'backup.storage.type must be s3 on Kubernetes, with a bucket, got "filesystem": any of the 3 members can become the leader and take backups, but a volume belongs to one pod; only a single member can use "filesystem"',
  ]);
  assert.deepEqual(getMessages({ members: 1, backup }), []);
  const copies = [{ name: "nas", type: "filesystem", path: "/mnt/nas" }];
  assert.deepEqual(getMessages({ members: 1, backup: { ...backup, copies } }), [
    'backup.copies[0].type must be s3 on Kubernetes, got "filesystem": a pod has no volume for a copy',
  ]);
  const elsewhere = { members: 1, backup: { ...backup, storage: { path: "/mnt/backups" } } };
  assert.deepEqual(getMessages(elsewhere), [
    'backup.storage.path must be /var/lib/quorumkit-backups (the pod\'s backup volume), a path under it, or no value, got "/mnt/backups"',
  ]);
});

test("rejects mounts without exactly one source, and overlapping mounts", () => {
  const mounts = [
    { directory: "/etc/a" },
    { secret: "one", config_map: "two", directory: "/etc/b" },
    { secret: "three", directory: "/etc/b/inner" },
    { secret: "four", directory: "/etc/quorumkit/tls" },
  ];
  assert.deepEqual(getMessages({}, { mounts }), [
    "target.kubernetes.mounts.0 must have either secret or config_map, got neither",
    "target.kubernetes.mounts.1 must have either secret or config_map, got both",
    'target.kubernetes.mounts.2.directory must be a directory that does not overlap another mount, got "/etc/b/inner": target.kubernetes.mounts.1 uses "/etc/b"',
    'target.kubernetes.mounts.3.directory must be a separate directory, for example /etc/mounted/four, got "/etc/quorumkit/tls": the node uses /etc/quorumkit/tls',
  ]);
});

test("requires a mount for files that options refer to", () => {
  const api = { tls: { enabled: true, cert_file: "/etc/orders/tls.crt", key_file: "/etc/orders/tls.key" } };
  const why = "mount the Secret or ConfigMap that contains the file";
  assert.deepEqual(getMessages({ api }), [
    `api.tls.cert_file must be in a directory listed in target.kubernetes.mounts, got "/etc/orders/tls.crt": ${why}`,
    `api.tls.key_file must be in a directory listed in target.kubernetes.mounts, got "/etc/orders/tls.key": ${why}`,
  ]);
  assert.deepEqual(getMessages({ api }, { mounts: [{ secret: "tls", directory: "/etc/orders" }] }), []);
});

test("requires writable paths to be on the node's volume", () => {
  assert.deepEqual(getMessages({ monitoring: { log_file: "/var/log/node.log" } }), [
    'monitoring.log_file must be a path under /var/lib/quorumkit (the pod\'s volume), or no value, got "/var/log/node.log"',
  ]);
  assert.deepEqual(getMessages({ monitoring: { log_file: "/var/lib/quorumkit/node.log" } }), []);
});

test("rejects CPU and memory settings that the kubelet controls", () => {
  const resources = { cpu: { affinity: "0-3" }, memory: { allocation: "hugepages" } };
  const why = "the kubelet controls this through its CPU, memory and topology managers";
  assert.deepEqual(getMessages({ resources }), [
    `resources.cpu.affinity must be unset on Kubernetes, got "0-3": ${why}`,
    `resources.memory.allocation must be default on Kubernetes, got "hugepages": ${why}`,
  ]);
});

test("rejects autoscaling to zero gateways", () => {
  const [problem] = nodeProblems(createSpec({ autoscaling: { enabled: true, min_gateways: 0 } }));
  assert.equal(problem?.path, "autoscaling.min_gateways");
  assert.equal(problem.want, "at least 1");
  assert.match(problem.message, /the 3 members \(quorum 2\) are set by the members option$/);
});

test("rejects more nodes than fit in a ConfigMap", () => {
  assert.deepEqual(getMessages({ autoscaling: { enabled: true, max_gateways: 40 } }), []);
  const [problem] = nodeProblems(createSpec({ autoscaling: { enabled: true, max_gateways: 100 } }));
  assert.equal(problem?.path, "autoscaling.max_gateways");
  assert.match(
    problem.message,
    /^autoscaling.max_gateways must be lower, got 100: the config of 103 nodes takes \d+ bytes/,
  );
});

test("rejects an external etcd", () => {
  const consensus = { mode: "external", endpoints: ["http://etcd:2379"] };
  assert.deepEqual(
    nodeProblems(createSpec({ consensus })).map(({ path, want }) => [path, want]),
    [["consensus.mode", "managed"]],
  );
});
