/** The maif-kubernetes stack on real Kubernetes with its network policies, on the members' volumes and on a bucket. */
import assert from "node:assert/strict";
import { copyFileSync, globSync } from "node:fs";
import { delimiter, dirname, join } from "node:path";
import { after, before, test, type TestContext } from "node:test";
import { imageTargets } from "../../toolchain/image/names.ts";
import { ensureKubernetes } from "../../toolchain/testing/kubernetes.mjs";
import { assertPulled, type PushedFile, pushFile } from "../support/artifact-files.ts";
import { run } from "../support/command.ts";
import { type Kubernetes, startKubernetes } from "../support/kubernetes/cluster.ts";
import { writeProgramImage } from "../support/kubernetes/containerd.ts";
import { prepareRegistryClient } from "../support/kubernetes/worker.ts";
import { findCommands } from "../support/markdown.ts";
import type { Changes } from "../support/pulumi-project.ts";
import { folderFor } from "../support/temporary.ts";
import { ensureOras } from "../support/toolchain.ts";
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
  const printed = await until("the gateway responds", 90_000, () =>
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

/** Runs the block of docs/maif-kubernetes.md that contains a string. `ssh` is a stand-in that enters a worker. */
async function runDocumented({ project }: KubernetesStack, part: string): Promise<void> {
  const logins = kubernetes.workers.map(
    ({ machine }) => `${machine.name}) nsenter --target ${machine.pid} --mount --net --pid -- "\${@:3}" ;;`,
  );
  const ssh = `ssh() { [ "$2" = sudo ]; case "$1" in ${logins.join(" ")} *) return 1 ;; esac; }`;
  const PATH = [dirname((await ensureKubernetes()).kubectl), project.environment["PATH"]].join(delimiter);
  const env = { ...process.env, ...project.environment, PATH, KUBECONFIG: kubernetes.kubeconfig };
  const script = `${ssh}\n${findCommands("maif-kubernetes", part)}`;
  await run("bash", ["-euo", "pipefail", "-c", script], { cwd: project.directory, env });
}

/** Pushes from a worker, because only the workers resolve the registry's name. Returns the digest of the manifest. */
async function pushImage(t: TestContext, image: string, key: string): Promise<string> {
  // The program gets a new name, so that no worker has its layer.
  const folder = folderFor(t);
  copyFileSync((await ensureKubernetes()).pod, join(folder, "app"));
  await writeProgramImage(folder, image, join(folder, "app"));
  const [config] = globSync(join(folder, "image", "*.json")).filter((file) => !file.endsWith("manifest.json"));
  const [worker] = kubernetes.workers;
  assert.ok(worker);
  const command = [
    await ensureOras(),
    "push",
    image,
    "--username",
    "ci",
    "--password-stdin",
    "--ca-file",
    "/etc/containerd/certs.d/maif.internal/ca.crt",
    "--format",
    "json",
    "--disable-path-validation",
    "--config",
    `${config}:application/vnd.oci.image.config.v1+json`,
    `${join(folder, "image", "layer.tar")}:application/vnd.oci.image.layer.v1.tar`,
  ];
  const printed = await worker.machine.run(command, { input: key, env: { PATH: process.env["PATH"], HOME: folder } });
  return (JSON.parse(printed) as { digest: string }).digest;
}

/** Starts a pod without a pull secret, and waits until its pull fails with this error. */
async function assertPullFails(pod: string, image: string, error: RegExp): Promise<void> {
  await kubernetes.kubectl("run", pod, "--image", image, "--image-pull-policy", "Always");
  const failure = await until(`the pull of ${pod} fails`, 360_000, async () => {
    const selector = `involvedObject.name=${pod},reason=Failed`;
    const events = await kubernetes.kubectl("get", "events", "--field-selector", selector);
    return events.includes("Failed to pull image") ? events : undefined;
  });
  assert.match(failure, error);
  await kubernetes.kubectl("delete", "pod", pod, "--now");
}

test("a pod runs from an image in the registry, with the documented steps and only with the pull secret", async (t) => {
  // The other deployments have neither TLS nor authentication.
  const target = { stack: "maif-kubernetes", cluster: "maif-images" };
  const stack = await KubernetesStack.open(kubernetes, options, target, {});
  t.after(() => stack.remove());
  const security = {
    api_keys: [{ name: "kubernetes", permissions: ["artifacts:pull"] }],
    tls: { names: ["maif.internal"] },
  };
  const changes = { name: target.cluster, members: 1, gateways: 0, security };
  const log = await timed(t, "up", () => stack.up(changes));
  const outputs = await stack.stack.outputs();
  assert.equal(outputs["registryHost"]?.value, "maif.internal");
  const { hostname } = new URL(await stack.address());
  for (const worker of kubernetes.workers) await prepareRegistryClient(worker, "maif.internal", hostname);

  const image = "maif.internal/team/app:1.0";
  await assertPullFails("untrusting", image, /certificate signed by unknown authority/);
  await runDocumented(stack, "containerdFiles");

  const { kubernetes: pullKey } = outputs["apiKeys"]?.value as { kubernetes: string };
  await assert.rejects(pushImage(t, image, pullKey), /denied/i);
  const digest = await pushImage(t, image, String(outputs["adminToken"]?.value));

  await assertPullFails("anonymous", image, /pull access denied/);
  await runDocumented(stack, "create secret");
  await runDocumented(stack, "kubectl run");
  const imageId = "jsonpath={.status.containerStatuses[0].imageID}";
  assert.equal(await kubernetes.kubectl("get", "pod", "app", "--output", imageId), `maif.internal/team/app@${digest}`);

  const visible = [log, await stack.preview(changes), await stack.project.readBackend()].join("\n");
  for (const secret of [pullKey, btoa(`kubernetes:${pullKey}`)]) assert.ok(!visible.includes(secret));
});
