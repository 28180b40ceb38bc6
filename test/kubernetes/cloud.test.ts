/** A single cluster with the settings for EKS, behind enforced network policies. No NLB or VPC CNI takes part. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { type Kubernetes, startKubernetes } from "../support/kubernetes/cluster.ts";
import { podImage } from "../support/kubernetes/containerd.ts";
import { until } from "../support/until.ts";
import { startWebhook, type Webhook } from "../support/webhook.ts";
import { clusterName, KubernetesStack } from "./kubernetes-stack.ts";
import { findReachable } from "./probe-pods.ts";

const resources = new AsyncDisposableStack();
let kubernetes: Kubernetes;
let stack: KubernetesStack;
let onCall: Webhook;
let watchdog: Webhook;
let unlisted: Webhook;

const serviceReceiver = "http://hook.default.svc/";

before(async () => {
  kubernetes = await startKubernetes({ nodes: 1 });
  resources.defer(() => kubernetes.stop());
  const start = async () => resources.adopt(await startWebhook(kubernetes.hostAddress), ({ stop }) => stop());
  onCall = await start();
  watchdog = await start();
  unlisted = await start();
  const metadata = { name: "hook", namespace: "default", labels: { app: "hook" } };
  const container = { name: "hook", image: podImage, imagePullPolicy: "Never", args: ["serve", ":8080", "/data/file"] };
  const volumeMounts = [{ name: "data", mountPath: "/data" }];
  await kubernetes.apply([
    {
      apiVersion: "v1",
      kind: "Pod",
      metadata,
      spec: { containers: [{ ...container, volumeMounts }], volumes: [{ name: "data" }] },
    },
    {
      apiVersion: "v1",
      kind: "Service",
      metadata,
      spec: { selector: metadata.labels, ports: [{ port: 80, targetPort: 8080 }] },
    },
  ]);
  const receivers = [
    { name: "on-call", url: onCall.url },
    { name: "service", url: serviceReceiver, severities: ["info"] },
  ];
  stack = await KubernetesStack.open(kubernetes, {
    members: 1,
    backup: { enabled: true, storage: { type: "filesystem" } },
    observability: {
      grafana: { enabled: false },
      alertmanager: { receivers, watchdog_url: watchdog.url, group_wait: "1s" },
    },
    target: {
      kubernetes: {
        cloud: "aws",
        exposure: "public",
        storage_class: "standard",
        balancers: 1,
        admission_policy: false,
        network_policies: { client_networks: ["192.0.2.0/24"] },
      },
    },
  });
  resources.defer(() => stack.remove());
  await stack.up();
});

after(() => resources.disposeAsync());

function inAlertmanager(...command: string[]) {
  return kubernetes.tryKubectl(["exec", "--namespace", clusterName, `${clusterName}-alertmanager-0`, "--", ...command]);
}

test("alerts reach their receivers without egress_networks, and other ports of that host stay blocked", async () => {
  const added = await inAlertmanager(
    "amtool",
    "--alertmanager.url=http://127.0.0.1:9093",
    "alert",
    "add",
    "Drill",
    "severity=critical",
  );
  assert.equal(added.code, 0, added.stderr);
  const received = ({ alerts }: Webhook, name: string) => alerts.find(({ labels }) => labels["alertname"] === name);
  await until("the receiver has the alert", 180_000, () => Promise.resolve(received(onCall, "Drill")));
  await until("the dead man's switch is called", 540_000, () => Promise.resolve(received(watchdog, "Watchdog")));
  const post = (url: string) =>
    inAlertmanager("busybox", "timeout", "5", "wget", "-O-", '--post-data={"alerts":[]}', url);
  assert.equal((await post(onCall.url)).code, 0);
  assert.notEqual((await post(unlisted.url)).code, 0);
});

test("Alertmanager reaches a Service that forwards to a different port", async () => {
  const { code, stderr } = await inAlertmanager("busybox", "timeout", "10", "wget", "-O-", serviceReceiver);
  assert.equal(code, 0, stderr);
});

test("an address that is not a client reaches only the health check port, which serves nothing", async () => {
  const address = await stack.kubectl(
    "get",
    "pods",
    "--selector",
    "app.kubernetes.io/component=load-balancer",
    "--output",
    "jsonpath={.items[0].status.podIP}",
  );
  const urls = { api: `http://${address}/health`, check: `http://${address}:8088/stub_status` };
  assert.deepEqual(await findReachable(kubernetes, urls), ["check"]);
  // The API server proxies this request, so it comes from the control plane.
  const status = await kubernetes.tryKubectl([
    "get",
    "--raw",
    `/api/v1/namespaces/${clusterName}/pods/${(await stack.pods("load-balancer"))[0]?.name}:8088/proxy/stub_status`,
  ]);
  assert.match(status.stderr, /forbidden/i);
});

test("the backup job reaches the nodes through their Service", async () => {
  await stack.kubectl("create", "job", "backup-now", `--from=cronjob/${clusterName}-backup`);
  await stack.kubectl("wait", "job/backup-now", "--for=condition=Complete", "--timeout=120s");
});

test("the preview rejects another cloud", async () => {
  await stack.write({ target: { kubernetes: { cloud: "azure" } } });
  await assert.rejects(stack.stack.preview(), /cannot change from aws to azure/);
});
