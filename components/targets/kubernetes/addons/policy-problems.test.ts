import assert from "node:assert/strict";
import { test } from "node:test";
import { planNodes } from "../nodes/index.ts";
import type { KubernetesObject, PlannedObject } from "../object.ts";
import { planAddons, policyProblems } from "./index.ts";
import { type Policy, findDeniedSide } from "./policy-problems.ts";
import { createLayout, onKubernetes } from "./testing/layouts.ts";

/** Returns the error messages for a cluster with one changed object. */
function messages(key: string, change: (manifest: KubernetesObject) => KubernetesObject | undefined): string[] {
  const layout = createLayout({ gateways: 1 });
  const objects = [...planNodes(layout), ...planAddons(layout)].flatMap((object): PlannedObject[] => {
    if (object.key !== key) return [object];
    const manifest = change(object.manifest);
    return manifest === undefined ? [] : [{ ...object, manifest }];
  });
  return policyProblems({ ...layout, objects }).map(({ message }) => message);
}

const unchanged = (manifest: KubernetesObject) => manifest;
const without = () => undefined;
const hint = "; revert the override of policy-* or of the pod labels";

test("the planned policies block no required traffic, with any feature enabled", () => {
  const wire = [
    {},
    { members: 1 },
    { gateways: 2, autoscaling: { enabled: true } },
    { load_balancer: { enabled: false } },
    { monitoring: { enabled: false } },
    { observability: { nginx_exporter: { enabled: false }, alertmanager: { enabled: false } } },
    {
      api: { tls: { enabled: true, cert_file: "/etc/o/tls.crt", key_file: "/etc/o/tls.key" }, plain_http: "redirect" },
    },
    { p2p: { discovery: { port: 5001 } }, consensus: { client_port: 12379, peer_port: 12380 } },
    onKubernetes({ network_policies: { enabled: false } }),
    onKubernetes({ network_policies: { client_namespaces: ["shop"], monitoring_namespaces: [] }, namespace: "prod" }),
  ];
  for (const more of wire) {
    for (const monitoring of ["bundled", "operator"] as const) {
      const layout = createLayout(more, monitoring);
      const objects = [...planNodes(layout), ...planAddons(layout)];
      assert.deepEqual(policyProblems({ ...layout, objects }), [], JSON.stringify([more, monitoring]));
    }
  }
  assert.deepEqual(messages("none", unchanged), []);
});

test("reports the sender and receiver that a changed policy blocks", () => {
  const onlyApi = (manifest: KubernetesObject) => {
    const spec = manifest["spec"] as { ingress: { from: unknown }[] };
    return {
      ...manifest,
      spec: { ...spec, ingress: [{ ...spec.ingress[0], ports: [{ port: 8080, protocol: "TCP" }] }] },
    };
  };
  assert.deepEqual(messages("policy-members", onlyApi), [
    `the network policies block traffic between nodes: no policy allows ingress to orders-2 (orders-1 to orders-2, consensus-client, TCP 2379)${hint}`,
  ]);
  assert.deepEqual(messages("policy-dns", without), [
    `the network policies block DNS queries: no policy allows egress from orders-1 (orders-1 to the cluster DNS, dns, UDP 53)${hint}`,
  ]);
  assert.deepEqual(messages("policy-load-balancer-nodes-egress", without), [
    `the network policies block traffic from the load balancer to the nodes: no policy allows egress from load-balancer (load-balancer to orders-1, api, TCP 8080)${hint}`,
  ]);
  assert.deepEqual(messages("policy-metrics-nodes", without), [
    `the network policies block Prometheus from scraping the nodes: no policy allows ingress to orders-1 (prometheus to orders-1, metrics, TCP 9090)${hint}`,
  ]);
});

test("detects changed pod labels", () => {
  const renamed = (manifest: KubernetesObject) => {
    const spec = manifest["spec"] as { template: { metadata: { labels: Record<string, string> } } };
    const { template } = spec;
    const labels = { ...template.metadata.labels, "app.kubernetes.io/component": "member" };
    return { ...manifest, spec: { ...spec, template: { ...template, metadata: { ...template.metadata, labels } } } };
  };
  assert.deepEqual(messages("nodes", renamed), [
    `the network policies block traffic between nodes: no policy allows egress from orders-1 (orders-1 to orders-2, api, TCP 8080)${hint}`,
    `the network policies block traffic from the load balancer to the nodes: no policy allows egress from load-balancer (load-balancer to orders-1, api, TCP 8080)${hint}`,
    `the network policies block Prometheus from scraping the nodes: no policy allows egress from prometheus (prometheus to orders-1, metrics, TCP 9090)${hint}`,
  ]);
});

const a = { namespace: "n", labels: { app: "a" } };
const b = { namespace: "n", labels: { app: "b" }, ports: { web: 80 } };
const policy = (spec: NonNullable<Policy["spec"]>): Policy => ({ metadata: { name: "p", namespace: "n" }, spec });

test("pods that no policy selects allow all traffic, and a policy in another namespace selects none", () => {
  assert.equal(findDeniedSide([], { from: a, to: b, port: 80 }), undefined);
  const elsewhere = { metadata: { name: "p", namespace: "other" }, spec: { podSelector: {} } };
  assert.equal(findDeniedSide([elsewhere], { from: a, to: b, port: 80 }), undefined);
});

test("a policy without types denies ingress, and denies egress only if it has egress rules", () => {
  const from = { from: a, to: b, port: 80 };
  assert.equal(findDeniedSide([policy({ podSelector: {} })], from), "ingress");
  assert.equal(findDeniedSide([policy({ podSelector: { matchLabels: { app: "a" } }, egress: [] })], from), "egress");
  assert.equal(findDeniedSide([policy({ podSelector: {}, policyTypes: ["Egress"] })], from), "egress");
  assert.equal(findDeniedSide([policy({ podSelector: {}, ingress: [{}] })], from), undefined);
});

test("matches ports by number, range, name and protocol", () => {
  const open = (ports: { port?: number | string; endPort?: number; protocol?: string }[], port = 80) =>
    findDeniedSide([policy({ podSelector: {}, ingress: [{ ports }] })], { from: a, to: b, port }) === undefined;
  assert.deepEqual(
    [
      open([{ port: 80 }]),
      open([{ port: 81 }]),
      open([{ port: 79, endPort: 80 }]),
      open([{ port: 79, endPort: 80 }], 81),
      open([{ port: "web" }]),
      open([{ port: "web" }], 81),
      open([{ port: "other" }]),
      open([{ port: 80, protocol: "UDP" }]),
      open([{ protocol: "TCP" }]),
      open([]),
    ],
    [true, false, true, false, true, false, false, false, true, true],
  );
});

test("matches peers by pod, namespace name or address", () => {
  const open = (peer: object, from: typeof a | { address: string } = a) =>
    findDeniedSide([policy({ podSelector: {}, ingress: [{ from: [peer] }] })], { from, to: b, port: 80 }) === undefined;
  const other = { namespace: "o", labels: { app: "a" } };
  const named = (name: string) => ({ matchLabels: { "kubernetes.io/metadata.name": name } });
  const outside = { address: "10.0.0.9" };
  const block = (cidr: string, except: string[] = []) => ({ ipBlock: { cidr, except } });
  assert.deepEqual(
    [
      open({ podSelector: {} }),
      open({ podSelector: {} }, other),
      open({ podSelector: {} }, outside),
      open({ namespaceSelector: {} }, other),
      open({ namespaceSelector: named("o") }, other),
      open({ namespaceSelector: named("n") }, other),
      open({ namespaceSelector: named("o"), podSelector: { matchLabels: { app: "b" } } }, other),
      open(block("10.0.0.0/8"), outside),
      open(block("10.0.0.0/8", ["10.0.0.0/24"]), outside),
      open(block("192.0.2.0/24"), outside),
      open(block("fd00::/8"), outside),
      open(block("fd00::/8"), { address: "fd00::1" }),
      open(block("10.0.0.0/8")),
      open(block("0.0.0.0/0")),
      open(block("0.0.0.0/0", ["10.0.0.0/8"])),
    ],
    [true, false, false, true, true, false, false, true, false, false, false, true, false, true, false],
  );
});
