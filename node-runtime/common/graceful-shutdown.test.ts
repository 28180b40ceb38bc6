import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer, type IncomingMessage, type Server, type ServerResponse } from "node:http";
import { createServer as createSecureServer } from "node:https";
import { type AddressInfo, connect, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import { GracefulShutdown, type GracefulShutdownOptions } from "./graceful-shutdown.ts";

/** Longer than any test runs. */
const never = 3_600_000;

async function start(t: TestContext, options: GracefulShutdownOptions, server: Server = createServer()) {
  const shutdown = new GracefulShutdown(server, options);
  await once(server.listen(0, "127.0.0.1"), "listening");
  const { port } = server.address() as AddressInfo;
  const open = (): Socket => {
    const socket = connect(port, "127.0.0.1");
    t.after(() => socket.destroy());
    return socket;
  };
  return {
    shutdown,
    server,
    open,
    /**
     * Sends a request.
     * @returns the server's response object
     */
    send: async (socket: Socket): Promise<ServerResponse> => {
      socket.write("GET / HTTP/1.1\r\nHost: test\r\n\r\n");
      return ((await once(server, "request")) as [IncomingMessage, ServerResponse])[1];
    },
    listenerClosed: async (): Promise<void> => {
      while (server.listening) await nextTurn();
    },
  };
}

function connectionHeaders(responses: string): string[] {
  return [...responses.matchAll(/^connection: (.*)\r$/gim)].map(([, value = ""]) => value);
}

test("without connections, shutdown does not wait for the grace period", async (t) => {
  const { shutdown } = await start(t, { idleGraceMilliseconds: never });
  assert.equal(await shutdown.drain(never), true);
});

test("an idle keep-alive connection serves one more request, with Connection: close", async (t) => {
  const { shutdown, open, send, listenerClosed } = await start(t, { idleGraceMilliseconds: never });
  const socket = open();
  const received = text(socket);
  await once((await send(socket)).end("first"), "close");
  const drained = shutdown.drain(never);
  await listenerClosed();
  await assert.rejects(once(open(), "connect"), { code: "ECONNREFUSED" });
  (await send(socket)).end("second");
  assert.deepEqual(connectionHeaders(await received), ["keep-alive", "close"]);
  assert.equal(await drained, true);
});

test("a request in flight gets its response, with Connection: close", async (t) => {
  const { shutdown, open, send, listenerClosed } = await start(t, { idleGraceMilliseconds: 0 });
  const socket = open();
  const response = await send(socket);
  const drained = shutdown.drain(never);
  await listenerClosed();
  response.end("done");
  assert.match(await text(socket), /^connection: close\r$[^]*done$/im);
  assert.equal(await drained, true);
});

test("a slow client receives all of a response that had ended before shutdown", async (t) => {
  const { shutdown, open, send, listenerClosed } = await start(t, { idleGraceMilliseconds: 0 });
  const socket = open();
  const body = "x".repeat(32 * 1024 * 1024);
  (await send(socket)).end(body);
  const drained = shutdown.drain(never);
  await listenerClosed();
  assert.equal((await text(socket)).split("\r\n\r\n")[1]?.length, body.length);
  assert.equal(await drained, true);
});

test("connections in the accept queue are served, not reset", async (t) => {
  const { shutdown, server, open } = await start(t, { idleGraceMilliseconds: never });
  server.on("request", (_request, response: ServerResponse) => response.end("done"));
  const responses = Array.from({ length: 5 }, () => {
    const socket = open();
    socket.write("GET / HTTP/1.1\r\nHost: test\r\nConnection: close\r\n\r\n");
    return text(socket);
  });
  await shutdown.drain(never);
  for (const response of await Promise.all(responses)) assert.match(response, /done$/);
});

test("a connection that never completes its TLS handshake does not block shutdown", async (t) => {
  const { shutdown, server, open } = await start(t, { idleGraceMilliseconds: 0 }, createSecureServer());
  const received = text(open());
  await once(server, "connection");
  assert.equal(await shutdown.drain(never), true);
  assert.equal(await received, "");
});

test("at the limit, requests are aborted before their connections are closed", async (t) => {
  const abortRequests = (): Promise<void> => {
    response.end("error record");
    return Promise.resolve();
  };
  const { shutdown, open, send } = await start(t, { idleGraceMilliseconds: 0, abortRequests });
  const socket = open();
  const response = await send(socket);
  response.write("first record");
  assert.equal(await shutdown.drain(0), false);
  assert.match(await text(socket), /first record[^]*error record\r\n0\r\n\r\n$/);
});
