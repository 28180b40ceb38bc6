import assert from "node:assert/strict";
import { createPrivateKey, createPublicKey, sign, verify } from "node:crypto";
import { test } from "node:test";
import { deriveCaKey, deriveSharedToken } from "./keys.ts";

const source = { name: "orders", secret: "a-secret-that-is-long-enough-for-regions" };

test("derived tokens are stable, so that regions on different releases agree and backups stay readable", () => {
  assert.equal(
    deriveSharedToken(source, "backup-password"),
    "a0bcf78aef709c17fb1eab31629697cbef5a72d9c6a012ef04cee00f77664e54",
  );
});

test("a different purpose, cluster or secret yields a different token", () => {
  const tokens = [
    deriveSharedToken(source, "join-token"),
    deriveSharedToken(source, "witness-join-token"),
    deriveSharedToken({ ...source, name: "carts" }, "join-token"),
    deriveSharedToken({ ...source, secret: `${source.secret}!` }, "join-token"),
  ];
  assert.equal(new Set(tokens).size, 4);
});

test("one region's CA key verifies a signature from another's", () => {
  const data = Buffer.from("a certificate");
  const signature = sign("sha256", data, createPrivateKey(deriveCaKey(source)));
  assert.ok(verify("sha256", data, createPublicKey(deriveCaKey(source)), signature));
  assert.ok(!verify("sha256", data, createPublicKey(deriveCaKey({ ...source, name: "carts" })), signature));
});
