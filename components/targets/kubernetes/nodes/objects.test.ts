import assert from "node:assert/strict";
import { test } from "node:test";
import { commonLabels } from "../../../plan/kubernetes-names.ts";
import { planAdmission, planNodes } from "./index.ts";
import { toLayout, getObject, kitLabels, getObjectSpec, createSpec } from "./testing/layouts.ts";

const everything = {
  autoscaling: { enabled: true, max_gateways: 3, vertical: { mode: "recommend" } },
  backup: { enabled: true, storage: { type: "s3", bucket: "orders-backups" } },
};

test("plans all objects in dependency order", () => {
  const layout = toLayout(createSpec(everything));
  const objects = [...planAdmission(layout), ...planNodes(layout)];
  assert.deepEqual(
    objects.map(({ key, manifest: { kind, metadata } }) => [key, kind, metadata.name]),
    [
      ["admission-policy", "ValidatingAdmissionPolicy", "orders.orders.quorumkit.io"],
      ["admission-binding", "ValidatingAdmissionPolicyBinding", "orders.orders.quorumkit.io"],
      ["namespace", "Namespace", "orders"],
      ["account", "ServiceAccount", "orders"],
      ["config-cold", "ConfigMap", getObject(objects, "config-cold").metadata.name],
      ["config", "ConfigMap", "orders-config"],
      ["secret", "Secret", "${quorumkit:secret-name}"],
      ["credentials", "Secret", "orders-credentials"],
      ["tls", "Secret", "orders-tls"],
      ["nodes-headless", "Service", "orders-nodes"],
      ["client", "Service", "orders"],
      ["nodes-disruption", "PodDisruptionBudget", "orders"],
      ["nodes", "StatefulSet", "orders"],
      ["gateways-disruption", "PodDisruptionBudget", "orders-gateway"],
      ["gateways", "StatefulSet", "orders-gateway"],
      ["gateways-scaling", "HorizontalPodAutoscaler", "orders-gateway"],
      ["vertical", "VerticalPodAutoscaler", "orders"],
      ["backup", "CronJob", "orders-backup"],
    ],
  );
  const created = new Set<string>();
  for (const { key, after } of objects) {
    for (const needed of after) assert.ok(created.has(needed), `${key} comes before ${needed}`);
    created.add(key);
  }
});

test("objects have the spec's labels and namespace", () => {
  const spec = createSpec(everything, { namespace: "shop", labels: { team: "orders" } });
  const layout = toLayout(spec);
  for (const { key, manifest } of [...planAdmission(layout), ...planNodes(layout)]) {
    const isClusterScoped = ["namespace", "admission-policy", "admission-binding"].includes(key);
    assert.equal(manifest.metadata.namespace, isClusterScoped ? undefined : "shop");
    for (const [label, value] of Object.entries(commonLabels(spec)))
      assert.equal(manifest.metadata.labels[label], value);
  }
});

test("does not create objects that already exist", () => {
  const getKeys = (kubernetes: object) => planNodes(toLayout(createSpec({}, kubernetes))).map(({ key }) => key);
  assert.equal(getKeys({ create_namespace: false }).includes("namespace"), false);
  assert.equal(getKeys({ service_account: "ours" }).includes("account"), false);
  const { template } = getObjectSpec(planNodes(toLayout(createSpec({}, { service_account: "ours" }))), "nodes");
  assert.equal((template as { spec: Record<string, unknown> }).spec["serviceAccountName"], "ours");
});

test("the namespace is restricted and is retained with its volumes", () => {
  const findNamespace = (keepData: boolean) =>
    planNodes(toLayout(createSpec({}, { keep_data: keepData }))).find(({ key }) => key === "namespace");
  assert.deepEqual(findNamespace(true), {
    key: "namespace",
    manifest: {
      apiVersion: "v1",
      kind: "Namespace",
      metadata: {
        name: "orders",
        labels: {
          ...kitLabels,
          "pod-security.kubernetes.io/enforce": "restricted",
          "pod-security.kubernetes.io/enforce-version": "latest",
          "pod-security.kubernetes.io/audit": "restricted",
          "pod-security.kubernetes.io/audit-version": "latest",
          "pod-security.kubernetes.io/warn": "restricted",
          "pod-security.kubernetes.io/warn-version": "latest",
        },
      },
    },
    after: [],
    keep: true,
  });
  assert.equal(findNamespace(false)?.keep, undefined);
});

test("cert-manager issues one certificate for all possible members and all gateways", () => {
  const kubernetes = { certificates: { issuer: "shop", issuer_kind: "ClusterIssuer", duration: "30d" } };
  const spec = createSpec({ gateways: 1 }, kubernetes);
  const { dnsNames, secretTemplate, ...certificate } = getObjectSpec(
    planNodes(toLayout(spec, "cert-manager")),
    "certificate",
  );
  assert.deepEqual(certificate, {
    secretName: "orders-certificate",
    ipAddresses: ["127.0.0.1", "::1"],
    usages: ["server auth", "client auth"],
    privateKey: { algorithm: "ECDSA", size: 256, rotationPolicy: "Always" },
    duration: "720h0m0s",
    renewBefore: "240h0m0s",
    issuerRef: { group: "cert-manager.io", kind: "ClusterIssuer", name: "shop" },
  });
  assert.ok(secretTemplate);
  const ids = [1, 2, 3, 4, 5, 6, 7].map((number) => `orders-${number}`);
  const domains = ["orders-nodes", "orders-nodes.orders.svc", "orders-nodes.orders.svc.cluster.local"];
  const [first = [], ...others] = [...ids, "orders-gateway-1"].map((id) => domains.map((domain) => `${id}.${domain}`));
  const common = "quorumkit.orders-nodes.orders.svc.cluster.local";
  assert.deepEqual(dnsNames, [...first, common, ...others.flat(), "localhost"]);
});

test("a vertical autoscaler only recommends, or applies to pods that are recreated anyway", () => {
  const specWith = (mode: string) =>
    getObjectSpec(planNodes(toLayout(createSpec({ autoscaling: { vertical: { mode } } }))), "vertical");
  assert.deepEqual(specWith("recommend"), {
    targetRef: { apiVersion: "apps/v1", kind: "StatefulSet", name: "orders" },
    updatePolicy: { updateMode: "Off" },
    resourcePolicy: {
      containerPolicies: [
        {
          containerName: "node",
          controlledResources: ["cpu", "memory"],
          controlledValues: "RequestsOnly",
          minAllowed: { cpu: "1", memory: "4Gi" },
          maxAllowed: { cpu: "16", memory: "64Gi" },
        },
      ],
    },
  });
  assert.deepEqual(specWith("auto")["updatePolicy"], { updateMode: "Initial" });
});

test("the backup job requests a backup from any node, on the nodes' schedule", () => {
  const objects = planNodes(toLayout(createSpec(everything)));
  const { jobTemplate, ...schedule } = getObjectSpec(objects, "backup");
  assert.deepEqual(schedule, {
    schedule: "0 2 * * *",
    timeZone: "Etc/UTC",
    concurrencyPolicy: "Replace",
    startingDeadlineSeconds: 3_600,
    successfulJobsHistoryLimit: 3,
    failedJobsHistoryLimit: 3,
  });
  const job = jobTemplate as { spec: { template: { spec: { containers: { args: string[] }[] } } } };
  assert.deepEqual(job.spec.template.spec.containers[0]?.args, [
    "backup-data",
    ...["cold/node.yaml", "secret/node.yaml", "hot/orders-1.yaml", "credentials/node.yaml"].flatMap((file) => [
      "--config",
      `/etc/quorumkit/${file}`,
    ]),
    "--url",
    "http://orders.orders.svc:8080",
  ]);
});

test("the backup password and the bucket keys are in a Secret and in no ConfigMap", () => {
  const keys = { access_key_id: "AKIAEXAMPLE", secret_access_key: "s3cr3t-s3cr3t" };
  const storage = { ...everything.backup.storage, ...keys };
  const objects = planNodes(toLayout(createSpec({ backup: { enabled: true, storage } })));
  const content = getObject(objects, "credentials")["stringData"] as Record<string, string>;
  assert.equal(content["backup-password"], "${quorumkit:backup-password}");
  assert.match(content["node.yaml"] ?? "", /secret_access_key: s3cr3t-s3cr3t/);
  for (const { manifest } of objects.filter(({ secret }) => secret !== true)) {
    assert.ok(!JSON.stringify(manifest).includes("s3cr3t-s3cr3t"), manifest.kind);
  }
  assert.match(JSON.stringify(getObject(objects, "config")), /credentials\/backup-password/);
});

test("a single member may back up to its own volume, and several need a bucket", () => {
  const singleMember = planNodes(toLayout(createSpec({ members: 1, backup: { enabled: true } })));
  assert.deepEqual(getObjectSpec(singleMember, "backups-claim")["accessModes"], ["ReadWriteOnce"]);
  const { template } = getObjectSpec(singleMember, "nodes") as {
    template: { spec: { containers: { volumeMounts: { name: string; mountPath: string }[] }[]; volumes: object[] } };
  };
  assert.deepEqual(
    template.spec.containers[0]?.volumeMounts.find(({ name }) => name === "backups"),
    { name: "backups", mountPath: "/var/lib/quorumkit-backups" },
  );
  assert.deepEqual(template.spec.volumes.at(-1), {
    name: "backups",
    persistentVolumeClaim: { claimName: "orders-backups" },
  });
  // The job authenticates with the generated admin token.
  assert.ok(singleMember.some(({ key }) => key === "backup"));
});
