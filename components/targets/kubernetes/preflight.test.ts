import assert from "node:assert/strict";
import { test } from "node:test";
import { planKubernetes, type KubernetesPlan } from "./plan.ts";
import { certificateSubjects, getPreflightInputs } from "./preflight.ts";

function createPlan(more: Record<string, unknown> = {}, kubernetes: Record<string, unknown> = {}): KubernetesPlan {
  const { value, errors } = planKubernetes({
    ...{ name: "orders", system: "coordinator", members: 3, ...more },
    target: { kind: "kubernetes", kubernetes },
  });
  assert.deepEqual(errors, []);
  assert.ok(value);
  return value;
}

test("without a load balancer, the members' certificates cover the Services that clients use", () => {
  const plan = createPlan({ loadBalancer: { enabled: false }, api: { tls: { enabled: true } } });
  const subjects = certificateSubjects(plan);
  assert.equal(subjects.length, 3);
  for (const { hosts } of subjects) {
    assert.ok(hosts.includes("orders.orders.svc.cluster.local"));
    assert.ok(hosts.includes("orders-public.orders.svc"));
  }
});

test("every pod has the volumes that its containers mount", () => {
  const { pods } = getPreflightInputs(createPlan());
  assert.deepEqual(pods.map(({ metadata }) => (metadata as { name: string }).name).sort(), [
    "orders",
    "orders-alertmanager",
    "orders-grafana",
    "orders-load-balancer",
    "orders-prometheus",
  ]);
  for (const pod of pods) {
    const spec = pod["spec"] as { containers: { volumeMounts?: { name: string }[] }[]; volumes: { name: string }[] };
    const names = spec.volumes.map(({ name }) => name);
    for (const { volumeMounts = [] } of spec.containers) {
      for (const { name } of volumeMounts) assert.ok(names.includes(name), name);
    }
  }
});

test("requires the objects that options refer to, each attributed to its option", () => {
  const { objects, defaultStorageClass } = getPreflightInputs(
    createPlan(
      {},
      {
        storageClass: "fast-ssd",
        serviceAccount: "team",
        joinTokenSecret: "join",
        certificates: { from: "cert-manager", issuer: "ca", issuerKind: "ClusterIssuer" },
      },
    ),
  );
  assert.equal(defaultStorageClass, false);
  assert.deepEqual(
    objects.map(({ kind, name, option }) => [kind, name, option]),
    [
      ["StorageClass", "fast-ssd", "target.kubernetes.storage_class"],
      ["ServiceAccount", "team", "target.kubernetes.service_account"],
      ["Secret", "join", "target.kubernetes.join_token_secret"],
      ["ClusterIssuer", "ca", "target.kubernetes.certificates.issuer"],
    ],
  );
});

test("requires the runtime class that pods use", () => {
  const getRequiredObjects = (system: string) =>
    getPreflightInputs(createPlan({ system, modelServers: { gpus: { count: 1, runtimeClass: "nvidia" } } })).objects;
  assert.deepEqual(getRequiredObjects("ollamamax"), [
    { kind: "RuntimeClass", name: "nvidia", option: "model_servers.gpus.runtime_class" },
  ]);
  assert.deepEqual(getRequiredObjects("coordinator"), []);
});

test("requires the CRDs of the third-party objects that it creates", () => {
  const names = (kubernetes: Record<string, unknown>) =>
    getPreflightInputs(createPlan({}, kubernetes)).definitions.map(({ name }) => name);
  assert.deepEqual(names({}), []);
  assert.deepEqual(names({ certificates: { from: "cert-manager", issuer: "ca" } }), ["certificates.cert-manager.io"]);
  assert.deepEqual(names({ monitoring: { by: "operator" } }).sort(), [
    "podmonitors.monitoring.coreos.com",
    "prometheusrules.monitoring.coreos.com",
    "servicemonitors.monitoring.coreos.com",
  ]);
});

test("checks for the metrics API, as a warning, if gateways are autoscaled", () => {
  const { definitions } = getPreflightInputs(createPlan({ autoscaling: { enabled: true } }));
  assert.deepEqual(
    definitions.map(({ name, version, option, loss }) => [name, version, option, loss]),
    [["pods.metrics.k8s.io", "v1beta1", "autoscaling.enabled", "gateways are not autoscaled"]],
  );
});

test("checks the namespaced objects for name conflicts, except the Secret with a hashed name", () => {
  const plan = createPlan();
  const names = getPreflightInputs(plan).made.map(({ kind, name }) => `${kind} ${name}`);
  const without = ["Namespace", "ValidatingAdmissionPolicy", "ValidatingAdmissionPolicyBinding"];
  const inNamespace = plan.objects.filter(({ key, manifest }) => key !== "secret" && !without.includes(manifest.kind));
  assert.ok(names.includes("Service orders"));
  assert.equal(names.length, inNamespace.length);
});
