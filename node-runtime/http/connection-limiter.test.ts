import assert from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { Agent, type IncomingMessage, request } from "node:http";
import { type AddressInfo, connect } from "node:net";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import type { FastifyReply } from "fastify";
import { startTestNode, testConfig } from "../node/testing/in-process-node.ts";
import { taskSettings } from "../workloads/tasks/settings.ts";
import { ConnectionLimiter } from "./connection-limiter.ts";
import { createServerFactory } from "./listeners.ts";

/** Sends a request on its own keep-alive connection. */
async function openRequest(url: string): Promise<IncomingMessage> {
  const sent = request(url, { agent: new Agent({ keepAlive: true }) }).end();
  return ((await once(sent, "response")) as [IncomingMessage])[0];
}

test("watches leave connections for short requests, and no client can take those reserved for probes and admins", async (t) => {
  const { url } = await startTestNode(t, { network: { max_concurrent_connections: 10 } });
  const watches = await Promise.all(Array.from({ length: 40 }, () => openRequest(`${url}/api/v1/kv-watch`)));
  const open = watches.filter(({ statusCode }) => statusCode === 200);
  assert.deepEqual([open.length, watches.filter(({ statusCode }) => statusCode === 503).length], [7, 33]);
  // The rejected watches have lost their connections, so three clients can keep theirs.
  for (let kept = 0; kept < 3;) kept += Number((await openRequest(`${url}/api/v1/kv`)).resume().statusCode === 200);
  for (const path of ["/api/v1/health", "/health", "/api/v1/ready", "/", "/admin/cluster/status"]) {
    const { statusCode, headers } = (await openRequest(url + path)).resume();
    assert.deepEqual([statusCode, headers.connection], [200, "close"], path);
  }
  const rejected = await openRequest(`${url}/api/v1/kv`);
  assert.deepEqual(
    [rejected.statusCode, rejected.headers["retry-after"], rejected.headers.connection],
    [503, "5", "close"],
  );
  assert.match(await text(rejected), /the limit is 10 \(network\.max_concurrent_connections\)/);

  for (const watch of watches) watch.destroy();
  // A connection is available again once the node notices the disconnect.
  let again = rejected;
  while (again.statusCode === 503) {
    await nextTurn();
    again = (await openRequest(`${url}/api/v1/kv`)).resume();
  }
  assert.deepEqual([again.statusCode, again.headers.connection], [200, "keep-alive"]);
});

test("a long-lived request counts once, and until its response closes", () => {
  const limiter = new ConnectionLimiter(3);
  const createReply = () => ({ raw: new EventEmitter() }) as FastifyReply;
  const first = createReply();
  const second = createReply();
  const third = createReply();
  for (const reply of [first, first, second, second]) limiter.hold(reply);
  assert.throws(() => {
    limiter.hold(third);
  }, /2 long polls, streams and transfers are open/);
  first.raw.emit("close");
  limiter.hold(third);
  assert.throws(
    () => {
      limiter.hold(createReply());
    },
    { code: "overloaded", message: /2 long polls/ },
  );
});

test("by default, all watches and all waiting claims leave connections for other requests", () => {
  const config = testConfig("/data");
  const held = config.tasks.keyValue.maxWatchers + taskSettings(config).maxWaiting;
  assert.equal(config.network.maxConcurrentConnections - held, 1_000);
});

test("sets TCP_NODELAY and SO_KEEPALIVE on accepted connections unless they are disabled", async (t) => {
  const listSocketOptions = async (network: object): Promise<string[]> => {
    const server = createServerFactory(testConfig("/data", { network }), undefined)(() => undefined, {});
    await once(server.listen(0, "127.0.0.1"), "listening");
    // Node.js cannot read a socket option back, so the test observes the native calls that set them.
    const native = Object.getPrototypeOf(Reflect.get(server, "_handle")) as Record<string, () => number>;
    const spies = ["setNoDelay", "setKeepAlive"].map((name) => ({ name, spy: t.mock.method(native, name).mock }));
    const client = connect((server.address() as AddressInfo).port, "127.0.0.1");
    await once(server, "connection");
    client.destroy();
    server.close();
    const called = spies.filter(({ spy }) => spy.callCount() > 0).map(({ name }) => name);
    t.mock.reset();
    return called;
  };
  assert.deepEqual(await listSocketOptions({ tcp_nodelay: false }), ["setKeepAlive"]);
  assert.deepEqual(await listSocketOptions({ tcp_keepalive: false }), ["setNoDelay"]);
});

test("announces api.keep_alive_timeout to clients", async (t) => {
  const { url } = await startTestNode(t, { api: { keep_alive_timeout: "77s" } });
  assert.equal((await openRequest(`${url}/health`)).resume().headers["keep-alive"], "timeout=77");
});
