import assert from "node:assert/strict";
import { test } from "node:test";
import { unknownValue } from "../../../components/provider/core/values.ts";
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
