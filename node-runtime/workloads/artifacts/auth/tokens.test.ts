import assert from "node:assert/strict";
import { test } from "node:test";
import { call, startTestNode } from "../../../node/testing/in-process-node.ts";
import { StoreFullError, StoreUnavailableError } from "../../../store/errors.ts";
import type { ArtifactContext } from "../context.ts";
import { Tokens } from "./tokens.ts";

const config = { system: "maif", recovery: { enabled: false } };

test("a node is ready only once it can issue tokens, also if the store fails at first", async (t) => {
  const refreshKey = t.mock.method(Tokens.prototype, "refreshKey");
  for (const attempt of [0, 1, 2]) {
    const error = new StoreUnavailableError("the store is busy", "not-applied");
    refreshKey.mock.mockImplementationOnce(() => Promise.reject(error), attempt);
  }
  const { url } = await startTestNode(t, config);
  assert.equal((await call(url, "/v2/token")).status, 200);
});

test("a node starts if the store is too full to create the key", async (t) => {
  t.mock.method(Tokens.prototype, "refreshKey", () => Promise.reject(new StoreFullError(1_000)));
  const { url } = await startTestNode(t, config);
  assert.equal((await call(url, "/v2/token")).status, 503);
  assert.equal((await call(url, "/v2/_catalog")).status, 200);
});

test("the start skips the key under etcd's NOSPACE alarm, but not once the alarm is cleared", async (t) => {
  const error = new StoreUnavailableError("the write failed", "not-applied");
  t.mock.method(Tokens.prototype, "refreshKey", () => Promise.reject(error));
  const status = { healthy: false, lastError: { code: "no_space" } };
  const tokens = new Tokens({ rawStore: { status: () => Promise.resolve(status) } } as unknown as ArtifactContext);
  await tokens.start();
  status.healthy = true;
  await assert.rejects(tokens.start(), error);
});
