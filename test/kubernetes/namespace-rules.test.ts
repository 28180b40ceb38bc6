/** A running cluster whose namespace gets quotas, a LimitRange, assigned user IDs and an injected proxy. */
import assert from "node:assert/strict";
import { after, afterEach, before, test } from "node:test";
import { defaultImages } from "@quorumkit/schema/internal/concerns/default-images.ts";
import type { KubernetesClient } from "../support/kubernetes/client.ts";
import { provideKubernetes } from "../support/kubernetes/shared.ts";
import { until } from "../support/until.ts";
import { startS3Server } from "../support/versitygw.ts";
import { clusterName, KubernetesStack } from "./kubernetes-stack.ts";
import { assignedId, startPlatformWebhook } from "./platform-webhook.ts";

const resources = new AsyncDisposableStack();
let kubernetes: KubernetesClient;
let stack: KubernetesStack;
let uids: string[];

const onKubernetes = (options: object) => ({ target: { kubernetes: options } });

/** Changes the members' pods, and no others. */
const rolling = onKubernetes({ stop_timeout: "4m" });

before(async () => {
  kubernetes = await provideKubernetes();
  resources.defer(() => kubernetes.stop());
  const buckets = await startS3Server({ host: kubernetes.hostAddress });
  resources.defer(() => buckets.stop());
  await buckets.createBucket("backups");
  const { accessKeyId, secretAccessKey } = buckets.owner;
  const credentials = { access_key_id: accessKeyId, secret_access_key: secretAccessKey };
  const settings = {
    // The job must not run during a test, because its pod would count against the quotas.
    backup: {
      enabled: true,
      schedule: "0 0 29 2 *",
      storage: { type: "s3", bucket: "backups", endpoint: buckets.url, ...credentials },
    },
    observability: { prometheus: { enabled: false }, alertmanager: { enabled: false }, grafana: { enabled: false } },
    storage: { max_size: "1GB" },
    ...onKubernetes({ balancers: 1 }),
  };
  stack = await KubernetesStack.open(kubernetes, settings, { stack: "coordinator-kubernetes", cluster: clusterName });
  resources.defer(() => stack.remove());
  await stack.up();
  uids = await stack.uids();
});

afterEach(() => stack.kubectl("delete", "resourcequota,limitrange", "--all"));

after(() => resources.disposeAsync());

/** Sets the quota, and returns its use once Kubernetes has counted it. */
async function setQuota(hard: Record<string, string>): Promise<Record<string, string>> {
  const metadata = { name: "team", namespace: clusterName };
  await kubernetes.apply([{ apiVersion: "v1", kind: "ResourceQuota", metadata, spec: { hard } }]);
  return until("the quota is counted", 60_000, async () => {
    const text = await stack.kubectl("get", "resourcequota", "team", "--output=json");
    const { status } = JSON.parse(text) as { status?: Partial<Record<"hard" | "used", Record<string, string>>> };
    return Object.entries(hard).every(([name, value]) => status?.hard?.[name] === value) ? status?.used : undefined;
  });
}

async function fillQuota(resource: string): Promise<void> {
  await setQuota(await setQuota({ [resource]: "1T" }));
}

const listImages = () =>
  stack.kubectl("get", "statefulset,deployment,cronjob,pod", "--output=jsonpath={..spec.containers[*].image}");

test("a full quota blocks only growth and surge pods", async () => {
  await fillQuota("pods");
  assert.match(await stack.preview(rolling), /warning: .*pods=4.*CronJob coordinator-backup cannot start/);
  const text = await stack.failingPreview({ members: 5, ...onKubernetes({ pod_labels: { team: "shop" } }) });
  assert.match(
    text,
    /2 for pods coordinator-1 to coordinator-5, 1 for .*backup, 1 for .*load-balancer\. Fix: raise it to 8/,
  );
});

test("rules that were added later block a rolling update, but not a hot change", async () => {
  await setQuota({ "limits.cpu": "20" });
  assert.match(await stack.up({ monitoring: { log_level: "debug" } }), /warning: a pod that stops cannot be recreated/);
  assert.match(
    await stack.failingUp(rolling),
    /rejects pods coordinator-1 to coordinator-3: .*limits\.cpu.*limit_cpu to true/,
  );

  const limits = [{ type: "Container", default: { cpu: "50m" } }];
  await kubernetes.apply([
    { apiVersion: "v1", kind: "LimitRange", metadata: { name: "team", namespace: clusterName }, spec: { limits } },
  ]);
  assert.match(await stack.failingPreview(rolling), /cpu limit of 50m.*limit_cpu to true/);
  assert.deepEqual(await stack.uids(), uids);
});

test("an image that cannot be pulled changes no workload, even if the memory quota is full", async () => {
  await fillQuota("limits.memory");
  const images = await listImages();
  // No registry listens on the worker.
  const missing = onKubernetes({ image: "127.0.0.1:5000/node:none" });
  assert.match(await stack.preview(missing), /checks that \S+node:none can be pulled/);
  assert.doesNotMatch(await stack.kubectl("get", "events"), /image-check/);
  const text = await stack.failingUp(missing);
  assert.match(
    text,
    /node:none for container node of pods coordinator-1 to .* on Kubernetes node worker-1, .*(?:ErrImagePull|BackOff)/,
  );
  const [progress = "", diagnostics = ""] = text.split("Diagnostics:");
  assert.match(progress, /waiting for the pull/);
  assert.doesNotMatch(diagnostics, /waiting for the pull/);
  assert.equal(await listImages(), images);
  assert.deepEqual(await stack.uids(), uids);
});

test("the members restart with a new image, assigned user IDs and an injected proxy", async () => {
  const changes = {
    resources: { limits: { cpu: "2" } },
    ...onKubernetes({
      // A different name for the image that the worker has.
      image: `docker.io/${defaultImages.node}`,
      limit_cpu: true,
      user_ids: "platform",
      pod_labels: { "sidecar.istio.io/inject": "true" },
      pod_annotations: { "example.com/team": "shop" },
    }),
  };
  assert.match(await stack.failingPreview(changes), /assigns no fsGroup to pods coordinator-1 .*user_ids to fixed/);

  resources.use(await startPlatformWebhook(kubernetes, clusterName));
  await setQuota({ "limits.cpu": "20" });
  const text = await stack.up(changes);
  assert.match(text, /waiting for the pull of docker\.io/);
  assert.doesNotMatch(text, /was not checked/);
  for (const { name } of await stack.allReady()) {
    const fields =
      "{.spec.containers[*].name} {.spec.securityContext.runAsUser} {.metadata.annotations.example\\.com/team}";
    assert.equal(
      await stack.kubectl("get", "pod", name, `--output=jsonpath=${fields}`),
      `proxy node ${assignedId} shop`,
    );
  }
  assert.deepEqual(await stack.pods("image-check"), []);
});
