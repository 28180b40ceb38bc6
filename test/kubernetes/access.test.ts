/** Default access control of a cluster on real Kubernetes. */
import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { request } from "node:https";
import { isIP } from "node:net";
import { after, before, test } from "node:test";
import { promisify } from "node:util";
import { startKubernetes, type Kubernetes } from "../support/kubernetes/cluster.ts";
import { until } from "../support/until.ts";
import { clusterName, coordinators, KubernetesStack } from "./kubernetes-stack.ts";

const resources = new AsyncDisposableStack();
let kubernetes: Kubernetes;
let stack: KubernetesStack;

before(async () => {
  kubernetes = await startKubernetes({ nodes: 1 });
  resources.defer(() => kubernetes.stop());
  stack = await KubernetesStack.open(kubernetes, { members: 1 }, coordinators, {});
  resources.defer(() => stack.remove());
});

after(() => resources.disposeAsync());

async function output(name: string): Promise<string> {
  return String((await stack.stack.outputs())[name]?.value);
}

/** Sends a request as a client that trusts the stack's CA and uses the name in the cluster's certificate. */
async function status(path: string, headers: Record<string, string> = {}): Promise<number> {
  const { hostname: host } = new URL(await output("address"));
  assert.notEqual(isIP(host), 0, host);
  const servername = `${clusterName}-public.${clusterName}.svc`;
  const ca = await output("caCertificate");
  return new Promise((resolve, reject) => {
    const sent = request({ host, port: 443, servername, ca, path, headers, agent: false }, (response) => {
      response.resume().once("end", () => {
        resolve(response.statusCode ?? 0);
      });
    });
    sent.once("error", reject).end();
  });
}

test("clients need a credential and TLS, and a preview reports this", async () => {
  const preview = await stack.preview({});
  assert.match(preview, /LoadBalancer Service on coordinator-public:443 for other hosts: authentication required, TLS/);
  await stack.up();
  const authorization = `Bearer ${await output("adminToken")}`;
  assert.equal(await status("/api/v1/kv"), 401);
  assert.equal(await status("/api/v1/kv", { authorization }), 200);
  assert.equal(await status("/api/debug/raft_log", { authorization }), 200);
});

test("the tryIt command works unchanged", async () => {
  const line = (await output("tryIt")).replace("pulumi stack output caCertificate", 'printf %s "$CA"');
  const env = { ...process.env, CA: await output("caCertificate") };
  const { stdout } = await promisify(execFile)("bash", ["-c", line], { env });
  assert.match(stdout, /"status":"healthy"/);
});

test("nodes see the clients' real addresses", async () => {
  await status("/api/v1/kv", { "x-api-key": "a-key-that-nobody-has" });
  const rejection = await until("the refusal is in the audit log", 90_000, async () => {
    const log = await stack.kubectl("logs", `${clusterName}-1`);
    return log.split("\n").findLast((line) => line.includes('"outcome":"unauthorized"'));
  });
  const balancers = await stack.kubectl(
    "get",
    "pods",
    "--selector",
    "app.kubernetes.io/component=load-balancer",
    "--output",
    "jsonpath={.items[*].status.podIP}",
  );
  const { from } = JSON.parse(rejection) as { from: string };
  assert.ok(!balancers.split(" ").includes(from), `${from} is a load balancer`);
});

test("without a load balancer, three members form a cluster and serve TLS", async (t) => {
  const off = { enabled: false };
  const changes = {
    name: "orders",
    load_balancer: off,
    monitoring: { alerting_enabled: false },
    observability: { prometheus: off, alertmanager: off, grafana: off },
    target: { kubernetes: { scheduling: { spread: "preferred" } } },
  };
  const direct = await KubernetesStack.open(kubernetes, changes, { stack: "prod-us-west", cluster: "orders" }, {});
  t.after(() => direct.remove());
  await direct.up();
  await direct.allReady();
  const { tryIt, caCertificate } = await direct.stack.outputs();
  const line = String(tryIt?.value).replace("pulumi stack output caCertificate", 'printf %s "$CA"');
  assert.match(line, /https:/);
  const env = { ...process.env, CA: String(caCertificate?.value) };
  const { stdout } = await promisify(execFile)("bash", ["-c", line], { env });
  assert.match(stdout, /"status":"healthy"/);
});
