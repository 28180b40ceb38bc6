/** Tests what clients of a full node receive for a model while its backend has not been listed yet. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { call, startTestNode } from "../../node/testing/in-process-node.ts";
import { tagEntry } from "./fleet/testing/fixtures.ts";
import { json, startStubBackend } from "./testing/gateway.ts";

/** Starts a node with one backend that has the model `late:1` but is not up, and optionally one that works. */
async function startWithLateBackend(t: TestContext, { withOther }: { withOther: boolean }) {
  const state = { isUp: false, skippedMilliseconds: 0 };
  const late = await startStubBackend(t, (request, response) => {
    if (state.isUp) json({ models: [tagEntry("late:1")], done: true })(request, response);
    else response.destroy();
  });
  const backends = [{ name: "late", url: late.url }];
  if (withOther) backends.push({ name: "other", url: (await startStubBackend(t, json({ models: [] }))).url });
  const config = { system: "ollamamax", inference: { backends } };
  const { url } = await startTestNode(t, config, { now: () => Date.now() + state.skippedMilliseconds });
  /** Requests a model on each kind of route, and returns the distinct statuses with their Retry-After. */
  const request = async (model: string): Promise<string[]> => {
    const responses = await Promise.all([
      call(url, "/api/generate", { method: "POST", body: { model, prompt: "hi", stream: false } }),
      call(url, "/api/show", { method: "POST", body: { model } }),
      call(url, `/v1/models/${model}`),
    ]);
    return [...new Set(responses.map(({ status, headers }) => `${status} ${headers.get("retry-after") ?? "-"}`))];
  };
  return { state, request };
}

test("a model is not reported as missing while a backend starts, and is served as soon as it is up", async (t) => {
  const { state, request } = await startWithLateBackend(t, { withOther: true });
  assert.deepEqual(await request("late:1"), ["503 1"]);
  state.isUp = true;
  assert.deepEqual(await request("late:1"), ["200 -"]);
  assert.deepEqual(await request("missing"), ["404 -"]);
});

test("a backend that stays down is ignored, unless no other backend has been listed", async (t) => {
  for (const withOther of [true, false]) {
    const { state, request } = await startWithLateBackend(t, { withOther });
    state.skippedMilliseconds = 10 * 60_000;
    assert.deepEqual(await request("missing"), [withOther ? "404 -" : "503 1"]);
  }
});
