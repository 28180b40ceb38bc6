/** The `network` options for outgoing connections, as a backend and an embedding endpoint observe them. */
import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:http";
import { type AddressInfo, createServer as createTcpServer, type Socket } from "node:net";
import { text } from "node:stream/consumers";
import { test, type TestContext } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { createNodeSetup, spawnNode } from "../../test/support/running-cluster.ts";
import { until } from "../../test/support/until.ts";
import { createPool, getDefaultNetwork } from "../common/connections.ts";
import { tagEntry } from "../workloads/inference/fleet/testing/fixtures.ts";
import { call } from "./testing/in-process-node.ts";

async function start(t: TestContext, config: Record<string, unknown>): Promise<string> {
  const setup = await createNodeSetup(config);
  const node = await spawnNode(setup);
  t.after(async () => {
    node.process.kill("SIGKILL");
    await node.ended;
    await setup.remove();
  });
  return setup.url;
}

/** A gateway whose backend streams for as many milliseconds as the prompt says, and never closes a connection. */
async function startGateway(t: TestContext, pool: object) {
  const sockets: Socket[] = [];
  const server = createServer({ keepAliveTimeout: 3_600_000 }, (request, response) => {
    void text(request).then(async (body) => {
      if (request.url !== "/api/generate") {
        response.end(JSON.stringify({ version: "0.24.0", models: [tagEntry("m:1")] }));
        return;
      }
      sockets.push(request.socket);
      response.writeHead(200, { "content-type": "application/x-ndjson" }).write('{"response":"a","done":false}\n');
      await delay(Number((JSON.parse(body) as { prompt: string }).prompt));
      response.end('{"response":"b","done":true}\n');
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.close().closeAllConnections();
  });
  const backends = [
    { name: "a", url: `http://127.0.0.1:${(server.address() as AddressInfo).port}`, max_concurrent: 8 },
  ];
  const url = await start(t, { system: "ollamamax", inference: { backends }, network: { connection_pool: pool } });
  await until(
    "the model",
    60_000,
    async () => JSON.stringify((await call(url, "/api/tags")).body).includes("m:1") || undefined,
  );
  const generate = async (milliseconds: number): Promise<void> => {
    const body = JSON.stringify({ model: "m:1", prompt: String(milliseconds) });
    assert.match(await (await fetch(`${url}/api/generate`, { method: "POST", body })).text(), /"response":"b"/);
  };
  return { sockets, generate };
}

test("max_connections queues further requests, and idle_timeout closes idle connections", async (t) => {
  const { sockets, generate } = await startGateway(t, { max_connections: 2, idle_timeout: "3s" });
  await Promise.all(Array.from({ length: 6 }, () => generate(500)));
  assert.deepEqual([sockets.length, new Set(sockets).size], [6, 2]);
  await until("idle connections close", 60_000, () =>
    Promise.resolve(sockets.every(({ closed }) => closed) || undefined),
  );
});

test("max_lifetime replaces a connection without cutting its stream", async (t) => {
  const { sockets, generate } = await startGateway(t, { max_lifetime: "1s" });
  const stream = generate(3_000);
  await until("the stream", 60_000, () => Promise.resolve(sockets[0]));
  await delay(1_200);
  await Promise.all([generate(0), stream]);
  await delay(1_200);
  await generate(0);
  assert.equal(new Set(sockets).size, 3);
});

/** A server that never completes a TLS handshake. */
async function startBrokenServer(t: TestContext, onData: (socket: Socket) => void) {
  const sockets: Socket[] = [];
  const server = createTcpServer((socket) => {
    sockets.push(socket.on("error", () => undefined));
    socket.once("data", () => {
      onData(socket);
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return { sockets, host: `127.0.0.1:${(server.address() as AddressInfo).port}` };
}

async function embed(t: TestContext, origin: string, network: object): Promise<string> {
  const vectors = { dimension: 2, embedding: { url: `${origin}/v1`, model: "m" } };
  const url = await start(t, { system: "grape", vectors, network });
  const documents = [{ id: "a", content: "a" }];
  const { status, body } = await call(url, "/api/v1/documents/batch", { method: "POST", body: { documents } });
  assert.equal(status, 502, JSON.stringify(body));
  return String(body["detail"]);
}

test("connection_timeout ends a connection attempt that hangs", async (t) => {
  const { host } = await startBrokenServer(t, () => undefined);
  assert.match(await embed(t, `https://${host}`, { connection_timeout: "700ms" }), /timeout: 700ms/);
});

test("connection_retry_limit repeats a failed connection attempt, but never a request that was sent", async (t) => {
  const network = { connection_retry_limit: 5, connection_timeout: "1m" };
  const handshakes = await startBrokenServer(t, (socket) => socket.resetAndDestroy());
  await embed(t, `https://${handshakes.host}`, network);
  assert.equal(handshakes.sockets.length, 6);
  const requests = await startBrokenServer(t, (socket) => socket.resetAndDestroy());
  await embed(t, `http://${requests.host}`, network);
  assert.equal(requests.sockets.length, 1);
});

test("a caller that can fail over gets no retries and keeps its shorter timeout", async (t) => {
  const send = (host: string) => {
    const pool = createPool(`https://${host}`, getDefaultNetwork(), { failoverMilliseconds: 600 });
    return pool.request({ method: "GET", path: "/" }).finally(() => pool.destroy());
  };
  const resetting = await startBrokenServer(t, (socket) => socket.resetAndDestroy());
  await assert.rejects(send(resetting.host), { code: "ECONNRESET" });
  assert.equal(resetting.sockets.length, 1);
  await assert.rejects(send((await startBrokenServer(t, () => undefined)).host), /timeout: 600ms/);
});
