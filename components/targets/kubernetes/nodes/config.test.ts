import assert from "node:assert/strict";
import { test } from "node:test";
import { parse } from "yaml";
import { planNodes } from "./index.ts";
import { splitConfigs } from "../placement.ts";
import { toLayout, getObject, createSpec } from "./testing/layouts.ts";

const token = "T6b1uJ0aVq8Zc3XeLm5RfW7s";

test("restart options are in one immutable, content-addressed ConfigMap", () => {
  const planned = (more: Readonly<Record<string, unknown>>) =>
    getObject(planNodes(toLayout(createSpec(more))), "config-cold");
  const before = planned({});
  assert.match(before.metadata.name, /^orders-config-[0-9a-f]{10}$/);
  assert.equal(before["immutable"], true);
  assert.deepEqual(planned({ monitoring: { log_level: "debug" } }), before);
  assert.deepEqual(planned({ members: 5 }), before);
  assert.notEqual(planned({ monitoring: { metrics_port: 9191 } }).metadata.name, before.metadata.name);
});

test("members and gateways have the same restart options", () => {
  const { plan } = toLayout(createSpec({ gateways: 2, placement: { zones: ["a", "b"] } }));
  const [member, gateway] = ["member", "gateway"].map((role) =>
    splitConfigs(plan.nodes.filter((node) => node.role === role)),
  );
  assert.ok(member);
  assert.deepEqual(gateway?.cold, member.cold);
  assert.deepEqual(gateway.secret, member.secret);
  assert.deepEqual(gateway.credentials, member.credentials);
});

test("the hot ConfigMap has a key per node, and the files match the plan", () => {
  const layout = toLayout(createSpec({ gateways: 1 }));
  const objects = planNodes(layout);
  const files = splitConfigs(layout.plan.nodes);
  const data = getObject(objects, "config")["data"] as Record<string, string>;
  assert.deepEqual(Object.keys(data), [
    "orders-1.yaml",
    "orders-2.yaml",
    "orders-3.yaml",
    "orders-gateway-1.yaml",
    "orders-1.admission.json",
    "orders-2.admission.json",
    "orders-3.admission.json",
  ]);
  for (const [id, hot] of Object.entries(files.hot)) assert.deepEqual(parse(data[`${id}.yaml`] ?? ""), hot);
  assert.equal(data["orders-2.admission.json"], "${quorumkit:admission/orders-2}");
  assert.deepEqual(
    parse((getObject(objects, "config-cold")["data"] as Record<string, string>)["node.yaml"] ?? ""),
    files.cold,
  );
});

test("the output does not depend on key order in the spec", () => {
  const getConfigData = (labels: object) =>
    getObject(planNodes(toLayout(createSpec({ placement: { labels } }))), "config")["data"];
  assert.deepEqual(getConfigData({ a: "1", b: "2" }), getConfigData({ b: "2", a: "1" }));
});

test("secrets appear only in Secrets", () => {
  const objects = planNodes(toLayout(createSpec({ security: { admin_token: token } })));
  for (const { key, manifest, secret } of objects) {
    assert.equal(JSON.stringify(manifest).includes(token), key === "credentials");
    assert.equal(secret ?? false, manifest.kind === "Secret");
  }
  const credentials = getObject(objects, "credentials");
  assert.equal(credentials.metadata.name, "orders-credentials");
  assert.deepEqual(credentials["stringData"], { "node.yaml": `security:\n  admin_token: ${token}\n` });
  assert.equal(credentials["immutable"], undefined);
  const secret = getObject(objects, "secret");
  assert.equal(secret.metadata.name, "${quorumkit:secret-name}");
  assert.equal(secret["immutable"], true);
  assert.deepEqual(secret["stringData"], { "node.yaml": "{}\n", "join-token": "${quorumkit:join-token}" });
});

test("uses the join token from an existing Secret", () => {
  const objects = planNodes(toLayout(createSpec({}, { join_token_secret: "ours" })));
  assert.deepEqual(getObject(objects, "secret")["stringData"], { "node.yaml": "{}\n" });
});

test("a single node has no join token and no certificates", () => {
  const objects = planNodes(toLayout(createSpec({ members: 1 })));
  assert.deepEqual(getObject(objects, "secret")["stringData"], { "node.yaml": "{}\n" });
  assert.equal(
    objects.some(({ key }) => key === "tls" || key === "certificate"),
    false,
  );
  assert.deepEqual(Object.keys(getObject(objects, "config")["data"] as object), ["orders-1.yaml"]);
});

test("the kit's certificates have a key for each node", () => {
  const { metadata, ...tls } = getObject(planNodes(toLayout(createSpec({ members: 3 }))), "tls");
  assert.equal(metadata.name, "orders-tls");
  const pair = (id: string) => ({
    [`${id}.crt`]: `\${quorumkit:certificate/${id}}`,
    [`${id}.key`]: `\${quorumkit:certificate-key/${id}}`,
  });
  assert.deepEqual(tls["stringData"], {
    "ca.crt": "${quorumkit:certificate-authority}",
    ...pair("orders-1"),
    ...pair("orders-2"),
    ...pair("orders-3"),
  });
});
