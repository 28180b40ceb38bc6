/** SQS requests all have the same method and path, so the load balancer classifies them by X-Amz-Target. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { until } from "../support/until.ts";
import { startBalancer, waitForLog } from "./running-balancer.ts";
import { StubNode } from "./stub-node.ts";

const suppressedError = "x-quorumkit-suppressed-error";

/** The node holds each request to the queue `hold`. */
async function start(t: TestContext, loadBalancer: Record<string, unknown>) {
  const [node] = await StubNode.startAll(t, 1);
  assert.ok(node);
  node.handler = ({ url }, response) => {
    if (url?.endsWith("/hold") !== true) response.end("{}");
  };
  const balancer = await startBalancer(t, { backends: [node.backend], loadBalancer });
  const send = (action: string, path = "/") =>
    fetch(balancer.url + path, { method: "POST", headers: { "x-amz-target": `AmazonSQS.${action}` } });
  const statuses = async (action: string, path?: string) =>
    new Set((await Promise.all(Array.from({ length: 20 }, () => send(action, path)))).map(({ status }) => status));
  /** Expects an empty response that the access log and the metrics record with the status of `error`. */
  const expectSuppressed = async (response: Response, error: string) => {
    const { headers } = response;
    assert.deepEqual(
      [response.status, headers.get("content-type"), headers.get(suppressedError), await response.json()],
      [200, "application/x-amz-json-1.0", error, {}],
    );
    const status = Number.parseInt(error, 10);
    const record = await waitForLog(balancer, ({ request_id }) => request_id === headers.get("x-request-id"));
    assert.equal(record["status"], status);
    const series = `load_balancer_requests_total{kind="write",status="${status}"}`;
    await until("the error is counted", 60_000, () => balancer.metric(series));
  };
  const isHeld = () => Promise.resolve(node.received.some(({ url }) => url.endsWith("/hold")) || undefined);
  return { node, send, statuses, expectSuppressed, waitUntilHeld: () => until("the poll is held", 60_000, isHeld) };
}

test("a ReceiveMessage beyond long_polls is empty", async (t) => {
  const { send, expectSuppressed, waitUntilHeld } = await start(t, { connections: { long_polls: 1 } });
  send("ReceiveMessage", "/000000000000/hold").catch(() => undefined);
  await waitUntilHeld();
  await expectSuppressed(await send("ReceiveMessage"), "429 too-many-requests");
  assert.equal((await send("SendMessage")).status, 200);
});

test("a ReceiveMessage is empty if the node fails or none is left, and other actions fail", async (t) => {
  const { node, send, expectSuppressed, waitUntilHeld } = await start(t, {});
  const interrupted = send("ReceiveMessage", "/000000000000/hold");
  await waitUntilHeld();
  await node.close();
  await expectSuppressed(await interrupted, "502 peer-unreachable");
  await until("no node is routed", 60_000, async () => (await send("SendMessage")).status === 503 || undefined);
  await expectSuppressed(await send("ReceiveMessage"), "503 not-ready");
  assert.equal((await send("DeleteMessage")).status, 503);
});

test("a ReceiveMessage is empty if the node does not respond in time", async (t) => {
  const { send, expectSuppressed } = await start(t, { timeouts: { read: "1s" } });
  await expectSuppressed(await send("ReceiveMessage", "/000000000000/hold"), "504 deadline-exceeded");
});

test("an error that a node has suppressed is recorded, and its other errors are passed on", async (t) => {
  const { node, send, expectSuppressed } = await start(t, {});
  const headers = { "content-type": "application/x-amz-json-1.0", [suppressedError]: "503 no-quorum" };
  node.handler = (_request, response) => response.writeHead(200, headers).end("{}");
  await expectSuppressed(await send("ReceiveMessage"), "503 no-quorum");
  node.handler = (_request, response) => response.writeHead(403).end("{}");
  assert.equal((await send("ReceiveMessage")).status, 403);
});

test("only the actions on a received message are exempt from rate limits", async (t) => {
  const { statuses } = await start(t, { rate_limits: { api: { requests_per_second: 1, burst: 2 } } });
  assert.deepEqual(await statuses("SendMessage"), new Set([200, 429]));
  assert.deepEqual(await statuses("ReceiveMessage"), new Set([200]));
  assert.ok((await statuses("DeleteMessage", "/api/v1/tasks")).has(429));
  for (const action of ["DeleteMessage", "ChangeMessageVisibility"].flatMap((name) => [name, `${name}Batch`]))
    assert.deepEqual(await statuses(action), new Set([200]), action);
});

test("X-Amz-Target does not open an admin path", async (t) => {
  const { send } = await start(t, { access: { admin_networks: ["10.9.8.0/24"] } });
  assert.equal((await send("DeleteMessage", "/api/v1/cluster/leave")).status, 403);
});
