/** The full lifecycle of the prod-us-west stack on real Kubernetes. */
import assert from "node:assert/strict";
import { readdirSync } from "node:fs";
import { after, before, test } from "node:test";
import { configArguments } from "../../components/targets/kubernetes/nodes/container.ts";
import { postJson, readValue } from "../support/under-load.ts";
import { startKubernetes, type Kubernetes } from "../support/kubernetes/cluster.ts";
import type { Changes } from "../support/pulumi-project.ts";
import { timed, until } from "../support/until.ts";
import { startS3Server, type S3Server } from "../support/versitygw.ts";
import { clusterName, KubernetesStack, memberNames } from "./kubernetes-stack.ts";
import { findReachable } from "./probe-pods.ts";

const resources = new AsyncDisposableStack();
let kubernetes: Kubernetes;
let stack: KubernetesStack;
let address: string;
let buckets: S3Server;
const bucket = "coordinator-backups";

before(async () => {
  kubernetes = await startKubernetes({ nodes: 3 });
  resources.defer(() => kubernetes.stop());
  buckets = await startS3Server({ host: kubernetes.hostAddress });
  resources.defer(() => buckets.stop());
  await buckets.createBucket(bucket);
  const { accessKeyId, secretAccessKey } = buckets.owner;
  const keys = { access_key_id: accessKeyId, secret_access_key: secretAccessKey };
  const storage = { bucket, endpoint: buckets.url, region: "us-east-1", ...keys };
  stack = await KubernetesStack.open(kubernetes, { backup: { enabled: true, storage } });
  resources.defer(() => stack.remove());
});

after(() => resources.disposeAsync());

const post = (path: string, body: unknown) => postJson(`${address}${path}`, body);

/** Lists the objects in the cluster's namespace, as `Kind/name`. */
async function objectsLeft(): Promise<string[]> {
  const kinds =
    "statefulsets,deployments,services,configmaps,secrets,pods,networkpolicies,poddisruptionbudgets,persistentvolumeclaims";
  const text = await stack.kubectl("get", kinds, "--output", "name", "--ignore-not-found");
  // The controller manager creates this ConfigMap in every namespace.
  return text.split("\n").filter((line) => line !== "" && line !== "configmap/kube-root-ca.crt");
}

test("a preview detects what cannot be created, and nothing is created", async () => {
  const previews: [Changes, RegExp[]][] = [
    [{ target: { kubernetes: { storage_class: "fast-ssd" } } }, [/storage_class/, /fast-ssd/, /standard/]],
    [{ target: { kubernetes: { context: "nowhere" } } }, [/target\.kubernetes\.context/, /nowhere/]],
    [
      { target: { kubernetes: { monitoring: { by: "operator" } } } },
      [/monitoring\.by/, /servicemonitors|podmonitors/i],
    ],
    [
      {
        members: 2,
        name: "a-name-that-is-much-too-long-for-everything-that-is-made-of-it-here",
        resources: { requests: { memory: "4Gi" } },
      },
      [/members.*1, 3, 5 or 7/, /name.*[56]\d/, /resources\.requests\.memory.*4Gi.*1Gi/],
    ],
    [{ autoscaling: { enabled: true, min_gateways: 0 } }, [/min_gateways/]],
  ];
  for (const [changes, patterns] of previews) {
    const text = await stack.failingPreview(changes);
    for (const pattern of patterns) assert.match(text, pattern, JSON.stringify(changes));
  }
  const cut = await stack.failingPreview({}, { "policy-members": { merge: { spec: { ingress: [] } } } });
  assert.match(cut, /no policy allows ingress to coordinator-2/);
  const namespaces = await kubernetes.kubectl("get", "namespaces", "--output", "name");
  assert.ok(!namespaces.includes(clusterName), namespaces);
});

test("everything is healthy, and task requests succeed through the Service", async (t) => {
  await timed(t, "up of everything", () => stack.up());
  address = await stack.address();
  t.diagnostic(`address: ${address}`);
  assert.deepEqual(
    (await stack.pods()).map(({ name, ready }) => [name, ready]),
    memberNames(3).map((name) => [name, true]),
  );
  assert.equal(new Set((await stack.pods()).map(({ machine }) => machine)).size, 3);

  const submitted = await post("/api/tasks", { type: "report", payload: { month: 11 } });
  const claimed = await post("/api/tasks/claim", { worker_id: "worker-1" });
  const [task] = claimed["tasks"] as { id: string; claim: { fencing_token: number } }[];
  assert.ok(task);
  assert.equal(task.id, submitted["id"]);
  await post(`/api/tasks/${task.id}/complete`, { fencing_token: task.claim.fencing_token, result: { pages: 3 } });
  const done = await fetch(`${address}/api/tasks/${task.id}`);
  assert.equal(((await done.json()) as { status: string }).status, "completed");
});

test("a second update changes nothing", async () => {
  const { stdout } = await stack.stack.preview({ color: "never", expectNoChanges: true });
  assert.match(stdout, /unchanged/);
});

test("an unrelated pod reaches the API and nothing else", async () => {
  const node = `${clusterName}-1.${clusterName}-nodes.${clusterName}.svc`;
  const urls = {
    api: `http://${clusterName}.${clusterName}.svc:8080/api/health`,
    "etcd-client": `http://${node}:2379/health`,
    "etcd-peer": `http://${node}:2380/version`,
    p2p: `http://${node}:4001/`,
    metrics: `http://${node}:9090/metrics`,
    alertmanager: `http://${clusterName}-alertmanager.${clusterName}.svc:9093/-/healthy`,
  };
  assert.deepEqual(await findReachable(kubernetes, urls), ["api"]);
});

test("every target is scraped, and only the watchdog fires", async () => {
  const query = async (expression: string) => {
    const url = `http://127.0.0.1:9090/api/v1/query?query=${encodeURIComponent(expression)}`;
    const text = await stack.kubectl("exec", `${clusterName}-prometheus-0`, "--", "wget", "-q", "-O", "-", url);
    return (JSON.parse(text) as { data: { result: { metric: Record<string, string>; value: [number, string] }[] } })
      .data.result;
  };
  const healthy = await until("every target is up", 270_000, async () => {
    const samples = await query("up");
    return samples.length >= 8 && samples.every(({ value }) => value[1] === "1") ? samples : undefined;
  });
  assert.deepEqual([...new Set(healthy.map(({ metric }) => metric["job"]))].sort(), [
    "alertmanager",
    "coordinator",
    "load-balancer",
    "nginx",
    "prometheus",
  ]);
  const firing = await query('ALERTS{alertstate="firing", severity=~"critical|warning"}');
  assert.deepEqual(
    firing.map(({ metric }) => metric["alertname"]),
    [],
  );
});

test("the backup job writes a backup to the bucket, and a node lists it", async (t) => {
  await stack.kubectl("create", "job", "backup-now", `--from=cronjob/${clusterName}-backup`);
  await timed(t, "a backup", () =>
    stack.kubectl("wait", "job/backup-now", "--for=condition=Complete", "--timeout=120s"),
  );
  t.diagnostic((await stack.kubectl("logs", "job/backup-now")).trim());
  const member = `${clusterName}-1`;
  const command = ["quorumkit-node", "backups", ...configArguments(member), "--json"];
  const { backups, encrypted } = JSON.parse(await stack.kubectl("exec", member, "--", ...command)) as {
    backups: { id: string }[];
    encrypted: boolean;
  };
  // Read after the list, because incremental backups continue.
  const stored = readdirSync(buckets.bucketFolder(bucket), { recursive: true }).map(String);
  assert.equal(encrypted, true);
  assert.ok(backups.length > 0);
  for (const { id } of backups) {
    assert.ok(
      stored.some((name) => name.includes(id)),
      `${id}: ${stored.join(", ")}`,
    );
  }
  await stack.kubectl("delete", "job", "backup-now");
});

test("gateways are added and removed as configured, and serve without a vote", async (t) => {
  const before = await stack.uids();
  const autoscaling = { enabled: true, min_gateways: 1, max_gateways: 2 };
  await timed(t, "up with a gateway", () => stack.up({ autoscaling }));
  const [gateway] = await until("the gateway is ready", 360_000, async () => {
    const pods = await stack.pods("gateway");
    return pods.length > 0 && pods.every(({ ready }) => ready) ? pods : undefined;
  });
  assert.equal(gateway?.name, `${clusterName}-gateway-1`);
  assert.deepEqual(await stack.uids(), before, "no member restarts for it");
  const program =
    `fetch("http://127.0.0.1:8080/api/v1/kv/through-a-gateway",{method:"PUT",headers:{"content-type":"application/json"},` +
    `body:"1"}).then((answer)=>process.exit(answer.ok?0:1),()=>process.exit(1))`;
  await stack.kubectl("exec", gateway.name, "--", "node", "-e", program);
  assert.equal(await readValue(address, "through-a-gateway"), 1);
  // Until it has measurements, it lists metrics without values and wants no replicas.
  const wanted = await until("the autoscaler sees its load", 270_000, async () => {
    const text = await stack.kubectl("get", "horizontalpodautoscaler", `${clusterName}-gateway`, "--output", "json");
    const { status } = JSON.parse(text) as { status: { currentMetrics?: { type: string }[]; desiredReplicas: number } };
    const seen = (status.currentMetrics ?? []).filter(({ type }) => type !== "");
    return seen.length >= 2 && status.desiredReplicas > 0 ? status.desiredReplicas : undefined;
  });
  assert.ok(wanted <= autoscaling.max_gateways, `${wanted} gateways`);
  await stack.up();
  assert.deepEqual(await stack.uids(), before);
});

test("the ConfigMap rejects values that the schema rejects", async () => {
  const name = `${clusterName}-config`;
  const text = await stack.kubectl("get", "configmap", name, "--output", "json");
  const config = JSON.parse(text) as { data: Record<string, string> };
  const key = `${clusterName}-1.yaml`;
  const bad = (config.data[key] ?? "").replace(/"?log_level"?: "?\w+"?/, 'log_level: "shouting"');
  assert.notEqual(bad, config.data[key]);
  const patch = JSON.stringify({ data: { [key]: bad } });
  const { code, stderr } = await kubernetes.tryKubectl([
    "--namespace",
    clusterName,
    "patch",
    "configmap",
    name,
    "--patch",
    patch,
  ]);
  assert.equal(code, 1);
  assert.match(stderr, /log_level/);
});

test("destroy keeps the volumes, and the next update reuses them", async (t) => {
  await post("/api/tasks", { type: "kept" });
  const response = await fetch(`${address}/api/v1/kv/kept`, {
    method: "PUT",
    headers: { "content-type": "application/json" },
    body: JSON.stringify("still here"),
  });
  assert.equal(response.status, 200);
  await timed(t, "destroy", () => stack.stack.destroy({ color: "never" }));
  await until("nothing but volumes is left", 450_000, async () => {
    const left = await objectsLeft();
    return left.every((name) => name.startsWith("persistentvolumeclaim/")) ? left : undefined;
  });
  await timed(t, "up with the data of before", () => stack.up());
  assert.equal(await readValue(await stack.address(), "kept"), "still here");
  await stack.up({ target: { kubernetes: { keep_data: false } } });
  await timed(t, "destroy of everything", () => stack.stack.destroy({ color: "never" }));
  await until("the namespace is gone", 450_000, async () => {
    const namespaces = await kubernetes.kubectl("get", "namespaces", "--output", "name");
    return namespaces.includes(`/${clusterName}\n`) ? undefined : true;
  });
});
