/** All errors are reported together, and each only once. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { clusterSpecModel, readClusterSpec } from "../cluster-spec.ts";
import { readNodeConfig } from "../node-config.ts";
import { clusterRules } from "../rules/all.ts";
import { layer } from "./maps.ts";
import { validate, type Validation } from "./validate.ts";

const spec = { name: "example", system: "coordinator" };
const errorSummaries = ({ errors }: Validation<unknown>) => errors.map(({ path, rule }) => `${path} ${rule}`);

test("an unrelated error does not suppress a rule", () => {
  const invalid = {
    resources: { cpu: { affinity: "all" } },
    gc: { max_pause: true, no_such_option: 1 },
    p2p: { allowed_peers: [7] },
  };
  for (const rule of clusterRules) {
    const { errors, warnings } = readClusterSpec(layer(spec, rule.counterexample, invalid));
    const rules = [...errors, ...(rule.severity === "warning" ? warnings : [])].map((problem) => problem.rule);
    assert.deepEqual(rules.sort(), ["format", "type", "type", "unknown-key", rule.id].sort(), rule.id);
  }
});

test("an invalid required field or list sibling does not suppress a rule", () => {
  const resources = { requests: { cpu: 64 } };
  const config = { system: "coordinator", node: { id: "Node 1" }, multi_region: { mode: "both" }, resources };
  assert.deepEqual(errorSummaries(readNodeConfig(config)).slice(-1), ["resources.requests.cpu requests-within-limits"]);
  const receivers = [{ name: "on-call", send_resolved: "sometimes" }];
  assert.deepEqual(errorSummaries(readClusterSpec({ ...spec, observability: { alertmanager: { receivers } } })), [
    "observability.alertmanager.receivers[0].send_resolved type",
    "observability.alertmanager.receivers[0].url receiver-has-its-destination",
  ]);
});

test("an invalid value, a mistyped key or a camelCase key causes no follow-up errors", () => {
  const withReceiver = (receiver: object) =>
    errorSummaries(
      readClusterSpec({ ...spec, observability: { alertmanager: { receivers: [{ name: "a", ...receiver }] } } }),
    );
  assert.deepEqual(withReceiver({ url: "hook" }), ["observability.alertmanager.receivers[0].url format"]);
  assert.deepEqual(withReceiver({ urls: "https://a" }), ["observability.alertmanager.receivers[0].urls unknown-key"]);
  const tls = { enabled: true, certFile: "/a.crt", key_file: "/a.key" };
  assert.deepEqual(errorSummaries(readNodeConfig({ system: "coordinator", node: { id: "a" }, api: { tls } })), [
    "api.tls.certFile unknown-key",
  ]);
});

test("secure defaults apply despite other errors, and rules that depend on them are skipped if the address is invalid", () => {
  const api = { host: "0.0.0.0", tls_port: 9443 };
  assert.deepEqual(errorSummaries(readClusterSpec({ ...spec, api, gateways: "none" })), ["gateways type"]);
  assert.deepEqual(errorSummaries(readClusterSpec({ ...spec, api: { ...api, host: "0.0.0.0:80" } })), [
    "api.host format",
  ]);
});

test("rejects circular values and __proto__ keys like any other invalid input", () => {
  const list: unknown[] = [];
  list.push(list);
  assert.deepEqual(errorSummaries(readClusterSpec({ ...spec, api: { allowed_hosts: list } })), [
    "api.allowed_hosts[0] type",
  ]);
  const odd: unknown = JSON.parse('{"name": "a", "system": "coordinator", "extra": 1, "__proto__": {"b": 1}}');
  assert.ok(errorSummaries(validate(clusterSpecModel, odd)).includes("extra unknown-key"));
});

test("lists the valid types for a provider of an unknown type", () => {
  const { errors } = readClusterSpec({ ...spec, security: { auth: { providers: [{ type: "ldap" }] } } });
  assert.deepEqual(
    errors.map(({ message }) => message),
    ['type must be one of jwt, oauth2, api_key, got "ldap"'],
  );
});
