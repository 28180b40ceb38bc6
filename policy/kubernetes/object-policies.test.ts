import assert from "node:assert/strict";
import { describe, test } from "node:test";
import { unknownValue } from "../resource.ts";
import {
  withOptions,
  getFindings,
  objectResource,
  getRejectingPolicies,
  registerCluster,
  type ManifestChange,
  type Manifest,
} from "../testing/resources.ts";

const clusterResources = await registerCluster();

/** Returns one policy's message for the changed objects, and asserts that no other policy rejects them. */
function getViolation(name: string, changes: Record<string, ManifestChange>): string {
  const resources = clusterResources(changes);
  assert.deepEqual(getRejectingPolicies(resources), [name]);
  return getFindings(name, resources)
    .map(({ message }) => message)
    .join("\n");
}

function getContainer({ spec }: Manifest): Record<string, unknown> {
  const { template } = spec as { template: { spec: { containers: Record<string, unknown>[] } } };
  const [container] = template.spec.containers;
  assert.ok(container);
  return container;
}

describe("disruption budget", () => {
  const name = "disruption-budget-keeps-the-quorum";
  const budget = (fields: Record<string, unknown>) => ({
    "nodes-disruption": (manifest: Manifest) => {
      const { selector } = manifest.spec;
      manifest.spec = { selector, ...fields };
    },
  });

  test("must keep a majority, as a number or a percentage", () => {
    assert.match(
      getViolation(name, budget({ minAvailable: 1 })),
      /allows 2 of 3 members to be evicted at once; set minAvailable: 2/,
    );
    assert.match(getViolation(name, budget({ maxUnavailable: 2 })), /allows 2 of 3/);
    assert.match(getViolation(name, budget({ maxUnavailable: "50%" })), /allows 2 of 3/);
    assert.deepEqual(getRejectingPolicies(clusterResources(budget({ maxUnavailable: 1 }))), []);
    assert.deepEqual(getRejectingPolicies(clusterResources(budget({ minAvailable: "51%" }))), []);
    assert.deepEqual(getRejectingPolicies(clusterResources(budget({ minAvailable: unknownValue }))), []);
  });

  test("must exist and select the members", () => {
    const resources = clusterResources().filter((resource) => resource.name !== "nodes-disruption");
    assert.match(
      getFindings(name, resources)[0]?.message ?? "",
      /no PodDisruptionBudget selects the pods of StatefulSet orders/,
    );
    const astray = ({ spec }: Manifest) => void (spec["selector"] = { matchLabels: { app: "other" } });
    assert.match(getViolation(name, { "nodes-disruption": astray }), /no PodDisruptionBudget selects/);
  });
});

describe("update strategy", () => {
  const name = "members-roll-one-at-a-time";

  test("may be OnDelete only if KubernetesCluster replaces the pods", () => {
    assert.deepEqual(getRejectingPolicies(clusterResources()), []);
    const unmanaged = ({ metadata }: Manifest) => void (metadata.annotations = {});
    assert.match(getViolation(name, { nodes: unmanaged }), /OnDelete.*set RollingUpdate/);
  });

  test("may be RollingUpdate of one pod at a time", () => {
    const rolling = (maxUnavailable: number): Record<string, ManifestChange> => ({
      nodes: ({ spec }) => void (spec["updateStrategy"] = { type: "RollingUpdate", rollingUpdate: { maxUnavailable } }),
    });
    assert.deepEqual(getRejectingPolicies(clusterResources(rolling(1))), []);
    assert.match(getViolation(name, rolling(2)), /maxUnavailable of StatefulSet orders is 2/);
  });

  test("must be that of a StatefulSet", () => {
    const deployment = clusterResources({ nodes: (manifest) => void (manifest.kind = "Deployment") });
    assert.match(getFindings(name, deployment)[0]?.message ?? "", /use a StatefulSet/);
  });
});

describe("volumes of members", () => {
  const name = "members-keep-their-volumes";
  const retention = (field: string) => ({
    nodes: ({ spec }: Manifest) => {
      (spec["persistentVolumeClaimRetentionPolicy"] as Record<string, string>)[field] = "Delete";
    },
  });

  test("are retained, unless the policy's options list the cluster", async () => {
    assert.match(
      getViolation(name, retention("whenDeleted")),
      /whenDeleted of StatefulSet orders is Delete.*set Retain/,
    );
    const disposable = await registerCluster({ target: { kind: "kubernetes", kubernetes: { keepData: false } } });
    const options = { clusters_that_may_lose_their_data: ["orders"] };
    assert.equal(getFindings(name, disposable()).length, 1);
    assert.deepEqual(getFindings(name, disposable(), options), []);
    assert.match(getViolation(name, retention("whenScaled")), /whenScaled/);
    assert.equal(getFindings(name, clusterResources(retention("whenScaled")), options).length, 1);
  });

  test("must exist", () => {
    assert.match(
      getViolation(name, { nodes: ({ spec }) => void (spec["volumeClaimTemplates"] = []) }),
      /no volumeClaimTemplates/,
    );
  });
});

describe("pods", () => {
  const name = "pods-are-restricted";
  const container = (change: (fields: Record<string, unknown>) => void) => ({
    "load-balancer": (manifest: Manifest) => {
      change(getContainer(manifest));
    },
  });
  const security = (fields: Record<string, unknown>) =>
    container((found) => void (found["securityContext"] = { ...(found["securityContext"] as object), ...fields }));

  test("must be restricted in every workload", () => {
    const cases: [Record<string, ManifestChange>, RegExp][] = [
      [security({ privileged: true }), /privileged is true/],
      [security({ allowPrivilegeEscalation: true }), /allowPrivilegeEscalation is not false/],
      [security({ readOnlyRootFilesystem: false }), /readOnlyRootFilesystem is not true/],
      [security({ runAsNonRoot: false }), /runAsNonRoot is not true/],
      [security({ runAsUser: 0 }), /runAsUser is 0/],
      [security({ seccompProfile: { type: "Unconfined" } }), /set RuntimeDefault/],
      [security({ capabilities: { drop: [] } }), /drop does not include ALL/],
      [security({ capabilities: { drop: ["ALL"], add: ["NET_ADMIN"] } }), /add includes NET_ADMIN/],
      [container((found) => void (found["ports"] = [{ containerPort: 80, hostPort: 80 }])), /hostPort/],
    ];
    for (const [changes, message] of cases) assert.match(getViolation(name, changes), message);
  });

  test("must not access the host", () => {
    const pod = (fields: Record<string, unknown>): Record<string, ManifestChange> => ({
      nodes: ({ spec }) => Object.assign((spec as { template: { spec: object } }).template.spec, fields),
    });
    assert.match(getViolation(name, pod({ hostNetwork: true })), /hostNetwork is true/);
    const list = (path: Record<string, unknown>) => ({
      nodes: ({ spec }: Manifest) => {
        (spec as { template: { spec: { volumes: unknown[] } } }).template.spec.volumes.push(path);
      },
    });
    assert.match(
      getViolation(name, list({ name: "machine", hostPath: { path: "/" } })),
      /volume machine has type hostPath/,
    );
  });

  test("are ignored if they are not part of a cluster", () => {
    const other = {
      apiVersion: "v1",
      kind: "Pod",
      metadata: { name: "other", labels: {} },
      spec: { containers: [{}] },
    };
    assert.deepEqual(getRejectingPolicies([objectResource(other)]), []);
  });
});

describe("network", () => {
  const name = "network-denied-by-default";

  test("is denied by default for every pod if network policies exist", () => {
    const open = ({ spec }: Manifest) => void (spec["ingress"] = [{}]);
    assert.match(
      getViolation(name, { "policy-deny": open }),
      /no default-deny NetworkPolicy of orders selects the pods of StatefulSet orders/,
    );
    const without = clusterResources().filter((resource) => resource.name !== "policy-deny");
    assert.deepEqual(getRejectingPolicies(without), [name]);
  });

  test("is not checked for pods that are unknown during a preview", () => {
    const resources = clusterResources().map((resource) =>
      resource.name === "nodes" ? { ...resource, props: { ...resource.props, spec: unknownValue } } : resource,
    );
    assert.deepEqual(getFindings(name, resources), []);
  });
});

describe("ConfigMaps", () => {
  const name = "no-secrets-in-config-maps";
  const withNote = (text: string) => ({ config: ({ data }: Manifest) => void (data["note"] = text) });

  test("must not contain private keys or secret options", () => {
    assert.match(
      getViolation(name, withNote("-----BEGIN EC PRIVATE KEY-----\nabc")),
      /config, note contains a private key/,
    );
    const option = withOptions("node.yaml", { security: { admin_token: "T6b1uJ0aVq8Zc3Xe" } });
    const resources = clusterResources({ "config-cold": option });
    const [finding] = getFindings(name, resources);
    assert.match(finding?.message ?? "", /contains the secret option security.admin_token; move it to a Secret/);
    assert.ok(!finding?.message.includes("T6b1uJ0aVq8Zc3Xe"));
  });

  test("must not contain a value from a Secret", () => {
    const token = "TPnJZ0k3v8Qy1mXc5RfW7sLbHd2aGe4u";
    for (const [field, value] of [
      ["stringData", token],
      ["data", Buffer.from(token).toString("base64")],
    ] as const) {
      const resources = clusterResources({
        ...withNote(`token=${token}`),
        secret: (manifest) => void (manifest[field] = { "join-token": value }),
      });
      const [finding] = getFindings(name, resources);
      assert.match(finding?.message ?? "", /ConfigMap orders-config, note contains the value of Secret .*, join-token/);
      assert.ok(!finding?.message.includes(token));
    }
  });
});
