/** A client whose response was lost sends its request again. */
import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { test } from "node:test";
import { base, startClockedNode } from "./clocked-node.ts";
import { type Client, digestOf, manifestType } from "./support.ts";

test("repeated requests have the same result", async (t) => {
  const { client, skipHours, listVersions } = await startClockedNode(t, { block_size: "64Ki" });
  const twice = async (status: number, ...request: Parameters<Client["send"]>) => {
    const first = await client.expect(status, ...request);
    const second = await client.expect(status, ...request);
    assert.deepEqual([second.headers.get("location"), second.bytes], [first.headers.get("location"), first.bytes]);
  };

  await t.test("a blob in one request, or streamed as Docker does", async () => {
    const whole = randomBytes(200_000);
    const streamed = randomBytes(200_000);
    await twice(201, "PUT", `${await client.startUpload("blobs")}?digest=${digestOf(whole)}`, whole);
    const path = await client.startUpload("blobs");
    await twice(202, "PATCH", path, streamed);
    await twice(201, "PUT", `${path}?digest=${digestOf(streamed)}`);
    for (const bytes of [whole, streamed]) await client.pullBlob("blobs", digestOf(bytes));
    await client.reject(404, "BLOB_UPLOAD_UNKNOWN", "PUT", `${path}?digest=${digestOf(randomBytes(1))}`);
  });

  await t.test("two equal chunks are still two chunks", async () => {
    const chunk = randomBytes(1_000);
    const path = await client.startUpload("blobs");
    await twice(202, "PATCH", path, chunk);
    const digest = digestOf(Buffer.concat([chunk, chunk]));
    await client.expect(201, "PUT", `${path}?digest=${digest}`);
    await client.pullBlob("blobs", digest);
  });

  await t.test("a conditional manifest or tag", async () => {
    const headers = { "content-type": manifestType, "if-none-match": "*" };
    await twice(201, "PUT", "/v2/image/manifests/v1", { schemaVersion: 2, layers: [] }, headers);
    await twice(200, "PUT", `${base}/image/-/tags/stable`, { version: 1 }, { "if-none-match": "*" });
  });

  await t.test("a file, also concurrently; but not after a newer version, or an hour later", async () => {
    const bytes = randomBytes(200_000);
    await Promise.all([1, 2, 3].map(() => twice(201, "PUT", `${base}/file?tag=a`, bytes)));
    assert.deepEqual(await listVersions("file"), [1]);
    await client.expect(201, "PUT", `${base}/file?tag=b`, randomBytes(1));
    await twice(201, "PUT", `${base}/file?tag=a`, bytes);
    skipHours(2);
    await twice(201, "PUT", `${base}/file?tag=a`, bytes);
    assert.deepEqual(await listVersions("file"), [4, 3, 2, 1]);
  });

  await t.test("a conditional file needs an idempotency key, because a rival may have the same content", async () => {
    const bytes = randomBytes(10);
    const condition = { "if-none-match": "*" };
    const keyed = { ...condition, "idempotency-key": "build 7" };
    const { json } = await client.expect(201, "PUT", `${base}/counter`, bytes, keyed);
    await client.reject(412, "precondition-failed", "PUT", `${base}/counter`, bytes, condition);
    await client.expect(201, "PUT", `${base}/counter`, randomBytes(10));
    assert.deepEqual((await client.expect(201, "PUT", `${base}/counter`, bytes, keyed)).json, json);
    await client.reject(409, "conflict", "PUT", `${base}/counter`, randomBytes(10), keyed);
    assert.deepEqual(await listVersions("counter"), [2, 1]);
    await twice(201, "PUT", `${base}/counter?tag=other`, bytes, { "idempotency-key": "build 7" });
    await client.expect(200, "GET", `${base}/counter?tag=other`);
  });

  await t.test("the parts and the end of a resumable upload", async () => {
    const bytes = randomBytes(300_000);
    const path = (await client.expect(201, "POST", `${base}/resumed/-/uploads`)).headers.get("location") ?? "";
    for (const offset of [0, 100_000]) {
      await twice(200, "PATCH", path, bytes.subarray(offset, offset + 100_000), { "upload-offset": `${offset}` });
    }
    await client.reject(409, "upload-conflict", "PATCH", path, randomBytes(100_000), { "upload-offset": "100000" });
    await twice(201, "PUT", path, bytes.subarray(200_000), { "upload-offset": "200000", "if-none-match": "*" });
    assert.deepEqual(await listVersions("resumed"), [1]);
    assert.deepEqual((await client.expect(200, "GET", `${base}/resumed`)).bytes, bytes);
    await client.reject(404, "upload-not-found", "PUT", path.replace("/resumed/", "/other/"));
  });
});
