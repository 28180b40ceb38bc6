/** Reads blocks from a mock of S3 that writes raw responses. */
import assert from "node:assert/strict";
import { hash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { join } from "node:path";
import { test, type TestContext } from "node:test";
import { setImmediate as nextTurn } from "node:timers/promises";
import fc from "fast-check";
import { temporaryDirectory } from "../../../node/testing/in-process-node.ts";
import type { ArtifactMetrics } from "../metrics.ts";
import { hasCode } from "../problems.ts";
import { type BlockRef, computeMac, createId, pathOf } from "./block.ts";
import { Blocks } from "./blocks.ts";
import { Bucket } from "./bucket.ts";
import { BlockCache } from "./cache.ts";
import { BlockDirectory } from "./directory.ts";
import { minOffloadedBytes } from "./threads.ts";

const content = randomBytes(minOffloadedBytes + 1_000);
const description = { hash: hash("sha256", content), size: content.length };
const mac = computeMac(content);

function createBlock(hasMac = true): BlockRef {
  return { ...description, id: createId("public"), ...(hasMac && { mac }) };
}

interface Reply {
  readonly bytes: Buffer;
  readonly closes?: boolean;
  /** The offsets at which the mock pauses. */
  readonly cuts?: readonly number[];
}

function frame(body: Buffer, fields = `Content-Length: ${body.length}`, status = "200 OK"): Buffer {
  return Buffer.concat([Buffer.from(`HTTP/1.1 ${status}\r\n${fields}\r\n\r\n`), body]);
}

function frameChunked(body: Buffer): Buffer {
  const chunks = [Buffer.from(`${body.length.toString(16)}\r\n`), body, Buffer.from("\r\n0\r\n\r\n")];
  return frame(Buffer.concat(chunks), "Transfer-Encoding: chunked");
}

function flip(position: number): Buffer {
  return Buffer.from(content).fill(~content.readUInt8(position), position, position + 1);
}

async function send(socket: Socket, { bytes, closes, cuts = [] }: Reply): Promise<void> {
  let start = 0;
  for (const end of [...cuts.toSorted((left, right) => left - right), bytes.length]) {
    socket.write(bytes.subarray(start, end));
    start = end;
    await nextTurn();
  }
  if (closes === true) socket.end();
}

async function startBucket(t: TestContext) {
  const mock = { reply: (): Reply => ({ bytes: frame(content) }), requests: [] as string[], sockets: [] as Socket[] };
  const server = createServer({ noDelay: true }, (socket) => {
    mock.sockets.push(socket.on("error", () => undefined));
    socket.on("data", (request) => {
      mock.requests.push(request.toString());
      void send(socket, mock.reply());
    });
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  const endpoint = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const bucket = new Bucket({
    bucket: "blocks",
    prefix: "",
    region: "us-east-1",
    pathStyle: true,
    endpoint,
    accessKeyId: "id",
    secretAccessKey: "key",
  });
  t.after(() => {
    bucket.close();
    server.close();
    for (const socket of mock.sockets) socket.destroy();
  });
  return { mock, bucket };
}

const cuts = fc.array(fc.oneof(fc.nat(80), fc.nat(content.length)), { maxLength: 6 });

test("an ordinary response needs one request and no new connection, however it is split", async (t) => {
  const { mock, bucket } = await startBucket(t);
  const field = fc.constantFrom("Content-Length: ", "content-length:", `X: ${"x".repeat(8_000)}\r\nCONTENT-LENGTH:  `);
  const property = fc.asyncProperty(cuts, field, async (offsets, name) => {
    mock.requests = [];
    mock.reply = () => ({ bytes: frame(content, `${name}${content.length}`), cuts: offsets });
    assert.ok((await bucket.read(createBlock())).equals(content));
    assert.deepEqual([mock.requests.length, mock.sockets.length], [1, 1]);
    // The SDK would have added this header.
    assert.doesNotMatch(mock.requests.join(), /^connection:/im);
  });
  await fc.assert(property, { numRuns: 30 });
});

test("the SDK takes over after a valid response of another form", async (t) => {
  const { mock, bucket } = await startBucket(t);
  const replies: Reply[] = [
    { bytes: frameChunked(content) },
    { bytes: frame(content, "Connection: close"), closes: true },
    { bytes: Buffer.concat([Buffer.from("HTTP/1.1 103 Early Hints\r\n\r\n"), frame(content)]) },
  ];
  for (const reply of replies) {
    Object.assign(mock, { requests: [], reply: () => reply });
    assert.ok((await bucket.read(createBlock())).equals(content));
    assert.equal(mock.requests.length, 2);
  }
  mock.reply = () => ({
    bytes: frame(Buffer.from("<Error><Code>NoSuchKey</Code></Error>"), undefined, "404 Not Found"),
  });
  await assert.rejects(bucket.read(createBlock()), (error) => hasCode(error, "content-lost"));
});

test("bytes after a response do not reach the next read", async (t) => {
  const { mock, bucket } = await startBucket(t);
  mock.reply = () => ({ bytes: Buffer.concat([frame(content), frame(flip(0))]) });
  const first = await bucket.read(createBlock());
  mock.reply = () => ({ bytes: frame(content) });
  const second = await bucket.read(createBlock());
  assert.ok(first.equals(content) && second.equals(content));
});

test("a truncated, oversized or corrupted response is never served or cached", async (t) => {
  const { mock, bucket } = await startBucket(t);
  const directory = new BlockDirectory(join(await temporaryDirectory(t), "cache"));
  await directory.prepare();
  const cache = new BlockCache(directory, () => Infinity);
  await cache.maintain(t.signal);
  const counter = { inc: () => undefined };
  const metrics = { blockReads: { cache: counter }, storageErrors: { read: counter } } as unknown as ArtifactMetrics;
  const blocks = new Blocks({ storage: bucket, cache, metrics, isCacheNode: true, readOverP2p: undefined });
  const position = fc.oneof(fc.constantFrom(0, content.length - 1), fc.nat(content.length - 1));
  const faults: Record<string, (at: number) => Reply> = {
    interrupted: (at) => ({ bytes: frame(content.subarray(0, at), `Content-Length: ${content.length}`), closes: true }),
    short: (at) => ({ bytes: frame(content.subarray(0, at)) }),
    shortWithoutLength: (at) => ({ bytes: frame(content.subarray(0, at), "Connection: close"), closes: true }),
    oversized: (at) => ({ bytes: frame(Buffer.concat([content, content.subarray(at)])) }),
    oversizedChunks: (at) => ({ bytes: frameChunked(Buffer.concat([content, content.subarray(at)])) }),
    prefixed: () => ({
      bytes: frame(Buffer.concat([Buffer.of(~content.readUInt8(0)), content]), `Content-Length: ${content.length}`),
    }),
    corrupted: (at) => ({ bytes: frame(flip(at)) }),
  };
  for (const [kind, createFault] of Object.entries(faults)) {
    const property = fc.asyncProperty(position, cuts, fc.boolean(), async (at, offsets, hasMac) => {
      const block = createBlock(hasMac);
      const fault = { ...createFault(at), cuts: offsets };
      mock.reply = () => fault;
      await assert.rejects(blocks.read(block), (error) => hasCode(error, "content-lost", "storage-unavailable"), kind);
      assert.equal(await directory.read(block), undefined, kind);

      // Only the direct read fails now. The released memory has the right content, which must not hide a later fault.
      const replies = [fault];
      mock.reply = () => replies.shift() ?? { bytes: frame(content) };
      const cached = t.mock.method(cache, "add");
      const lease = await blocks.read(block);
      assert.ok(lease.bytes.equals(content), kind);
      await cached.mock.calls[0]?.result;
      cached.mock.restore();
      lease.release();
      assert.ok((await readFile(join(directory.root, pathOf(block)))).equals(content), kind);
    });
    await fc.assert(property, { numRuns: 5 });
  }
});
