import assert from "node:assert/strict";
import { test } from "node:test";
import { type FetchJson, fetchBackendStatus } from "./health-checks.ts";
import { tagEntry } from "./testing/fixtures.ts";

/** Polls a backend on which the given paths time out. */
async function poll(blocked: string[], models: Parameters<typeof fetchBackendStatus>[1]["models"] = []) {
  const timeout = new AbortController();
  const fetchJson: FetchJson = (_url, path) => {
    if (!blocked.includes(path)) return Promise.resolve({ version: "0.40.4", models: [tagEntry("m:1")] });
    timeout.abort();
    return Promise.reject(new Error("timed out"));
  };
  return fetchBackendStatus(fetchJson, { url: "http://backend.invalid", api: "ollama", models }, timeout.signal);
}

test("a backend that blocks only /api/ps during a model load is up, and keeps its loaded models", async () => {
  const before = await poll([]);
  assert.notEqual(before.models[0]?.loaded, null);
  assert.deepEqual(await poll(["/api/ps"], before.models), before);
  await assert.rejects(poll(["/api/ps", "/api/tags"], before.models), /timed out/);
});
