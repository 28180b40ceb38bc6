/** The backend s3, on versitygw. */
import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFile } from "node:fs/promises";
import { get } from "node:http";
import { connect } from "node:net";
import { test } from "node:test";
import { setTimeout as delay } from "node:timers/promises";
import { MockS3 } from "../../../node-runtime/backup/repository/testing/mock-s3.ts";
import { until } from "../../support/until.ts";
import {
  digestOf,
  fastCollection,
  findBlock,
  flipByte,
  listFiles,
  mebibyte,
  SingleNode,
  startBucket,
} from "../support.ts";

test("while the bucket responds with 503 for a minute, nothing is acknowledged or lost, even by garbage collection", async (t) => {
  const bucket = await startBucket(t);
  const { client } = await SingleNode.start(t, fastCollection({ storage: bucket.storage, cache_size: "1Mi" }, "3s"));
  const layer = randomBytes(10 * mebibyte);
  const children = [await client.pushImage("multi", undefined, layer), await client.pushImage("multi", undefined)];
  await client.pushManifest("multi", "v1", { manifests: children }, "application/vnd.oci.image.index.v1+json");
  await client.expect(200, "PUT", "/api/v1/artifacts/multi/-/retention", { keep_versions: 1 });
  const files = await listFiles(bucket.directory);
  await client.pushBlob("multi", randomBytes(1_000));

  bucket.isDown = true;
  for (const end = Date.now() + 60_000; Date.now() < end;) {
    await delay(2_000);
    await client.reject(503, "storage-unavailable", "PUT", "/api/v1/artifacts/during", randomBytes(1_000));
    await client.reject(503, "UNAVAILABLE", "GET", `/v2/multi/blobs/${digestOf(layer)}`);
  }
  assert.equal(await client.metric("replicas_available"), 0);
  bucket.isDown = false;

  await until(
    "only the garbage is deleted",
    90_000,
    async () => (await listFiles(bucket.directory)).length === files.length || undefined,
  );
  await client.pull("multi", "v1");
  await client.reject(404, "repository-not-found", "GET", "/api/v1/artifacts/during");
  await client.expect(201, "PUT", "/api/v1/artifacts/during", randomBytes(1_000));
});

test("a corrupted object is not served, and clients that disconnect leak no connections", async (t) => {
  const bucket = await startBucket(t);
  const { client } = await SingleNode.start(t, {
    artifacts: { storage: bucket.storage, block_size: "1Mi", cache_size: "1Mi" },
  });
  const bytes = randomBytes(200 * mebibyte);
  const { digest } = await client.pushBlob("big", bytes);
  const path = `/v2/big/blobs/${digest}`;
  const disconnect = async (_: unknown, index: number): Promise<void> => {
    const sent = get(client.url + path, { headers: { range: `bytes=${index * mebibyte}-` }, agent: false });
    await once(sent, "response");
    sent.on("error", () => undefined).destroy();
  };
  await Promise.all(Array.from({ length: 200 }, disconnect));
  await client.pullBlob("big", digest);

  const small = await client.pushBlob("big", randomBytes(200_000));
  await until("a block that is read again comes from the cache", 60_000, async () => {
    await client.pullBlob("big", small.digest);
    return ((await client.metric('block_reads_total{source="cache"}')) ?? 0) > 0 || undefined;
  });

  await flipByte(await findBlock(bucket.directory, bytes.subarray(0, mebibyte)));
  const reply = await client.reject(503, "UNAVAILABLE", "GET", path);
  assert.doesNotMatch(reply.bytes.toString(), /s3:|127\.0/);
  assert.equal(await client.metric("blocks_corrupted_total"), 1);
});

test("500 MB in chunks of 500 bytes are not kept in memory", async (t) => {
  const bucket = await startBucket(t);
  const { client, running } = await SingleNode.start(t, { artifacts: { storage: bucket.storage } });
  const socket = connect(Number(new URL(client.url).port), "127.0.0.1");
  t.after(() => socket.destroy());
  socket.write("PUT /api/v1/artifacts/chunks HTTP/1.1\r\nhost: 127.0.0.1\r\ntransfer-encoding: chunked\r\n\r\n");
  const chunks = Array.from({ length: 1_000 }, () => `1f4\r\n${randomBytes(250).toString("hex")}\r\n`).join("");
  for (let batch = 0; batch < 1_000; batch += 1) await new Promise((resolve) => socket.write(chunks, resolve));
  socket.write("0\r\n\r\n");
  assert.match(String(await once(socket, "data")), /^HTTP\/1.1 201 .*"size":500000000/s);
  const peak =
    Number(/VmHWM:\s+(\d+)/.exec(await readFile(`/proc/${running?.process.pid}/status`, "utf8"))?.[1]) / 1024;
  t.diagnostic(`peak RSS with small chunks: ${Math.round(peak)} MiB`);
  assert.ok(peak < 320, `${peak} MiB`);
});

test("a blob of 6 GiB is uploaded in chunks of 1 GiB, without a final copy", async (t) => {
  const bucket = await startBucket(t);
  const { client } = await SingleNode.start(t, { artifacts: { storage: bucket.storage } });
  const path = await client.startUpload("huge");
  const hash = createHash("sha256");
  const template = randomBytes(4 * mebibyte);
  const blockAt = (index: number): Buffer => Buffer.concat([Buffer.from(String(index)), template], template.length);
  for (let index = 0; index < 6 * 256;) {
    const { open, status } = client.begin("PATCH", path, Buffer.alloc(0), {});
    do {
      const block = blockAt(index);
      hash.update(block);
      await new Promise((resolve) => open.write(block, resolve));
    } while (++index % 256 !== 0);
    open.end();
    assert.equal(await status, 202);
  }
  const digest = `sha256:${hash.digest("hex")}`;
  const sentBytes = bucket.sentBytes;
  await client.expect(201, "PUT", `${path}?digest=${digest}`);
  assert.ok(bucket.sentBytes - sentBytes < mebibyte, "the last request reads nothing back");
  assert.equal((await listFiles(bucket.directory)).length, 6 * 256);
  const range = `bytes=${1_500 * template.length - 5}-${1_500 * template.length + 9}`;
  const { bytes } = await client.expect(206, "GET", `/v2/huge/blobs/${digest}`, undefined, { range });
  assert.deepEqual(bytes, Buffer.concat([template.subarray(-9, -4), blockAt(1_500).subarray(0, 10)]));
});

test("blocks are signed for the configured region, and have a checksum if the option is set", async (t) => {
  const mock = await MockS3.start(t);
  const s3 = {
    bucket: "backups",
    prefix: "orders/",
    endpoint: mock.settings().storage.endpoint,
    path_style: true,
    access_key_id: "id",
    secret_access_key: "secret",
    region: "eu-north-1",
    checksums: true,
  };
  const { client } = await SingleNode.start(t, { artifacts: { storage: { backend: "s3", s3 } } });
  await client.expect(201, "PUT", "/api/v1/artifacts/data", Buffer.from("content"));
  const { headers } = mock.requests.find(({ body }) => body.toString() === "content") ?? assert.fail();
  assert.match(headers.authorization ?? "", /\/eu-north-1\/s3\//);
  assert.ok("x-amz-checksum-crc32" in headers);
});
