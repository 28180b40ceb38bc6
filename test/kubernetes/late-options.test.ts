/** A KubernetesCluster whose kubeconfig and image are Outputs of resources in the same update. */
import assert from "node:assert/strict";
import { readFile } from "node:fs/promises";
import { after, test } from "node:test";
import { defaultImages } from "@quorumkit/schema/internal/concerns/default-images.ts";
import { findClusters } from "../../cli/recover/stack-state.ts";
import { provideKubernetes } from "../support/kubernetes/shared.ts";
import { createConsumerStack } from "../support/pulumi-project.ts";
import { temporaryFolder } from "../support/temporary.ts";

const resources = new AsyncDisposableStack();
const kubernetes = await provideKubernetes();
resources.defer(() => kubernetes.stop());
after(() => resources.disposeAsync());

const stack = await createConsumerStack(
  resources.use(temporaryFolder()).path,
  `
import { readFileSync } from "node:fs";
import * as pulumi from "@pulumi/pulumi";
import { KubernetesCluster, RandomToken } from "@quorumkit/components";

// Like a new EKS cluster and a push, these are unknown in the preview that creates them.
const created = (name: string, value: string) => new RandomToken(name).id.apply(() => value);
const config = JSON.parse(readFileSync(${JSON.stringify(kubernetes.kubeconfig)}, "utf8"));
const kubeconfig = created("cluster", JSON.stringify({ ...config, extensions: [{ name: "the-kubeconfig-text", extension: {} }] }));
const image = created(new pulumi.Config().get("push") ?? "first-push", "${defaultImages.node}");

export const address = new KubernetesCluster("orders", {
  name: "orders",
  system: "coordinator",
  loadBalancer: { enabled: false, serviceType: "ClusterIP" },
  monitoring: { alertingEnabled: false },
  observability: { prometheus: { enabled: false }, alertmanager: { enabled: false }, grafana: { enabled: false } },
  resources: { requests: { cpu: "50m", memory: "128Mi", storage: "1Gi" } },
  storage: { maxSize: "1GB" },
  target: { kind: "kubernetes", kubernetes: { kubeconfig, image, imagePullPolicy: "Never", keepData: false } },
}).address;
`,
);
const options = { color: "never", diff: true } as const;

test("the first preview shows the objects, and the update deploys them", async () => {
  const preview = await stack.preview(options);
  assert.match(preview.stdout, /StatefulSet: \(create\)[^]*?name\s*: "orders"/);
  const { stdout } = await stack.up(options);
  const pod = ["--namespace", "orders", "pod/orders-1"];
  await kubernetes.kubectl("wait", ...pod, "--for=condition=Ready", "--timeout=1s");
  assert.equal(
    await kubernetes.kubectl("get", ...pod, "--output=jsonpath={.spec.containers[0].image}"),
    defaultImages.node,
  );
  assert.doesNotMatch(stdout, /the-kubeconfig-text|deferred\.invalid/);
});

test("the state has the kubeconfig only as a secret, with which quorumkit recover can connect", async () => {
  const backend = new URL(stack.workspace.envVars["PULUMI_BACKEND_URL"] ?? "").pathname;
  assert.doesNotMatch(await readFile(`${backend}/.pulumi/stacks/shop/test.json`, "utf8"), /the-kubeconfig-text/);
  assert.match(JSON.stringify(findClusters(await stack.exportStack())), /the-kubeconfig-text/);
});

test("a second preview has no changes, and a preview with an unknown image replaces nothing", async () => {
  await stack.preview({ ...options, expectNoChanges: true });
  await stack.setConfig("push", { value: "second-push" });
  const { stdout, changeSummary } = await stack.preview(options);
  assert.equal(changeSummary.replace, undefined, stdout);
  assert.match(stdout, /StatefulSet: \(update\)/);
});
