import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { call, startTestNode } from "../../../node/testing/in-process-node.ts";
import { NoQuorumError } from "../../../store/errors.ts";
import { openApp } from "../testing/app.ts";

const suppressedError = "x-quorumkit-suppressed-error";
const contentType = { "content-type": "application/x-amz-json-1.0" };
const adminToken = "admin-0123456789abcdef0123456789abcdef";
const workerKey = "worker-0123456789abcdef0123456789abcdef";

/** Starts a node with one message in `orders`. Its clock stands still, so the worker's key allows two requests. */
async function start(t: TestContext) {
  const rate_limits = { requests_per_second: 1, burst_size: 2 };
  const api_keys = [{ name: "worker", key: workerKey, permissions: ["worker"], rate_limits }];
  const now = Date.now();
  const node = await startTestNode(
    t,
    { security: { auth: { enabled: true }, admin_token: adminToken, api_keys } },
    { now: () => now },
  );
  const send = async (action: string, input: object = {}, key = adminToken) => {
    const { status, headers, body } = await call(node.url, "/", {
      method: "POST",
      headers: { ...contentType, "x-amz-target": `AmazonSQS.${action}`, authorization: `Bearer ${key}` },
      body: { QueueUrl: "orders", ...input },
    });
    return { status, suppressed: headers.get(suppressedError), body };
  };
  await send("CreateQueue", { QueueName: "orders" });
  await send("SendMessage", { MessageBody: "a" });
  return { node, send };
}

test("in maintenance mode, a receive is empty and counts as an error, and a send fails", async (t) => {
  const { node, send } = await start(t);
  const headers = { authorization: `Bearer ${adminToken}` };
  await call(node.url, "/api/maintenance/enable", { method: "POST", headers, body: {} });
  assert.deepEqual(await send("ReceiveMessage"), { status: 200, suppressed: "503 maintenance", body: {} });
  assert.equal((await send("SendMessage", { MessageBody: "b" })).status, 503);
  const metrics = await (await fetch(`http://127.0.0.1:${node.metricsPort}/metrics`, { headers })).text();
  assert.deepEqual(metrics.match(/(?<=request_total\{.*ReceiveMessage",status=")\d+/g), ["503"]);
  assert.ok(node.records.some(({ msg, code }) => msg === "request failed" && code === "maintenance"));
});

test("a throttled receive is empty, and the client's own errors remain errors", async (t) => {
  const { send } = await start(t);
  assert.equal((await send("ReceiveMessage", {}, "wrong")).status, 403);
  assert.equal((await send("ReceiveMessage", { QueueUrl: "other" }, workerKey)).status, 400);
  assert.equal((await send("ReceiveMessage", { WaitTimeSeconds: 21 }, workerKey)).status, 400);
  const throttled = await send("ReceiveMessage", {}, workerKey);
  assert.deepEqual(throttled, { status: 200, suppressed: "429 too-many-requests", body: {} });
  assert.equal((await send("GetQueueUrl", { QueueName: "orders" }, workerKey)).status, 429);
});

test("a receive waits through an election, is empty after a longer outage, and does not hide a bug", async (t) => {
  const { app, tasks } = await openApp(t);
  const send = (action: string, input: object = {}) =>
    app.inject({ method: "POST", url: `/sqs/${action}`, headers: contentType, payload: JSON.stringify(input) });
  const receive = () => send("ReceiveMessage", { QueueUrl: "orders" });
  await send("CreateQueue", { QueueName: "orders" });
  await send("SendMessage", { QueueUrl: "orders", MessageBody: "a" });
  const { mock } = t.mock.method(tasks.dispatcher, "claim");
  const failWithoutQuorum = () => Promise.reject(new NoQuorumError("no leader"));

  mock.mockImplementationOnce(failWithoutQuorum);
  assert.partialDeepStrictEqual((await receive()).json(), { Messages: [{ Body: "a" }] });

  mock.mockImplementation(failWithoutQuorum);
  const empty = await receive();
  assert.deepEqual([empty.json(), empty.headers[suppressedError]], [{}, "503 no-quorum"]);

  mock.mockImplementation(() => Promise.reject(new TypeError("a bug")));
  assert.equal((await receive()).statusCode, 500);
});
