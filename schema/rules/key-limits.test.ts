import assert from "node:assert/strict";
import { test } from "node:test";
import { readNodeConfig } from "../index.ts";

function validate(system: string, limits: object): string[] {
  const key = { name: "app", key: "T6b1uJ0aVq8Zc3Xe", permissions: ["data:read"], ...limits };
  const { errors, warnings } = readNodeConfig({
    system,
    node: { id: "a" },
    security: { auth: { enabled: true }, api_keys: [key] },
  });
  return [...errors, ...warnings].map(({ path }) => path.replace("security.api_keys[0].", ""));
}

test("validation names the limit that a key lacks", () => {
  assert.deepEqual(validate("maif", { repositories: ["a/*"] }), ["key_value_prefixes"]);
  assert.deepEqual(validate("maif", { key_value_prefixes: ["a/"] }), ["repositories"]);
  assert.deepEqual(validate("grape", { key_value_prefixes: ["a/"] }), ["collections"]);
  assert.deepEqual(validate("maif", { repositories: ["a/*"], key_value_prefixes: ["a/"] }), []);
  assert.deepEqual(validate("coordinator", { task_types: ["a"], permissions: ["worker"] }), []);
  assert.deepEqual(validate("grape", { collections: ["a"] }), []);
  assert.deepEqual(validate("grape", {}), []);
});

test("an empty or invalid limit is an error, because it must not mean that everything is allowed", () => {
  assert.deepEqual(validate("grape", { collections: [] }), ["collections"]);
  for (const filter of [{}, null, "a", { a: null }, { a: undefined }, { $or: [] }, { at: { $gt: "2024-02-30" } }]) {
    assert.deepEqual(validate("grape", { filter }), ["filter"], JSON.stringify(filter));
  }
  assert.deepEqual(validate("grape", { filter: { tenantId: { $in: ["a", 1] }, at: { $gt: "2024-02-29" } } }), []);
});

test("model lists and quotas warn without authentication", () => {
  const limits = { inference: { models: ["llama*"] }, quotas: { tokens_per_day: 1_000 } };
  const security = { api_keys: [{ name: "app", key: "T6b1uJ0aVq8Zc3Xe", permissions: ["data:read"], ...limits }] };
  const { warnings } = readNodeConfig({ system: "ollamamax", node: { id: "a" }, security });
  assert.deepEqual(
    warnings.map(({ message }) => message),
    [
      "the limits of API keys (inference.models, quotas) have no effect, because requests for data are not authenticated. Fix: set security.auth.enabled to true",
    ],
  );
});
