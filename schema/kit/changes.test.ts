import assert from "node:assert/strict";
import { test } from "node:test";
import { exampleSchema } from "../testing/example-model.ts";
import { checksumOf } from "./canonical.ts";
import { listChanges, strongestApply, withoutHotOptions, withoutSecrets } from "./changes.ts";

const before = exampleSchema.parse({ name: "a", keys: [{ name: "k", secretText: "first-secret" }] });

test("lists each changed option with its apply mode and hides secrets", () => {
  const after = exampleSchema.parse({
    name: "a",
    retryAttempts: 4,
    healing: { healingInterval: "2m" },
    keys: [{ name: "k", secretText: "other-secret" }],
  });
  assert.deepEqual(listChanges(exampleSchema, before, after), [
    { path: "retry_attempts", apply: "rolling", before: "3", after: "4" },
    { path: "keys", apply: "rolling", before: "(hidden)", after: "(hidden)" },
    { path: "healing.healing_interval", apply: "hot", before: '"1m"', after: '"2m"' },
  ]);
});

test("the most disruptive change determines the apply mode", () => {
  const renamed = exampleSchema.parse({ ...before, name: "b", logLevel: "debug" });
  assert.equal(strongestApply(listChanges(exampleSchema, before, renamed)), "migrate");
  assert.equal(strongestApply(listChanges(exampleSchema, before, { ...before, logLevel: "debug" })), "hot");
  assert.equal(strongestApply([]), undefined);
});

test("withoutHotOptions keeps only the options that need a restart", () => {
  const hotChanged = exampleSchema.parse({ ...before, logLevel: "debug", healing: { healingInterval: "2m" } });
  const coldChanged = exampleSchema.parse({ ...before, retryAttempts: 4 });
  const sum = (value: unknown) => checksumOf(withoutHotOptions(exampleSchema, value));
  assert.equal(sum(hotChanged), sum(before));
  assert.notEqual(sum(coldChanged), sum(before));
});

test("hides secrets at any depth", () => {
  assert.deepEqual(withoutSecrets(exampleSchema, before), { ...before, keys: [{ name: "k", secretText: "(hidden)" }] });
});
