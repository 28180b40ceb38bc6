/** Tests responses with which a backend rejects a valid request: a missing route, denied access and a rate limit. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { backend, json, post, startGateway, startStubBackend } from "../testing/gateway.ts";
import { responseFailure } from "./failure.ts";

async function prepare(t: TestContext) {
  const [rejecting, good] = await Promise.all([startStubBackend(t, json({})), startStubBackend(t, json({}))]);
  const backends = [rejecting, good].map(({ url }, index) => backend({ url, name: `b${index}` }));
  const gateway = await startGateway(t, { backends });
  const send = async () => {
    const { status, text } = await post(gateway, "/v1/responses", { model: "tiny", input: "a" });
    return { status, text, outcomes: gateway.scheduler.outcomes.splice(0).map(({ outcome }) => outcome.kind) };
  };
  return { rejecting, gateway, send, other: backends[1] ?? assert.fail() };
}

test("a missing route counts neither against the backend nor against the retry budget", async (t) => {
  const { rejecting, gateway, send, other } = await prepare(t);
  gateway.scheduler.budget = 0;
  for (rejecting.handler of [
    json({ detail: "Not Found" }, 404),
    json({ detail: "Method Not Allowed" }, 405),
    json({ error: { code: 501, message: "The current model does not support audio input." } }, 501),
  ]) {
    assert.deepEqual(await send(), { status: 200, text: "{}", outcomes: ["neutral", "succeeded"] });
  }
  other.healthy = false;
  assert.equal((await send()).status, 503, "the backend with the route is only down");
  gateway.fleet.backends.pop();
  assert.match((await send()).text, /does not support audio input/);
  rejecting.handler = json({ error: { message: "File Not Found" } }, 404);
  const { status, text } = await send();
  assert.equal(status, 400);
  assert.match(text, /no model server that has the model supports this route.*route_not_supported/);
});

test("a 404 for an unknown response ID reaches the client unchanged, without a retry", async (t) => {
  const { rejecting, send } = await prepare(t);
  for (const error of [
    { message: "Response with id 'resp_1' not found.", type: "invalid_request_error", param: null, code: 404 },
    { message: "This model has no such response.", param: "previous_response_id" },
  ]) {
    rejecting.handler = json({ error }, 404);
    assert.deepEqual(await send(), { status: 404, text: JSON.stringify({ error }), outcomes: ["neutral"] });
  }
  rejecting.handler = json({ error: { message: "The model `tiny` does not exist.", param: "model" } }, 404);
  assert.deepEqual((await send()).outcomes, ["inconclusive", "succeeded"]);
});

test("a backend's 401 or 403 reaches neither the client nor, with its body, the log", async (t) => {
  const { rejecting, gateway, send } = await prepare(t);
  for (const status of [401, 403]) {
    rejecting.handler = json({ error: { message: "Incorrect API key provided: hidden-key" } }, status);
    assert.deepEqual((await send()).outcomes, ["denied", "succeeded"]);
  }
  rejecting.handler = json({ error: { message: "The API key hidden-key was flagged" } }, 403);
  assert.deepEqual((await send()).outcomes, ["denied", "succeeded"]);
  gateway.fleet.backends.pop();
  const { status, text } = await send();
  assert.equal(status, 502);
  assert.match(text, /node-1\/b0 denied the gateway access/);
  assert.doesNotMatch(text + JSON.stringify(gateway.records), /hidden-key/);
});

test("a backend at its rate limit counts as overloaded", async (t) => {
  const { rejecting, send } = await prepare(t);
  rejecting.handler = json({ error: { message: "Rate limit reached" } }, 429);
  assert.deepEqual((await send()).outcomes, ["overloaded", "succeeded"]);
});

test("a 403 from a backend's moderation is the client's error", async (t) => {
  const { rejecting, send } = await prepare(t);
  rejecting.handler = json({ error: { code: 403, message: "Your input was flagged for harassment" } }, 403);
  const { text, ...rest } = await send();
  assert.deepEqual(rest, { status: 400, outcomes: ["neutral"] });
  assert.match(text, /flagged for harassment/);
});

test("an overload fails over if it is a status, and if it is the first event of a stream", async (t) => {
  assert.equal(responseFailure(529, "")?.retry, "busy");
  for (const error of [{ code: 503 }, { code: "429" }, { type: "overloaded_error" }]) {
    const { rejecting, gateway } = await prepare(t);
    rejecting.handler = (_request, response) => void response.end(`data: ${JSON.stringify({ error })}\n\n`);
    await post(gateway, "/v1/responses", { model: "tiny", input: "a", stream: true });
    const outcomes = gateway.scheduler.outcomes.splice(0).map(({ outcome }) => outcome.kind);
    assert.deepEqual([outcomes[0], outcomes.length], ["overloaded", 2]);
  }
});
