import assert from "node:assert/strict";
import { createPrivateKey, createPublicKey, sign, verify } from "node:crypto";
import { test } from "node:test";
import { authorityKey, sharedToken } from "./keys.ts";

const source = { name: "orders", secret: "a-secret-that-is-long-enough-for-regions" };

test("a token stays what it is: regions of different releases have to agree, and backups to be read", () => {
  assert.equal(
    sharedToken(source, "backup-password"),
    "a0bcf78aef709c17fb1eab31629697cbef5a72d9c6a012ef04cee00f77664e54",
  );
});

test("another purpose, cluster or secret is another token", () => {
  const tokens = [
    sharedToken(source, "join-token"),
    sharedToken(source, "witness-join-token"),
    sharedToken({ ...source, name: "carts" }, "join-token"),
    sharedToken({ ...source, secret: `${source.secret}!` }, "join-token"),
  ];
  assert.equal(new Set(tokens).size, 4);
});

test("what one region's key of the authority signs, another's verifies", () => {
  const data = Buffer.from("a certificate");
  const signature = sign("sha256", data, createPrivateKey(authorityKey(source)));
  assert.ok(verify("sha256", data, createPublicKey(authorityKey(source)), signature));
  assert.ok(!verify("sha256", data, createPublicKey(authorityKey({ ...source, name: "carts" })), signature));
});
