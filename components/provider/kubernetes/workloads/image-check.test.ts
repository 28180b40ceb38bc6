import assert from "node:assert/strict";
import { test } from "node:test";
import { corePath } from "../objects.ts";
import { KubernetesError } from "../requests.ts";
import { backup, balancers, FakeNamespace, members, toInputs } from "../testing/fake-namespace.ts";

interface CheckPod {
  metadata: { name: string; labels: Record<string, string> };
  spec: { nodeName?: string; initContainers: { image: string; resources: { limits: Record<string, string> } }[] };
}

const inState = (state: object) => ({ initContainerStatuses: [{ name: "image-check", state }] });
const pulled = inState({ terminated: { exitCode: 128, reason: "StartError" } });
const notFound = inState({ waiting: { reason: "ErrImagePull", message: "not found" } });

/** `getStatus` plays admission control and the kubelet. */
function setUp(getStatus: (pod: CheckPod) => object = () => pulled) {
  const namespace = new FakeNamespace(members(), balancers(), backup());
  const { kubernetes, handler, run } = namespace;
  const created: CheckPod[] = [];
  kubernetes.onPost = (_path, body) => {
    const pod = body as CheckPod;
    const stored = { ...pod, metadata: { ...pod.metadata, uid: "uid" }, status: getStatus(pod) };
    kubernetes.objects.set(corePath("orders", "pods", pod.metadata.name), stored);
    created.push(pod);
    return stored;
  };
  kubernetes.onRemove = (path) => kubernetes.objects.delete(path);
  return {
    namespace,
    created,
    update: (...args: Parameters<typeof toInputs>) => handler.create(run.context, toInputs(...args)),
    listPulls: () => created.map(({ spec }) => `${spec.initContainers[0]?.image ?? ""} ${spec.nodeName ?? "anywhere"}`),
    listLeftovers: () => [...kubernetes.objects.keys()].filter((path) => path.includes("image-check")),
  };
}

const next = { image: "node:2" };

test("a new image is pulled once on each Kubernetes node that needs it, and the pods are deleted", async () => {
  const { update, listPulls, listLeftovers } = setUp();
  await update([members(next), balancers(), backup(next)]);
  assert.deepEqual(listPulls(), ["node:2 worker-1", "node:2 worker-2", "node:2 worker-3"]);
  assert.deepEqual(listLeftovers(), []);
});

test("an image that one Kubernetes node cannot pull fails the update", async () => {
  const { update, listLeftovers } = setUp(({ spec }) => (spec.nodeName === "worker-2" ? notFound : pulled));
  await assert.rejects(
    update([members(next)]),
    /^Error: image node:2 for container node of pods orders-1 to orders-3 cannot be pulled on Kubernetes node worker-2, so no pod was changed: ErrImagePull: not found\. Fix: /,
  );
  assert.deepEqual(listLeftovers(), []);
});

test("the images of engines and of the backup job are checked", async () => {
  const { update, listPulls } = setUp();
  const containers = [...members().spec.template.spec.containers, { name: "ollama", image: "ollama:2" }];
  await update([members({ spec: { containers } }), backup({ image: "backup:2" })]);
  assert.deepEqual(listPulls(), ["ollama:2 worker-1", "ollama:2 worker-2", "ollama:2 worker-3", "backup:2 anywhere"]);
});

test("different pull secrets are checked, with a pod that no Service selects", async () => {
  const { update, created } = setUp();
  const spec = { imagePullSecrets: [{ name: "login" }], serviceAccountName: "orders", nodeSelector: { disk: "nvme" } };
  await update([members({ spec })]);
  const labels = { "app.kubernetes.io/component": "image-check", "quorumkit.io/node": "false" };
  assert.partialDeepStrictEqual(created[0], { metadata: { labels }, spec });
});

test("no pod is created for a first deployment, for deployed images, or if the check is off", async () => {
  const { namespace, update, created } = setUp();
  await update([members({ rolls: "b" })]);
  await update([members(next)], { checkImages: false });
  namespace.kubernetes.objects.delete("/apis/apps/v1/namespaces/orders/statefulsets/orders");
  await update([members(next)]);
  assert.deepEqual(created, []);
});

test("only a new image is a diff", async () => {
  const { namespace, update } = setUp();
  const { state } = await update([members()]);
  const diff = (options: object) =>
    namespace.handler.diff(namespace.run.context, "orders", state, toInputs([members(options)]));
  assert.deepEqual(await diff({ rolls: "b", replicas: 5 }), { changes: [], notes: [] });
  assert.deepEqual((await diff(next)).notes, ["checks that node:2 can be pulled, before any pod changes"]);
});

test("the pod asks for no resources, unless a LimitRange requires some", async () => {
  const { update, created } = setUp(({ spec }) => {
    if (spec.initContainers[0]?.resources.limits["memory"] !== "0") return pulled;
    throw new KubernetesError(403, "minimum memory usage per Container is 64Mi, but request is 0");
  });
  await update([members(next)]);
  assert.deepEqual(created[0]?.spec.initContainers[0]?.resources.limits, { memory: "1Gi" });
});

test("if no pod can start, the update continues with one warning", async () => {
  const rejecting = (message: string) => () => {
    throw new KubernetesError(403, message);
  };
  for (const [getStatus, reason] of [
    [rejecting("exceeded quota: team, requested: pods=1"), /exceeded quota/],
    [rejecting('User "ada" cannot create resource "pods"'), /cannot create/],
    [
      () => ({
        phase: "Failed",
        reason: "OutOfpods",
        ...inState({ terminated: { exitCode: 137, reason: "ContainerStatusUnknown" } }),
      }),
      /OutOfpods/,
    ],
    [
      () => ({ conditions: [{ type: "PodScheduled", status: "False", reason: "Unschedulable", message: "0/3" }] }),
      /0\/3/,
    ],
  ] as const) {
    const { namespace, update, listLeftovers } = setUp(getStatus);
    await update([members(next)]);
    assert.equal(namespace.warnings.length, 1);
    assert.match(namespace.warnings.join(), /^warning: image node:2 .* was not checked/);
    assert.match(namespace.warnings.join(), reason);
    assert.deepEqual(listLeftovers(), []);
  }
});

test("a pull that times out or is cancelled fails, and leaves no pod", async () => {
  const { namespace, update, listLeftovers } = setUp(() => ({}));
  await assert.rejects(update([members(next)], { pullTimeout: "10ms" }), /did not finish within 10ms.*start_timeout/);
  const cancelled = { ...namespace.run.context, signal: AbortSignal.abort(new Error("cancelled")) };
  await assert.rejects(namespace.handler.create(cancelled, toInputs([members(next)])), /cancelled/);
  assert.deepEqual(listLeftovers(), []);
});

test("the pod of an update that was killed is deleted", async () => {
  const { namespace, update } = setUp();
  namespace.pods.set("image-check", [{ metadata: { name: "orders-image-check-old" } }]);
  await update([members(next)]);
  assert.equal(namespace.kubernetes.removed[0], corePath("orders", "pods", "orders-image-check-old"));
});
