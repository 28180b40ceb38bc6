/** Uses the resources that the components really register, so that a change to them cannot go unnoticed. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { ComposeCluster, KubernetesCluster, LocalCluster, SingleNode } from "../../components/index.ts";
import { handlers } from "../../components/provider/registry.ts";
import { recordResources } from "../../test/engine/mocks.ts";
import { readList } from "../testing/resource-list/files.ts";
import { storedData } from "./stored-data.mjs";

const signature = "4dabf18193072939515e22adb298388d";
const secret = (value: unknown) => ({ [signature]: "secret", plaintext: JSON.stringify(value) });

/** Mocks have a secret's `value` where an export has its `plaintext`. */
function asExported(inputs: object): Record<string, unknown> {
  const replace = (_key: string, value: unknown) =>
    typeof value === "object" && value !== null && signature in value && "value" in value ? secret(value.value) : value;
  return JSON.parse(JSON.stringify(inputs), replace) as Record<string, unknown>;
}

async function listStoredData(create: () => unknown): Promise<string[]> {
  const resources = await recordResources();
  create();
  await pulumi.runtime.disconnect();
  const data = resources.flatMap(({ type, inputs }) => storedData({ type, inputs: asExported(inputs) }) ?? []);
  return [...new Set(data.map(({ onDelete, location }) => `${onDelete}: ${location}`))].sort();
}

const off = { enabled: false };
const orders = { name: "orders", system: "coordinator", backup: { enabled: true } } as const;
const bare = {
  ...orders,
  loadBalancer: off,
  observability: { prometheus: off, alertmanager: off, grafana: off, nodeExporter: off, nginxExporter: off },
};

test("every resource type of the provider and of the cluster components is known", async () => {
  const listed = JSON.stringify(await readList()).matchAll(/\$([^$"]+?)::/g);
  const types = new Set([...handlers.keys(), ...[...listed].map(([, type = ""]) => type)]);
  assert.ok(types.has("kubernetes:apps/v1:StatefulSet"));
  const unknown = [...types].filter((type) => !type.startsWith("pulumi:") && storedData({ type }) === undefined);
  assert.deepEqual(unknown, []);
  assert.equal(storedData({ type: "aws:rds/instance:Instance" }), undefined);
});

for (const [keepData, outcome] of [
  [true, "kept"],
  [false, "deleted"],
] as const) {
  test(`a systemd unit with keep_data: ${keepData}`, async () => {
    const singleNode = { runOn: "systemd", systemd: { host: "db.example.com" }, keepData } as const;
    const args = { ...orders, storage: { dataDir: "/srv/orders" }, target: { singleNode } };
    assert.deepEqual(
      await listStoredData(() => new SingleNode("orders", args)),
      [`${outcome}: /srv/orders on db.example.com`, "kept: /srv/orders-backups on db.example.com (backups)"].sort(),
    );
  });

  test(`Kubernetes with keep_data: ${keepData}`, async () => {
    const backup = { enabled: true, storage: { type: "s3", bucket: "archive" } } as const;
    const target = { kind: "kubernetes", kubernetes: { keepData } } as const;
    const args = { ...bare, members: 3, backup, target, discovered: { operator: false, certManager: false } };
    // The namespace is kept by retainOnDelete, which is not an input.
    assert.deepEqual(
      await listStoredData(() => new KubernetesCluster("orders", args)),
      [
        "deleted: Kubernetes namespace orders, with everything in it",
        `${outcome}: the PersistentVolumeClaims of StatefulSet orders/orders`,
        "kept: S3 bucket archive (backups)",
      ].sort(),
    );
  });
}

test("members of a local cluster have a directory each, and share the backups", async () => {
  const target = { kind: "local-cluster", localCluster: { keepData: false } } as const;
  const data = await listStoredData(() => new LocalCluster("orders", { ...orders, members: 3, target }));
  assert.deepEqual(
    data.map((line) => line.replace(/\/.*\/orders\//, "")),
    [1, 2, 3].map((index) => `deleted: orders-${index}/data`).concat("kept: backups (backups)"),
  );
});

test("backups of containers are in a volume, unless the spec names a directory of the host", async () => {
  const compose = (backup: object) => () =>
    new ComposeCluster("orders", { ...bare, members: 1, backup, target: { kind: "compose" } });
  const container = () => new SingleNode("orders", { ...orders, target: { singleNode: { runOn: "container" } } });
  const volume = (name: string) => `deleted: Docker volume stack-${name}`;
  assert.deepEqual(await listStoredData(container), [volume("orders-1-backups"), volume("orders-1-data")]);
  assert.deepEqual(await listStoredData(compose({ enabled: true })), [
    volume("orders-1-data"),
    volume("orders-backups"),
  ]);
  assert.deepEqual(await listStoredData(compose({ enabled: true, storage: { path: "/mnt/backups" } })), [
    volume("orders-1-data"),
    "kept: /mnt/backups (backups)",
  ]);
});

test("a secret decides the outcome, but is not shown", () => {
  const inputs = { keepData: secret(false), config: secret({ storage: { data_dir: "/srv/hidden" } }) };
  const [data] = storedData({ type: "quorumkit:host:NodeProcess", inputs }) ?? [];
  assert.deepEqual([data?.onDelete, data?.location], ["deleted", "[secret]"]);
});

test("the outcome is unknown if the deciding property is unreadable", () => {
  for (const unreadable of [{ [signature]: "secret", ciphertext: "v1:..." }, "[secret]"]) {
    const outcomes = [
      { type: "quorumkit:host:NodeProcess", inputs: { keepData: unreadable } },
      { type: "kubernetes:apps/v1:StatefulSet", inputs: { spec: unreadable } },
    ].map((resource) => storedData(resource)?.[0]?.onDelete);
    assert.deepEqual(outcomes, ["unknown", "unknown"]);
  }
});
