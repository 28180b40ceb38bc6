import assert from "node:assert/strict";
import { test } from "node:test";
import { fetchReadinessWith } from "./ready.ts";

const at = "2026-01-01T00:00:00.000Z";

/** Returns the last reload as parsed from these responses. */
async function getLastReload(ready: unknown, config?: unknown): Promise<unknown> {
  const bodies: Record<string, unknown> = {
    "/api/v1/ready": { ready: true, node_id: "node-1", config: { last_reload: ready } },
    "/api/v1/config": config,
  };
  const response = await fetchReadinessWith((path) =>
    bodies[path] === undefined ? Promise.reject(new Error("closed")) : Promise.resolve(bodies[path]),
  );
  return response?.lastReload;
}

test("reads a reload error from the config endpoint, or from the readiness response of an earlier release", async () => {
  const rejected = { ok: false, at };
  const error = "needs a restart: api.port (rolling)";
  assert.deepEqual(await getLastReload(rejected, { last_reload: { ...rejected, error } }), { ...rejected, error });
  assert.deepEqual(await getLastReload({ ...rejected, error }), { ...rejected, error });
  assert.deepEqual(await getLastReload(rejected), { ...rejected, error: undefined }, "the config may be closed");
  assert.deepEqual(await getLastReload({ ok: true, at }), { ok: true, at, error: undefined });
});
