/** The disk of a single node is full or returns wrong bytes. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { get, type IncomingMessage } from "node:http";
import { test } from "node:test";
import { mountSmallDisk } from "../../backups/restore-support.ts";
import { fillDisk } from "../../support/disk.ts";
import { until } from "../../support/until.ts";
import { digestOf, findBlock, flipByte, listFiles, mebibyte, SingleNode } from "../support.ts";

test("with 100 MB free, three of ten concurrent 30 MB uploads succeed, and the others fail before their body", async (t) => {
  const directory = await mountSmallDisk(t, "100m");
  const { client } = await SingleNode.start(t, { artifacts: { storage: { directory } } });
  const contents = Array.from({ length: 10 }, () => randomBytes(30_000_000));
  const uploads = contents.map((bytes, index) =>
    client.begin("PUT", `/api/v1/artifacts/file${index}`, bytes.subarray(0, 1), { "content-length": bytes.length }),
  );
  const rejected = new Set<number>();
  for (const [index, { status }] of uploads.entries()) void status.then((code) => code === 507 && rejected.add(index));
  await until("seven are rejected", 60_000, () => Promise.resolve(rejected.size === 7 || undefined));
  for (const [index, { open, status }] of uploads.entries()) {
    if (rejected.has(index)) {
      open.destroy();
      continue;
    }
    open.end(contents[index]?.subarray(1));
    assert.equal(await status, 201);
    await client.pull(`file${index}`, "latest");
  }
  assert.equal(await client.metric('uploads_rejected_total{reason="disk"}'), 7);
  assert.equal(
    (await listFiles(`${directory}/blocks`)).length,
    3 * (8 + 1) + 1,
    "the blocks and manifests of three, and one config",
  );
});

test("a disk that fills during an upload fails only that upload", async (t) => {
  const directory = await mountSmallDisk(t, "100m");
  const { client } = await SingleNode.start(t, { artifacts: { storage: { directory } } });
  await client.pushImage("before", "v1", randomBytes(5 * mebibyte));
  const files = (await listFiles(directory)).length;
  const bytes = randomBytes(40 * mebibyte);
  const upload = client.begin("PUT", "/api/v1/artifacts/during", bytes.subarray(0, 9 * mebibyte), {});
  await until(
    "two blocks are stored",
    60_000,
    async () => (await listFiles(directory)).length === files + 2 || undefined,
  );
  const free = await fillDisk(directory);
  upload.open.end(bytes.subarray(9 * mebibyte));
  assert.equal(await upload.status, 507);
  await until(
    "its blocks are deleted",
    60_000,
    async () => (await listFiles(directory)).length === files + 1 || undefined,
  );
  await client.reject(403, "DENIED", "POST", `/v2/during/blobs/uploads/?digest=${digestOf(bytes)}`, bytes);
  await client.pull("before", "v1");
  await free();
  await client.pushImage("during", "v1", bytes);
  await client.pull("during", "v1");
});

test("a flipped byte in the only copy is never served, and pushing the content again repairs it", async (t) => {
  const node = await SingleNode.start(t, { artifacts: { block_size: "1Mi" } });
  const { client } = node;
  const bytes = randomBytes(3 * mebibyte);
  const { digest } = await client.pushBlob("flipped", bytes);
  const path = `/v2/flipped/blobs/${digest}`;
  await flipByte(await findBlock(node.dataDirectory, bytes.subarray(2 * mebibyte)), 500);

  const response = await new Promise<IncomingMessage>((resolve) => get(client.url + path, resolve));
  const chunks: Buffer[] = [];
  await assert.rejects(
    response.forEach((chunk: Buffer) => void chunks.push(chunk)),
    { code: "ECONNRESET" },
  );
  const received = Buffer.concat(chunks);
  assert.ok(received.length <= 2 * mebibyte && received.equals(bytes.subarray(0, received.length)));
  await client.reject(503, "UNAVAILABLE", "GET", path, undefined, { range: `bytes=${2 * mebibyte + 900}-` });
  await client.expect(206, "GET", path, undefined, { range: "bytes=0-99" });
  const { missing, damaged: corrupted } = (await client.expect(200, "POST", "/api/v1/artifacts/-/scrub")).json;
  assert.deepEqual([missing, corrupted, await client.metric("blocks_missing")], [1, [digest], 1]);

  await until(
    "clients are told to push it",
    60_000,
    async () => (await client.send("HEAD", path)).status === 404 || undefined,
  );
  await node.stop("SIGTERM");
  await node.start();
  await until("a restart does not hide the loss", 60_000, async () => {
    return (
      ((await client.metric("blocks_missing")) === 1 && (await client.send("HEAD", path)).status === 404) || undefined
    );
  });
  await client.pushBlob("flipped", bytes);
  await client.pullBlob("flipped", digest);
  await until("nothing is missing", 60_000, async () => (await client.metric("blocks_missing")) === 0 || undefined);
});
