import assert from "node:assert/strict";
import { test } from "node:test";
import { call, startTestNode } from "../../node/testing/in-process-node.ts";

test("an API key restricted to prefixes cannot read, write, delete or list other keys", async (t) => {
  const keys = { all: [], billing: ["billing/", "shared/rates"] };
  const api_keys = Object.entries(keys).map(([name, key_value_prefixes]) => {
    return { name, key: `sk-${name}-0123456789abcdef`, permissions: ["data:*"], key_value_prefixes };
  });
  const { url } = await startTestNode(t, { security: { auth: { enabled: true }, api_keys } });
  const send = (name: string, method: string, path: string, body?: object) =>
    call(url, `/api/v1/kv${path}`, { method, body, headers: { "x-api-key": `sk-${name}-0123456789abcdef` } });
  for (const key of ["billing/a", "shared/rates", "orders/a"]) {
    assert.equal((await send("all", "PUT", `/${key}`, {})).status, 200);
  }
  const statuses = async (path: string) => {
    const responses = [];
    for (const method of ["GET", "PUT", "DELETE"]) {
      responses.push((await send("billing", method, path, method === "PUT" ? {} : undefined)).status);
    }
    return responses;
  };
  assert.deepEqual(await statuses("/billing/a"), [200, 200, 200]);
  assert.deepEqual(await statuses("/shared%2Frates"), [200, 200, 200]);
  for (const path of ["/orders/a", "/orders%2Fa", "/billing", "/Billing/a", "/shared/rate"]) {
    assert.deepEqual(await statuses(path), [403, 403, 403], path);
  }
  const refused = await send("billing", "GET", "");
  assert.deepEqual(
    [refused.status, refused.body["detail"]],
    [403, 'this credential is restricted to keys that start with "billing/" or "shared/rates"'],
  );
  assert.equal((await send("billing", "GET", "?prefix=orders/")).status, 403);
  assert.equal((await send("billing", "GET", "?prefix=billing/2026")).status, 200);
  assert.deepEqual((await send("all", "GET", "?prefix=orders/")).status, 200);
});
