import assert from "node:assert/strict";
import { test } from "node:test";
import { commonLabels, type PodComponent } from "../../../plan/kubernetes-names.ts";
import { nodeSelector } from "../nodes/index.ts";
import type { Layout } from "../object.ts";
import { planPolicies } from "./network-policies.ts";
import { findDeniedSide, type Endpoint, type Policy } from "./policy-problems.ts";
import { createLayout, getObjectFields, onKubernetes } from "./testing/layouts.ts";
import { listFlows } from "./flows.ts";

/** Every port that a cluster listens on, the DNS port, and an unused one. */
const ports = [53, 80, 443, 2379, 2380, 3000, 4001, 8080, 8088, 9090, 9093, 9101, 9113, 31_337];

function createEndpoints({ spec }: Layout): Record<string, Endpoint> {
  const pod = (component: PodComponent): Endpoint => ({
    namespace: "orders",
    labels: {
      ...commonLabels(spec, component),
      ...(["node", "gateway"].includes(component) ? nodeSelector(spec) : {}),
    },
  });
  const other = (namespace: string, labels = {}): Endpoint => ({ namespace, labels });
  return {
    "orders-1": pod("node"),
    "orders-2": pod("node"),
    "orders-gateway-1": pod("gateway"),
    "load-balancer": pod("load-balancer"),
    prometheus: pod("prometheus"),
    alertmanager: pod("alertmanager"),
    grafana: pod("grafana"),
    backup: pod("backup"),
    neighbour: other("orders", { app: "shop" }),
    shop: other("shop"),
    monitoring: other("monitoring"),
    stranger: other("elsewhere"),
    dns: other("kube-system", { "k8s-app": "kube-dns" }),
    office: { address: "10.1.2.3" },
    internet: { address: "192.0.2.7" },
  };
}

/** Returns the allowed ports per pair of endpoints. DNS is allowed to any address but is listed only for the DNS server. */
function matrix(layout: Layout): Record<string, string> {
  const policies = planPolicies(layout).map(({ manifest }) => manifest as unknown as Policy);
  const peers = Object.entries(createEndpoints(layout));
  const reached: Record<string, string> = {};
  for (const [sender, from] of peers) {
    for (const [receiver, to] of peers) {
      const ours = [from, to].some((end) => "labels" in end && end.labels["app.kubernetes.io/instance"] === "orders");
      if (sender === receiver || !ours) continue;
      const open = ports.filter((port) => findDeniedSide(policies, { from, to, port }) === undefined);
      const all = open.length === ports.length ? "all" : open.join(" ");
      if (all !== "" && !(all === "53" && receiver !== "dns")) reached[`${sender} > ${receiver}`] = all;
    }
  }
  return reached;
}

const nodes = "2379 2380 8080";
const inside = {
  "orders-1 > orders-2": nodes,
  "orders-1 > orders-gateway-1": "8080",
  "orders-2 > orders-1": nodes,
  "orders-2 > orders-gateway-1": "8080",
  "orders-gateway-1 > orders-1": nodes,
  "orders-gateway-1 > orders-2": nodes,
  "load-balancer > orders-1": "8080",
  "load-balancer > orders-2": "8080",
  "load-balancer > orders-gateway-1": "8080",
  "prometheus > orders-1": "9090",
  "prometheus > orders-2": "9090",
  "prometheus > orders-gateway-1": "9090",
  "prometheus > load-balancer": "9101 9113",
  "prometheus > alertmanager": "9093",
  "grafana > prometheus": "9090",
  "grafana > alertmanager": "9093",
  "backup > orders-1": "8080",
  "backup > orders-2": "8080",
  "backup > orders-gateway-1": "8080",
};
const names = Object.fromEntries(
  ["orders-1", "orders-2", "orders-gateway-1", "load-balancer", "prometheus", "alertmanager", "grafana", "backup"].map(
    (sender) => [`${sender} > dns`, "53"],
  ),
);
const bucket = { enabled: true, storage: { type: "s3", bucket: "orders-backups", endpoint: "http://192.0.2.7:9000" } };
const allFeatures = { gateways: 1, backup: bucket };

test("if no clients are listed, anyone reaches the load balancer, and any pod reaches the API and the UIs", () => {
  const pod = (sender: string) => ({
    [`${sender} > orders-1`]: "8080",
    [`${sender} > orders-2`]: "8080",
    [`${sender} > orders-gateway-1`]: "8080",
    [`${sender} > load-balancer`]: "80 443",
    [`${sender} > prometheus`]: "9090",
    [`${sender} > grafana`]: "3000",
  });
  assert.deepEqual(matrix(createLayout(allFeatures)), {
    ...inside,
    ...names,
    ...pod("neighbour"),
    ...pod("shop"),
    ...pod("stranger"),
    ...pod("dns"),
    ...pod("monitoring"),
    "monitoring > orders-1": "8080 9090",
    "monitoring > orders-2": "8080 9090",
    "monitoring > orders-gateway-1": "8080 9090",
    "monitoring > load-balancer": "80 443 9101 9113",
    "office > load-balancer": "80 443",
    "internet > load-balancer": "80 443",
  });
});

test("if clients are listed, only they have access, and egress is limited to the listed networks", () => {
  const network_policies = {
    client_namespaces: ["shop"],
    client_networks: ["10.0.0.0/8"],
    monitoring_namespaces: ["monitoring"],
    egress_networks: ["192.0.2.0/24"],
  };
  const layout = createLayout({
    ...allFeatures,
    load_balancer: { tls: { enabled: true, cert_file: "/etc/o/tls.crt", key_file: "/etc/o/tls.key" } },
    ...onKubernetes({ network_policies }),
  });
  assert.deepEqual(matrix(layout), {
    ...inside,
    ...names,
    "shop > orders-1": "8080",
    "shop > orders-2": "8080",
    "shop > orders-gateway-1": "8080",
    "shop > load-balancer": "80 443",
    "shop > prometheus": "9090",
    "shop > grafana": "3000",
    "monitoring > orders-1": "9090",
    "monitoring > orders-2": "9090",
    "monitoring > orders-gateway-1": "9090",
    "monitoring > load-balancer": "9101 9113",
    "monitoring > prometheus": "9090",
    "monitoring > grafana": "3000",
    "office > load-balancer": "80 443",
    "orders-1 > internet": "all",
    "orders-2 > internet": "all",
    "orders-gateway-1 > internet": "all",
    "alertmanager > internet": "all",
  });
});

test("without a load balancer clients reach the nodes, and with the operator only its namespaces can scrape", () => {
  const layout = createLayout(
    { load_balancer: { enabled: false }, ...onKubernetes({ network_policies: { client_networks: ["10.0.0.0/8"] } }) },
    "operator",
  );
  assert.deepEqual(matrix(layout), {
    "orders-1 > orders-2": nodes,
    "orders-2 > orders-1": nodes,
    "monitoring > orders-1": "9090",
    "monitoring > orders-2": "9090",
    "office > orders-1": "8080",
    "office > orders-2": "8080",
    ...names,
  });
});

test("a policy describes its flow and selects only the pods involved", () => {
  const objects = planPolicies(createLayout());
  assert.deepEqual(
    objects.map(({ key, manifest }) => `${key} ${manifest.metadata.name}`),
    [
      "policy-deny orders-policy-deny",
      "policy-members orders-policy-members",
      "policy-clients orders-policy-clients",
      "policy-clients-nodes orders-policy-clients-nodes",
      "policy-load-balancer-nodes orders-policy-load-balancer-nodes",
      "policy-load-balancer-nodes-egress orders-policy-load-balancer-nodes-egress",
      "policy-metrics-nodes orders-policy-metrics-nodes",
      "policy-metrics-nodes-egress orders-policy-metrics-nodes-egress",
      "policy-metrics-load-balancer orders-policy-metrics-load-balancer",
      "policy-metrics-load-balancer-egress orders-policy-metrics-load-balancer-egress",
      "policy-prometheus-alertmanager orders-policy-prometheus-alertmanager",
      "policy-prometheus-alertmanager-egress orders-policy-prometheus-alertmanager-egress",
      "policy-pages-prometheus orders-policy-pages-prometheus",
      "policy-grafana-prometheus orders-policy-grafana-prometheus",
      "policy-grafana-prometheus-egress orders-policy-grafana-prometheus-egress",
      "policy-grafana-alertmanager orders-policy-grafana-alertmanager",
      "policy-grafana-alertmanager-egress orders-policy-grafana-alertmanager-egress",
      "policy-pages-grafana orders-policy-pages-grafana",
      "policy-dns orders-policy-dns",
    ],
  );
  const node = { "app.kubernetes.io/instance": "orders", "app.kubernetes.io/component": "node" };
  const list = [8080, 2379, 2380].map((port) => ({ port, protocol: "TCP" }));
  const members = getObjectFields(objects, "policy-members");
  assert.deepEqual(members.metadata.annotations, {
    "quorumkit.io/flow": "members reach members: API, peer and consensus traffic",
  });
  assert.deepEqual(members.spec, {
    podSelector: { matchLabels: node },
    policyTypes: ["Ingress", "Egress"],
    ingress: [{ from: [{ podSelector: { matchLabels: node } }], ports: list }],
    egress: [{ to: [{ podSelector: { matchLabels: node } }], ports: list }],
  });
  assert.deepEqual(getObjectFields(objects, "policy-deny").spec, {
    podSelector: { matchLabels: { "app.kubernetes.io/instance": "orders" } },
    policyTypes: ["Ingress", "Egress"],
  });
});

test("plans no policies if they are disabled", () => {
  assert.deepEqual(planPolicies(createLayout(onKubernetes({ network_policies: { enabled: false } }))), []);
});

test("members reach the endpoint of each backup copy", () => {
  const copies = [
    { name: "aws", type: "s3", bucket: "orders-offsite" },
    { name: "minio", type: "s3", bucket: "orders-offsite", endpoint: "http://192.0.2.7:9000" },
  ];
  const backup = { enabled: true, storage: { type: "s3", bucket: "orders-backups" }, copies };
  const { from, to, ports, alsoTo } =
    listFlows(createLayout({ backup })).find(({ name }) => name === "backup-copies") ?? {};
  assert.deepEqual([from, to, ports], [[{ pods: ["node"] }], { anywhere: true }, [{ port: 443 }]]);
  assert.deepEqual(alsoTo, [{ to: { networks: ["192.0.2.7/32"] }, ports: [{ port: 9000 }] }]);
});

test("members reach the backup bucket at its IP address, or else on its port at any address", () => {
  const getBucketFlow = (storage: object) =>
    listFlows(createLayout({ backup: { enabled: true, storage } })).find(({ name }) => name === "backup-bucket");
  const s3 = { type: "s3", bucket: "orders-backups" };
  const from = [{ pods: ["node"] }];
  const summarizeFlow = (storage: object) => {
    const { from: senders, to, ports } = getBucketFlow(storage) ?? {};
    return { from: senders, to, ports };
  };
  assert.deepEqual(summarizeFlow(s3), { from, to: { anywhere: true }, ports: [{ port: 443 }] });
  assert.deepEqual(summarizeFlow({ ...s3, endpoint: "http://192.0.2.7:9000" }), {
    from,
    to: { networks: ["192.0.2.7/32"] },
    ports: [{ port: 9000 }],
  });
  assert.deepEqual(summarizeFlow({ ...s3, endpoint: "https://[2001:db8::7]" }).to, { networks: ["2001:db8::7/128"] });
  assert.equal(getBucketFlow({ type: "filesystem" }), undefined);
});

test("nodes and the load balancer reach the trace collector, unless it has a loopback address", () => {
  const listSenders = (tracing: object) =>
    Object.entries(matrix(createLayout({ load_balancer: { enabled: true }, monitoring: { tracing } })))
      .filter(([pair, open]) => pair.endsWith("> monitoring") && open === "all")
      .map(([pair]) => pair.split(" ")[0]);
  const endpoint = "http://jaeger.monitoring.svc:4318";
  assert.deepEqual(listSenders({ enabled: true, endpoint }), ["orders-1", "orders-2", "load-balancer"]);
  assert.deepEqual(listSenders({ enabled: false, endpoint }), []);
  const local = listFlows(createLayout({ monitoring: { tracing: { enabled: true, endpoint: "http://localhost" } } }));
  assert.deepEqual(local.find(({ name }) => name === "tracing")?.to, { networks: ["127.0.0.1/32"] });
});
