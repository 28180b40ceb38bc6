import assert from "node:assert/strict";
import { test } from "node:test";
import type { PlannedService } from "../../../plan/service.ts";
import { monitoringService } from "../../../services/monitoring.ts";
import { createLayout, getObjectFields, onKubernetes, getPodSpec } from "./testing/layouts.ts";
import { filesAnnotation, planWorkload, type WorkloadOptions } from "./workload.ts";

const plain: PlannedService = {
  ...monitoringService({
    name: "prometheus",
    kind: "prometheus",
    image: { name: "example/prometheus:1", option: "observability.prometheus.image" },
    command: ["--verbose"],
    ports: [{ name: "ui", port: 9090 }],
    limits: { cpu: "500m", memory: "256Mi" },
    files: [
      {
        directory: "/etc/a",
        files: [
          { name: "a.yaml", content: { text: "a: 1\n" } },
          { name: "rules/b.yaml", content: { text: "b: 1\n" } },
          { name: "key", content: { text: "hush", secret: true } },
        ],
        reload: { kind: "signal", signal: "SIGHUP" },
      },
    ],
  }),
  temporary: [{ path: "/tmp", size: "64m" }],
};

function planned(change: Partial<PlannedService> = {}, options: WorkloadOptions = {}, more = {}) {
  return planWorkload(createLayout(more), { ...plain, ...change }, options);
}

test("a service without volumes is a Deployment with restricted pods", () => {
  const objects = planned();
  assert.deepEqual(
    objects.map(({ key, after, secret }) => [key, after, secret]),
    [
      ["prometheus-config", ["namespace"], undefined],
      ["prometheus-secret", ["namespace"], true],
      ["prometheus", ["namespace", "prometheus-config", "prometheus-secret"], undefined],
      ["prometheus-service", ["namespace", "prometheus"], undefined],
    ],
  );
  assert.deepEqual(getObjectFields(objects, "prometheus-config").data, {
    "a.yaml": "a: 1\n",
    "rules.b.yaml": "b: 1\n",
  });
  assert.deepEqual(getObjectFields(objects, "prometheus-secret").stringData, { key: "hush" });
  const { kind, spec } = getObjectFields(objects, "prometheus");
  assert.equal(kind, "Deployment");
  assert.deepEqual(spec["strategy"], { type: "RollingUpdate", rollingUpdate: { maxUnavailable: 0, maxSurge: 1 } });
  assert.deepEqual(getPodSpec(objects, "prometheus"), {
    automountServiceAccountToken: false,
    enableServiceLinks: false,
    securityContext: {
      runAsNonRoot: true,
      runAsUser: 65_534,
      runAsGroup: 65_534,
      fsGroup: 65_534,
      fsGroupChangePolicy: "OnRootMismatch",
      seccompProfile: { type: "RuntimeDefault" },
    },
    terminationGracePeriodSeconds: 30,
    containers: [
      {
        name: "prometheus",
        image: "example/prometheus:1",
        imagePullPolicy: "IfNotPresent",
        args: ["--verbose"],
        ports: [{ name: "ui", containerPort: 9090 }],
        resources: { requests: { cpu: "50m", memory: "64Mi" }, limits: { cpu: "500m", memory: "256Mi" } },
        securityContext: {
          runAsUser: 65_534,
          runAsGroup: 65_534,
          allowPrivilegeEscalation: false,
          readOnlyRootFilesystem: true,
          capabilities: { drop: ["ALL"] },
        },
        volumeMounts: [
          { name: "files", mountPath: "/etc/a", readOnly: true },
          { name: "temporary-1", mountPath: "/tmp" },
        ],
      },
    ],
    volumes: [
      {
        name: "files",
        projected: {
          defaultMode: 0o440,
          sources: [
            {
              configMap: {
                name: "orders-prometheus-config",
                items: [
                  { key: "a.yaml", path: "a.yaml" },
                  { key: "rules.b.yaml", path: "rules/b.yaml" },
                ],
              },
            },
            { secret: { name: "orders-prometheus-secret", items: [{ key: "key", path: "key" }] } },
          ],
        },
      },
      { name: "temporary-1", emptyDir: { medium: "Memory", sizeLimit: "64Mi" } },
    ],
  });
  assert.deepEqual(getObjectFields(objects, "prometheus-service").spec, {
    type: "ClusterIP",
    selector: { "app.kubernetes.io/instance": "orders", "app.kubernetes.io/component": "prometheus" },
    ports: [{ name: "ui", port: 9090, targetPort: "ui", protocol: "TCP" }],
  });
});

test("a service with a volume is a StatefulSet, whose claims are retained if data is kept", () => {
  const getSpec = (keep: boolean, more = {}) => {
    const volumes = [{ name: "prometheus-data", path: "/data", keep }];
    const { kind, spec } = getObjectFields(planned({ volumes }, { volumeSize: "5Gi" }, more), "prometheus");
    assert.equal(kind, "StatefulSet");
    return spec;
  };
  assert.deepEqual(getSpec(true)["persistentVolumeClaimRetentionPolicy"], {
    whenDeleted: "Retain",
    whenScaled: "Retain",
  });
  assert.deepEqual(getSpec(false)["persistentVolumeClaimRetentionPolicy"], {
    whenDeleted: "Delete",
    whenScaled: "Retain",
  });
  const { serviceName, volumeClaimTemplates, template } = getSpec(true, onKubernetes({ storage_class: "fast-ssd" }));
  assert.equal(serviceName, "orders-prometheus");
  assert.deepEqual(volumeClaimTemplates, [
    {
      metadata: { name: "data", labels: { "app.kubernetes.io/instance": "orders" } },
      spec: {
        accessModes: ["ReadWriteOnce"],
        storageClassName: "fast-ssd",
        resources: { requests: { storage: "5Gi" } },
      },
    },
  ]);
  assert.deepEqual(template?.spec.containers[0]?.volumeMounts?.[1], { name: "data", mountPath: "/data" });
});

test("changed files recreate the pods unless the program watches them", () => {
  const checksum = (text: string, change: Partial<PlannedService["files"][number]> = {}, secret = false) => {
    const content = { text, secret };
    const files = [{ directory: "/etc/a", files: [{ name: "a", content }], ...change }];
    return getObjectFields(planned({ files }), "prometheus").spec.template?.metadata.annotations?.[filesAnnotation];
  };
  const signal = { reload: { kind: "signal", signal: "SIGHUP" } } as const;
  const watches = { reload: { kind: "watches" } } as const;
  assert.notEqual(checksum("1"), checksum("2"));
  assert.notEqual(checksum("1", signal), checksum("2", signal));
  assert.equal(checksum("1", watches), checksum("2", watches));
  // A reloaded secret affects the checksum, through a slow hash. A secret that is read only on first start does not.
  assert.notEqual(checksum("1", signal, true), checksum("2", signal, true));
  assert.notEqual(checksum("1", signal, true), checksum("1", signal));
  assert.equal(checksum("1", {}, true), checksum("2", {}, true));
});

test("custom labels apply to objects but not pods, so changing them restarts nothing", () => {
  const template = (more = {}) => getObjectFields(planned({}, {}, more), "prometheus").spec.template;
  const labelled = onKubernetes({ labels: { team: "shop" } });
  assert.deepEqual(template(labelled), template());
  assert.equal(getObjectFields(planned({}, {}, labelled), "prometheus").metadata.labels["team"], "shop");
});

test("the health check drives readiness, and liveness with a higher threshold", () => {
  const healthCheck = { command: ["ask"], interval: "10s", timeout: "5s", startPeriod: "60s", retries: 3 };
  const [container] = getPodSpec(planned({ healthCheck }), "prometheus").containers;
  const exec = { command: ["ask"] };
  assert.deepEqual(
    [container?.["startupProbe"], container?.["readinessProbe"], container?.["livenessProbe"]],
    [
      { exec, periodSeconds: 2, timeoutSeconds: 5, failureThreshold: 450 },
      { exec, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 3 },
      { exec, periodSeconds: 10, timeoutSeconds: 5, failureThreshold: 6 },
    ],
  );
  const [connected] = getPodSpec(planned({ healthCheck: { ...healthCheck, port: "ui" } }), "prometheus").containers;
  assert.deepEqual((connected?.["readinessProbe"] as Record<string, unknown>)["tcpSocket"], { port: "ui" });
});

test("a low port needs no capability", () => {
  const ports = [{ name: "http", port: 80 }];
  assert.deepEqual(
    (getPodSpec(planned({ ports }), "prometheus")["securityContext"] as Record<string, unknown>)["sysctls"],
    [{ name: "net.ipv4.ip_unprivileged_port_start", value: "0" }],
  );
});

test("passes plain variables directly and secret ones from a Secret", () => {
  const environment = { SHOWN: { text: "1" }, HIDDEN: { text: "hush", secret: true } };
  const objects = planned({ environment });
  assert.deepEqual(getObjectFields(objects, "prometheus-environment").stringData, { HIDDEN: "hush" });
  assert.deepEqual(getPodSpec(objects, "prometheus").containers[0]?.["env"], [
    { name: "SHOWN", value: "1" },
    { name: "HIDDEN", valueFrom: { secretKeyRef: { name: "orders-prometheus-environment", key: "HIDDEN" } } },
  ]);
});

test("mounts only the user's files that a container reads", () => {
  const mounts = [
    { secret: "api", directory: "/etc/orders/tls" },
    { config_map: "lists", directory: "/etc/orders/lists/" },
  ];
  const hostPaths = ["/etc/orders/tls/ca.crt", "/etc/orders/lists/users", "/elsewhere/x"].map((path) => ({
    host: path,
    path,
  }));
  const pod = getPodSpec(planned({ hostPaths, files: [], temporary: [] }, {}, onKubernetes({ mounts })), "prometheus");
  assert.deepEqual(pod.volumes, [
    {
      name: "mount-1",
      secret: { secretName: "api", items: [{ key: "ca.crt", path: "ca.crt" }], defaultMode: 0o440 },
    },
    { name: "mount-2", configMap: { name: "lists", items: [{ key: "users", path: "users" }] } },
  ]);
  assert.deepEqual(pod.containers[0]?.volumeMounts, [
    { name: "mount-1", mountPath: "/etc/orders/tls", readOnly: true },
    { name: "mount-2", mountPath: "/etc/orders/lists/", readOnly: true },
  ]);
});

test("rejects a service that has no Kubernetes workload", () => {
  assert.throws(() => planned({ kind: "node-exporter", name: "node-exporter" }), {
    message: "service node-exporter of kind node-exporter has no Kubernetes workload of its own",
  });
});

test("escapes variable expansion in a service's arguments and variables", () => {
  const objects = planned({ command: ["--a=$(HOME)", "100$"], environment: { A: { text: "a$$b $$(c)" } } });
  const [container] = getPodSpec(objects, "prometheus").containers;
  assert.deepEqual(container?.args, ["--a=$$(HOME)", "100$"]);
  assert.deepEqual(container.env, [{ name: "A", value: "a$$$b $$$$(c)" }]);
});
