import assert from "node:assert/strict";
import { test } from "node:test";
import { getPublicPasswordId } from "./backup-password.ts";

test("the public ID of a password that could be guessed depends on a secret", () => {
  assert.equal(getPublicPasswordId("winter2026", undefined), undefined);
  assert.notEqual(getPublicPasswordId("winter2026", "one token"), getPublicPasswordId("winter2026", "another token"));
  assert.notEqual(getPublicPasswordId("a".repeat(48), undefined), getPublicPasswordId("b".repeat(48), undefined));
});
