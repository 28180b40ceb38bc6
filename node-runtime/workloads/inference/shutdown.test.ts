/** Tests what clients of a full node receive if their requests outlast api.drain_timeout. */
import assert from "node:assert/strict";
import { test } from "node:test";
import { call, startTestNode } from "../../node/testing/in-process-node.ts";
import { tagEntry } from "./fleet/testing/fixtures.ts";
import { json, startStubBackend } from "./testing/gateway.ts";

const message = "the node is shutting down, and the request did not finish in time";
const ollamaError = JSON.stringify({ error: message });
const openAiError = (code: string): string =>
  JSON.stringify({ error: { message, type: "server_error", param: null, code } });
const token = '{"done":false}\n';
const event = 'data: {"choices":[]}\n\n';
const progress = '{"status":"working"}\n';
const messages = [{ role: "user", content: "hi" }];

/** The backend sends `sent`, if there is any, and then hangs. */
const cases: readonly { path: string; body: object; sent?: string; status: number; last: string }[] = [
  { path: "/api/chat", body: { messages }, sent: token, status: 200, last: `${ollamaError}\n` },
  { path: "/api/generate", body: { prompt: "hi", stream: false }, status: 503, last: ollamaError },
  {
    path: "/v1/chat/completions",
    body: { messages, stream: true },
    sent: event,
    status: 200,
    last: `data: ${openAiError("stream_cut")}\n\n`,
  },
  { path: "/v1/completions", body: { prompt: "hi", stream: true }, status: 503, last: openAiError("shutting_down") },
  { path: "/api/pull", body: {}, sent: progress, status: 200, last: `${ollamaError}\n` },
  { path: "/api/create", body: { model: "new", from: "m:1" }, sent: progress, status: 200, last: `${ollamaError}\n` },
  { path: "/api/push", body: {}, sent: progress, status: 200, last: `${ollamaError}\n` },
  { path: `/api/blobs/sha256:${"a".repeat(64)}`, body: {}, status: 503, last: ollamaError },
];

test("shutdown ends every stream with its protocol's error record, and other requests with a 503", async (t) => {
  const allArrived = Promise.withResolvers<undefined>();
  const hanging: Promise<void>[] = [];
  const backend = await startStubBackend(t, (request, response) => {
    if (request.method === "GET") json({ models: [tagEntry("m:1")] })(request, response);
    else if (request.method === "HEAD") response.writeHead(404).end();
    else {
      const sent = cases.find(({ path }) => path === request.url)?.sent;
      if (sent !== undefined) response.write(sent);
      if (hanging.push(request.left) === cases.length) allArrived.resolve(undefined);
    }
  });
  const node = await startTestNode(t, {
    system: "ollamamax",
    api: { drain_timeout: "0s" },
    inference: { backends: [{ name: "a", url: backend.url, max_concurrent: 8 }] },
  });
  while (!(await (await fetch(`${node.url}/api/tags`)).text()).includes("m:1"));
  const responses = cases.map(({ path, body }) =>
    fetch(node.url + path, { method: "POST", body: JSON.stringify({ model: "m:1", ...body }) }),
  );
  await Promise.all([allArrived.promise, ...responses.filter((_response, index) => cases[index]?.sent !== undefined)]);
  await node.stop();
  const received = (await Promise.all(responses)).map(async (response) => [response.status, await response.text()]);
  assert.deepEqual(
    await Promise.all(received),
    cases.map(({ status, sent = "", last }) => [status, sent + last]),
  );
  // The backend's work is cancelled too.
  await Promise.all(hanging);
});

test("a request that is still queued at the end of the drain gets a 503, and never reaches the backend", async (t) => {
  let started = 0;
  const backend = await startStubBackend(t, (request, response) => {
    if (request.method === "GET") json({ models: [tagEntry("m:1")] })(request, response);
    else started += 1;
  });
  const node = await startTestNode(t, {
    system: "ollamamax",
    api: { drain_timeout: "0s" },
    inference: { backends: [{ name: "a", url: backend.url, max_concurrent: 1 }] },
  });
  while (!(await (await fetch(`${node.url}/api/tags`)).text()).includes("m:1"));
  const body = JSON.stringify({ model: "m:1", messages });
  const responses = [1, 2].map(() => fetch(`${node.url}/api/chat`, { method: "POST", body }));
  while ((await call(node.url, "/api/v1/inference/stats")).body["queued"] !== 1 || started === 0);
  await node.stop();
  for (const response of await Promise.all(responses)) {
    assert.deepEqual([response.status, await response.text()], [503, ollamaError]);
  }
  assert.equal(started, 1);
});
