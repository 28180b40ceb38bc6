import assert from "node:assert/strict";
import { test } from "node:test";
import { planCompose } from "../targets/compose/spec.ts";
import { planSingleNode } from "../targets/single-node/spec.ts";
import { describeListeners, getNodeListeners, getServiceListeners, describeExposure } from "./access.ts";

function compose(more: Record<string, unknown>): { access: string[]; told: string[] | undefined } {
  const { value, errors } = planCompose({ name: "orders", system: "coordinator", members: 3, ...more });
  assert.deepEqual(errors, []);
  assert.ok(value);
  const openings = getServiceListeners(value.spec, value.services.services);
  return { access: describeListeners(openings), told: describeExposure(value.spec, openings) };
}

test("a Compose cluster is reachable only from this host", () => {
  const { access, told } = compose({ target: { kind: "compose" } });
  assert.equal(told, undefined);
  assert.deepEqual(access, [
    "nodes on 127.0.0.1:8080, 8081, 8082 for this machine: no credential but for admin paths",
    "load-balancer on 127.0.0.1:80 for this machine: no credential but for admin paths",
    "alertmanager on 127.0.0.1:9093 for this machine: no credential",
    "prometheus on 127.0.0.1:9090 for this machine: no credential",
    "grafana on 127.0.0.1:3000 for this machine: its password",
  ]);
});

test("reports published ports, their authentication and the options that control it", () => {
  const target = { kind: "compose", compose: { publishAddress: "0.0.0.0", pagesAddress: "10.0.0.5" } };
  assert.deepEqual(compose({ target }).told, [
    "others than this machine reach it:",
    "  redirect to HTTPS on 0.0.0.0:80 for others: no credential",
    "  load-balancer on 0.0.0.0:443 for others: a credential, TLS",
    "  prometheus on 10.0.0.5:9090 for others: a password, TLS",
    "  alertmanager on 10.0.0.5:9093 for others: a password, TLS",
    "  grafana on 10.0.0.5:3000 for others: a password, TLS",
    "security.auth.enabled and load_balancer.tls.enabled say what is asked for; left out they are on, and false keeps it open.",
  ]);
  assert.match(
    compose({ target, security: { auth: { enabled: false } }, loadBalancer: { tls: { enabled: false } } }).told?.join(
      "\n",
    ) ?? "",
    /load-balancer on 0\.0\.0\.0:80 for others: no credential but for admin paths\n/,
  );
});

test("an exposed node keeps its metrics and etcd on loopback", () => {
  const { value } = planSingleNode(
    { name: "orders", system: "coordinator", api: { host: "10.0.0.5" }, consensus: { engine: "etcd" } },
    "/srv",
  );
  assert.ok(value);
  assert.deepEqual(describeListeners(getNodeListeners([value.node])), [
    "redirect to HTTPS on 10.0.0.5:8080 for others: no credential",
    "API on 10.0.0.5:8443 for others: a credential, TLS",
    "metrics on 127.0.0.1:9090 for this machine: no credential",
    "etcd on 10.0.0.5:2379 for others: a certificate of the cluster",
    "etcd for members on 10.0.0.5:2380 for others: a certificate of the cluster",
  ]);
});
