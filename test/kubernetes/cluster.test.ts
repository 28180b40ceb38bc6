/** Verifies the assumptions that the other tests in this folder make about the test Kubernetes cluster. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { after, before, test } from "node:test";
import { crdProjects } from "../../toolchain/testing/kubernetes.mjs";
import { startKubernetes, type Kubernetes } from "../support/kubernetes/cluster.ts";
import { podImage } from "../support/kubernetes/containerd.ts";
import { until } from "../support/until.ts";

/** Timeout for cluster operations, in ms. */
const limit = 180_000;
const namespace = "lab";
const account = 10_001;

const resources = new AsyncDisposableStack();
let kubernetes: Kubernetes;

before(async () => {
  const started = Date.now();
  kubernetes = await startKubernetes({ nodes: 3, images: [], customResources: crdProjects });
  resources.defer(() => kubernetes.stop());
  console.log(`three machines are up after ${((Date.now() - started) / 1000).toFixed(1)} s`);
  const labels = { "pod-security.kubernetes.io/enforce": "restricted" };
  await kubernetes.apply([
    { apiVersion: "v1", kind: "Namespace", metadata: { name: namespace, labels } },
    service("web", { type: "LoadBalancer", selector: { app: "web" }, ports: [{ port: 80, targetPort: 8080 }] }),
    service("web-nodes", { clusterIP: "None", selector: { app: "web" }, ports: [{ port: 8080 }] }),
    statefulSet("web", 3),
  ]);
  await rolledOut("web");
});

after(() => resources.disposeAsync());

function service(name: string, spec: object): object {
  return { apiVersion: "v1", kind: "Service", metadata: { name, namespace }, spec };
}

/** Servers that meet the restricted pod security level, each with its own volume and on its own Kubernetes node. */
function statefulSet(app: string, replicas: number): object {
  const labels = { app };
  const container = {
    name: app,
    image: podImage,
    args: ["serve", ":8080", "/data/file"],
    resources: { requests: { cpu: "20m", memory: "16Mi" } },
    readinessProbe: { httpGet: { path: "/", port: 8080 }, periodSeconds: 1 },
    securityContext: {
      allowPrivilegeEscalation: false,
      readOnlyRootFilesystem: true,
      capabilities: { drop: ["ALL"] },
    },
    volumeMounts: [{ name: "data", mountPath: "/data" }],
  };
  const spread = {
    maxSkew: 1,
    topologyKey: "topology.kubernetes.io/zone",
    whenUnsatisfiable: "DoNotSchedule",
    labelSelector: { matchLabels: labels },
  };
  const claim = { accessModes: ["ReadWriteOnce"], resources: { requests: { storage: "1Gi" } } };
  return {
    apiVersion: "apps/v1",
    kind: "StatefulSet",
    metadata: { name: app, namespace },
    spec: {
      replicas,
      serviceName: `${app}-nodes`,
      podManagementPolicy: "Parallel",
      selector: { matchLabels: labels },
      template: {
        metadata: { labels },
        spec: {
          terminationGracePeriodSeconds: 1,
          topologySpreadConstraints: [spread],
          securityContext: {
            runAsNonRoot: true,
            runAsUser: account,
            runAsGroup: account,
            fsGroup: account,
            seccompProfile: { type: "RuntimeDefault" },
          },
          containers: [container],
        },
      },
      volumeClaimTemplates: [{ metadata: { name: "data" }, spec: claim }],
    },
  };
}

function kubectl(...args: string[]): Promise<string> {
  return kubernetes.kubectl("--namespace", namespace, ...args);
}

async function rolledOut(name: string): Promise<void> {
  await kubectl("rollout", "status", `statefulset/${name}`, `--timeout=${limit / 1000}s`);
}

/** Fetches a URL from inside a pod. Returns undefined if it is unreachable. */
async function getFromPod(pod: string, url: string): Promise<string | undefined> {
  const result = await kubernetes.tryKubectl(["--namespace", namespace, "exec", pod, "--", "/pod", "get", url]);
  if (result.code === 0) return result.stdout;
  assert.match(result.stderr, /timeout|deadline|refused/i, result.stderr);
  return undefined;
}

async function get(url: string): Promise<string> {
  const reply = await fetch(url, { headers: { connection: "close" }, signal: AbortSignal.timeout(5000) });
  return reply.text();
}

/** Waits for the address of a LoadBalancer Service. */
function waitForAddress(name: string): Promise<string> {
  return until(`${name} has an address`, limit, async () => {
    const path = "jsonpath={.status.loadBalancer.ingress[0].ip}";
    return (await kubectl("get", "service", name, "--output", path)) || undefined;
  });
}

async function getNodeName(pod: string): Promise<string> {
  return kubectl("get", "pod", pod, "--output", "jsonpath={.spec.nodeName}");
}

test("pods run on three Kubernetes nodes in three zones, and reach each other by name", async () => {
  const pods = ["web-0", "web-1", "web-2"];
  assert.equal(new Set(await Promise.all(pods.map(getNodeName))).size, 3);
  await Promise.all(
    pods.flatMap((from) =>
      pods.map(async (to) => {
        assert.equal(await getFromPod(from, `http://${to}.web-nodes:8080`), `${to}\n`);
      }),
    ),
  );
  assert.match((await getFromPod("web-0", "http://web")) ?? "", /^web-\d\n$/);
});

test("this host reaches a LoadBalancer address, even if only the pod's Kubernetes node routes to it", async () => {
  const selector = { "statefulset.kubernetes.io/pod-name": "web-1" };
  const local = {
    type: "LoadBalancer",
    externalTrafficPolicy: "Local",
    selector,
    ports: [{ port: 81, targetPort: 8080 }],
  };
  await kubernetes.apply([service("web-local", local)]);
  const addresses = await Promise.all(["web", "web-local"].map(waitForAddress));
  assert.notEqual(addresses[0], addresses[1]);
  assert.match(await get(`http://${addresses[0]}`), /^web-\d\n$/);
  const responses = await until("the machine of web-1 is led to", limit, () =>
    Promise.all(Array.from({ length: 6 }, () => get(`http://${addresses[1]}:81`))),
  );
  assert.deepEqual(new Set(responses), new Set(["web-1\n"]));
});

test("pods reach this host", async (t) => {
  const server = createServer((_request, response) => response.end("this machine")).listen(0, kubernetes.hostAddress);
  t.after(() => server.close());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  assert.equal(await getFromPod("web-0", `http://${kubernetes.hostAddress}:${port}`), "this machine");
});

test("a volume keeps what an unprivileged user wrote after its pod moves to another Kubernetes node", async () => {
  await kubectl("exec", "web-2", "--", "/pod", "put", "http://127.0.0.1:8080", "kept");
  const kubernetesNode = await getNodeName("web-2");
  await kubectl("cordon", kubernetesNode);
  try {
    // Allow two pods in one zone, which the StatefulSet's own constraint forbids.
    const patch = { spec: { template: { spec: { topologySpreadConstraints: null } } } };
    await kubectl("patch", "statefulset", "web", "--patch", JSON.stringify(patch));
    await rolledOut("web");
  } finally {
    await kubectl("uncordon", kubernetesNode);
  }
  assert.notEqual(await getNodeName("web-2"), kubernetesNode);
  assert.equal(await getFromPod("web-0", "http://web-2.web-nodes:8080"), "web-2\nkept");
});

test("a NetworkPolicy admits one pod and blocks another, on each Kubernetes node", async () => {
  const allowed = { podSelector: { matchLabels: { "statefulset.kubernetes.io/pod-name": "web-0" } } };
  const spec = {
    podSelector: { matchLabels: { "statefulset.kubernetes.io/pod-name": "web-1" } },
    policyTypes: ["Ingress"],
    ingress: [{ from: [allowed], ports: [{ port: 8080 }] }],
  };
  const metadata = { name: "only-web-0", namespace };
  const url = "http://web-1.web-nodes:8080";
  assert.equal(await getFromPod("web-2", url), "web-1\n");
  await kubernetes.apply([{ apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", metadata, spec }]);
  await until("web-2 is kept out", limit, async () =>
    (await getFromPod("web-2", url)) === undefined ? true : undefined,
  );
  assert.equal(await getFromPod("web-0", url), "web-1\n");
  await kubectl("delete", "networkpolicy", "only-web-0");
  await until("web-2 is let in again", limit, async () => (await getFromPod("web-2", url)) && true);
});

test("pod resource metrics are available, and a HorizontalPodAutoscaler uses them", async () => {
  const scaleTargetRef = { apiVersion: "apps/v1", kind: "StatefulSet", name: "web" };
  const target = { type: "Utilization", averageUtilization: 50 };
  const metrics = [{ type: "Resource", resource: { name: "cpu", target } }];
  await kubernetes.apply([
    {
      apiVersion: "autoscaling/v2",
      kind: "HorizontalPodAutoscaler",
      metadata: { name: "web", namespace },
      spec: { scaleTargetRef, minReplicas: 3, maxReplicas: 4, metrics },
    },
  ]);
  const path = "jsonpath={.status.currentMetrics[0].resource.current.averageUtilization}";
  await until("the autoscaler sees metrics", limit, async () => {
    return (await kubectl("get", "hpa", "web", "--output", path)) || undefined;
  });
  await until("the use of all pods is known", limit, async () => {
    const text = await kubectl("top", "pods", "--no-headers");
    return (
      ["web-0", "web-1", "web-2"].every((pod) => new RegExp(`^${pod} +\\d+m +\\d+Mi`, "m").test(text)) || undefined
    );
  });
});

test("the requested third-party CRDs exist", async () => {
  const names = await kubernetes.kubectl("get", "customresourcedefinitions", "--output", "name");
  for (const name of ["servicemonitors.monitoring", "certificates.cert-manager", "httproutes.gateway", "verticalpod"]) {
    assert.ok(names.includes(`/${name}`), `${name}: ${names}`);
  }
});

test("a nonexistent image is reported as missing", async () => {
  const container = { name: "none", image: "docker.io/quorumkit-test/none:1" };
  await kubernetes.apply([
    {
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name: "none", namespace: "default" },
      spec: { containers: [container] },
    },
  ]);
  const path = "jsonpath={.status.containerStatuses[0].state.waiting.reason}";
  await until("the image can't be pulled", limit, async () => {
    const reason = await kubernetes.kubectl("--namespace", "default", "get", "pod", "none", "--output", path);
    return /ErrImagePull|ImagePullBackOff/.test(reason) || undefined;
  });
});
