/** The component in a consumer's program, in existing namespaces. */
import assert from "node:assert/strict";
import { readFile, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { after, before, test } from "node:test";
import type { Stack } from "@pulumi/pulumi/automation/index.js";
import { parse, stringify } from "yaml";
import type { KubernetesClient } from "../support/kubernetes/client.ts";
import { provideKubernetes } from "../support/kubernetes/shared.ts";
import { temporaryFolder } from "../support/temporary.ts";
import { timed } from "../support/until.ts";
import { createConsumerStack } from "../support/pulumi-project.ts";

const resources = new AsyncDisposableStack();
let kubernetes: KubernetesClient;

/** A kubeconfig with a second context for the same cluster. */
let kubeconfig: string;

/** Two teams: one already has a namespace, a service account and a join token, and the other has nothing. */
const existing = [
  {
    apiVersion: "v1",
    kind: "Namespace",
    metadata: { name: "shop", labels: { "pod-security.kubernetes.io/enforce": "restricted" } },
  },
  { apiVersion: "v1", kind: "ServiceAccount", metadata: { name: "shop", namespace: "shop" } },
  {
    apiVersion: "v1",
    kind: "Secret",
    metadata: { name: "shop-token", namespace: "shop" },
    stringData: { "join-token": "t".repeat(48) },
  },
  { apiVersion: "v1", kind: "ConfigMap", metadata: { name: "prices", namespace: "shop" }, data: { tea: "3" } },
];

before(async () => {
  kubernetes = await provideKubernetes();
  resources.defer(() => kubernetes.stop());
  await kubernetes.apply(existing);
  const folder = temporaryFolder();
  resources.use(folder);
  kubeconfig = join(folder.path, "kubeconfig");
  const config = parse(await readFile(kubernetes.kubeconfig, "utf8")) as {
    contexts: { name: string; context: object }[];
  };
  const [first] = config.contexts;
  assert.ok(first);
  const contexts = ["shop-team", "audit-team"].map((name) => ({ ...first, name }));
  await writeFile(kubeconfig, stringify({ ...config, contexts, "current-context": "audit-team" }), { mode: 0o600 });
});

after(() => resources.disposeAsync());

async function project(text: string): Promise<Stack> {
  const folder = temporaryFolder();
  resources.use(folder);
  return createConsumerStack(folder.path, text);
}

const head = () => `
import * as kubernetes from "@pulumi/kubernetes";
import { KubernetesCluster } from "@quorumkit/components";

const kubeconfig = ${JSON.stringify(kubeconfig)};
const shopTeam = new kubernetes.Provider("shop-team", { kubeconfig, context: "shop-team" });
const auditTeam = new kubernetes.Provider("audit-team", { kubeconfig, context: "audit-team" });
const small = {
  system: "coordinator" as const,
  members: 1,
  loadBalancer: { enabled: false, serviceType: "ClusterIP" as const },
  monitoring: { alertingEnabled: false },
  observability: { prometheus: { enabled: false }, alertmanager: { enabled: false }, grafana: { enabled: false } },
  resources: { requests: { cpu: "50m", memory: "128Mi", storage: "1Gi" } },
  storage: { maxSize: "1GB" },
};
const shop = { kubeconfig, context: "shop-team", namespace: "shop", createNamespace: false, keepData: false };
`;

const kubectl = (namespace: string, ...args: string[]) => kubernetes.kubectl("--namespace", namespace, ...args);

interface Live {
  metadata: { uid: string; annotations?: Record<string, string>; labels: Record<string, string> };
  spec: { template: { spec: { serviceAccountName: string } } };
}

async function live(namespace: string, kind: string, name: string): Promise<Live> {
  return JSON.parse(await kubectl(namespace, "get", kind, name, "--output", "json")) as Live;
}

test("two clusters in one namespace and one in another, through two providers of one program", async (t) => {
  const stack = await project(`${head()}
const orders = new KubernetesCluster("orders", {
  ...small,
  name: "orders",
  target: { kind: "kubernetes", kubernetes: { ...shop, serviceAccount: "shop" } },
  overrides: {
    nodes: { merge: { metadata: { annotations: { "example.com/team": "orders" } } } },
    client: { patch: [{ op: "add", path: "/metadata/labels/example.com~1shown", value: "yes" }] },
  },
}, { provider: shopTeam });
const stock = new KubernetesCluster("stock", {
  ...small,
  name: "stock",
  target: { kind: "kubernetes", kubernetes: shop },
}, { provider: shopTeam });
const audit = new KubernetesCluster("audit", {
  ...small,
  name: "audit",
  target: { kind: "kubernetes", kubernetes: { kubeconfig, context: "audit-team", keepData: false } },
}, { provider: auditTeam });

const uidOf = ({ resources }: KubernetesCluster) => {
  const nodes = resources.objects["nodes"];
  if (!(nodes instanceof kubernetes.apps.v1.StatefulSet)) throw new Error("not a StatefulSet");
  return nodes.metadata.uid;
};
export const uids = { orders: uidOf(orders), stock: uidOf(stock), audit: uidOf(audit) };
export const addresses = [orders, stock, audit].map(({ address }) => address);
`);
  const adopted = () =>
    kubectl("shop", "get", "namespace/shop", "configmap/prices", "secret/shop-token", "--output", "json");
  const before = await adopted();
  try {
    const { outputs } = await timed(t, "up of three lone members", () => stack.up({ color: "never" }));
    const uids = outputs["uids"]?.value as Record<string, string>;
    for (const [name, namespace] of Object.entries({ orders: "shop", stock: "shop", audit: "audit" })) {
      const { metadata, spec } = await live(namespace, "statefulset", name);
      assert.equal(metadata.uid, uids[name]);
      assert.equal(spec.template.spec.serviceAccountName, name === "orders" ? "shop" : name);
      assert.equal(metadata.annotations?.["example.com/team"], name === "orders" ? "orders" : undefined);
      await kubectl(namespace, "wait", "--for=condition=Ready", `pod/${name}-1`, "--timeout=1s");
    }
    assert.equal((await live("shop", "service", "orders")).metadata.labels["example.com/shown"], "yes");
    assert.deepEqual(outputs["addresses"]?.value, [
      "http://orders.shop.svc.cluster.local:8080",
      "http://stock.shop.svc.cluster.local:8080",
      "http://audit.audit.svc.cluster.local:8080",
    ]);
    await timed(t, "nothing to change", () => stack.preview({ expectNoChanges: true }));
  } finally {
    await timed(t, "destroy", () => stack.destroy({ color: "never" }));
  }
  // Adopted resources must not be deleted.
  const left = await kubectl("shop", "get", "serviceaccounts,secrets,statefulsets", "--output", "name");
  assert.deepEqual(left.trim().split("\n").sort(), [
    "secret/shop-token",
    "serviceaccount/default",
    "serviceaccount/shop",
  ]);
  assert.equal(await adopted(), before);
});

test("does not create a namespace that others own, so it is not deleted with the cluster", async () => {
  const stack = await project(`${head()}
new KubernetesCluster("orders", {
  ...small,
  name: "orders",
  target: { kind: "kubernetes", kubernetes: { ...shop, createNamespace: true } },
}, { provider: shopTeam });
`);
  await assert.rejects(stack.preview({ color: "never" }), /namespace shop already exists[^]*create_namespace to false/);
});

test("a preview reads an existing join token, and reports a missing one", async () => {
  const cluster = (secret: string) => `${head()}
new KubernetesCluster("orders", {
  ...small,
  name: "orders",
  members: 3,
  target: { kind: "kubernetes", kubernetes: { ...shop, serviceAccount: "shop", joinTokenSecret: "${secret}" } },
}, { provider: shopTeam });
`;
  const adopting = await project(cluster("shop-token"));
  const { changeSummary } = await adopting.preview({ color: "never" });
  assert.ok((changeSummary.create ?? 0) > 10);
  const missing = await project(cluster("no-token"));
  await assert.rejects(missing.preview({ color: "never" }), /join_?[tT]oken_?[sS]ecret[^]*no-token/);
});

test("reports a provider that points to a different cluster than the spec before creating anything", async () => {
  const stack = await project(`${head()}
new KubernetesCluster("orders", {
  ...small,
  name: "orders",
  target: { kind: "kubernetes", kubernetes: { ...shop, context: "nowhere" } },
}, { provider: shopTeam });
`);
  await assert.rejects(stack.preview({ color: "never" }), /target\.kubernetes\.context[^]*nowhere/);
});
