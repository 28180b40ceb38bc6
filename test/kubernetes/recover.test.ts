/** Runs the documented `quorumkit recover` commands on Kubernetes. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import type { KubernetesClient } from "../support/kubernetes/client.ts";
import { provideKubernetes } from "../support/kubernetes/shared.ts";
import { RecoverScenario } from "../support/recover-scenario.ts";
import { startS3Server } from "../support/versitygw.ts";
import { KubernetesStack } from "./kubernetes-stack.ts";

const resources = new AsyncDisposableStack();
let kubernetes: KubernetesClient;
let stack: KubernetesStack;
let scenario: RecoverScenario;
let address: string;

before(async () => {
  kubernetes = await provideKubernetes();
  resources.defer(() => kubernetes.stop());
  const buckets = await startS3Server({ host: kubernetes.hostAddress });
  resources.defer(() => buckets.stop());
  await buckets.createBucket("backups");
  const { accessKeyId, secretAccessKey } = buckets.owner;
  const storage = { endpoint: buckets.url, access_key_id: accessKeyId, secret_access_key: secretAccessKey };
  const off = { enabled: false };
  const changes = {
    name: "orders",
    load_balancer: off,
    api: { tls: off },
    monitoring: { alerting_enabled: false },
    backup: { enabled: true, storage: { bucket: "backups", ...storage } },
    observability: { prometheus: off, alertmanager: off, grafana: off },
    target: { kubernetes: { scheduling: { spread: "preferred" }, network_policies: { egress_networks: [] } } },
  };
  stack = await KubernetesStack.open(kubernetes, changes, { stack: "prod-us-west", cluster: "orders" });
  resources.defer(() => stack.remove());
  await stack.up();
  address = await stack.address();
  scenario = await RecoverScenario.create(stack.stack);
  await scenario.writeKeys(address, 50);
});

after(() => resources.disposeAsync());

async function assertServesAllKeys(): Promise<void> {
  await stack.allReady();
  await scenario.assertAllKeys(address);
}

test("a healthy cluster passes the diagnosis, and quorum recovery rejects it", async (t) => {
  assert.match(await scenario.runPageCommands(t, "runbooks/procedures/README.md"), /orders is healthy/);
  await scenario.assertRejectsHealthyCluster();
});

test("after two members lose their volumes, the documented commands restore every key", async (t) => {
  await stack.kubectl("delete", "persistentvolumeclaim", "data-orders-1", "data-orders-2", "--wait=false");
  await stack.kubectl("delete", "pod", "orders-1", "orders-2", "--grace-period=1");

  await scenario.killAt("Creating a single-member cluster", "quorum", "--yes");
  assert.match(await scenario.runPageCommands(t, "runbooks/procedures/quorum-lost.md"), /from the data of orders-3/);
  await assertServesAllKeys();
  await scenario.assertNoDrift();
});

test("Pulumi can still change the number of replicas", async () => {
  // The preview is a server-side dry run, which fails if another field manager owns spec.replicas.
  assert.match(await stack.preview({ members: 5 }), /replicas\s*: 3 => 5|StatefulSet: \(update\)/);
  await stack.write();
});

test("a member is replaced while the other pods keep running", async (t) => {
  const [first, second] = await stack.uids();
  await scenario.runPageCommands(t, "runbooks/procedures/replace-node.md");
  await assertServesAllKeys();
  assert.deepEqual((await stack.uids()).slice(0, 2), [first, second]);
});

test("exec backs up through a running member and restores from S3 into a stopped one", async (t) => {
  assert.match(
    await scenario.runPageCommands(t, "recovery.md"),
    /Keep the single-member cluster that orders-1 already has/,
  );
  await assertServesAllKeys();
  await scenario.assertNoDrift();
});
