import assert from "node:assert/strict";
import { afterEach, beforeEach, describe, test } from "node:test";
import * as kubernetes from "@pulumi/kubernetes";
import * as pulumi from "@pulumi/pulumi";
import { recordResources, resolveOutput, type RegisteredResource } from "../../../test/engine/mocks.ts";
import { deriveCaKey, deriveSharedToken } from "../../plan/regions/keys.ts";
import { KubernetesCluster, type KubernetesClusterArgs } from "./kubernetes-cluster.ts";
import { planKubernetes, resolveObjects } from "./plan.ts";

/** Pulumi's signature of a secret in serialized inputs. */
const secretSignature = "4dabf18193072939515e22adb298388d";

let resources: RegisteredResource[];

afterEach(() => pulumi.runtime.disconnect());

beforeEach(async () => {
  resources = await recordResources();
});

const args = {
  name: "orders",
  system: "coordinator",
  members: 3,
  target: { kind: "kubernetes" },
} satisfies KubernetesClusterArgs;

/** Creates a cluster and waits until all its resources are registered. */
async function createCluster(more: Partial<KubernetesClusterArgs> = {}, opts?: pulumi.ComponentResourceOptions) {
  const cluster = new KubernetesCluster("orders", { ...args, ...more }, opts);
  await resolveOutput(cluster.clusterId);
  await resolveOutput(pulumi.all(Object.values(cluster.resources.objects).map(({ urn }) => urn)));
  return cluster;
}

function getInputs(name: string): Record<string, unknown> {
  const found = resources.find((resource) => resource.name === name);
  assert.ok(found, `no ${name} among ${resources.map((resource) => resource.name).join(", ")}`);
  return found.inputs;
}

function unwrapSecrets(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(unwrapSecrets);
  if (typeof value !== "object" || value === null) return value;
  const map = value as Record<string, unknown>;
  if (secretSignature in map) return unwrapSecrets(map["value"]);
  return Object.fromEntries(Object.entries(map).map(([key, item]) => [key, unwrapSecrets(item)]));
}

describe("created resources", () => {
  test("creates every planned object as it is rendered without Pulumi", async () => {
    await createCluster();
    const { value: plan } = planKubernetes(args);
    assert.ok(plan);
    const pair = (id: string) => [
      [`certificate/${id}`, `certificate of ${id}`],
      [`certificate-key/${id}`, `key of ${id}`],
    ];
    const rendered = resolveObjects(plan, {
      "join-token": "the-token",
      "admin-token": "the-token",
      "grafana-password": "the-token",
      "certificate-authority": "the-authority",
      ...(Object.fromEntries(["orders-1", "orders-2", "orders-3", "load-balancer"].flatMap(pair)) as Record<
        string,
        string
      >),
    });
    for (const { key, manifest } of rendered) {
      const created = unwrapSecrets(getInputs(`orders-${key}`)) as typeof manifest;
      const skipsAwait = key === "nodes" || manifest.kind === "Service";
      // The kit, not Pulumi, waits for and replaces the member pods.
      const rollout = key === "nodes" ? { "quorumkit.io/rollout": "pulumi" } : {};
      const unawaited = skipsAwait ? { "pulumi.com/skipAwait": "true" } : {};
      const annotations = {
        ...manifest.metadata.annotations,
        "pulumi.com/patchForce": "true",
        ...unawaited,
        ...rollout,
      };
      const metadata = { ...manifest.metadata, annotations };
      const spec = { ...(manifest["spec"] as object), updateStrategy: { type: "OnDelete" } };
      const wanted = { ...manifest, metadata, ...(key === "nodes" ? { spec } : {}) };
      assert.deepEqual(created, JSON.parse(JSON.stringify(wanted)), key);
    }
    const created = resources.filter(({ type }) => type.startsWith("kubernetes:")).map(({ name }) => name);
    assert.deepEqual(created.sort(), rendered.map(({ key }) => `orders-${key}`).sort());
  });

  test("marks secrets and does not leak them elsewhere", async () => {
    const adminToken = "a".repeat(40);
    await createCluster({ security: { adminToken, auth: { enabled: true } } });
    const open = (value: unknown): unknown => {
      if (Array.isArray(value)) return value.map(open);
      if (typeof value !== "object" || value === null) return value;
      const map = value as Record<string, unknown>;
      if (secretSignature in map) return "[secret]";
      return Object.fromEntries(Object.entries(map).map(([key, item]) => [key, open(item)]));
    };
    const text = JSON.stringify(resources.map(({ inputs }) => open(inputs)));
    for (const secret of [adminToken, "the-token", "key of orders-1"]) assert.ok(!text.includes(secret), secret);
  });

  test("waits for the members as long as start_timeout allows", async () => {
    await createCluster({ target: { kind: "kubernetes", kubernetes: { startTimeout: "9m" } } });
    assert.equal(getInputs("orders-ready")["readyTimeout"], "9m");
  });

  test("outputs the cluster's addresses", async () => {
    const cluster = await createCluster();
    assert.equal(await resolveOutput(cluster.address), "https://192.0.2.1");
    assert.equal(await resolveOutput(cluster.clusterAddress), "http://orders.orders.svc.cluster.local:8080");
    assert.equal(await resolveOutput(cluster.namespace), "orders");
    assert.deepEqual(await resolveOutput(cluster.nodeIds), ["orders-1", "orders-2", "orders-3"]);
    assert.equal(await resolveOutput(cluster.grafanaPassword), "the-token");
    assert.ok(cluster.resources.objects["nodes"] instanceof kubernetes.apps.v1.StatefulSet);
  });
});

describe("as part of a larger program", () => {
  test("overrides change objects by key, and an unknown key gets a suggestion", async () => {
    await createCluster({
      overrides: {
        nodes: { merge: { metadata: { annotations: { team: "orders" } } } },
        public: { patch: [{ op: "replace", path: "/spec/type", value: "NodePort" }] },
      },
    });
    const { annotations } = getInputs("orders-nodes")["metadata"] as { annotations: Record<string, string> };
    assert.equal(annotations["team"], "orders");
    assert.equal((getInputs("orders-public")["spec"] as Record<string, unknown>)["type"], "NodePort");
    assert.throws(
      () => new KubernetesCluster("other", { ...args, overrides: { node: { merge: {} } } }),
      /overrides\.node.*did you mean nodes\?/,
    );
  });

  test("substitutes override secrets at creation, and a changed one triggers a rollout", async () => {
    const secretIn = async (value: pulumi.Input<string>) => {
      resources = await recordResources();
      const env = { op: "add" as const, path: "/spec/template/spec/containers/0/env", value: [{ name: "KEY", value }] };
      await createCluster({ overrides: { nodes: { patch: [env] } } });
      const spec = unwrapSecrets(getInputs("orders-nodes")["spec"]) as {
        template: { spec: { containers: { env: unknown }[] } };
      };
      assert.ok(!JSON.stringify(getInputs("orders-preflight")).includes("s3cret"));
      assert.ok(pulumi.runtime.isRpcSecret(getInputs("orders-workload-preflight")["workloads"]));
      assert.ok(JSON.stringify(getInputs("orders-nodes")).includes(secretSignature));
      return { env: spec.template.spec.containers[0]?.env, rolls: unwrapSecrets(getInputs("orders-before")["rolls"]) };
    };
    const plain = await secretIn("s3cret-1");
    assert.deepEqual(plain.env, [{ name: "KEY", value: "s3cret-1" }]);
    assert.deepEqual(await secretIn(pulumi.secret("s3cret-1")), plain);
    assert.notEqual((await secretIn("s3cret-2")).rolls, plain.rolls);
  });

  test("rejects an override that isolates the members", () => {
    assert.throws(
      () =>
        new KubernetesCluster("other", {
          ...args,
          overrides: { "policy-members": { merge: { spec: { ingress: [] } } } },
        }),
      /no policy allows ingress to orders-2 .* revert the override of policy-\*/,
    );
  });

  test("two clusters in one program use their own providers and namespaces", async () => {
    const providers = ["west", "east"].map((context) => new kubernetes.Provider(context, { context }));
    const [west, east] = providers;
    assert.ok(west !== undefined && east !== undefined);
    await createCluster({}, { provider: west });
    const other = new KubernetesCluster("eastern", { ...args, name: "eastern" }, { provider: east });
    await resolveOutput(pulumi.all(Object.values(other.resources.objects).map(({ urn }) => urn)));
    // No additional provider is created.
    assert.equal(resources.filter(({ type }) => type === "pulumi:providers:kubernetes").length, 2);
    assert.equal((getInputs("eastern-nodes")["metadata"] as Record<string, unknown>)["namespace"], "eastern");
  });

  test("a context in the spec creates a provider that a new kubeconfig does not replace", async () => {
    await createCluster({ target: { kind: "kubernetes", kubernetes: { context: "prod" } } });
    const changeable = { enableConfigMapMutable: "true", enableSecretMutable: "true" };
    assert.deepEqual(getInputs("orders-kubernetes"), {
      context: "prod",
      clusterIdentifier: "quorumkit",
      ...changeable,
    });
  });

  test("a single in-cluster member needs no certificates and refers to no missing object", async () => {
    await createCluster({ members: 1, loadBalancer: { serviceType: "ClusterIP" } });
    const names = resources.map(({ name }) => name);
    assert.ok(
      names.includes("orders-token") && !names.includes("orders-certificates") && !names.includes("orders-tls"),
    );
    assert.match((getInputs("orders-secret")["metadata"] as { name: string }).name, /^orders-secret-[0-9a-f]{10}$/);
  });

  test("adopts existing objects", async () => {
    const adopted = await createCluster({
      target: {
        kind: "kubernetes",
        kubernetes: { namespace: "team-a", createNamespace: false, serviceAccount: "orders-account" },
      },
    });
    const names = resources.map(({ name }) => name);
    assert.ok(!names.includes("orders-namespace") && !names.includes("orders-account"));
    assert.equal(await resolveOutput(adopted.namespace), "team-a");
  });
});

describe("args with Outputs", () => {
  test("values may be Outputs", async () => {
    await createCluster({
      monitoring: { logLevel: pulumi.output("debug" as const) },
      security: { adminToken: pulumi.secret("a".repeat(40)), auth: { enabled: true } },
    });
    const { data } = getInputs("orders-config") as { data: Record<string, string> };
    assert.match(data["orders-1.yaml"] ?? "", /log_level: debug/);
  });

  test("structural args must be plain", () => {
    assert.throws(
      () => new KubernetesCluster("orders", { ...args, members: pulumi.output(5) as never }),
      /members: members must be a plain value because it determines which resources are created, got an Output/,
    );
    const target = { kind: "kubernetes" as const, kubernetes: pulumi.output({ namespace: "a" }) as never };
    assert.throws(
      () => new KubernetesCluster("orders", { ...args, target }),
      /target\.kubernetes must be a plain value/,
    );
  });
});

test("a region includes its witness, and values derived from the secret are secret everywhere", async () => {
  const secret = "a-secret-that-is-long-enough-for-regions";
  const list = ["west", "east", "eu"].map((name, index) => ({
    name,
    role: index === 0 ? ("primary" as const) : ("secondary" as const),
    endpoint: `https://${name}.example.com`,
    domain: `${name}.internal`,
    networks: [`10.${index}.0.0/16`],
    backups: { bucket: `orders-${name}` },
  }));
  const cluster = await createCluster({
    backup: { enabled: true, storage: { type: "s3", bucket: "orders" } },
    regions: { mode: "standby", here: "west", secret: pulumi.secret(secret), list },
  });
  await resolveOutput(pulumi.output(cluster.resources.witness?.ready.clusterId));
  const source = { name: "orders", secret };
  const tokens = {
    "orders-token": "join-token",
    "orders-admin-token": "admin-token",
    "orders-backup-password": "backup-password",
    "orders-witness-token": "witness-join-token",
    "orders-witness-admin-token": "witness-token",
  } as const;
  for (const [name, purpose] of Object.entries(tokens)) {
    assert.equal(unwrapSecrets(getInputs(name)["given"]), deriveSharedToken(source, purpose));
  }
  for (const name of ["orders-certificates", "orders-witness-certificates"]) {
    const { clusterName, authorityKey: key } = getInputs(name);
    assert.deepEqual(unwrapSecrets([clusterName, key]), ["orders", deriveCaKey(source)]);
  }
  const open = JSON.stringify(
    resources.map(({ inputs }) => inputs),
    (_key, value: unknown) => (typeof value === "object" && value !== null && secretSignature in value ? "" : value),
  );
  const hidden = [secret, "PRIVATE KEY", ...Object.values(tokens).map((purpose) => deriveSharedToken(source, purpose))];
  assert.deepEqual(
    hidden.filter((text) => open.includes(text)),
    [],
  );
  assert.equal(getInputs("orders-witness-ready")["cluster"], "orders-witness");
});
