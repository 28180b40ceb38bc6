import assert from "node:assert/strict";
import { test } from "node:test";
import { parse } from "yaml";
import { findCodeBlock } from "../../../../test/support/markdown.ts";
import { addonProblems, planAddons } from "./index.ts";
import { createLayout, getObjectFields, getPodSpec, onKubernetes } from "./testing/layouts.ts";

function getProblems(more: Record<string, unknown>, monitoring: "bundled" | "operator" = "bundled"): string[] {
  return addonProblems(createLayout(more, monitoring)).map(({ path, message }) => `${path} | ${message}`);
}

test("a default cluster has no problems", () => {
  assert.deepEqual(getProblems({}), []);
  assert.deepEqual(getProblems({}, "operator"), []);
});

test("files of the load balancer and Prometheus must be in a mount", () => {
  const tls = { enabled: true, cert_file: "/etc/o/tls.crt", key_file: "/etc/keys/tls.key" };
  const more = {
    load_balancer: { tls, access: { admin_password_file: "/etc/o/users" } },
    api: { tls },
    monitoring: { tls: true },
  };
  const want = (directory: string) =>
    `must be a file in a directory listed in target.kubernetes.mounts, for example a mount with directory: ${directory}`;
  assert.deepEqual(
    getProblems({ ...more, ...onKubernetes({ mounts: [{ secret: "keys", directory: "/etc/keys" }] }) }),
    [
      `load_balancer.tls.cert_file | load_balancer.tls.cert_file ${want("/etc/o")}, because the load balancer reads it, got "/etc/o/tls.crt"`,
      `load_balancer.access.admin_password_file | load_balancer.access.admin_password_file ${want("/etc/o")}, because the load balancer reads it, got "/etc/o/users"`,
      `api.tls.cert_file | api.tls.cert_file ${want("/etc/o")}, because Prometheus reads it, got "/etc/o/tls.crt"`,
    ],
  );
  const mounts = ["/etc/o/", "/etc/keys"].map((directory) => ({ secret: "s", directory }));
  assert.deepEqual(getProblems({ ...more, ...onKubernetes({ mounts }) }), []);
});

test("the options of docs/security.md give the load balancer the Secret from Let's Encrypt", () => {
  const { target, ...options } = parse(findCodeBlock("security", "yaml", "letsencrypt")) as {
    target: { kubernetes: Record<string, unknown> };
  };
  const more = { ...options, ...onKubernetes(target.kubernetes) };
  assert.deepEqual(getProblems(more), []);
  const certificate = parse(findCodeBlock("security", "sh", "kind: Certificate").split("EOF")[1] ?? "") as {
    spec: { secretName: string };
  };
  const { volumes } = getPodSpec(planAddons(createLayout(more)), "load-balancer");
  const items = [{ key: "tls.crt" }, { key: "tls.key" }];
  assert.partialDeepStrictEqual(volumes, [{ secret: { secretName: certificate.spec.secretName, items } }]);
});

test("rejects port conflicts within a load balancer pod", () => {
  assert.deepEqual(getProblems({ load_balancer: { http_port: 9101 } }), [
    "load_balancer.http_port | load_balancer.http_port must be a port other than 9101, which the load balancer's metrics endpoint uses in the same pod",
  ]);
  assert.deepEqual(getProblems({ load_balancer: { http_port: 8088 } }), [
    "load_balancer.http_port | load_balancer.http_port must be a port other than 8088, which the nginx status endpoint uses in the same pod",
  ]);
  assert.deepEqual(getProblems({ load_balancer: { http_port: 9113 } }).length, 1);
  const without = { observability: { nginx_exporter: { enabled: false } } };
  assert.deepEqual(getProblems({ load_balancer: { http_port: 9113 }, ...without }), []);
});

test("node_port requires a NodePort Service", () => {
  assert.deepEqual(getProblems(onKubernetes({ node_port: 30_080 })), [
    "target.kubernetes.node_port | target.kubernetes.node_port must have no value unless load_balancer.service_type is NodePort, got 30080 with service_type LoadBalancer",
  ]);
  assert.deepEqual(
    getProblems({ load_balancer: { service_type: "NodePort" }, ...onKubernetes({ node_port: 30_080 }) }),
    [],
  );
});

test("rejects policies that allow no metrics scraper", () => {
  const more = onKubernetes({ network_policies: { monitoring_namespaces: [] } });
  assert.deepEqual(getProblems(more), []);
  assert.deepEqual(getProblems(more, "operator"), [
    "target.kubernetes.network_policies.monitoring_namespaces | target.kubernetes.network_policies.monitoring_namespaces must list the namespace of the Prometheus Operator's Prometheus, got none: the network policies would block all scrapes",
  ]);
});

test("an ingress requires a host name, and a route requires a gateway", () => {
  const problems = (ingress: Record<string, unknown>) => getProblems(onKubernetes({ ingress }));
  const host = "target.kubernetes.ingress.host";
  const want = "a lowercase host name, for example orders.example.com";
  assert.deepEqual(problems({ kind: "ingress" }), [
    `${host} | ${host} must be ${want} if target.kubernetes.ingress.kind is ingress, got nothing`,
  ]);
  assert.deepEqual(problems({ kind: "ingress", host: "10.0.0.1" }), [
    `${host} | ${host} must be ${want} if target.kubernetes.ingress.kind is ingress, got "10.0.0.1"`,
  ]);
  const gateway = "target.kubernetes.ingress.gateway";
  const secret = "target.kubernetes.ingress.tls_secret";
  assert.deepEqual(problems({ kind: "http-route", host: "a.example.com", tls_secret: "s" }), [
    `${gateway} | ${gateway} must be the name of an existing Gateway if target.kubernetes.ingress.kind is http-route, got nothing`,
    `${secret} | ${secret} must have no value if kind is http-route, because the Gateway holds the certificate, got "s"`,
  ]);
});

test("an ingress targets the port that serves requests", () => {
  const getIngress = (ingress: Record<string, unknown>, load_balancer = {}) =>
    getObjectFields(planAddons(createLayout({ load_balancer, ...onKubernetes({ ingress }) })), "ingress");
  const host = "orders.example.com";
  const annotations = { "nginx.ingress.kubernetes.io/proxy-body-size": "100m" };
  const created = getIngress({ kind: "ingress", host, class_name: "nginx", tls_secret: "web", annotations });
  assert.equal(created.kind, "Ingress");
  assert.deepEqual(created.metadata.annotations, annotations);
  const backend = { service: { name: "orders-public", port: { number: 80 } } };
  assert.deepEqual(created.spec, {
    ingressClassName: "nginx",
    tls: [{ hosts: [host], secretName: "web" }],
    rules: [{ host, http: { paths: [{ path: "/", pathType: "Prefix", backend }] } }],
  });
  // The HTTP port would cause an endless redirect to HTTPS.
  const tls = { enabled: true, cert_file: "/etc/o/tls.crt", key_file: "/etc/o/tls.key" };
  const route = getIngress({ kind: "http-route", host, gateway: "web", gateway_namespace: "infra" }, { tls });
  assert.equal(route.kind, "HTTPRoute");
  assert.deepEqual(route.spec, {
    parentRefs: [{ name: "web", namespace: "infra" }],
    hostnames: [host],
    rules: [
      { matches: [{ path: { type: "PathPrefix", value: "/" } }], backendRefs: [{ name: "orders-public", port: 443 }] },
    ],
  });
});
