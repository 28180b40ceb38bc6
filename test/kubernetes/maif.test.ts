/** The maif-kubernetes stack on real Kubernetes with its network policies, on the members' volumes and on a bucket. */
import assert from "node:assert/strict";
import { after, before, test, type TestContext } from "node:test";
import { imageTargets } from "../../toolchain/image/names.ts";
import { assertPulled, type PushedFile, pushFile } from "../support/artifact-files.ts";
import { type Kubernetes, startKubernetes } from "../support/kubernetes/cluster.ts";
import type { Changes } from "../support/pulumi-project.ts";
import { timed, until } from "../support/until.ts";
import { startS3Server } from "../support/versitygw.ts";
import { KubernetesStack } from "./kubernetes-stack.ts";

let kubernetes: Kubernetes;

/** Monitoring is off, because the coordinator tests cover it. The volumes of a test have 1Gi. */
const options = {
  storage: { max_size: "200MB" },
  artifacts: { cache_size: "500Mi" },
  observability: Object.fromEntries(
    ["prometheus", "alertmanager", "grafana", "nginx_exporter"].map((name) => [name, { enabled: false }]),
  ),
};

before(async () => {
  kubernetes = await startKubernetes({ nodes: 3, images: imageTargets });
});

after(() => kubernetes.stop());

async function deploy(t: TestContext, name: string, changes: Changes = {}): Promise<KubernetesStack> {
  const stack = await KubernetesStack.open(kubernetes, options, { stack: "maif-kubernetes", cluster: name });
  t.after(() => stack.remove());
  await timed(t, "up", () => stack.up({ name, ...changes }));
  return stack;
}

/** Reads from inside the gateway's pod, because the load balancer may choose any node. */
async function assertCachedByGateway(stack: KubernetesStack, { name, digest }: PushedFile): Promise<void> {
  const program = `
    import { hash } from "node:crypto";
    import { globSync } from "node:fs";
    const countCached = () => globSync("/var/lib/quorumkit/artifacts/.cache/*/*/*").length;
    const before = countCached();
    const response = await fetch("http://127.0.0.1:8080/api/v1/artifacts/${name}");
    if (!response.ok) throw new Error(await response.text());
    const digest = "sha256:" + hash("sha256", await response.bytes());
    console.log(JSON.stringify({ digest, cached: countCached() > before }));`;
  const pod = `${stack.place.cluster}-gateway-1`;
  const printed = await until("the gateway responds", 30_000, () =>
    stack.kubectl("exec", pod, "--", "node", "--input-type=module", "-e", program),
  );
  assert.deepEqual(JSON.parse(printed), { digest, cached: true });
}

test("files survive the loss of a member, and the gateway caches them", async (t) => {
  const stack = await deploy(t, "maif");
  const address = await stack.address();
  // Larger than load_balancer.max_body_size.
  const large = await pushFile(address, "test/large", 120 * 1024 * 1024);
  await assertCachedByGateway(stack, large);
  const uncached = await pushFile(address, "test/uncached");

  // The leader received the uploads. Its pod could move to any Kubernetes node, so all of them are cordoned to keep it down.
  const leader = await stack.leader(address);
  const allNodes = ["--selector", "kubernetes.io/os=linux"];
  await kubernetes.kubectl("cordon", ...allNodes);
  await stack.kubectl("delete", "pod", leader, "--now");
  await timed(t, "read through the gateway", () => assertCachedByGateway(stack, uncached));
  const afterLoss = await timed(t, "push", () => pushFile(address, "test/after-loss"));
  await timed(t, "pulls", () => assertPulled(address, [large, uncached, afterLoss]));
  assert.equal((await stack.pods()).filter(({ ready }) => ready).length, 2);

  await kubernetes.kubectl("uncordon", ...allNodes);
  await stack.allReady();
});

test("with the backend s3, the member and the gateway reach the bucket", async (t) => {
  const server = await startS3Server({ host: kubernetes.hostAddress });
  t.after(() => server.stop());
  await server.createBucket("blocks");
  const { accessKeyId: access_key_id, secretAccessKey: secret_access_key } = server.owner;
  const s3 = { bucket: "blocks", endpoint: server.url, path_style: true, access_key_id, secret_access_key };
  const stack = await deploy(t, "maif-s3", { members: 1, artifacts: { storage: { backend: "s3", s3 } } });
  const address = await stack.address();
  const file = await pushFile(address, "test/in-bucket");
  await assertCachedByGateway(stack, file);
  await assertPulled(address, [file]);

  // The key is not encrypted in this stack file, but it is in the state.
  const state = await stack.project.pulumi("stack", "export", "--stack", "maif-kubernetes");
  assert.match(state.text, /ciphertext/);
  assert.ok(!state.text.includes(secret_access_key));
  assert.ok(!(await stack.kubectl("get", "configmaps,statefulsets", "--output", "json")).includes(secret_access_key));
});
