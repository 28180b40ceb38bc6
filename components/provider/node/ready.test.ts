import assert from "node:assert/strict";
import { test } from "node:test";
import { askThrough } from "./ready.ts";

const at = "2026-01-01T00:00:00.000Z";

/** Returns the last reload as parsed from these responses. */
async function lastReloadOf(ready: unknown, config?: unknown): Promise<unknown> {
  const bodies: Record<string, unknown> = {
    "/api/v1/ready": { ready: true, node_id: "node-1", config: { last_reload: ready } },
    "/api/v1/config": config,
  };
  const answer = await askThrough((path) =>
    bodies[path] === undefined ? Promise.reject(new Error("closed")) : Promise.resolve(bodies[path]),
  );
  return answer?.lastReload;
}

test("reads a reload error from the config endpoint, or from the readiness response of an earlier release", async () => {
  const refused = { ok: false, at };
  const error = "needs a restart: api.port (rolling)";
  assert.deepEqual(await lastReloadOf(refused, { last_reload: { ...refused, error } }), { ...refused, error });
  assert.deepEqual(await lastReloadOf({ ...refused, error }), { ...refused, error });
  assert.deepEqual(await lastReloadOf(refused), { ...refused, error: undefined }, "the config may be closed");
  assert.deepEqual(await lastReloadOf({ ok: true, at }), { ok: true, at, error: undefined });
});
