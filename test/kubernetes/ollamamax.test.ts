/** The ollamamax-kubernetes stack on real Kubernetes: Ollama in each member's pod, and chats through the Service. */
import assert from "node:assert/strict";
import { after, before, test } from "node:test";
import { layer } from "@quorumkit/schema";
import { startKubernetes, type Kubernetes } from "../support/kubernetes/cluster.ts";
import { preloadedImages } from "../support/kubernetes/image-store.ts";
import {
  chat,
  waitForCopies,
  waitForHealthyBackends,
  provideModel,
  fastModelOptions,
  assertSurvivesBackendLoss,
} from "../support/model-cluster.ts";
import type { Changes } from "../support/pulumi-project.ts";
import { timed, until } from "../support/until.ts";
import { KubernetesStack } from "./kubernetes-stack.ts";

const location = { stack: "ollamamax-kubernetes", cluster: "ollamamax" } as const;
const ids = [1, 2, 3].map((number) => `${location.cluster}-${number}`);

const resources = new AsyncDisposableStack();
let kubernetes: Kubernetes;
let stack: KubernetesStack;
let address: string;

/** Three members and the tiny model share two CPUs. Monitoring is off, because the coordinator tests cover it. */
const small = {
  storage: { max_size: "500MB" },
  model_servers: { requests: { cpu: "100m", memory: "128Mi", storage: "1Gi" } },
  observability: Object.fromEntries(
    ["prometheus", "alertmanager", "grafana"].map((name) => [name, { enabled: false }]),
  ),
  ...fastModelOptions,
};
const up = (changes: Changes = {}) => stack.up(layer(small, changes));

before(async () => {
  kubernetes = await startKubernetes({ nodes: 3, images: [...preloadedImages, "ollama"] });
  resources.defer(() => kubernetes.stop());
  stack = await KubernetesStack.open(kubernetes, {}, location);
  resources.defer(() => stack.remove());
});

after(() => resources.disposeAsync());

/** Returns the restart count of a pod's model server. */
async function getRestartCount(pod: string): Promise<number> {
  const path = '{.status.containerStatuses[?(@.name=="ollama")].restartCount}';
  return Number(await stack.kubectl("get", "pod", pod, "--output", `jsonpath=${path}`));
}

test("a preview detects missing GPUs and a missing runtime class", async () => {
  const gpus = { count: 1, runtime_class: "nvidia" };
  const text = await stack.failingPreview(layer(small, { model_servers: { gpus } }));
  assert.match(text, /model_servers\.gpus\.runtime_class/);
  const shown = await stack.preview(layer(small, { model_servers: { gpus: { count: 1 } } }));
  assert.match(shown, /nvidia\.com\/gpu/);
});

test("all members are ready, each with its model server and a volume for its models", async (t) => {
  await timed(t, "up of everything", () => up());
  address = await stack.address();
  assert.deepEqual(
    (await stack.pods()).map(({ name, ready }) => [name, ready]),
    ids.map((id) => [id, true]),
  );
  const claims = await stack.kubectl("get", "persistentvolumeclaims", "--output", "name");
  for (const id of ids) assert.match(claims, new RegExp(`/models-${id}\\n`));
  assert.deepEqual(
    await waitForHealthyBackends(address, 3),
    ids.map((id) => `${id}/local`),
  );
});

test("a second update changes nothing", async () => {
  const { stdout } = await stack.stack.preview({ color: "never", expectNoChanges: true });
  assert.match(stdout, /unchanged/);
});

test("a model is uploaded through the Service, responds there, and is replicated", async (t) => {
  await provideModel(t, stack.stack, address, "tiny");
  const nodes = await timed(t, "two copies", () => waitForCopies(address, "tiny", 2));
  t.diagnostic(`copies on ${nodes.join(", ")}`);
});

test("a model server is terminated: every chat succeeds, and the pod restarts it", async (t) => {
  const lost = await assertSurvivesBackendLoss(t, address, "tiny", (id) =>
    stack.kubectl("exec", id, "--container", "ollama", "--", "sh", "-c", "kill -TERM 1"),
  );
  await until(`${lost} started it again`, 180_000, async () => ((await getRestartCount(lost)) > 0 ? true : undefined));
  await stack.allReady();
  await waitForHealthyBackends(address, 3);
});

test("a model server is reachable only from its own node", async () => {
  const url = `http://${ids[0] ?? ""}.${location.cluster}-nodes:11434/api/version`;
  const program = `fetch(${JSON.stringify(url)},{signal:AbortSignal.timeout(5000)}).then(()=>process.exit(1),()=>process.exit(0))`;
  await stack.kubectl("exec", ids[1] ?? "", "--container", "node", "--", "node", "-e", program);
});

test("destroy keeps the models, and the next update reuses them", async (t) => {
  await timed(t, "destroy", () => stack.stack.destroy({ color: "never" }));
  const claims = await stack.kubectl("get", "persistentvolumeclaims", "--output", "name");
  assert.equal(claims.split("\n").filter((line) => line.includes("/models-")).length, 3);
  await timed(t, "up with the models of before", () => up());
  address = await stack.address();
  await until("the model answers", 180_000, () => chat(address, "tiny"));
  await up({ model_servers: { keep_models: false }, target: { kubernetes: { keep_data: false } } });
  await timed(t, "destroy of everything", () => stack.stack.destroy({ color: "never" }));
  await until("the namespace is gone", 450_000, async () => {
    const namespaces = await kubernetes.kubectl("get", "namespaces", "--output", "name");
    return namespaces.includes(`/${location.cluster}\n`) ? undefined : true;
  });
});
