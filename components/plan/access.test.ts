import assert from "node:assert/strict";
import { test } from "node:test";
import { planCompose } from "../targets/compose/spec.ts";
import { planSingleNode } from "../targets/single-node/spec.ts";
import { describeListeners, getNodeListeners, getServiceListeners, describeExposure } from "./access.ts";

function compose(more: Record<string, unknown>): { access: string[]; told: string[] | undefined } {
  const { value, errors } = planCompose({ name: "orders", system: "coordinator", members: 3, ...more });
  assert.deepEqual(errors, []);
  assert.ok(value);
  const listeners = getServiceListeners(value.spec, value.services.services);
  return { access: describeListeners(listeners), told: describeExposure(value.spec, listeners) };
}

test("a Compose cluster is reachable only from this host", () => {
  const { access, told: reported } = compose({ target: { kind: "compose" } });
  assert.equal(reported, undefined);
  assert.deepEqual(access, [
    "nodes on 127.0.0.1:8080, 8081, 8082 for this host: no authentication except on admin paths",
    "load-balancer on 127.0.0.1:80 for this host: no authentication except on admin paths",
    "alertmanager on 127.0.0.1:9093 for this host: no authentication",
    "prometheus on 127.0.0.1:9090 for this host: no authentication",
    "grafana on 127.0.0.1:3000 for this host: password required",
  ]);
});

test("reports published ports, their authentication and the options that control it", () => {
  const target = { kind: "compose", compose: { publishAddress: "0.0.0.0", pagesAddress: "10.0.0.5" } };
  assert.deepEqual(compose({ target }).told, [
    "the cluster is reachable from other hosts:",
    "  redirect to HTTPS on 0.0.0.0:80 for other hosts: no authentication",
    "  load-balancer on 0.0.0.0:443 for other hosts: authentication required, TLS",
    "  prometheus on 10.0.0.5:9090 for other hosts: password required, TLS",
    "  alertmanager on 10.0.0.5:9093 for other hosts: password required, TLS",
    "  grafana on 10.0.0.5:3000 for other hosts: password required, TLS",
    "security.auth.enabled and load_balancer.tls.enabled control authentication and TLS. Both are on unless you set them to false.",
  ]);
  assert.match(
    compose({ target, security: { auth: { enabled: false } }, loadBalancer: { tls: { enabled: false } } }).told?.join(
      "\n",
    ) ?? "",
    /load-balancer on 0\.0\.0\.0:80 for other hosts: no authentication except on admin paths\n/,
  );
});

test("an exposed node keeps its metrics and etcd on loopback", () => {
  const { value } = planSingleNode(
    { name: "orders", system: "coordinator", api: { host: "10.0.0.5" }, consensus: { engine: "etcd" } },
    "/srv",
  );
  assert.ok(value);
  assert.deepEqual(describeListeners(getNodeListeners([value.node])), [
    "redirect to HTTPS on 10.0.0.5:8080 for other hosts: no authentication",
    "API on 10.0.0.5:8443 for other hosts: authentication required, TLS",
    "metrics on 127.0.0.1:9090 for this host: no authentication",
    "etcd on 10.0.0.5:2379 for other hosts: cluster certificate required",
    "etcd peer on 10.0.0.5:2380 for other hosts: cluster certificate required",
  ]);
});
