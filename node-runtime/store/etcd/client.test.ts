/** Tests the client against HTTP/2 servers that simulate rare etcd behaviour. The `store` system tests use real etcd. */
import assert from "node:assert/strict";
import { once } from "node:events";
import {
  constants,
  createServer,
  type IncomingHttpHeaders,
  type ServerHttp2Session,
  type ServerHttp2Stream,
} from "node:http2";
import type { AddressInfo } from "node:net";
import { test, type TestContext } from "node:test";
import { setImmediate as turn } from "node:timers/promises";
import { freePorts } from "../../../test/support/ports.ts";
import { EtcdClient } from "./client.ts";
import { classifyFailure } from "./failures.ts";
import { type GrpcError, status } from "../../grpc/status.ts";
import { Writer } from "../../grpc/wire.ts";

type Serve = (stream: ServerHttp2Stream, headers: IncomingHttpHeaders) => unknown;

async function start(t: TestContext, serve: Serve, before: string[] = []) {
  const sessions: ServerHttp2Session[] = [];
  const server = createServer().on("session", (session) => sessions.push(session));
  server.on("stream", (stream: ServerHttp2Stream, headers) => {
    stream.on("error", () => undefined).resume();
    serve(stream, headers);
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const endpoints = [...before, `http://127.0.0.1:${(server.address() as AddressInfo).port}`];
  const client = new EtcdClient({ endpoints, timeoutMilliseconds: 60_000 });
  t.after(() => {
    client.close();
    for (const session of sessions) session.destroy();
    server.close();
  });
  return { client, sessions };
}

/** Frames a message with one field: a status version or a snapshot blob. */
function framed(field: 2 | 3, text: string): Buffer {
  const writer = new Writer(5);
  writer.bytes(field * 8 + 2, text);
  const bytes = writer.written.fill(0, 0, 1);
  bytes.writeUInt32BE(bytes.length - 5, 1);
  return bytes;
}

function begin(
  stream: ServerHttp2Stream,
  trailers: Record<string, string> = { "grpc-status": "0" },
): ServerHttp2Stream {
  stream.respond({ "content-type": "application/grpc" }, { waitForTrailers: true });
  return stream.once("wantTrailers", () => {
    stream.sendTrailers(trailers);
  });
}

async function readSnapshotBlobs(client: EtcdClient): Promise<string[]> {
  const blobs: string[] = [];
  for await (const { blob } of client.snapshot()) blobs.push(blob.toString());
  return blobs;
}

function getFailure(call: Promise<unknown>): Promise<GrpcError> {
  return call.then(
    () => assert.fail("the call was answered"),
    (error: unknown) => error as GrpcError,
  );
}

test("reassembles messages however they were split in transit", async (t) => {
  const texts = ["a", "", "b".repeat(200_000), "c"];
  const { client } = await start(t, async (stream) => {
    begin(stream);
    const all = Buffer.concat(texts.map((text) => framed(3, text)));
    for (let at = 0; at < 30; at += 3) await new Promise((sent) => stream.write(all.subarray(at, at + 3), sent));
    stream.end(all.subarray(30));
  });
  assert.deepEqual(await readSnapshotBlobs(client), texts);
});

test("fails a stream that ends without a status or in the middle of a message", async (t) => {
  const endings: Serve[] = [
    (stream) => begin(stream, {}).end(framed(3, "whole")),
    (stream) => begin(stream).end(framed(3, "whole").subarray(0, -1)),
  ];
  for (const ending of endings) {
    const { client } = await start(t, ending);
    await assert.rejects(readSnapshotBlobs(client), /was interrupted|in the middle of a message/);
  }
});

test("reports etcd's code and message, and sends hasleader only on calls that need a leader", async (t) => {
  const { client } = await start(t, (stream, { hasleader }) => {
    if (hasleader === undefined) begin(stream).end(framed(2, "3.6.0"));
    else stream.respond({ "grpc-status": "14", "grpc-message": "no leader: 100%25 %C3%A4" }, { endStream: true });
  });
  const { code, details } = await getFailure(client.txn({}));
  assert.deepEqual([code, details], [status.UNAVAILABLE, "no leader: 100% ä"]);
  assert.equal((await client.status()).version, "3.6.0");
});

test("classifies a write without a connection as unsent, and tries the next endpoint", async (t) => {
  const [unusedPort = 0] = await freePorts(1);
  const { client } = await start(t, (stream) => begin(stream).end(framed(2, "3.6.0")), [
    `http://127.0.0.1:${unusedPort}`,
  ]);
  assert.equal(classifyFailure(await getFailure(client.txn({}))), "unsent");
  assert.equal((await client.status()).version, "3.6.0");
});

test("treats a write's outcome as unknown if its connection or stream ends, and reconnects for the next call", async (t) => {
  const steps: Serve[] = [
    (stream) => stream.session?.destroy(),
    (stream) => {
      stream.close(constants.NGHTTP2_INTERNAL_ERROR);
    },
    (stream) => {
      stream.respond({ ":status": 502 }, { endStream: true });
    },
    (stream) => begin(stream).end(framed(2, "3.6.0")),
  ];
  const { client } = await start(t, (stream, headers) => steps.shift()?.(stream, headers));
  for (let step = 0; step < 3; step += 1) assert.equal(classifyFailure(await getFailure(client.txn({}))), "unknown");
  assert.equal((await client.status()).version, "3.6.0");
});

test("ends a cancelled or timed-out call on both sides", async (t) => {
  const abort = new AbortController();
  const ended = Promise.withResolvers<number | undefined>();
  const { client } = await start(t, (stream) => {
    stream.on("close", () => {
      ended.resolve(stream.rstCode);
    });
    abort.abort();
  });
  assert.equal((await getFailure(client.txn({}, { signal: abort.signal }))).code, status.CANCELLED);
  assert.equal(await ended.promise, constants.NGHTTP2_CANCEL);
  assert.equal((await getFailure(client.txn({}, { timeoutMilliseconds: 1 }))).code, status.DEADLINE_EXCEEDED);
});

test("after a reconnect, completes an in-flight call and then closes its connection", async (t) => {
  const held = Promise.withResolvers<ServerHttp2Stream>();
  const { client, sessions } = await start(t, (stream) => {
    if (sessions.length === 1) held.resolve(stream);
    else begin(stream).end(framed(2, "new"));
  });
  const earlier = client.status();
  const stream = await held.promise;
  client.reconnect();
  assert.equal((await client.status()).version, "new");
  const closed = new Promise((resolve) => sessions[0]?.on("close", resolve));
  begin(stream).end(framed(2, "old"));
  assert.equal((await earlier).version, "old");
  await closed;
});

test("closing also fails a call on a replaced connection", async (t) => {
  const received = Promise.withResolvers<undefined>();
  const { client } = await start(t, () => {
    received.resolve(undefined);
  });
  const earlier = getFailure(client.status());
  await received.promise;
  client.reconnect();
  client.close();
  assert.equal((await earlier).code, status.UNAVAILABLE);
});

test("fails a connection's streams if a ping gets no response", async (t) => {
  t.mock.timers.enable({ apis: ["setTimeout"] });
  const received = Promise.withResolvers<undefined>();
  const { client } = await start(t, () => {
    received.resolve(undefined);
  });
  const failed = once(client.watch(), "error");
  await received.promise;
  // The event loop does not run between the two ticks, so the response cannot arrive.
  t.mock.timers.tick(5_000);
  t.mock.timers.tick(3_000);
  assert.match(String(await failed), /a ping timed out/);
});

test("closing fails in-flight and later calls", async (t) => {
  const { client } = await start(t, () => undefined);
  const earlier = getFailure(client.status());
  await turn();
  client.close();
  assert.equal((await earlier).code, status.UNAVAILABLE);
  assert.equal((await getFailure(client.status())).sent, false);
  await once(client.watch(), "error");
});
