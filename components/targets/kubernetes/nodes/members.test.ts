import assert from "node:assert/strict";
import { test } from "node:test";
import type { ClusterSpec } from "@quorumkit/schema";
import { planNodes } from "./index.ts";
import { toLayout, getObject, kitLabels, getObjectSpec, createSpec } from "./testing/layouts.ts";

const selector = { "app.kubernetes.io/instance": "orders", "app.kubernetes.io/component": "node" };
const nodeLabels = { "app.kubernetes.io/instance": "orders", "quorumkit.io/node": "true" };

const getTemplate = (spec: ClusterSpec, key = "nodes") =>
  getObjectSpec(planNodes(toLayout(spec)), key)["template"] as {
    metadata: { labels: Record<string, string>; annotations: Record<string, string> };
    spec: Record<string, unknown> & { containers: Record<string, unknown>[] };
  };
const getContainer = (spec: ClusterSpec, key?: string) => getTemplate(spec, key).spec.containers[0] ?? {};

test("the members are one StatefulSet that starts in parallel and rolls from the highest ordinal down", () => {
  const { template, ...spec } = getObjectSpec(
    planNodes(toLayout(createSpec({}, { storage_class: "fast-ssd" }))),
    "nodes",
  );
  assert.ok(template);
  assert.deepEqual(spec, {
    serviceName: "orders-nodes",
    replicas: 3,
    ordinals: { start: 1 },
    podManagementPolicy: "Parallel",
    updateStrategy: { type: "RollingUpdate", rollingUpdate: { partition: 0 } },
    minReadySeconds: 5,
    revisionHistoryLimit: 2,
    selector: { matchLabels: selector },
    volumeClaimTemplates: [
      {
        apiVersion: "v1",
        kind: "PersistentVolumeClaim",
        metadata: { name: "data", labels: selector },
        spec: {
          accessModes: ["ReadWriteOnce"],
          storageClassName: "fast-ssd",
          resources: { requests: { storage: "50Gi" } },
        },
      },
    ],
    persistentVolumeClaimRetentionPolicy: { whenScaled: "Retain", whenDeleted: "Retain" },
  });
});

test("deletes the volumes with the cluster unless keep_data is set", () => {
  const { persistentVolumeClaimRetentionPolicy } = getObjectSpec(
    planNodes(toLayout(createSpec({}, { keep_data: false }))),
    "nodes",
  );
  assert.deepEqual(persistentVolumeClaimRetentionPolicy, { whenScaled: "Retain", whenDeleted: "Delete" });
});

test("a pod starts the node with its config files in precedence order, and has probes", () => {
  const { args, env, startupProbe, livenessProbe, readinessProbe, resources, ports } = getContainer(createSpec());
  assert.deepEqual(args, [
    "start",
    "--config",
    "/etc/quorumkit/cold/node.yaml",
    "--config",
    "/etc/quorumkit/secret/node.yaml",
    "--config",
    "/etc/quorumkit/hot/$(POD_NAME).yaml",
    "--config",
    "/etc/quorumkit/credentials/node.yaml",
    "--watch",
  ]);
  assert.deepEqual(env, [
    { name: "POD_NAME", valueFrom: { fieldRef: { fieldPath: "metadata.name" } } },
    { name: "QUORUMKIT_ADMISSION_FILE", value: "/etc/quorumkit/hot/$(POD_NAME).admission.json" },
  ]);
  const get = (path: string) => ({ httpGet: { path, port: "api", scheme: "HTTP" } });
  const alive = { ...get("/api/v1/health"), timeoutSeconds: 5 };
  assert.deepEqual(startupProbe, { ...alive, periodSeconds: 2, failureThreshold: 150 });
  assert.deepEqual(livenessProbe, {
    ...alive,
    periodSeconds: 10,
    failureThreshold: 6,
    terminationGracePeriodSeconds: 30,
  });
  assert.deepEqual(readinessProbe, {
    ...get("/api/v1/ready"),
    periodSeconds: 5,
    timeoutSeconds: 3,
    failureThreshold: 3,
  });
  assert.deepEqual(resources, { requests: { cpu: "1", memory: "2Gi" }, limits: { memory: "8Gi" } });
  assert.deepEqual(
    (ports as { name: string; containerPort: number }[]).map(({ name, containerPort }) => [name, containerPort]),
    [
      ["api", 8080],
      ["metrics", 9090],
      ["etcd-client", 2379],
      ["etcd-peer", 2380],
    ],
  );
});

test("probes use the port that serves the API", () => {
  const tls = { enabled: true, cert_file: "/etc/orders/tls.crt", key_file: "/etc/orders/tls.key" };
  const getProbe = (api: object) =>
    (getContainer(createSpec({ api }))["readinessProbe"] as { httpGet: object }).httpGet;
  assert.deepEqual(getProbe({ tls }), { path: "/api/v1/ready", port: "api-tls", scheme: "HTTPS" });
  assert.deepEqual(getProbe({ tls, plain_http: "serve" }), { path: "/api/v1/ready", port: "api", scheme: "HTTP" });
});

test("gateways always have a CPU limit, and members only if the spec enables it", () => {
  const getResources = (key: string, kubernetes: object = {}) =>
    getContainer(createSpec({ gateways: 1 }, kubernetes), key)["resources"] as { limits: object };
  assert.deepEqual(getResources("nodes", { limit_cpu: true }).limits, { cpu: "4", memory: "8Gi" });
  assert.deepEqual(getResources("gateways").limits, { cpu: "4", memory: "8Gi" });
});

test("a member runs pre-stop within its grace period", () => {
  const files =
    "--config /etc/quorumkit/cold/node.yaml --config /etc/quorumkit/secret/node.yaml " +
    "--config /etc/quorumkit/hot/$POD_NAME.yaml --config /etc/quorumkit/credentials/node.yaml";
  const spec = createSpec({}, { stop_timeout: "4m" });
  const command = ["sh", "-c", `exec quorumkit-node pre-stop ${files} --grace-period 240s`];
  assert.deepEqual(getContainer(spec)["lifecycle"], { preStop: { exec: { command } } });
  assert.equal(getTemplate(spec).spec["terminationGracePeriodSeconds"], 240);
  assert.equal(getContainer(createSpec({ members: 1 }))["lifecycle"], undefined);
});

test("pods are restricted and do not use the Kubernetes API", () => {
  const { spec } = getTemplate(createSpec());
  assert.deepEqual(spec["securityContext"], {
    runAsNonRoot: true,
    runAsUser: 10_001,
    runAsGroup: 10_001,
    fsGroup: 10_001,
    fsGroupChangePolicy: "OnRootMismatch",
    seccompProfile: { type: "RuntimeDefault" },
  });
  assert.deepEqual(spec.containers[0]?.["securityContext"], {
    allowPrivilegeEscalation: false,
    readOnlyRootFilesystem: true,
    capabilities: { drop: ["ALL"] },
  });
  assert.deepEqual(
    [spec["serviceAccountName"], spec["automountServiceAccountToken"], spec["enableServiceLinks"]],
    ["orders", false, false],
  );
});

test("a pod mounts its files, the spec's mounts and two writable directories", () => {
  const { spec } = getTemplate(
    createSpec({}, { mounts: [{ secret: "api", directory: "/etc/api" }], join_token_secret: "our-token" }),
  );
  assert.deepEqual(spec["volumes"], [
    { name: "cold", configMap: { name: coldName(), defaultMode: 0o440 } },
    {
      name: "secret",
      projected: {
        defaultMode: 0o440,
        sources: [
          { secret: { name: "${quorumkit:secret-name}", items: [{ key: "node.yaml", path: "node.yaml" }] } },
          { secret: { name: "our-token", items: [{ key: "join-token", path: "join-token" }] } },
          { configMap: { name: "orders-deployment", optional: true } },
        ],
      },
    },
    { name: "hot", configMap: { name: "orders-config", defaultMode: 0o440 } },
    { name: "credentials", secret: { secretName: "orders-credentials", defaultMode: 0o440 } },
    { name: "tls", secret: { secretName: "orders-tls", defaultMode: 0o440 } },
    { name: "mount-1", secret: { secretName: "api", defaultMode: 0o440 } },
    { name: "tmp", emptyDir: { medium: "Memory", sizeLimit: "64Mi" } },
  ]);
  assert.deepEqual(
    (spec.containers[0]?.["volumeMounts"] as { name: string; mountPath: string; readOnly?: boolean }[]).map(
      ({ name, mountPath, readOnly }) => [name, mountPath, readOnly ?? false],
    ),
    [
      ["cold", "/etc/quorumkit/cold", true],
      ["secret", "/etc/quorumkit/secret", true],
      ["hot", "/etc/quorumkit/hot", true],
      ["credentials", "/etc/quorumkit/credentials", true],
      ["tls", "/etc/quorumkit/tls", true],
      ["mount-1", "/etc/api", true],
      ["tmp", "/tmp", false],
      ["data", "/var/lib/quorumkit", false],
    ],
  );
});

function coldName(): string {
  return getObject(planNodes(toLayout(createSpec())), "config-cold").metadata.name;
}

test("members are spread according to the spec", () => {
  const getAffinity = (spread: string) => getTemplate(createSpec({}, { scheduling: { spread } })).spec["affinity"];
  const perHost = { topologyKey: "kubernetes.io/hostname", labelSelector: { matchLabels: selector } };
  assert.deepEqual(getAffinity("required"), {
    podAntiAffinity: { requiredDuringSchedulingIgnoredDuringExecution: [perHost] },
  });
  assert.deepEqual(getAffinity("preferred"), {
    podAntiAffinity: {
      preferredDuringSchedulingIgnoredDuringExecution: [{ weight: 100, podAffinityTerm: perHost }],
    },
  });
  const { spec } = getTemplate(
    createSpec(
      {},
      {
        image_pull_secrets: ["registry"],
        scheduling: {
          node_selector: { disk: "nvme" },
          tolerations: [{ key: "dedicated", value: "orders", effect: "NoSchedule" }],
          priority_class: "high",
        },
      },
    ),
  );
  assert.deepEqual(
    [spec["imagePullSecrets"], spec["nodeSelector"], spec["tolerations"], spec["priorityClassName"]],
    [
      [{ name: "registry" }],
      { disk: "nvme" },
      [{ operator: "Equal", key: "dedicated", value: "orders", effect: "NoSchedule" }],
      "high",
    ],
  );
});

test("the pod template is unchanged by scaling and by hot-reloadable options", () => {
  const autoscaling = { enabled: true, min_gateways: 1, max_gateways: 3 };
  const token = "T6b1uJ0aVq8Zc3XeLm5RfW7s";
  for (const key of ["nodes", "gateways"]) {
    const before = getTemplate(createSpec({ autoscaling }), key);
    const same: ClusterSpec[] = [
      createSpec({ autoscaling, members: 5 }),
      createSpec({ autoscaling: { ...autoscaling, max_gateways: 5, vertical: { mode: "recommend" } } }),
      createSpec({ autoscaling, monitoring: { log_level: "debug" } }),
      createSpec({ autoscaling, security: { admin_token: token, client_networks: ["10.0.0.0/8"] } }),
      createSpec({ autoscaling, backup: { enabled: true, storage: { type: "s3", bucket: "orders-backups" } } }),
      createSpec({ autoscaling }, { labels: { team: "orders" }, keep_data: false, admission_policy: false }),
      createSpec({ autoscaling }, { start_timeout: "10m", network_policies: { enabled: false } }),
    ];
    for (const spec of same) assert.deepEqual(getTemplate(spec, key), before);
  }
});

test("the pod template changes with every option that requires a restart", () => {
  const before = getTemplate(createSpec());
  const changed: ClusterSpec[] = [
    createSpec({ monitoring: { metrics_port: 9191 } }),
    createSpec({ placement: { zones: ["a", "b", "c"] } }),
    createSpec({ placement: { labels: { disk: "nvme" } } }),
    createSpec({ resources: { limits: { memory: "16Gi" } } }),
    createSpec({}, { image: "registry.example.com/node:other" }),
    createSpec({}, { stop_timeout: "3m" }),
  ];
  for (const spec of changed) assert.notDeepEqual(getTemplate(spec), before);
});

test("changing the certificates recreates the pods", () => {
  const files = (name: string) => ({
    p2p: {
      tls: { enabled: true, cert_file: `/etc/o/${name}.crt`, key_file: "/etc/o/k", ca_file: "/etc/o/ca" },
    },
  });
  const annotation = (spec: ClusterSpec, source: "kit" | "cert-manager" | "own") =>
    (
      getObjectSpec(planNodes(toLayout(spec, source)), "nodes")["template"] as {
        metadata: { annotations: Record<string, string> };
      }
    ).metadata.annotations["quorumkit.io/certificates"];
  assert.equal(annotation(createSpec(), "kit"), "kit");
  assert.equal(annotation(createSpec(), "cert-manager"), "cert-manager");
  assert.notEqual(annotation(createSpec(files("a")), "own"), annotation(createSpec(files("b")), "own"));
});

test("one Service provides the nodes' DNS names, and another routes to ready nodes", () => {
  const objects = planNodes(toLayout(createSpec()));
  const port = (name: string, number: number) => ({ name, port: number, targetPort: name, protocol: "TCP" });
  assert.equal(getObject(objects, "nodes-headless").metadata.name, "orders-nodes");
  assert.deepEqual(getObjectSpec(objects, "nodes-headless"), {
    type: "ClusterIP",
    clusterIP: "None",
    publishNotReadyAddresses: true,
    selector: nodeLabels,
    ports: [
      { ...port("api", 8080), appProtocol: "http" },
      port("metrics", 9090),
      port("etcd-client", 2379),
      port("etcd-peer", 2380),
    ],
  });
  assert.equal(getObject(objects, "client").metadata.name, "orders");
  assert.deepEqual(getObjectSpec(objects, "client"), {
    type: "ClusterIP",
    sessionAffinity: "None",
    selector: nodeLabels,
    ports: [{ ...port("api", 8080), appProtocol: "http" }],
  });
  const { labels } = getTemplate(createSpec()).metadata;
  assert.deepEqual(labels, { ...kitLabels, "app.kubernetes.io/component": "node", "quorumkit.io/node": "true" });
});

test("the disruption budget allows as many evictions as the quorum tolerates", () => {
  const getBudget = (members: number) =>
    getObjectSpec(planNodes(toLayout(createSpec({ members }))), "nodes-disruption");
  const rest = { selector: { matchLabels: selector }, unhealthyPodEvictionPolicy: "IfHealthyBudget" };
  assert.deepEqual(getBudget(1), { minAvailable: 0, ...rest });
  assert.deepEqual(getBudget(3), { minAvailable: 2, ...rest });
  assert.deepEqual(getBudget(5), { minAvailable: 3, ...rest });
  assert.deepEqual(getBudget(7), { minAvailable: 4, ...rest });
});
