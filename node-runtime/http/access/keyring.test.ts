import assert from "node:assert/strict";
import { createHash } from "node:crypto";
import { test } from "node:test";
import { call, startTestNode } from "../../node/testing/in-process-node.ts";
import { Keyring } from "./keyring.ts";

test("accepts a previous admin token while other nodes do not have the new one", () => {
  const find = (formerAdminTokens: readonly string[], token: string) => {
    const keyring = new Keyring({ adminToken: "the new token", formerAdminTokens, apiKeys: [] }, 0);
    return keyring.find(keyring.digest(token))?.kind;
  };
  assert.equal(find(["the old token"], "the old token"), "admin-token");
  assert.equal(find(["the old token"], "the new token"), "admin-token");
  assert.equal(find([], "the old token"), undefined);
});

test("accepts a key that is configured by its hash, but not the hash itself", async (t) => {
  const key = "sk-hashed-0123456789abcdef";
  const key_hash = createHash("sha256").update(key).digest("hex");
  const node = await startTestNode(t, {
    security: { auth: { enabled: true }, api_keys: [{ key_hash, name: "Hashed", permissions: ["readonly"] }] },
  });
  const read = async (presented: string) =>
    (await call(node.url, "/api/v1/kv", { headers: { "x-api-key": presented } })).status;
  assert.deepEqual([await read(key), await read(key_hash), await read(`${key}0`)], [200, 401, 401]);
});
