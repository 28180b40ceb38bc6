import assert from "node:assert/strict";
import { test } from "node:test";
import { unknownValue } from "../../../components/provider/core/values.ts";
import { getChangedOptions } from "./cluster-changes.ts";
import { findImpacts } from "./impacts.ts";
import { toSteps } from "./steps.ts";
import { secret, step } from "./testing/events.ts";

function findReasons(old: object, now: object, ...reported: string[]): string[] {
  const base = { name: "shop", system: "coordinator" };
  const types = "quorumkit:kubernetes:KubernetesCluster";
  const steps = toSteps([step({ op: "update", types, old: { ...base, ...old }, new: { ...base, ...now } })]);
  const ofProvider = reported.map((reason) => ({ kind: "revokes-access" as const, reason }));
  return findImpacts(steps, ofProvider).map(({ reason }) => reason);
}

const keys = (...names: string[]) => ({
  security: { apiKeys: names.map((name) => ({ name, key: secret(), permissions: ["read"] })) },
});

test("names the key that the provider has masked, and keeps what only the provider knows", () => {
  const revoked = (name: string) => `The key \`${name}\` is revoked, which locks out the affected clients.`;
  const replaced = "`key` of the key `web` is changed or removed, which locks out clients that use the old key.";
  assert.deepEqual(findReasons(keys("billing", "web"), keys("web"), revoked("[secret]"), replaced), [
    revoked("billing"),
    replaced,
  ]);
});

test("names a removed user, whose password hash is masked", () => {
  assert.deepEqual(findReasons({ security: { users: [{ username: "ada", passwordHash: secret() }] } }, {}), [
    "The user `ada` is removed, which locks out the affected clients.",
  ]);
});

test("finds the impacts of options that are in no node config", () => {
  assert.deepEqual(findReasons({}, { loadBalancer: { access: { adminNetworks: ["10.0.0.0/8"] } } }), [
    "load_balancer.access.admin_networks now allows only `10.0.0.0/8`, which locks out administrators in other networks.",
  ]);
});

test("a list that becomes secret or unknown has not lost its entries", () => {
  for (const apiKeys of [secret(), unknownValue])
    assert.deepEqual(findReasons(keys("web"), { security: { apiKeys } }), []);
});

test("an option that only one version of the inputs records has not changed", () => {
  const maif = (garbageCollection: object) => ({ system: "maif", artifacts: { garbageCollection } });
  const recorded = maif({ gracePeriod: "5s", undeleteWindow: "40s" });
  const omitted = maif({ gracePeriod: "5s" });
  assert.deepEqual(findReasons(recorded, omitted), []);
  assert.deepEqual(findReasons({}, { tasks: { retention: { failedTasks: "1h" } } }), []);
  assert.deepEqual(findReasons(recorded, omitted, "reported by the provider"), ["reported by the provider"]);
});

const cluster = "quorumkit:local-cluster:LocalCluster";

function stepOfNode(old: object, now: object, onChange: object = {}) {
  const types = `${cluster}$quorumkit:host:NodeProcess`;
  return step({ op: "update", types, old: { config: old }, new: { config: now, onChange } });
}

test("reads the TLS port, which the component does not record, from a node", () => {
  const args = { name: "shop", system: "coordinator", api: { tls: { enabled: true } } };
  const component = step({ op: "same", types: cluster, name: "shop", old: args, new: args });
  const steps = toSteps([component, stepOfNode({}, { api: { tls_port: 9443 } })]);
  assert.match(findImpacts(steps, [])[0]?.reason ?? "", /^api\.tls_port is changed/);
});

test("shows a secret list item as hidden", () => {
  const auth = (...subjects: unknown[]) => ({
    security: { auth: { providers: [{ type: "jwt" }], revokedTokens: { subjects } } },
  });
  assert.match(findReasons(auth(), auth(secret())).join(), /subjects now includes `\(hidden\)`/);
});

test("shows the implicit value of an option that a node's inputs omit", () => {
  const peers = ["b", "c"].map((id) => ({ id, host: `${id}.test` }));
  const config = { system: "grape", node: { id: "a" }, cluster: { peers } };
  const onChange = { "vectors.replication_factor": "hot" };
  const [node] = toSteps([stepOfNode({ ...config, vectors: { replication_factor: 2 } }, config, onChange)]);
  assert.ok(node);
  assert.deepEqual(
    getChangedOptions(node).map(({ before, after }) => [before, after]),
    [["2", "3"]],
  );
});
