/** Setting an option explicitly to its effective value changes nothing, for every option and target. */
import assert from "node:assert/strict";
import { test } from "node:test";
import * as pulumi from "@pulumi/pulumi";
import { type ClusterSpec, layer, listChanges, nodeConfigSchema, readClusterArgs } from "@quorumkit/schema";
import { recordResources } from "../test/engine/mocks.ts";
import { ComposeCluster, KubernetesCluster, LocalCluster, planCluster, SingleNode } from "./index.ts";
import { rejectMigrations } from "./provider/node/reconcile-plan.ts";
import { stateDirectory } from "./resources/state-directory.ts";
import { planKubernetes } from "./targets/kubernetes/plan.ts";

type Args = Record<string, unknown>;

const home = stateDirectory("project", "stack", "orders");
const data = "/var/lib/quorumkit";
const inData = (directory: string) => ({
  p2p: { identityFile: `${directory}/p2p.key` },
  recovery: { dir: `${directory}/recovery` },
  artifacts: { storage: { directory: `${directory}/artifacts` } },
});
const alone = { consensus: { engine: "embedded", clusterSize: 1 }, replication: { minReplicas: 1 } };
const three = {
  consensus: { engine: "etcd", clientPort: 2379, peerPort: 2380, clusterSize: 3 },
  replication: { minReplicas: 2 },
  p2p: { discovery: { dht: { mode: "server" } } },
  backup: { storage: { prefix: "orders" } },
};

/** `chosen` contains the values that the kit derives for that target. */
const targets: Record<string, { type: new (name: string, args: never) => unknown; args: Args; chosen: Args }> = {
  "a process": {
    type: SingleNode,
    args: { backup: { enabled: true } },
    chosen: layer(alone, inData(`${home}/data`), {
      storage: { dataDir: `${home}/data` },
      backup: { storage: { path: `${home}/data-backups` } },
      monitoring: { metricsHost: "127.0.0.1" },
      security: { localAdmin: true },
    }),
  },
  "a container": {
    type: SingleNode,
    args: { target: { singleNode: { runOn: "container" } }, api: { tls: { enabled: true } } },
    chosen: layer(alone, inData(data), { api: { tlsPort: 8443 } }),
  },
  "a unit": {
    type: SingleNode,
    args: {
      target: { singleNode: { runOn: "systemd", systemd: { host: "orders.example.com" } } },
      storage: { dataDir: "/srv/orders" },
    },
    chosen: layer(alone, inData("/srv/orders"), { p2p: { enabled: false } }),
  },
  "a local cluster": {
    type: LocalCluster,
    args: { members: 3, target: { kind: "local-cluster" }, backup: { enabled: true } },
    chosen: layer(three, { backup: { storage: { path: `${home}/backups` } } }),
  },
  compose: {
    type: ComposeCluster,
    args: { system: "ollamamax", members: 3, target: { kind: "compose" } },
    chosen: layer(three, inData(data), { p2p: { enabled: true }, target: { compose: { pagesAddress: "127.0.0.1" } } }),
  },
  Kubernetes: {
    type: KubernetesCluster,
    args: { members: 3, preset: "staging", target: { kind: "kubernetes" } },
    chosen: layer(three, inData(data), { target: { kubernetes: { namespace: "orders" } } }),
  },
};

function parseSpec(args: Args): ClusterSpec {
  const { value, errors } = readClusterArgs(args);
  return value ?? assert.fail(JSON.stringify(errors));
}

for (const [title, { type, args: own, chosen }] of Object.entries(targets)) {
  const args = { name: "orders", system: "coordinator", ...own };
  const getResources = async (given: Args) => {
    const resources = await recordResources();
    new type("orders", given as never);
    await pulumi.runtime.disconnect();
    return Object.fromEntries(resources.map(({ name, inputs }) => [name, inputs]));
  };

  test(`three-to-one: no resource of ${title} changes if all defaults and derived values are set explicitly`, async () => {
    const before = await getResources(args);
    // For local processes, the target chooses the data directory.
    const placed = title === "a process" || title === "a local cluster" ? { storage: { dataDir: undefined } } : {};
    assert.deepEqual(await getResources(layer(parseSpec(args), placed, chosen)), before);
  });
}

const cluster = { name: "orders", system: "coordinator", target: { kind: "kubernetes" } };
const planFirstNode = (args: Args) => planCluster(parseSpec({ ...cluster, ...args })).nodes[0] ?? assert.fail();
const etcd = { consensus: { engine: "etcd" } };

test("three-to-one: only the peers of the remaining member change if the engine is set explicitly", () => {
  const before = planFirstNode({ members: 3 });
  const after = planFirstNode({ members: 1, ...etcd });
  assert.deepEqual(rejectMigrations(before.config, after.config), []);
  assert.deepEqual(
    listChanges(nodeConfigSchema, before.config, after.config).map(({ path }) => path),
    ["cluster.peers"],
  );
  assert.equal(after.coldChecksum, before.coldChecksum);
  const [many, one] = [3, 1].map((members) => {
    const objects = planKubernetes({ ...cluster, members, ...etcd }).value?.objects;
    return objects?.find(({ key }) => key === "config-cold") ?? assert.fail();
  });
  assert.deepEqual(one, many);
});

test("three-to-one: an engine or port that differs from the derived one is still a migration", () => {
  const getRejectedPaths = (before: Args, after: Args) =>
    rejectMigrations(planFirstNode(before).config, planFirstNode(after).config).map(({ path }) => path);
  assert.deepEqual(getRejectedPaths({ members: 3, ...etcd }, { members: 1 }), ["consensus.engine"]);
  assert.deepEqual(getRejectedPaths({ members: 1 }, { members: 3, ...etcd }), ["consensus.engine"]);
  assert.deepEqual(getRejectedPaths({ members: 1 }, { members: 1, ...etcd }), ["consensus.engine"]);
  assert.deepEqual(getRejectedPaths({ members: 3 }, { members: 3, consensus: { peerPort: 2390 } }), [
    "consensus.peer_port",
  ]);
});
