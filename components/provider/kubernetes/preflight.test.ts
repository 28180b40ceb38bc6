import assert from "node:assert/strict";
import { beforeEach, describe, test } from "node:test";
import type { Properties } from "../core/handler.ts";
import { preflight } from "./preflight.ts";
import { KubernetesError, UnreachableError } from "./requests.ts";
import { FakeKubernetes, testContext } from "./testing/fake-kubernetes.ts";

let kubernetes: FakeKubernetes;
let connectError: Error | undefined;
let { context, lines } = testContext();

const handler = preflight(() =>
  connectError === undefined ? Promise.resolve(kubernetes) : Promise.reject(connectError),
);

function named(name: string, more: object = {}) {
  return { metadata: { name }, ...more };
}

const standard = {
  metadata: { name: "standard", annotations: { "storageclass.kubernetes.io/is-default-class": "true" } },
};

function inputs(more: Properties = {}): Properties {
  return { connection: {}, namespace: "orders", createNamespace: true, defaultStorageClass: true, ...more };
}

async function reasons(more: Properties = {}, olds?: Properties): Promise<string[]> {
  const failures = (await handler.check?.(context, olds, inputs(more))) ?? [];
  return failures.map(({ property, reason }) => `${property}: ${reason}`);
}

beforeEach(() => {
  kubernetes = new FakeKubernetes();
  kubernetes.objects.set("/version", { gitVersion: "v1.33.3" });
  kubernetes.objects.set("/apis/storage.k8s.io/v1/storageclasses", { items: [standard] });
  kubernetes.objects.set("/apis/storage.k8s.io/v1/storageclasses/standard", standard);
  connectError = undefined;
  ({ context, lines } = testContext());
});

test("reports no problems for a Kubernetes cluster that has everything", async () => {
  const objects = [{ kind: "StorageClass", name: "standard", option: "target.kubernetes.storage_class" }];
  assert.deepEqual(await reasons({ objects }), []);
  const { id, state } = await handler.create(context, inputs());
  assert.deepEqual([id, state["kubernetesVersion"], state["certManager"]], ["orders", "1.33.3", false]);
});

test("reports an unreachable cluster once", async () => {
  connectError = new UnreachableError("target.kubernetes.context: no answer");
  assert.deepEqual(await reasons(), ["connection: target.kubernetes.context: no answer"]);
});

test("reports a version that is too old, with the minimum", async () => {
  kubernetes.objects.set("/version", { gitVersion: "v1.30.9+k3s1" });
  assert.match(
    (await reasons()).join(),
    /of the context test runs version 1\.30\.9, but 1\.31 or later is required\. Fix: /,
  );
});

describe("missing objects", () => {
  test("are all reported at once, each with its option, the existing alternatives and the fix", async () => {
    kubernetes.objects.set("/apis/storage.k8s.io/v1/storageclasses", { items: [named("standard")] });
    kubernetes.objects.set("/api/v1/namespaces/orders/serviceaccounts", { items: [named("default"), named("build")] });
    const found = await reasons({
      objects: [
        { kind: "StorageClass", name: "fast-ssd", option: "target.kubernetes.storage_class" },
        { kind: "ServiceAccount", name: "runner", option: "target.kubernetes.service_account" },
        { kind: "Secret", name: "api-certificate", option: "target.kubernetes.mounts[0].secret", remedy: "create it" },
      ],
      definitions: [
        {
          name: "certificates.cert-manager.io",
          version: "v1",
          option: "target.kubernetes.certificates.from",
          value: "cert-manager",
          remedy: "install cert-manager, or set the option to kit",
        },
      ],
    });
    assert.deepEqual(found, [
      "definitions[0]: the CRD certificates.cert-manager.io (v1) is not installed (target.kubernetes.certificates.from: cert-manager). Fix: install cert-manager, or set the option to kit",
      "defaultStorageClass: there is no default storage class (target.kubernetes.storage_class is not set). Available: standard. Fix: set target.kubernetes.storage_class to one of them, or annotate one with storageclass.kubernetes.io/is-default-class=true",
      "objects[0]: storage class fast-ssd does not exist (target.kubernetes.storage_class). Available: standard. Fix: create it, or set target.kubernetes.storage_class to an existing one",
      "objects[1]: service account runner does not exist (target.kubernetes.service_account). Available: build, default. Fix: create it, or set target.kubernetes.service_account to an existing one",
      "objects[2]: secret api-certificate does not exist (target.kubernetes.mounts[0].secret). Fix: create it",
    ]);
  });

  test("include a missing key", async () => {
    const path = "/api/v1/namespaces/orders/secrets/join";
    kubernetes.objects.set(path, named("join", { data: { token: "c2VjcmV0" } }));
    const objects = [
      { kind: "Secret", name: "join", keys: ["join-token"], option: "target.kubernetes.join_token_secret" },
    ];
    const [reason = ""] = await reasons({ objects });
    assert.match(
      reason,
      /secret join has no key join-token \(target\.kubernetes\.join_token_secret\)\. Its keys: token\. Fix: add the key/,
    );
    assert.ok(!reason.includes("c2VjcmV0"));
  });

  test("are not reported if this user may not read them", async () => {
    kubernetes.forbidden.add("/apis/scheduling.k8s.io/v1/priorityclasses/high");
    const objects = [{ kind: "PriorityClass", name: "high", option: "target.kubernetes.scheduling.priority_class" }];
    assert.deepEqual(await reasons({ objects }), []);
    assert.match(lines.join(), /^info: could not check for PriorityClass high: /);
  });
});

describe("an adopted namespace", () => {
  test("must exist", async () => {
    assert.match((await reasons({ createNamespace: false })).join(), /^namespace: namespace orders does not exist/);
  });

  test("may have the objects of the region's witness", async () => {
    const labels = { "app.kubernetes.io/part-of": "quorumkit", "app.kubernetes.io/instance": "orders-witness-a" };
    kubernetes.objects.set("/api/v1/namespaces/orders", named("orders"));
    kubernetes.objects.set("/api/v1/namespaces/orders/services/voter", { metadata: { name: "voter", labels } });
    const region = { statefulSet: "orders", made: [{ apiVersion: "v1", kind: "Service", name: "voter" }] };
    const adopt = (witness: string) => reasons({ ...region, witness, createNamespace: false }, inputs(region));
    assert.deepEqual(await adopt("orders-witness-a"), []);
    assert.match((await adopt("orders-witness-b")).join(), /service voter already exists/);
  });

  test("protects unrelated objects whose names collide with the cluster's", async () => {
    const managed = [
      { apiVersion: "v1", kind: "Service", name: "orders" },
      { apiVersion: "networking.k8s.io/v1", kind: "NetworkPolicy", name: "orders-deny" },
      { apiVersion: "v1", kind: "PersistentVolumeClaim", name: "orders-backups" },
      { apiVersion: "v1", kind: "ConfigMap", name: "orders-config" },
    ];
    const adopting = { createNamespace: false, statefulSet: "orders", made: managed };
    const labels = { "app.kubernetes.io/part-of": "quorumkit", "app.kubernetes.io/instance": "orders" };
    kubernetes.objects.set("/api/v1/namespaces/orders", named("orders"));
    kubernetes.objects.set("/api/v1/namespaces/orders/services/orders", named("orders"));
    const policy = "/apis/networking.k8s.io/v1/namespaces/orders/networkpolicies/orders-deny";
    kubernetes.objects.set(policy, named("orders-deny"));
    const kept = "/api/v1/namespaces/orders/persistentvolumeclaims/orders-backups";
    kubernetes.objects.set(kept, { metadata: { name: "orders-backups", labels } });
    kubernetes.forbidden.add("/api/v1/namespaces/orders/configmaps/orders-config");
    const [service = "", ...others] = await reasons(adopting);
    assert.match(
      service,
      /^made\[0\]: service orders already exists in namespace orders and was not created for cluster orders\. Fix: /,
    );
    assert.deepEqual(
      others.map((reason) => reason.slice(0, 35)),
      ["made[1]: network policy orders-deny"],
    );
    assert.deepEqual(await reasons(adopting, inputs(adopting)), []);
  });

  test("logs once if it enforces weaker pod security than the cluster's pods meet", async () => {
    const adopting = { createNamespace: false };
    const getLogLines = async (labels: Record<string, string>, olds?: Properties) => {
      lines.length = 0;
      kubernetes.objects.set("/api/v1/namespaces/orders", { metadata: { name: "orders", labels } });
      assert.deepEqual(await reasons(adopting, olds), []);
      return lines.join();
    };
    const enforce = "pod-security.kubernetes.io/enforce";
    assert.match(await getLogLines({}), /^info: namespace orders does not enforce a Pod Security Standard: /);
    assert.match(
      await getLogLines({ [enforce]: "baseline" }),
      /^info: namespace orders enforces only the Pod Security Standard baseline: /,
    );
    assert.equal(await getLogLines({ [enforce]: "restricted" }), "");
    assert.equal(await getLogLines({}, inputs(adopting)), "");
  });
});

describe("a created namespace", () => {
  const managed = (instance: string) => ({
    "app.kubernetes.io/part-of": "quorumkit",
    "app.kubernetes.io/instance": instance,
  });
  const orders = { statefulSet: "orders" };

  test("is rejected if it belongs to others, since it would be deleted with the cluster", async () => {
    for (const labels of [{}, managed("stock")]) {
      kubernetes.objects.set("/api/v1/namespaces/orders", { metadata: { name: "orders", labels } });
      const rejection = /^namespace: namespace orders already exists .*Fix: set create_namespace to false/;
      assert.match((await reasons(orders)).join(), rejection);
      assert.match((await reasons(orders, inputs({ ...orders, createNamespace: false }))).join(), rejection);
      assert.deepEqual(await reasons(orders, inputs(orders)), []);
    }
  });

  test("is adopted if the cluster left it behind", async () => {
    kubernetes.objects.set("/api/v1/namespaces/orders", { metadata: { name: "orders", labels: managed("orders") } });
    assert.deepEqual(await reasons(orders), []);
  });
});

describe("the Kubernetes cluster's UID", () => {
  const path = "/api/v1/namespaces/kube-system";
  const setClusterUid = (uid: string) => kubernetes.objects.set(path, { metadata: { name: "kube-system", uid } });
  const completed = (olds?: Properties) => handler.completeInputs?.(context, olds, inputs());

  test("is recorded, including for an older state", async () => {
    setClusterUid("one");
    assert.deepEqual(await completed(), { clusterUid: "one" });
    assert.deepEqual(await completed(inputs()), { clusterUid: "one" });
    assert.deepEqual(await reasons({}, inputs()), []);
  });

  test("must match the last update's", async () => {
    setClusterUid("two");
    const [reason = "", ...others] = await reasons({ createNamespace: false }, inputs({ clusterUid: "one" }));
    assert.match(
      reason,
      /^connection: target\.kubernetes\.context: the context test points to a different Kubernetes cluster/,
    );
    assert.match(reason, /pulumi up --refresh --replace urn /);
    assert.deepEqual(others, []);
    assert.deepEqual(await reasons({}, inputs({ clusterUid: "two" })), []);
  });

  test("is neither required nor lost if the user may not read it", async () => {
    kubernetes.forbidden.add(path);
    assert.deepEqual(await completed(), {});
    assert.deepEqual(await completed(inputs({ clusterUid: "one" })), { clusterUid: "one" });
    assert.deepEqual(await reasons({}, inputs()), []);
    assert.deepEqual(lines, []);
  });

  test("is replaced by a search for the members if it cannot be compared", async () => {
    kubernetes.forbidden.add(path);
    const states = [inputs({ clusterUid: "one" }), inputs({ connection: { context: "previous" } })];
    for (const olds of states) assert.match((await reasons({}, olds)).join(), /has no StatefulSet orders\/orders/);
    kubernetes.objects.set("/apis/apps/v1/namespaces/orders/statefulsets/orders", named("orders"));
    for (const olds of states) assert.deepEqual(await reasons({}, olds), []);
  });
});

test("an API that is temporarily unavailable does not count as uninstalled", async () => {
  kubernetes.onGet = (path) => {
    if (path.startsWith("/apis/cert-manager.io")) throw new KubernetesError(503, "service unavailable");
  };
  await assert.rejects(reasons(), /service unavailable/);
});

test("warns when keep_data is turned off, listing what a destroy will delete", async () => {
  const loss = { statefulSet: "orders", keepData: false };
  await reasons(loss, inputs());
  await reasons({ ...loss, createNamespace: false }, inputs({ createNamespace: false }));
  await reasons(loss, inputs(loss));
  assert.deepEqual(
    lines.filter((line) => line.startsWith("warning")),
    [
      "volumes of cluster orders with all their data, and namespace orders with everything in it",
      "volumes of cluster orders with all their data",
    ].map(
      (all) =>
        `warning: after this update, pulumi destroy will delete the ${all} (target.kubernetes.keep_data is false). Fix: set it to true to keep them`,
    ),
  );
});

test("only warns about a missing optional API, including while it is down", async () => {
  const definitions = [
    {
      name: "pods.metrics.k8s.io",
      version: "v1beta1",
      option: "autoscaling.enabled",
      value: "true",
      remedy: "install metrics-server, or set the option to false",
      loss: "gateways are not autoscaled",
    },
  ];
  const warning =
    "warning: the API pods.metrics.k8s.io (v1beta1) is not available, so gateways are not autoscaled (autoscaling.enabled: true). Fix: install metrics-server, or set the option to false";
  assert.deepEqual(await reasons({ definitions }), []);
  kubernetes.onGet = (path) => {
    if (path.startsWith("/apis/metrics")) throw new KubernetesError(503, "service unavailable");
  };
  assert.deepEqual(await reasons({ definitions }), []);
  assert.deepEqual(lines, [warning, warning]);
  kubernetes.onGet = () => undefined;
  kubernetes.objects.set("/apis/metrics.k8s.io/v1beta1", { resources: [{ name: "pods" }] });
  assert.deepEqual(await reasons({ definitions }), []);
  assert.equal(lines.length, 2);
});

describe("a storage class with Immediate binding", () => {
  const classes = "/apis/storage.k8s.io/v1/storageclasses";
  const named = { ...standard, volumeBindingMode: "Immediate" };
  const orders = { statefulSet: "orders" };
  let zones: string[];

  beforeEach(() => {
    zones = ["a", "b"];
    kubernetes.objects.set(classes, { items: [named] });
    kubernetes.objects.set(`${classes}/standard`, named);
    // The check requests one Kubernetes node with a zone, then one in a different zone.
    kubernetes.onGet = (path) => {
      if (!path.startsWith("/api/v1/nodes")) return;
      const zone = zones[path.includes(encodeURIComponent("!=a")) ? 1 : 0];
      const labels = { "topology.kubernetes.io/zone": zone };
      kubernetes.objects.set("/api/v1/nodes", {
        items: zone === undefined ? [] : [{ metadata: { name: zone, labels } }],
      });
    };
  });

  test("causes a warning with several zones, whether it is named or the default", async () => {
    const objects = [{ kind: "StorageClass", name: "standard", option: "target.kubernetes.storage_class" }];
    await reasons(orders);
    await reasons({ ...orders, objects, defaultStorageClass: false });
    assert.equal(lines.length, 2);
    for (const line of lines)
      assert.match(line, /^warning: storage class standard .*zones \(a, b, …\).*WaitForFirstConsumer$/);
  });

  test("causes no warning with one zone or none", async () => {
    zones = ["a"];
    await reasons(orders);
    zones = [];
    await reasons(orders);
    assert.deepEqual(lines, []);
  });

  test("causes no warning once all members run", async () => {
    const members = (readyReplicas: number) => {
      const metadata = { name: "orders", uid: "u" };
      const path = "/apis/apps/v1/namespaces/orders/statefulsets/orders";
      kubernetes.objects.set(path, { metadata, spec: { replicas: 3 }, status: { readyReplicas } });
      return reasons(orders, inputs(orders));
    };
    await members(3);
    assert.deepEqual(lines, []);
    await members(2);
    assert.equal(lines.length, 1);
  });
});

test("sends no requests while an input is unknown", async () => {
  connectError = new Error("asked");
  assert.deepEqual(await handler.check?.(context, undefined, { connection: {}, createNamespace: true }), []);
});

test("a preview detects CRDs installed since the last update", async () => {
  const { state } = await handler.create(context, inputs());
  assert.deepEqual(await handler.diff(context, "orders", state, inputs()), { changes: [], notes: [] });
  kubernetes.objects.set("/apis/cert-manager.io/v1", { resources: [{ name: "certificates" }] });
  assert.deepEqual((await handler.diff(context, "orders", state, inputs())).changes, [
    { path: "certManager", kind: "update", input: false },
  ]);
});

test("rejects an existing cluster for a new component, but not for its owner", async () => {
  const path = "/apis/apps/v1/namespaces/orders/statefulsets/orders";
  assert.deepEqual(await reasons({ statefulSet: "orders" }), []);
  kubernetes.objects.set(path, {
    metadata: { name: "orders", uid: "u", generation: 1 },
    spec: { replicas: 3 },
    status: {},
  });
  assert.match(
    (await reasons({ statefulSet: "orders" })).join(),
    /^statefulSet: cluster orders already exists in namespace orders.*aliases/,
  );
  assert.deepEqual(await handler.check?.(context, inputs(), inputs({ statefulSet: "orders" })), []);
});
