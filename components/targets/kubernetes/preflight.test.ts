import assert from "node:assert/strict";
import { test } from "node:test";
import { planKubernetes, type KubernetesPlan } from "./plan.ts";
import { certificateSubjects, getPreflightInputs, getVolumeGrowth } from "./preflight.ts";

function createPlan(more: Record<string, unknown> = {}, kubernetes: Record<string, unknown> = {}): KubernetesPlan {
  const { value, errors } = planKubernetes({
    name: "orders",
    system: "coordinator",
    members: 3,
    ...more,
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

test("volumes grow as the storage options say, and only in mode auto", () => {
  const storage = { growthThreshold: 70, scalingFactor: 1.5, min: "20Gi", max: "2TB" };
  const growth = (mode: string) => getVolumeGrowth(createPlan({ autoscaling: { vertical: { mode, storage } } }));
  const gauges = { free: "coordinator_db_disk_free_bytes", total: "coordinator_db_disk_total_bytes" };
  assert.deepEqual(growth("auto"), {
    volume: "data",
    threshold: 70,
    factor: 1.5,
    min: "20Gi",
    max: "2T",
    metrics: { port: 9090, secure: false, ...gauges },
  });
  assert.equal(growth("recommend"), undefined);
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

test("lists the default images that pods may pull", () => {
  const list = (more: Record<string, unknown>, kubernetes: Record<string, unknown>) =>
    getPreflightInputs(createPlan(more, kubernetes)).unpublishedImages.map(({ option, alwaysPulled }) => [
      option,
      alwaysPulled,
    ]);
  assert.deepEqual(list({}, {}), [
    ["target.kubernetes.image", false],
    ["load_balancer.image", false],
  ]);
  assert.deepEqual(list({}, { image: "ghcr.io/acme/node:1", imagePullPolicy: "Always" }), [
    ["load_balancer.image", true],
  ]);
  assert.deepEqual(list({ loadBalancer: { enabled: false } }, {}), [["target.kubernetes.image", false]]);
  assert.deepEqual(list({}, { imagePullPolicy: "Never" }), []);
});

test("every image of a cluster can be replaced by an option", () => {
  const image = "mirror.acme.dev/image:1";
  const services = ["prometheus", "alertmanager", "grafana", "nodeExporter", "nginxExporter"];
  const observability = Object.fromEntries(services.map((name) => [name, { image }]));
  const more = { system: "ollamamax", observability, loadBalancer: { image }, modelServers: { image } };
  const manifests = JSON.stringify(createPlan(more, { image }).objects.map(({ manifest }) => manifest));
  assert.deepEqual([...new Set(manifests.match(/(?<="image":")[^"]+/g))], [image]);
});

test("recognizes reserved domains, but not private zones or similar names", () => {
  const isPlaceholder = (host: string) =>
    getPreflightInputs(createPlan({}, { ingress: { kind: "ingress", host } })).placeholderHosts.length === 1;
  const reserved = [
    "example.com",
    "a.b.example.org",
    "a.example.net",
    "a.example",
    "a.test",
    "a.invalid",
    "a.localhost",
  ];
  const usable = ["myexample.com", "example.com.acme.io", "test.acme.io", "a.internal", "a.local", "a.latest"];
  assert.deepEqual([...reserved, ...usable].filter(isPlaceholder), reserved);
});

test("lists a region's placeholder hosts, load balancers and DNS names, including its witness's", () => {
  const list = ["west", "east", "north"].map((name, index) => ({
    name,
    provider: "aws",
    networks: [`10.${index}.0.0/16`],
    ...(index === 0 ? { role: "primary" } : {}),
    endpoint: `https://${name}.acme.io`,
    backups: { bucket: `orders-${name}` },
    domain: name === "east" ? "east.example.com" : `${name}.internal`,
  }));
  const regions = { mode: "standby", here: "west", secret: "0123456789abcdef".repeat(4), list };
  const { placeholderHosts, loadBalancers, dnsNames, witness } = getPreflightInputs(
    createPlan({ preset: "production", backup: { storage: { type: "s3" } }, regions }),
  );
  assert.equal(witness, "orders-witness-west");
  assert.deepEqual(placeholderHosts, [{ name: "east.example.com", option: "regions.list[1].domain" }]);
  assert.deepEqual(loadBalancers, [
    { service: "orders-public", className: "service.k8s.aws/nlb" },
    { service: "orders-witness-west-1", className: "service.k8s.aws/nlb" },
  ]);
  assert.deepEqual(dnsNames, ["west.acme.io", "orders-witness-west-1.west.internal"]);
});
