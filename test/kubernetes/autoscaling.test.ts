/** Autoscaling of a deployed stack: gateways through the real prometheus-adapter and HPA, the VPA object, and storage growth. */
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { join } from "node:path";
import { after, before, test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { ensurePrometheusAdapter } from "../../toolchain/testing/kubernetes.mjs";
import { prometheusAdapterObjects, provisionerName } from "../support/kubernetes/add-ons.ts";
import { type Kubernetes, startKubernetes } from "../support/kubernetes/cluster.ts";
import type { SimulatedHost } from "../support/kubernetes/simulated-host.ts";
import { provisionerAnnotation } from "../support/kubernetes/storage.ts";
import { postJson, underLoad } from "../support/under-load.ts";
import { timed, until } from "../support/until.ts";
import { clusterName, KubernetesStack } from "./kubernetes-stack.ts";

const spec = {
  members: 1,
  consensus: { engine: "etcd" },
  // High enough that CPU and memory stay below their targets.
  resources: { requests: { cpu: "350m", memory: "512Mi" } },
  // The Service spreads writes over the gateways too, whereas the load balancer sends them to the leader.
  load_balancer: { enabled: false },
  api: { tls: { enabled: false } },
  observability: { grafana: { enabled: false }, alertmanager: { enabled: false } },
  autoscaling: {
    enabled: true,
    min_gateways: 1,
    max_gateways: 3,
    target_cpu_utilization: 100,
    scale_up: { stabilization: "0s", pods: 1, period: "5s" },
    scale_down: { stabilization: "10s", period: "5s" },
    policies: [
      { name: "busy", metric: "requests_in_flight", threshold: 4, action: "scale_up", adjustment: 2 },
      { name: "backlog", metric: "queue_depth", threshold: 1000, action: "scale_up" },
    ],
    vertical: { mode: "auto", storage: { growth_threshold: 50, scaling_factor: 3, min: "2Gi", max: "10Gi" } },
  },
};

const claim = `data-${clusterName}-1`;
/** The member's volume. Provisioned volumes share the host's disk, so they have no size of their own. */
const disk = "/run/member-disk";

const resources = new AsyncDisposableStack();
let kubernetes: Kubernetes;
let worker: SimulatedHost;
let stack: KubernetesStack;
let adapter: string;

before(async () => {
  adapter = await ensurePrometheusAdapter();
  const customResources = ["vertical-pod-autoscaler"] as const;
  kubernetes = await startKubernetes({ nodes: 1, images: ["node", "prometheus"], customResources });
  resources.defer(() => kubernetes.stop());
  const [first] = kubernetes.workers;
  assert.ok(first);
  worker = first.machine;
  await worker.run(["mount", "--mkdir", "--types", "tmpfs", "--options", "size=1G", "tmpfs", disk]);
  const onWorker = [{ matchExpressions: [{ key: "kubernetes.io/os", operator: "Exists" }] }];
  const volume = {
    accessModes: ["ReadWriteOnce"],
    capacity: { storage: "1Gi" },
    claimRef: { name: claim, namespace: clusterName },
    local: { path: disk },
    nodeAffinity: { required: { nodeSelectorTerms: onWorker } },
    storageClassName: "standard",
  };
  await kubernetes.apply([{ apiVersion: "v1", kind: "PersistentVolume", metadata: { name: "member" }, spec: volume }]);
  stack = await KubernetesStack.open(kubernetes, spec);
  resources.defer(() => stack.remove());
});

after(() => resources.disposeAsync());

const read = (object: string, path: string) => stack.kubectl("get", object, "--output", `jsonpath={${path}}`);

const readyGateways = (count: number) =>
  until(`${count} gateways are ready`, 900_000, async () => {
    const pods = await stack.pods("gateway");
    assert.ok(pods.length === count && pods.every(({ ready }) => ready), await stack.kubectl("describe", "hpa"));
    return pods.map(({ uid }) => uid);
  });

const missingMetric = /the API quorumkit_requests_in_flight\.external\.metrics\.k8s\.io \(v1beta1\) is not available/;

test("the update warns while the external metrics API is missing, and creates a VPA that never evicts", async (t) => {
  assert.match(await timed(t, "up", () => stack.up()), missingMetric);
  assert.equal(await read(`verticalpodautoscaler/${clusterName}`, ".spec.updatePolicy.updateMode"), "Initial");
  await readyGateways(1);
});

test("the documented adapter rule serves the queue depth", async () => {
  const page = readFileSync(join(import.meta.dirname, "..", "..", "docs", "autoscaling.md"), "utf8");
  const [config = ""] = /^ *externalRules:[^`]+/m.exec(page) ?? [];
  const url = `http://${clusterName}-prometheus.${clusterName}.svc:9090`;
  await kubernetes.apply(prometheusAdapterObjects(adapter, url, config));
  const address = await stack.address();
  for (let count = 0; count < 7; count += 1) await postJson(`${address}/api/tasks`, { type: "report" });
  const path = `/apis/external.metrics.k8s.io/v1beta1/namespaces/${clusterName}/quorumkit_queue_depth`;
  await until("the adapter reports the pending tasks", 720_000, async () => {
    const { items } = JSON.parse(await kubernetes.kubectl("get", "--raw", path)) as { items: { value: string }[] };
    assert.deepEqual(
      items.map(({ value }) => value),
      ["7"],
    );
    return true;
  });
});

/** Runs a worker that waits for a type of task that does not exist, so that it always has a request in flight. */
async function pollForTasks(address: string, id: number, signal: AbortSignal): Promise<void> {
  const body = JSON.stringify({ worker_id: `worker-${id}`, types: ["none"], wait_seconds: 20 });
  const request = { method: "POST", headers: { "content-type": "application/json" }, body, signal };
  while (!signal.aborted) {
    await fetch(`${address}/api/tasks/claim`, request).then(
      (response) => response.arrayBuffer(),
      () => delay(500),
    );
  }
}

test("gateways scale up and down with the requests in flight, and an update keeps their number", async (t) => {
  const address = await stack.address();
  await underLoad(t, address, async () => {
    const load = new AbortController();
    const workers = Array.from({ length: 60 }, (_, id) => pollForTasks(address, id, load.signal));
    try {
      const gateways = await timed(t, "scale up", () => readyGateways(3));
      const output = await stack.up({ autoscaling: { scale_down: { pods: 2 } } });
      assert.doesNotMatch(output, missingMetric);
      assert.equal(await read(`hpa/${clusterName}-gateway`, ".spec.behavior.scaleDown.policies[0].value"), "2");
      assert.deepEqual(await readyGateways(3), gateways, "no gateway was recreated");
    } finally {
      load.abort();
      await Promise.all(workers);
    }
    await timed(t, "scale down", () => readyGateways(1));
  });
  const events = await stack.kubectl("get", "events", "--field-selector", "reason=SuccessfulRescale");
  t.diagnostic(events);
  assert.match(events, /New size: 3; reason: external metric quorumkit_requests_in_flight/);
});

test("a volume grows once, and only after its usage exceeds the threshold", async () => {
  const size = () => read(`pvc/${claim}`, ".status.capacity.storage");
  assert.equal(await size(), "1Gi", "the earlier updates did not apply min");
  // The test provisioner expands only its own claims.
  await stack.kubectl("annotate", "--overwrite", "pvc", claim, `${provisionerAnnotation}=${provisionerName}`);
  await worker.run(["fallocate", "--length", "550M", join(disk, "filler")]);
  const members = await stack.uids();

  const preview = await stack.preview({});
  assert.match(preview, /PVC data-coordinator-1 is \d+% full .* grow to 3Gi/);
  assert.match(preview, /expands PVC data-coordinator-1 from 1Gi to 3Gi/);
  assert.equal(await size(), "1Gi");
  await stack.up();
  assert.equal(await size(), "3Gi");
  assert.deepEqual(await stack.uids(), members);

  const previewNoChanges = async () => (await stack.stack.preview({ color: "never", expectNoChanges: true })).stdout;
  assert.match(await previewNoChanges(), /has 1\.0Gi instead of 3Gi/);
  await worker.run(["mount", "--options", "remount,size=3G", disk]);
  assert.doesNotMatch(await previewNoChanges(), /PVC/);
});
