/** The grape-kubernetes stack on real Kubernetes: Weaviate in each member's pod, and requests through the Service. */
import { layer } from "@quorumkit/schema";
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { VectorClient } from "../../node-runtime/workloads/vectors/testing/client.ts";
import { imageTargets } from "../../toolchain/image/names.ts";
import { startKubernetes, type Kubernetes } from "../support/kubernetes/cluster.ts";
import type { Changes } from "../support/pulumi-project.ts";
import { timed, until } from "../support/until.ts";
import {
  assertFound,
  assertQdrantApi,
  batchOf,
  dimension,
  seedsOf,
  untilFound,
  Writers,
} from "../vectors/grape-cluster.ts";
import { KubernetesStack } from "./kubernetes-stack.ts";
import { findReachable } from "./probe-pods.ts";

const resources = new AsyncDisposableStack();
let kubernetes: Kubernetes;
let stack: KubernetesStack;
let client: VectorClient;

/** Monitoring is off, because the coordinator tests cover it. */
const options = {
  storage: { max_size: "500MB" },
  observability: Object.fromEntries(
    ["prometheus", "alertmanager", "grafana", "nginx_exporter"].map((name) => [name, { enabled: false }]),
  ),
  load_balancer: { rate_limits: { search: { requests_per_second: 10_000, burst: 1_000 } } },
  security: { auth: { enabled: true }, api_keys: [{ name: "app", permissions: ["writer"] }] },
  vectors: { dimension, weaviate: { offload_after: "1s" } },
};

async function up(changes: Changes = {}): Promise<void> {
  await stack.up(layer(options, changes));
  const { app } = (await stack.stack.outputs())["apiKeys"]?.value as { app: string };
  client = new VectorClient(await stack.address(), app);
}

const write = (first: number) =>
  until("a batch is written", 90_000, () => client.post("documents/batch", batchOf(first, 100)));

before(async () => {
  kubernetes = await startKubernetes({ nodes: 3, images: imageTargets });
  resources.defer(() => kubernetes.stop());
  stack = await KubernetesStack.open(kubernetes, {}, { stack: "grape-kubernetes", cluster: "grape" });
  resources.defer(() => stack.remove());
});

after(() => resources.disposeAsync());

test("one member grows to three, and keeps its documents", async (t) => {
  await timed(t, "one member", () => up({ members: 1 }));
  await write(0);
  await assertQdrantApi(client, 5_001);
  const writers = new Writers(t, () => [client], 2, 1_000, 10_000);
  await timed(t, "three members", () => up());
  await write(100);
  await assertFound(client, [...seedsOf(0, 200), ...(await writers.stop())]);
  await assertQdrantApi(client, 5_003);
  assert.equal((await client.withKey("wrong").sendQdrant("GET", "/collections")).status, 401);
  await stack.stack.preview({ color: "never", expectNoChanges: true });
});

test("other pods cannot reach Weaviate", async () => {
  const address = await stack.kubectl("get", "pod", "grape-1", "--output", "jsonpath={.status.podIP}");
  const urls = [8300, 8301, 8380, 8381, 8382, 8383].map((port) => [`${port}`, `http://${address}:${port}/`] as const);
  const reachable = await findReachable(kubernetes, {
    ...Object.fromEntries(urls),
    api: `${await stack.address()}/health`,
  });
  assert.deepEqual(reachable, ["api"]);
});

test("a rolling update under load loses no document", async (t) => {
  const writers = new Writers(t, () => [client], 2, 1_000);
  const before = await stack.uids();
  await timed(t, "rolling update", () => up({ resources: { limits: { memory: "3Gi" } } }));
  assert.ok((await stack.uids()).every((uid) => !before.includes(uid)));
  await assertFound(client, [...seedsOf(0, 200), ...(await writers.stop())]);
});

test("all pods restart at new addresses", async (t) => {
  await stack.kubectl("delete", "pods", "grape-1", "grape-2", "grape-3");
  await timed(t, "all members are ready", () => stack.allReady());
  await write(200);
  await untilFound(client, seedsOf(0, 300));
});
