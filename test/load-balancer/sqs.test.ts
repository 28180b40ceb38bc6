/** SQS requests all have the same method and path, so the load balancer classifies them by X-Amz-Target. */
import assert from "node:assert/strict";
import { test, type TestContext } from "node:test";
import { until } from "../support/until.ts";
import { startBalancer } from "./running-balancer.ts";
import { StubNode } from "./stub-node.ts";

/** The nodes hold each request to the queue `hold`. */
async function start(t: TestContext, loadBalancer: Record<string, unknown>) {
  const nodes = await StubNode.startAll(t, 1);
  for (const node of nodes)
    node.handler = ({ url }, response) => {
      if (url?.endsWith("/hold") !== true) response.end("{}");
    };
  const { url } = await startBalancer(t, { backends: nodes.map(({ backend }) => backend), loadBalancer });
  const send = (action: string, path = "/") =>
    fetch(url + path, { method: "POST", headers: { "x-amz-target": `AmazonSQS.${action}` } });
  const statuses = async (action: string, path?: string) =>
    new Set((await Promise.all(Array.from({ length: 20 }, () => send(action, path)))).map(({ status }) => status));
  return { send, statuses, isHeld: () => nodes[0]?.received.some((request) => request.url.endsWith("/hold")) };
}

test("ReceiveMessage is limited by long_polls, with 503 instead of 429", async (t) => {
  const { send, isHeld } = await start(t, { connections: { long_polls: 1 } });
  send("ReceiveMessage", "/000000000000/hold").catch(() => undefined);
  await until("the poll is held", 60_000, () => Promise.resolve(isHeld() || undefined));
  const rejected = await send("ReceiveMessage");
  assert.deepEqual([rejected.status, rejected.headers.get("retry-after")], [503, "1"]);
  assert.match(await rejected.text(), /"__type":".*#RequestThrottled"/);
  assert.equal((await send("SendMessage")).status, 200);
});

test("only the actions on a received message are exempt from rate limits", async (t) => {
  const { statuses } = await start(t, { rate_limits: { api: { requests_per_second: 1, burst: 2 } } });
  assert.deepEqual(await statuses("SendMessage"), new Set([200, 429]));
  assert.ok((await statuses("DeleteMessage", "/api/v1/tasks")).has(429));
  for (const action of ["DeleteMessage", "ChangeMessageVisibility"].flatMap((name) => [name, `${name}Batch`]))
    assert.deepEqual(await statuses(action), new Set([200]), action);
});

test("X-Amz-Target does not open an admin path", async (t) => {
  const { send } = await start(t, { access: { admin_networks: ["10.9.8.0/24"] } });
  assert.equal((await send("DeleteMessage", "/api/v1/cluster/leave")).status, 403);
});
