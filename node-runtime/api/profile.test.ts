import assert from "node:assert/strict";
import { test } from "node:test";
import { call, startTestNode } from "../node/testing/in-process-node.ts";
import { findSnapshotRisk } from "./heap-snapshot.ts";

test("only an admin can record a profile, and only one at a time", async (t) => {
  const token = "the-admin-token-of-this-test";
  const reader = { key: "sk-reader-0123456789abcdef", name: "Billing", permissions: ["data:read"] };
  const { url } = await startTestNode(t, { security: { admin_token: token, api_keys: [reader] } });
  const record = (path: string, credential = token) =>
    call(url, `/api/debug/profile/${path}`, { headers: { authorization: `Bearer ${credential}` } });
  assert.equal((await call(url, "/api/debug/profile/cpu")).status, 401);
  assert.equal((await record("heap", reader.key)).status, 403);
  assert.equal((await record("cpu?seconds=301")).status, 400);

  const both = await Promise.all([record("cpu?seconds=1"), record("cpu?seconds=1")]);
  const [cpu, rejected] = both.toSorted((a, b) => a.status - b.status);
  assert.deepEqual([cpu?.status, rejected?.status], [200, 409]);
  assert.ok((cpu?.body["samples"] as number[]).length > 0);
  const heap = await record("heap?seconds=1");
  assert.deepEqual(Object.keys(heap.body), ["head", "samples"]);
});

test("a heap snapshot is rejected if it could exhaust the memory or trigger the watchdog", () => {
  const mebibyte = 1024 * 1024;
  assert.equal(findSnapshotRisk(50 * mebibyte, 1024 * mebibyte), undefined);
  assert.match(findSnapshotRisk(50 * mebibyte, 100 * mebibyte) ?? "", /only 100 MiB is available/);
  assert.match(findSnapshotRisk(300 * mebibyte, Infinity) ?? "", /watchdog/);
});
